"""Keeps the result of each finished benchmark on disk, so that a run can be continued."""
import dataclasses
import datetime
import json
import os
import pathlib
import shutil

from bench import machine
from bench.record import Record

FOLDER = pathlib.Path("build/bench/results")


@dataclasses.dataclass(frozen=True)
class Source:
    """What is measured."""
    commit: str | None  # None: this is no Git repository
    is_dirty: bool

    @staticmethod
    def detect() -> "Source":
        commit = machine.output("git", "rev-parse", "--verify", "--quiet", "HEAD")
        changes = machine.output("git", "status", "--porcelain", "--untracked-files=normal")
        return Source(commit or None, bool(changes))


@dataclasses.dataclass(frozen=True)
class Run:
    """What all results on one page have in common."""
    source: Source
    machine: dict[str, str]
    is_quick: bool


@dataclasses.dataclass
class Result:
    date: str
    record: Record


class Results:
    """One file per benchmark. Another commit, a dirty tree and --quick each have another folder,
    so they overwrite nothing."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.folder = FOLDER / ((run.source.commit or "unknown")[:12]
                                + "-dirty" * run.source.is_dirty + "-quick" * run.is_quick)

    def start_over(self) -> None:
        """Sets earlier results aside: the user may only have forgotten --continue."""
        if any(self.folder.glob("*.json")):
            previous = self.folder.with_suffix(".previous")
            shutil.rmtree(previous, ignore_errors=True)
            self.folder.rename(previous)

    def keep(self, benchmark: str, record: Record) -> None:
        today = datetime.datetime.now(datetime.timezone.utc).date().isoformat()
        kept = {"run": dataclasses.asdict(self.run), "date": today,
                "record": dataclasses.asdict(record)}
        replace(self.path(benchmark), json.dumps(kept, indent=1))

    def find(self, benchmark: str) -> Result | None:
        """None if the benchmark has no readable result for this commit and this machine."""
        try:
            kept = json.loads(self.path(benchmark).read_text(encoding="utf-8"))
        except (FileNotFoundError, ValueError):
            return None
        if kept["run"] != dataclasses.asdict(self.run):
            return None
        return Result(kept["date"], Record(**kept["record"]))

    def path(self, benchmark: str) -> pathlib.Path:
        return self.folder / f"{benchmark.replace(' --', '-')}.json"


def replace(path: pathlib.Path, text: str) -> None:
    """Writes a file atomically."""
    path.parent.mkdir(parents=True, exist_ok=True)
    new = path.with_name(f"{path.name}.new")
    with open(new, "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    new.replace(path)
