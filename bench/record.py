"""What the running benchmark contributes to the page of results (report.py)."""
import dataclasses
import os
import sys

from bench import machine

PATH_VARIABLE = "CORACLE_BENCH_RECORD"  # names the file in which the runner expects the record


@dataclasses.dataclass
class Record:
    tables: list[tuple[str, str]] = dataclasses.field(default_factory=list)  # title, Markdown
    pictures: list[tuple[str, str, str]] = dataclasses.field(default_factory=list)  # see `picture`
    versions: dict[str, str] = dataclasses.field(default_factory=dict)  # of peers and tools
    left_out: list[str] = dataclasses.field(default_factory=list)


current = Record()


def version(name: str, *command: str) -> None:
    """Notes that the benchmark uses a peer or tool, whose version `command` prints."""
    current.versions[name] = machine.version(*command)


def leave_out(what: str, why: str) -> None:
    """Notes a peer or a measurement that this machine cannot run. Only the terminal gets `why`,
    which may contain paths."""
    print(f"bench: skipping {what}: {why}", file=sys.stderr)
    current.left_out.append(what)


def picture(path: str, description: str) -> None:
    """Puts an SVG file on the page. The record has its text, since any run overwrites the file."""
    with open(path, encoding="utf-8") as file:
        current.pictures.append((os.path.basename(path), description, file.read()))
