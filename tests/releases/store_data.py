"""Fills data directories with the program of a release, for the test that later ones open them.

    store_data.py VERSION PROGRAM FOLDER

For each case that is missing it writes FOLDER/CASE.tar.xz, and FOLDER/CASE.json, which says what
was acknowledged:

members     the servers, with the addresses that they had. Their directories are named after their
            ids; the case `backup` has the file `backup` instead
learners    the ids of those members that are read replicas, if there are any
pairs       the whole map. `open_data.py` compares long texts by their SHA-256
unanswered  keys that may also exist: the servers were killed before they answered
commands    the last command of each session, with its answer. Sent again, it must get the same one,
            or `session_expired` if the session keeps more results than a later release allows
"""

from __future__ import annotations

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from typing import Any

import msgpack

from cluster import MUST_NOT_RUN, PATIENCE, Cluster, MapClient, described, described_answer
from open_data import unpack_three_servers
from surface import Client

FOREVER = 100 * 365 * 86_400 * 1_000_000_000  # nanoseconds without a command: a session lasts
KEYS = 1499
KINDS = ["put"] * 4 + ["append"] * 4 + ["compare_and_set", "append", "remove"]


class Session:
    """A session that never expires by itself. `keeps_results` never says that it has read any."""

    def __init__(self, store: Store, keeps_results: bool = False) -> None:
        self.store = store
        self.keeps_results = keeps_results
        self.id = store.client.call("coracle.open_session", [FOREVER])
        self.sequence = 0
        self.last: list[Any] = []

    def write(self, kind: str, key: str, value: str, expected: str | None = None) -> None:
        """Writes once, and checks the answer. What the release refuses changes nothing."""
        self.sequence += 1
        lowest = 1 if self.keeps_results else self.sequence
        self.last = [kind, key, value, expected, [self.id, self.sequence, lowest]]
        answer = self.store.client.command(self.last)
        if not isinstance(answer, str):
            self.store.applied(kind, key, value, expected, answer)


