"""Makes mistakes that operators make during an upgrade, and checks what today's servers say.

    mistakes.py PROGRAM

The servers start on the data directories that earlier releases have left (open_data.py).
"""

from __future__ import annotations

import os
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from cluster import MUST_NOT_RUN, PATIENCE, Cluster, MapClient
from open_data import restore, unpack_three_servers
from surface import run

SERVERS = (1, 2, 3)


def await_text(read: Callable[[], str], text: str) -> str:
    """Returns what was read once it has this text."""
    ends = time.monotonic() + PATIENCE
    while text not in (said := read()):
        if time.monotonic() > ends:
            raise AssertionError(f"`{text}` is missing in:\n{said}")
        time.sleep(0.05)
    return said


def incomplete_members(program: str, directory: pathlib.Path) -> None:
    """0.0 did not store the members, so a list with one server could make it a leader."""
    unpack_three_servers("0.0.0", directory)
    with Cluster(program, directory, [3]) as alone:  # it has voted for server 1
        alone.start(3)
        status = alone.processes[3].wait(timeout=PATIENCE)
        said = alone.log_of(3).read_text("utf-8")
        assert status == MUST_NOT_RUN and "server 1 is missing" in said, f"{status}: {said}"
    with Cluster(program, directory, SERVERS) as cluster:
        cluster.start(*SERVERS)
        for server in SERVERS:
            assert MapClient(cluster).pairs(server), f"server {server} has lost its pairs"


def lost_majority(program: str, directory: pathlib.Path) -> None:
    """A new cluster goes on with the directory of one server, which stays as it is."""
    earlier, later = directory / "earlier", directory / "later"
    later.mkdir()
    unpack_three_servers("0.0.0", earlier)
    hard_state = (earlier / "1/hard_state").read_bytes()
    with Cluster(program, later, SERVERS) as cluster:
        restore(cluster, earlier / "1")
        assert (earlier / "1/hard_state").read_bytes() == hard_state
        cluster.start(*SERVERS)
        assert len(MapClient(cluster).pairs(cluster.leader())) > 1000


def forgotten_option(program: str, directory: pathlib.Path) -> None:
    """One server still has --keep-release, and later another one gets it when it is too late."""
    unpack_three_servers("0.1.0", directory)
    with Cluster(program, directory, SERVERS) as cluster:
        def status_of(server: int) -> str:
            return run(program, "status", cluster.address(server))

        def all_statuses() -> str:  # the leader may change at any time
            return "".join(map(status_of, SERVERS))

        cluster.start(1, flags=["--keep-release", "1"])
        cluster.start(2, 3)
        await_text(all_statuses,
                   "waits_for=1 (server 1 runs with --keep-release 1)")
        await_text(all_statuses, " leads: ")

        cluster.stop(1)
        cluster.start(1)
        late = 2
        await_text(lambda: status_of(late), "release=5 knows=5\n")
        cluster.stop(3)
        cluster.await_answer(1, "command", "put", "k", "v", None)  # needs the disk of `late`
        cluster.stop(late)
        cluster.start(late, flags=["--keep-release", "1"])
        await_text(lambda: cluster.log_of(late).read_text("utf-8"),
                   "--keep-release 1 comes too late")


def main() -> None:
    program = os.path.abspath(sys.argv[1])
    failed = 0
    for mistake in (incomplete_members, lost_majority, forgotten_option):
        with tempfile.TemporaryDirectory(prefix="coracle-mistakes-") as directory:
            try:
                mistake(program, pathlib.Path(directory))
            except (AssertionError, RuntimeError, TimeoutError, subprocess.TimeoutExpired) as error:
                print(f"{mistake.__name__}: {error}")
                failed += 1
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
