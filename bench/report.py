"""Writes the page of results: the machine, then the method and the tables of each benchmark."""
import os
import pathlib
import re
import textwrap
from collections.abc import Iterator, Mapping

from bench.results import Result, Run, replace

GENERAL_METHOD = pathlib.Path("bench/method.md")
COLUMNS = 120

ByBenchmark = Mapping[str, Result | None]  # in the order of the page; None: it has failed


def write(page: pathlib.Path, pictures: pathlib.Path, run: Run, results: ByBenchmark) -> None:
    """Writes the file `page`, and its pictures into the folder `pictures`."""
    blocks = ["# Benchmarks", *introduction(run, results),
              "## Method", method(GENERAL_METHOD, page)]
    for benchmark, result in results.items():
        blocks += [f"## {benchmark}", method(method_path(benchmark), page)]
        if result is None:
            blocks.append("**This benchmark has no result.**")
            continue
        if result.record.left_out:
            blocks.append(paragraph(f"Left out of this run: {', '.join(result.record.left_out)}."))
        for title, table in result.record.tables:
            blocks += [paragraph(f"{title}:"), table]
        for name, description, svg in result.record.pictures:
            replace(pictures / name, svg)
            blocks.append(f"![{description}]({os.path.relpath(pictures / name, page.parent)})")
    replace(page, "\n\n".join(blocks) + "\n")


def introduction(run: Run, results: ByBenchmark) -> Iterator[str]:
    if flaws := why_no_result(run, results):
        yield paragraph(f"**Not a result:** {'; '.join(flaws)}.")
    yield "`bench/run` wrote this page from one run of one commit on one machine. Do not edit it."

    finished = {benchmark: result for benchmark, result in results.items() if result}
    dates = sorted({result.date for result in finished.values()})
    versions = {f"{name} {version}" for result in finished.values()
                for name, version in result.record.versions.items()}
    left_out = [f"{what} ({benchmark})" for benchmark, result in finished.items()
                for what in result.record.left_out]
    facts = {"commit": f"`{run.source.commit[:12]}`" if run.source.commit else "unknown",
             "date": f"{dates[0]} to {dates[-1]}" if len(dates) > 1 else "".join(dates),
             **run.machine,
             "other peers and tools": ", ".join(sorted(versions, key=str.lower)) or "none",
             "left out": ", ".join(left_out) or "nothing"}
    yield "\n".join(["| this run | |", "|---|---|",
                     *(f"| {name} | {value} |" for name, value in facts.items())])


def why_no_result(run: Run, results: ByBenchmark) -> list[str]:
    flaws = []
    if run.is_quick:
        flaws.append("`--quick` only checks that the benchmarks work")
    if not run.source.commit:
        flaws.append("the commit is unknown")
    if run.source.is_dirty:
        flaws.append("the working tree had uncommitted changes")
    if missing := [benchmark for benchmark, result in results.items() if not result]:
        flaws.append(f"there are no figures for {', '.join(missing)}")
    return flaws


def method_path(benchmark: str) -> pathlib.Path:
    """method.md in the benchmark's folder; for `echo --tls`, method-tls.md."""
    name, *options = benchmark.split()
    variant = "".join(option.removeprefix("-") for option in options)
    return pathlib.Path("bench", name.replace("-", "_"), f"method{variant}.md")


def method(path: pathlib.Path, page: pathlib.Path) -> str:
    """The text of a file, with its relative links changed to start at `page`."""
    def rebase(link: re.Match[str]) -> str:
        return f"]({os.path.relpath(path.parent / link[1], page.parent)}"

    return re.sub(r"\]\((?![a-z]+:)([^)#\s]+)", rebase, path.read_text(encoding="utf-8").strip())


def paragraph(text: str) -> str:
    return textwrap.fill(text, COLUMNS, break_long_words=False, break_on_hyphens=False)
