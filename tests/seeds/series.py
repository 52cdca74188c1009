"""Runs a series of simulated clusters with random faults, all with the same build.

Prints each seed that fails, with the command that replays it. The last line is `N passed, N
failed`; the exit status is 0 only if the series is complete and no seed has failed.

After an interruption, the same command continues the series. If the program has changed since, the
series begins again; `--program build/seeds/coracle` continues with the earlier build instead. A
complete series is not repeated: delete its folder for that.
"""

from __future__ import annotations

import argparse
import dataclasses
import fcntl
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

BATCH = 50  # seeds: the most that an interruption loses
SIMULATED_TIME = "60s"


@dataclasses.dataclass
class Series:
    """What has been run. It is saved after each batch."""
    build: str  # the SHA-256 of the program
    first: int
    passed: int = 0
    failed: int = 0
    failures: list[str] = dataclasses.field(default_factory=list)  # as the program printed them

    @property
    def done(self) -> int:
        return self.passed + self.failed

    def save(self, path: pathlib.Path) -> None:
        draft = path.with_suffix(".new")
        with draft.open("w", encoding="utf-8") as file:
            json.dump(dataclasses.asdict(self), file, indent=1)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)


class NoResult(Exception):
    """A batch ended without a result for each of its seeds."""


def say(text: str) -> None:
    print(f"seeds: {text}", file=sys.stderr, flush=True)


def resume(path: pathlib.Path, fresh: Series) -> Series:
    """The saved series, if it is the same one."""
    try:
        saved = Series(**json.loads(path.read_text(encoding="utf-8")))
    except FileNotFoundError:
        return fresh
    except (ValueError, TypeError):
        say(f"{path} cannot be read, so the series begins again")
        return fresh
    if saved.build != fresh.build:
        say(f"the program has changed after {saved.done} seeds, so the series begins again")
        return fresh
    say(f"{saved.done} seeds have been run with this build already")
    return saved


def run_batch(program: pathlib.Path, series: Series, count: int, pages: pathlib.Path) -> Series:
    """Returns the series with the next seeds."""
    seed = series.first + series.done
    command = [str(program), "simulate", "--seed", str(seed), "--seeds", str(count),
               "--time", SIMULATED_TIME]
    if count > 1:  # a single seed would get a page even if it passes
        command += ["--html", str(pages)]
    # In a session of its own: Ctrl-C must not reach the process of a seed, which would count as
    # failed. Signals wait until it has started, or nothing would end it.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP))

    def allow_signals() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          encoding="utf-8", errors="replace", start_new_session=True,
                          preexec_fn=allow_signals) as process:
        try:
            allow_signals()
            said, _ = process.communicate()
        except KeyboardInterrupt:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    *failures, last = said.splitlines() or [""]
    counted = re.fullmatch(r"(\d+) passed, (\d+) failed", last)
    passed, failed = map(int, counted.groups()) if counted else (0, 0)
    if passed + failed != count or process.returncode != (failed > 0):
        raise NoResult(f"`{' '.join(command)}` ended with status {process.returncode}:\n{said}")
    return dataclasses.replace(series, passed=series.passed + passed, failed=series.failed + failed,
                               failures=series.failures + failures)


def run(options: argparse.Namespace) -> bool:
    """Returns whether the series has passed."""
    # A copy, so that a build meanwhile does not change the series.
    program = options.folder.absolute() / "coracle"
    os.replace(shutil.copy(options.program, program.with_suffix(".new")), program)
    state = options.folder / f"from-{options.first}.json"
    series = resume(state, Series(hashlib.sha256(program.read_bytes()).hexdigest(), options.first))
    began, shown, succeeded = time.monotonic(), 0, False
    try:
        while True:
            for line in series.failures[shown:]:
                print(line, flush=True)
            shown = len(series.failures)
            count = BATCH if options.endless else min(BATCH, options.count - series.done)
            if count <= 0:
                break
            try:
                series = run_batch(program, series, count, options.pages)
            except NoResult as error:
                if not options.endless:
                    raise
                series.failed += count  # nobody is there to start it again
                series.failures.append(str(error))
            series.save(state)
            total = "" if options.endless else f" of {options.count}"
            say(f"{series.done}{total}, {series.failed} failed, after "
                f"{time.monotonic() - began:.0f} s")
        succeeded = True
    except KeyboardInterrupt:
        succeeded = options.endless
        if not options.endless:
            say(f"interrupted after {series.done} of {options.count}; the same command continues")
    except NoResult as error:
        say(str(error))
        series.failed += 1  # not saved: the next run tries these seeds again
    print(f"{series.passed} passed, {series.failed} failed", flush=True)
    return succeeded and series.failed == 0


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/long seeds", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, kind, default, text in (
            ("--first", int, "1", "the first seed"),
            ("--count", int, "10000", "how many seeds"),
            ("--folder", pathlib.Path, "build/seeds", "where the series is kept"),
            ("--pages", pathlib.Path, "build/failed-seeds", "gets a replay of each failed seed"),
            ("--program", pathlib.Path, "build/release/apps/coracle", "the program")):
        parser.add_argument(name, type=kind, default=default, help=f"{text} (default {default})")
    parser.add_argument("--endless", action="store_true", help="runs until it is stopped")
    options = parser.parse_args()
    if options.first < 0 or options.count < 1:
        parser.error("--first must be at least 0, and --count at least 1")
    if not options.program.is_file():
        parser.error(f"there is no program {options.program}")

    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    for stop in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(stop) != signal.SIG_IGN:  # as under nohup
            signal.signal(stop, signal.default_int_handler)
    for folder in (options.folder, options.pages):
        folder.mkdir(parents=True, exist_ok=True)
    with (options.folder / "lock").open("w", encoding="utf-8") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"seeds: another series runs in {options.folder}: wait, or use --folder")
        sys.exit(not run(options))


if __name__ == "__main__":
    main()
