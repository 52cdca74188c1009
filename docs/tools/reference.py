"""Builds the API reference, and the generated parts of the manual that come from the headers.
docs/build runs it."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import comments
import header_filter
import options
import public

TOOLS = public.ROOT / "docs/tools"
API_PAGE = public.ROOT / "docs/reference/api.md"
OPTIONS_PAGE = public.ROOT / "docs/reference/options.md"
UPDATE = "docs/build --update"
GENERATED = f"<!-- `{UPDATE}` generates the rest of this page from the headers. -->\n"


def find_doxygen() -> tuple[str, dict[str, str]]:
    """Returns the program and its environment: this machine's Doxygen, or else Debian's."""
    if program := shutil.which("doxygen"):
        return program, dict(os.environ)
    unpacked = subprocess.run([public.ROOT / "cmake/unpack", "doxygen"], stdout=subprocess.PIPE,
                              text=True)
    if unpacked.returncode != 0:
        raise SystemExit("docs/build: install Doxygen 1.9.4 or later, then try again")
    folder = pathlib.Path(unpacked.stdout.strip())
    libraries = ":".join(str(path) for path in folder.glob("**/lib/*-linux-*"))
    return str(folder / "usr/bin/doxygen"), {**os.environ, "LD_LIBRARY_PATH": libraries}


def run_doxygen(headers: dict[str, str], output: pathlib.Path) -> None:
    """Takes the text of each header by its path. Writes HTML into `output`, and XML into its folder
    `xml`."""
    program, environment = find_doxygen()
    settings = (TOOLS / "Doxyfile").read_text(encoding="utf-8") + f'OUTPUT_DIRECTORY = "{output}"\n'
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        # Not INPUT_FILTER: Doxygen would start Python for each header, and ignore its failures.
        for header, text in headers.items():
            filtered = pathlib.Path(folder, "coracle", header)
            filtered.parent.mkdir(parents=True, exist_ok=True)
            filtered.write_text(header_filter.translate(header, text), encoding="utf-8")
        shutil.copy(TOOLS / "main_page.dox", folder)
        result = subprocess.run([program, "-"], input=settings, cwd=folder, env=environment,
                                stderr=subprocess.PIPE, text=True)
    if result.returncode != 0 or result.stderr:
        raise SystemExit(result.stderr.replace(f"{folder}/coracle/", "") +
                         "docs/build: Doxygen has failed or warned. Its line numbers count in the "
                         "output of: python3 -B docs/tools/header_filter.py HEADER")


def build(output: pathlib.Path) -> None:
    run_doxygen({header: (public.ROOT / header).read_text(encoding="utf-8")
                 for header in public.headers()}, output)


def header_tables() -> str:
    def link(header: str) -> str:
        return f"[{header}](../../{header})"

    out = []
    headers = [header for header in public.headers() if header not in public.FROM_SUBFOLDERS]
    for layer in ("runtime", "net", "raft"):
        out += [f"### {layer}", "", "| header | provides |", "| --- | --- |"]
        for header in sorted(headers, key=lambda header: ("/sim/" in header, header)):
            if header.startswith(f"{layer}/"):
                sentence = comments.first_sentence(public.opening_paragraph(header))
                out.append(f"| {link(header)} | {options.cell(sentence)} |")
        out.append("")
    out += ["### Public declarations in subfolders", "", "| header | declarations |",
            "| --- | --- |"]
    for header, names in public.FROM_SUBFOLDERS.items():
        out.append(f"| {link(header)} | {', '.join(f'`{name}`' for name in names)} |")
    return "\n".join(out) + "\n"


def updated(page: pathlib.Path, generated: str) -> str:
    """Returns the page with a new generated part."""
    written, mark, _ = page.read_text(encoding="utf-8").partition(GENERATED)
    if not mark:
        raise SystemExit(f"docs/build: {page} must have this line: {GENERATED}")
    return f"{written}{mark}\n{generated}"


def main(arguments: list[str]) -> None:
    output = public.ROOT / "build/api"
    shutil.rmtree(output, ignore_errors=True)
    build(output)
    if arguments == ["--update"]:
        for page, generated in ((API_PAGE, header_tables()),
                                (OPTIONS_PAGE, options.tables(output / "xml"))):
            page.write_text(updated(page, generated), encoding="utf-8")
    print(output / "index.html")


if __name__ == "__main__":
    main(sys.argv[1:])