class Store:
    """A running cluster, and what it has acknowledged."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.client = MapClient(cluster)
        self.pairs: dict[str, str] = {}
        self.unanswered: list[str] = []
        self.count = 0

    def applied(self, kind: str, key: str, value: str, expected: str | None, answer: Any) -> None:
        before = self.pairs.get(key)
        done = kind != "compare_and_set" or before == expected
        if answer != [done, before]:
            raise RuntimeError(f"{kind} {key} was answered {answer}, not {[done, before]}")
        if kind == "remove":
            self.pairs.pop(key, None)
        elif done:
            self.pairs[key] = (before or "") + value if kind == "append" else value

    def write(self, session: Session, count: int) -> None:
        """Writes of all kinds, in a pattern that keeps archives small. The last one would
        show if it was applied twice."""
        for _ in range(count):
            self.count += 1
            kind = KINDS[self.count % len(KINDS)]
            key = f"key {self.count * 7 % KEYS:04}"
            value = "" if kind == "remove" else str(self.count % 10)
            expected = self.pairs.get(key) if self.count % 3 else "something else"
            session.write(kind, key, value, expected if kind == "compare_and_set" else None)
        session.write("append", "last", ".")

    def write_unanswered(self) -> None:
        """Sends writes whose answers nobody waits for."""
        client = Client(self.cluster.ports[self.cluster.leader()])
        self.unanswered = [f"unanswered {number}" for number in range(20)]
        for number, key in enumerate(self.unanswered):
            call = [0, number, "command", ["put", key, "", None, None]]
            client.socket.sendall(msgpack.packb(call))

    def check(self) -> None:
        for server in self.cluster.running():
            if self.client.pairs(server) != self.pairs:
                raise RuntimeError(f"server {server} does not hold what was acknowledged")

    def summary(self, *sessions: Session) -> dict[str, Any]:
        """What the JSON file says. Sends the last commands again, for the answers."""
        commands = [{"parameters": session.last, "may_expire": session.keeps_results,
                     "answer": described_answer(self.client.command(session.last))}
                    for session in sessions]
        self.check()
        return {"members": self.cluster.members(),
                "pairs": {described(key): described(value)
                          for key, value in sorted(self.pairs.items())},
                "unanswered": self.unanswered, "commands": commands}


def one(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """One server, which is stopped as an operator does."""
    with Cluster(program, directory, [1]) as cluster:
        cluster.start(1)
        store = Store(cluster)
        closed, kept = Session(store), Session(store)
        store.write(closed, 1000)
        store.client.call("coracle.close_session", [closed.id])
        store.write(kept, 2000)
        summary = store.summary(kept)
        cluster.stop(1)
        return summary


def killed(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """Three servers. The leader is killed while a client writes, and later all are at once."""
    with Cluster(program, directory, [1, 2, 3]) as cluster:
        cluster.start(1, 2, 3)
        store = Store(cluster)
        session, other = Session(store), Session(store)
        store.write(other, 1000)
        store.write(session, 900)
        leader = cluster.leader()
        timer = threading.Timer(0.05, cluster.kill, [leader])
        timer.start()
        store.write(session, 1100)
        timer.join()
        cluster.start(leader)
        store.write(session, 1000)
        summary = store.summary(other, session)
        store.write_unanswered()
        cluster.kill(1, 2, 3)
        return summary | {"unanswered": store.unanswered}


def limits(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """More than later releases allow, or refusals where this release has the same limits: in both
    cases the log holds the commands, and what they did must stay as it was."""
    with Cluster(program, directory, [1]) as cluster:
        cluster.start(1)
        store = Store(cluster)
        writer, reader = Session(store), Session(store, keeps_results=True)
        for letter in "abc":
            writer.write("append", "long value", letter * 480_000)
        writer.write("put", "long key " * 8000, "its value")
        writer.write("put", "results", "r" * 690_000)
        for number in range(131):
            reader.write("append", "results", f" {number}")
        last = Session(store)
        last.write("append", "last", "of all")
        summary = store.summary(reader, last)
        cluster.stop(1)
        return summary


def members(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """A log that begins with a snapshot, and then other members: 4 got the snapshot, and 1 is
    gone."""
    with Cluster(program, directory, [1, 2, 3, 4]) as cluster:
        ports = cluster.ports
        cluster.ports = {server: ports[server] for server in (1, 2, 3)}
        cluster.start(1, 2, 3)
        store = Store(cluster)
        session = Session(store)
        store.write(session, 1000)
        for letter in "abcdefghijklmnopqrstuvwxyz" * 2:  # more than a segment, which then can go
            session.write("put", "long value", letter * 500_000)
        for server in cluster.running():
            store.client.call_server(server, "coracle.take_backup", [])
        store.write(session, 300)
        cluster.ports = ports
        cluster.start(4, flags=["--join"])
        cluster.await_answer(4, "status")
        servers = ["--servers", ",".join(cluster.members().values())]
        change(program, "add", "4", cluster.address(4), *servers)
        store.write(session, 300)
        change(program, "remove", "1", *servers)
        if cluster.processes[1].wait(timeout=PATIENCE) != MUST_NOT_RUN:
            raise RuntimeError("the removed server ended with another status")
        subprocess.run(["rm", "-r", str(directory / "1")], check=True)
        store.write(session, 300)
        del cluster.ports[1]
        summary = store.summary(session)
        cluster.kill(2, 3, 4)
        return summary


def replica(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """Three voters and a read replica, whose role is in the snapshots of servers 1 and 4, and only
    in the logs of the others. The replica lacks the last writes."""
    with Cluster(program, directory, [1, 2, 3, 4]) as cluster:
        ports = cluster.ports
        cluster.ports = {server: ports[server] for server in (1, 2, 3)}
        cluster.start(1, 2, 3)
        store = Store(cluster)
        session = Session(store)
        store.write(session, 300)
        cluster.ports = ports
        cluster.start(4, flags=["--join"])
        cluster.await_answer(4, "status")
        change(program, "add", "4", cluster.address(4), "--learner",
               "--servers", cluster.address(1))
        store.write(session, 300)
        for server in (1, 4):
            store.client.call_server(server, "coracle.take_backup", [])
        store.write(session, 300)
        store.check()
        cluster.kill(4)
        store.write(session, 100)
        summary = store.summary(session)
        cluster.kill(1, 2, 3)
        return summary | {"learners": [4]}


def backup(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """The file that `coracle backup` makes."""
    with Cluster(program, directory, [1]) as cluster:
        cluster.start(1)
        store = Store(cluster)
        session = Session(store)
        store.write(session, 1500)
        summary = store.summary(session)
        change(program, "backup", str(directory / "backup"), "--server", cluster.address(1))
        cluster.kill(1)
        subprocess.run(["rm", "-r", str(directory / "1")], check=True)
        return summary


def restored(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """What `coracle restore` makes for one of three servers. None of them has been started, so the
    other two have no directory."""
    summary = backup(program, directory)
    cluster = Cluster(program, directory, [1, 2, 3])
    change(program, "restore", str(directory / "1"), "--from", str(directory / "backup"),
           "--id", "1", "--members", cluster.members_flag())
    (directory / "backup").unlink()
    return summary | {"members": cluster.members()}


def converted(program: str, directory: pathlib.Path) -> dict[str, Any]:
    """Three servers that began with 0.0: they keep its segments, and have a format of their own
    for hard_state."""
    unpack_three_servers("0.0.0", directory)
    with Cluster(program, directory, [1, 2, 3]) as cluster:
        cluster.start(1, 2, 3)
        store = Store(cluster)
        store.pairs = store.client.pairs(cluster.leader())
        session = Session(store)
        store.write(session, 500)
        summary = store.summary(session)
        cluster.kill(1, 2, 3)
        return summary


def change(program: str, *arguments: str) -> None:
    subprocess.run([program, *arguments], check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)


# With the first version that can make it.
CASES: dict[str, tuple[Callable[[str, pathlib.Path], dict[str, Any]], tuple[int, int]]] = {
    "one": (one, (0, 0)),
    "killed": (killed, (0, 0)),
    "limits": (limits, (0, 0)),
    "members": (members, (0, 1)),
    "backup": (backup, (0, 1)),
    "restored": (restored, (0, 2)),
    "converted": (converted, (0, 2)),
    "replica": (replica, (0, 5)),
}


def pack(directory: pathlib.Path, archive: pathlib.Path) -> None:
    """Segments of the log are reserved in advance, so most of their blocks are empty. The options
    of xz are for records of eight-byte fields."""
    subprocess.run(["tar", "--create", "--sparse", "--hole-detection=raw", "--format=gnu",
                    "--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--numeric-owner",
                    "--use-compress-program=xz -9e --threads=1",
                    f"--file={archive}", f"--directory={directory}",
                    *sorted(os.listdir(directory))], check=True)


def main() -> None:
    version = tuple(int(number) for number in sys.argv[1].split("."))
    program, folder = os.path.abspath(sys.argv[2]), pathlib.Path(sys.argv[3])
    folder.mkdir(parents=True, exist_ok=True)
    for name, (fill, since) in CASES.items():
        if version < since or (folder / f"{name}.json").exists():
            continue
        with tempfile.TemporaryDirectory(prefix="coracle-store-") as directory:
            summary = fill(program, pathlib.Path(directory))
            for log in pathlib.Path(directory).glob("*.log"):
                log.unlink()
            pack(pathlib.Path(directory), folder / f"{name}.tar.xz")
        text = json.dumps(summary, indent=0, ensure_ascii=False)
        (folder / f"{name}.json").write_text(text + "\n", encoding="utf-8")
        print(f"{name}: {len(summary['pairs'])} keys, "
              f"{(folder / f'{name}.tar.xz').stat().st_size} bytes", flush=True)


if __name__ == "__main__":
    main()
