"""Runs one benchmark, and reports why it has failed: python3 -m bench.driver NAME [OPTION...]

NAME is a folder of bench/, whose measure.py has a function `main`.
"""
import dataclasses
import importlib
import json
import os
import shlex
import signal
import subprocess
import sys
from types import FrameType
from typing import NoReturn

from bench import processes, record, table

INTERRUPTED = 130  # the status of a shell's command after Ctrl-C


def interrupt(_number: int, _frame: FrameType | None) -> NoReturn:
    processes.let_all_end()  # they have got the same signal
    raise KeyboardInterrupt


def reason(error: Exception) -> str:
    if isinstance(error, subprocess.CalledProcessError):
        printed = (error.stderr or "").strip()
        return f"{shlex.join(error.cmd)} has ended with status {error.returncode}. {printed}"
    return str(error)


def main(name: str, options: list[str]) -> None:
    signal.signal(signal.SIGINT, interrupt)
    sys.argv = [name, *options]
    try:
        importlib.import_module(f"bench.{name.replace('-', '_')}.measure").main()
    except (RuntimeError, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"bench: {name} failed: {reason(error)}")
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
    if missing := table.what_is_missing():
        sys.exit(f"bench: {name} failed: {missing}")
    if path := os.environ.get(record.PATH_VARIABLE):
        with open(path, "w", encoding="utf-8") as file:
            json.dump(dataclasses.asdict(record.current), file)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
