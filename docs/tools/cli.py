"""Writes docs/reference/cli.md from the help of `coracle`, or checks that the page is current."""

import argparse
import difflib
import pathlib
import re
import subprocess
import sys

PAGE = pathlib.Path(__file__).resolve().parents[1] / "reference/cli.md"
INTRODUCTION = """\
# Commands and flags of `coracle`

<!-- Generated: python3 docs/tools/cli.py build/release/apps/coracle -->

`coracle COMMAND --help` prints the same. A `DURATION` is written like `50ms` or `10s`, and a
`RANGE` like `150ms-300ms`.
"""
# `  --timeout DURATION=10s      How long ...`; the text may also begin on the next line.
ENTRY = re.compile(r"^  (\S(?:\S| (?! ))*)(?: {2,}|\n {4,})(.+)$", re.M)
SECTION = re.compile(r"^(?:Arguments|Options|Commands):\n(?:  .*\n)+", re.M)


def help_of(program: str, *command: str) -> str:
    return subprocess.run([program, *command, "--help"], check=True, text=True,
                          stdout=subprocess.PIPE).stdout


def cell(text: str) -> str:
    return text.replace("|", "\\|").replace("<", "&lt;")


def entries_of(text: str) -> list[tuple[str, str]]:
    """Returns the arguments, options and commands of a help text, each with its explanation."""
    sections = "".join(SECTION.findall(text))
    entries = ENTRY.findall(sections)
    if len(entries) != len(re.findall(r"^  \S", sections, re.M)):
        raise ValueError(f"cannot read all entries of:\n{sections}")
    return entries


def footer_of(text: str) -> str:
    footer = SECTION.split(text)[-1].strip("\n")
    return f"\n```text sample\n{footer}\n```\n" if footer else ""


def section_of(program: str, command: str, about: str) -> str:
    text = help_of(program, command)
    rows = [f"| `{cell(usage)}` | {cell(meaning)} |\n" for usage, meaning in entries_of(text)
            if usage != "-h,--help"]
    return (f"\n## coracle {command}\n\n{about}.\n\n| argument or flag | meaning |\n| --- | --- |\n"
            + "".join(rows) + footer_of(text))


def page_of(program: str) -> str:
    text = help_of(program)
    commands = [entry for entry in entries_of(text) if not entry[0].startswith("-")]
    rows = [f"| [{name}](#coracle-{name}) | {cell(about)} |\n" for name, about in commands]
    sections = [section_of(program, name, about) for name, about in commands]
    return (INTRODUCTION + "\n| command | what it does |\n| --- | --- |\n" + "".join(rows)
            + footer_of(text) + "".join(sections))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of `coracle`")
    parser.add_argument("--check", action="store_true", help="changes nothing")
    options = parser.parse_args()
    page = page_of(options.program)
    if not options.check:
        PAGE.write_text(page, encoding="utf-8")
    elif (old := PAGE.read_text(encoding="utf-8")) != page:
        sys.stdout.writelines(difflib.unified_diff(old.splitlines(True), page.splitlines(True)))
        sys.exit(f"{PAGE.name} is out of date: run python3 docs/tools/cli.py {options.program}")


if __name__ == "__main__":
    main()
