"""Writes the page of results: findings, the machine, and each benchmark's method and tables."""
import os
import pathlib
import re
import textwrap
from collections.abc import Iterator, Mapping

from bench import chart, findings, table
from bench.results import Result, Run, replace

GENERAL_METHOD = pathlib.Path("bench/method.md")
COLUMNS = 120
HEADINGS = {  # other pages link to some of them
    "micro": "Tasks, channels and timers",
    "echo": "TCP echo",
    "echo --tls": "TCP echo with TLS",
    "http": "HTTP",
    "websocket": "WebSocket",
    "udp": "UDP",
    "rpc": "RPC",
    "compile": "Compile time",
    "cores": "Several event loops",
    "election": "Elections on real servers",
    "election-sim": "Simulated elections and the Raft paper",
    "commit": "Throughput and latency of commits",
    "groups": "Many Raft groups in one process",
    "simulator": "Speed of the simulator",
    "snapshot": "Snapshots and restarts",
    "service": "Timers, watches and databases of a service",
    "features": "Single features",
    "strangers": "Abusive clients and connection storms",
    "overload": "An overloaded service",
    "failover": "Failover",
    "alarms": "False alarms",
    "lock": "Takeover of a lock",
    "etcd": "The example server for etcd's API",
    "timeouts": "Timeouts",
    "page": "The web UI",
}
PAIRED = ("ratio", "CPU ratio", "rate ratio", "coracle/asio")  # columns: see GENERAL_METHOD
NOT_OUR_STORAGE = ("raw", "libraft", "etcd")  # in the column `storage` of `commit`

ByBenchmark = Mapping[str, Result | None]  # in the order of the page; None: it has failed


def write(page: pathlib.Path, pictures: pathlib.Path, run: Run, results: ByBenchmark) -> None:
    """Writes the file `page`, and its pictures into the folder `pictures`."""
    def picture(name: str, description: str, svg: str) -> str:
        replace(pictures / name, svg)
        return f"![{description}]({os.path.relpath(pictures / name, page.parent)})"

    sought = {each.what: findings.find(each, result.record) for each in findings.COMPARISONS
              if (result := results.get(each.benchmark))}
    found = [finding for finding in sought.values() if finding]
    blocks = ["# Benchmarks", *introduction(run, results)]
    if found:
        blocks += summary(run, results, found)
    if missing := [what for what, finding in sought.items() if not finding]:
        blocks.append(paragraph(f"This run has no comparison for: {'; '.join(missing)}."))
    blocks += [picture(*plot) for plot in plots(found)]
    blocks += ["## All results", "\n".join(f"- {link(heading(each), each)}" for each in results),
               "## Machine and versions", conditions(run, results),
               "## Method", method(GENERAL_METHOD, page)]
    for benchmark, result in results.items():
        blocks += [f"## {heading(benchmark)}", f"Command: `bench/run {benchmark}`",
                   with_our_name(method(method_path(benchmark), page))]
        if result is None:
            blocks.append("**This benchmark has no result.**")
            continue
        if result.record.left_out:
            blocks.append(paragraph(f"Left out of this run: {', '.join(result.record.left_out)}."))
        for title, markdown in result.record.tables:
            blocks += [paragraph(f"{with_our_name(title)}:"), for_readers(markdown)]
        blocks += [picture(*each) for each in result.record.pictures]
    replace(page, "\n\n".join(blocks) + "\n")


def introduction(run: Run, results: ByBenchmark) -> Iterator[str]:
    if flaws := why_no_result(run, results):
        yield paragraph(f"**Not a result:** {'; '.join(flaws)}.")
    yield "`bench/run` wrote this page from one run of one commit on one machine. Do not edit it."


def summary(run: Run, results: ByBenchmark, found: list[findings.Finding]) -> Iterator[str]:
    def peer(finding: findings.Finding) -> str:
        result = results[finding.comparison.benchmark]
        recorded = result.record.versions if result else {}
        return finding.peer_with_version({**run.machine, **recorded})

    yield "## Findings"
    yield paragraph(
        f"Medians; servers and clients share one machine (cores: "
        f"{run.machine.get('cores', 'unknown')}). Coracle is compared with the best peer that "
        "was measured. Both have their default timeouts, except in the rows marked *tuned*. "
        "There, etcd has an election timeout of 50 ms, and Coracle has `--quick-failover`; with "
        "1 GiB of state it has huge pages instead, and for the lock only a short lease. "
        "The last column divides the two figures; a verdict marked "
        "*(paired)* uses the paired ratio instead. It calls a difference "
        f"of up to {100 * (findings.NOISE - 1):.0f} % *about equal*. Each link leads to the "
        "conditions, and to more cases.")
    yield table.markdown(["measurement", "Coracle", "best peer", "Coracle is"], [
        [link(each.comparison.what, each.comparison.benchmark),
         f"{table.text(each.ours)} {each.comparison.unit}",
         f"{peer(each)}: {table.text(each.theirs)} {each.comparison.unit}", each.verdict()]
        for each in found])
    compared = {each.comparison.benchmark for each in found}
    if notes := [f"- **{heading(benchmark)}:** {note}"
                 for benchmark, note in findings.DIFFERENCES.items() if benchmark in compared]:
        yield "In some rows, the two systems do different work:"
        yield "\n".join(textwrap.fill(note, 120, subsequent_indent="  ") for note in notes)


def plots(found: list[findings.Finding]) -> Iterator[tuple[str, str, str]]:
    """Yields the file name, the title and the SVG of each plot that has figures."""
    for unit, (name, title) in findings.PLOTS.items():
        if rows := [(each.comparison.what, each.ours, each.peer, each.theirs)
                    for each in found if each.comparison.unit == unit]:
            yield name, title, chart.pairs(title, unit, rows)


def heading(benchmark: str) -> str:
    return HEADINGS.get(benchmark, benchmark)


def anchor(benchmark: str) -> str:
    return re.sub(r"[^\w\- ]", "", heading(benchmark).lower()).replace(" ", "-")


def link(text: str, benchmark: str) -> str:
    return f"[{text}](#{anchor(benchmark)})"


def for_readers(markdown: str) -> str:
    """A recorded table with the page's names. Scripts rely on those of the terminal and of CSV."""
    headings, rule, *rows = table.cells(markdown)
    for row in rows:
        if headings[0] == "storage" and row[0] not in NOT_OUR_STORAGE:
            row[0] = f"Coracle, {row[0]}"
    headings = [f"paired {each}" if each in PAIRED else each for each in headings]
    return table.aligned([[with_our_name(cell) for cell in row] for row in (headings, *rows)],
                         [each.endswith(":") for each in rule])


def with_our_name(text: str) -> str:
    """Leaves code and the destinations of links unchanged."""
    return re.sub(r"(`[^`]*`|\]\([^)]*\))|\b(?:coracle|ours)\b",
                  lambda found: found[1] or "Coracle", text)


def conditions(run: Run, results: ByBenchmark) -> str:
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
    return "\n".join(["| this run | |", "|---|---|",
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
