"""Runs benchmarks one after the other: python3 -m bench.runner BENCHMARK... -- [OPTION...]

A BENCHMARK is a name, and may have options: `echo --tls`. The options after `--` are for all of
them. If one fails, the others still run; several end with the line `N passed, N failed`. No process
and no temporary file of a benchmark outlives it, also after Ctrl-C. A second Ctrl-C does not wait
for the benchmark to clean up.

Before the `--`, `--all` keeps the results and writes a page of them, and `--page` and `--continue`
are those of bench/run. `--check` only reports why such a run would be refused.
"""
import argparse
import ctypes
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

from bench import machine, record, report
from bench.driver import INTERRUPTED
from bench.record import Record
from bench.results import Results, Run, Source

DRAFT = pathlib.Path("build/bench/benchmarks.md")
PAGE, PAGE_PICTURES = pathlib.Path("docs/benchmarks.md"), pathlib.Path("bench")
CONTINUE = "`bench/run --page --continue` runs only the benchmarks that have no result yet"
REFUSED = 2  # the status after wrong options
SHORT_RUN_MAX = 600  # seconds, with --quick: each takes less than a minute, but machines are busy
CLEANUP_MAX = 20  # seconds, for a driver that stops its servers
END_MAX = 5  # seconds, for a process that a driver has left behind
SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGALRM, signal.SIGCHLD}
PR_SET_CHILD_SUBREAPER = 36  # from linux/prctl.h


def run(benchmark: str, options: list[str]) -> tuple[int, Record | None]:
    """Returns the status with which the benchmark has ended, and its record if it has passed."""
    with tempfile.TemporaryDirectory(prefix="coracle-bench-") as folder:
        recorded = pathlib.Path(folder, "record.json")
        driver = subprocess.Popen(
            [sys.executable, "-m", "bench.driver", *benchmark.split(), *options],
            env=os.environ | {"TMPDIR": folder, record.PATH_VARIABLE: str(recorded)},
            stdin=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C reaches it through this process
            preexec_fn=lambda: signal.pthread_sigmask(signal.SIG_SETMASK, []))
        heard = await_end(driver, SHORT_RUN_MAX if "--quick" in options else 0)
        if heard:
            os.killpg(driver.pid, signal.SIGINT)
            await_end(driver, CLEANUP_MAX)
        end_leftovers()
        if not heard and driver.returncode == 0 and recorded.exists():
            return 0, Record(**json.loads(recorded.read_text(encoding="utf-8")))
    if heard == signal.SIGALRM:
        say(f"{benchmark} failed: it did not end within {SHORT_RUN_MAX} s")
        return 1, None
    return INTERRUPTED if heard else driver.returncode, None


def await_end(driver: subprocess.Popen[bytes], seconds: int) -> int | None:
    """Returns None once the driver has ended, or a signal before that: SIGALRM after `seconds`."""
    signal.alarm(seconds)  # 0: never
    while driver.poll() is None:
        heard = signal.sigwait(SIGNALS)
        if heard != signal.SIGCHLD:
            return heard
    return None


def end_leftovers() -> None:
    """Ends all processes that a driver has started, directly or not."""
    patience = time.monotonic() + END_MAX
    asked = set()
    while children := running_children():
        for child in children:
            if time.monotonic() > patience:
                os.kill(child, signal.SIGKILL)
            elif child not in asked:
                os.kill(child, signal.SIGTERM)
                asked.add(child)
        time.sleep(0.02)


def running_children() -> list[int]:
    """Also those whose own parents have ended, because this process is their subreaper."""
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        return []
    found = []
    for pid in filter(str.isdecimal, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
                parent = int(file.read().rpartition(")")[2].split()[1])
        except (FileNotFoundError, ProcessLookupError):
            continue  # it has just ended
        if parent == os.getpid():
            found.append(int(pid))
    return found


def measure(benchmark: str, options: list[str]) -> tuple[int, Record | None]:
    """Like `run`, and reports the progress."""
    began = time.monotonic()
    say(f"measuring {benchmark}")
    status, recorded = run(benchmark, options)
    if status != INTERRUPTED:
        say(f"{benchmark} took {time.monotonic() - began:.0f} s")
    return status, recorded


def run_in_turn(chosen: argparse.Namespace, options: list[str]) -> int:
    """Returns the status of the only benchmark, or 1 if any of several has failed."""
    results = None
    if chosen.all:
        results = Results(Run(Source.detect(), machine.describe(), "--quick" in options))
        if not chosen.continues:
            results.start_over()
    failed = []
    for benchmark in chosen.benchmarks:
        if results and results.find(benchmark):
            say(f"{benchmark} already has a result")
            continue
        status, recorded = measure(benchmark, options)
        if status == INTERRUPTED and chosen.page:
            say(CONTINUE)
        if status == INTERRUPTED or (len(chosen.benchmarks) == 1 and not chosen.all):
            return status
        if status != 0 or (chosen.all and not recorded):
            failed.append(benchmark)
        if results and source_has_changed(results.run):
            if chosen.page:
                say(f"stopped, because the working tree changed while {benchmark} ran. Restore "
                    f"commit {results.run.source.commit}; then {CONTINUE}")
                return 1
            say("the working tree has changed, so this run writes no page")
            results = None
        if results and recorded:
            results.keep(benchmark, recorded)
    if results:
        write_pages(results, chosen)
    return count(chosen.benchmarks, failed)


def source_has_changed(this_run: Run) -> bool:
    """Drivers and some sources are read during the run, so a later result may be of other code."""
    is_of_a_commit = not this_run.is_quick and not this_run.source.is_dirty
    return is_of_a_commit and Source.detect() != this_run.source


def write_pages(results: Results, chosen: argparse.Namespace) -> None:
    found = {benchmark: results.find(benchmark) for benchmark in chosen.benchmarks}
    report.write(DRAFT, DRAFT.parent, results.run, found)
    say(f"wrote {DRAFT}")
    if chosen.page and not all(found.values()):
        say(f"{PAGE} is unchanged, because a benchmark failed; {CONTINUE}")
    elif chosen.page:
        report.write(PAGE, PAGE_PICTURES, results.run, found)
        say(f"wrote {PAGE}")


def count(benchmarks: list[str], failed: list[str]) -> int:
    if failed:
        say(f"failed: {', '.join(failed)}")
    print(f"{len(benchmarks) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


def why_refused(chosen: argparse.Namespace, options: list[str]) -> str | None:
    """Finds what would otherwise spoil the page only after hours."""
    if chosen.continues and not chosen.page:
        return "--continue needs --page"
    for path in map(report.method_path, chosen.benchmarks if chosen.all else []):
        if not path.exists():
            return f"each benchmark must describe its method, but {path} is missing"
    if not chosen.page:
        return None
    if not chosen.all:
        return "--page runs all benchmarks, so it takes no name of a benchmark"
    if "--quick" in options:
        return "--page cannot be combined with --quick, whose figures are not results"
    source = Source.detect()
    if not source.commit:
        return "--page needs a Git repository, because the page names the commit"
    if source.is_dirty:
        return "--page needs a clean working tree: commit or remove what `git status` lists"
    return None


def say(message: str) -> None:
    print(f"bench: {message}", file=sys.stderr)


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="bench.runner")
    for flag in ("--all", "--page", "--check"):
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--continue", dest="continues", action="store_true")
    parser.add_argument("benchmarks", nargs="+")
    chosen, options = parser.parse_args(words[:words.index("--")]), words[words.index("--") + 1:]
    if reason := why_refused(chosen, options):
        say(reason)
        return REFUSED
    if chosen.check:
        return 0
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    return run_in_turn(chosen, options)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
