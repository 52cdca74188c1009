"""The data of a release's services, and the test that a later release continues with it.

    service_data.py record PROGRAMS FOLDER            adds the cases that FOLDER lacks
    service_data.py check PROGRAMS FOLDER [CASE...]   opens them, and says what differs

PROGRAMS is a folder with coracle, jobs and sqlite_documents. FOLDER has jobs.baseline, and for each
case CASE.tar.xz and CASE.json, with three lists of requests (services.py) and their answers:

soon    what each server answers once the timers have fired that were running at the end
always  what each server answers at each start: commands with known keys or sessions, and events
once    new commands
"""

from __future__ import annotations

import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable
from typing import Any

from open_data import restore
from services import DocumentsCluster, Request, ServiceCluster, differences
from store_data import FOREVER, change, pack

SERVERS = (1, 2, 3)
TIMER_MS = 2000  # the lease of a job
HOUR_MS = 3_600_000
TIMERS = ["metric", "coracle_raft_timers"]


class Recording:
    """A running cluster, and what its data must answer later."""

    def __init__(self, cluster: ServiceCluster) -> None:
        self.cluster = cluster
        self.soon: list[tuple[Request, Any]] = []
        self.always: list[tuple[Request, Any]] = []
        self.once: list[tuple[Request, Any]] = []

    def keep(self, *request: Any) -> Any:
        self.always.append((request, self.cluster.ask(request)))
        return self.always[-1][1]

    def command(self, path: str, **body: Any) -> Any:
        return self.keep("route", path, body, f"key {len(self.always)}")[1]

    def snapshot(self) -> str:
        """Returns the position after it."""
        for server in SERVERS:
            self.cluster.ask(["rpc", "coracle.take_backup"], server)
        return str(self.cluster.ask(["position"]))


def add_jobs(data: Recording, prefix: str) -> None:
    """Five jobs are done, and one is leased: 17 events, and 6 timers."""
    for number in range(6):
        data.command("/submit", id=f"{prefix}{number}", payload=f"größe \"{number}\"\n")
        job = data.command("/take", worker=f"worker {number}")
        if number < 5:
            data.command("/finish", id=job["id"], token=job["token"], result=prefix * number)
    data.command("/renew", id=job["id"], token=job["token"])
    data.command("/renew", id=job["id"], token=job["token"] - 1)
    data.keep("route", "/take", {"worker": "another body"}, "key 1")


def expect_leases_to_end(data: Recording, next_job: str) -> None:
    data.command("/submit", id="waiting")
    found = data.cluster.ask(["route", "/list"])[1]
    for job in found.values():
        job["state"] = job["state"].replace("leased", "ready")
    done = sum(job["state"] == "done" for job in found.values())
    data.soon += [(["route", "/list"], [200, found]), (["names", "/list"], sorted(found)),
                  (TIMERS, [done])]
    data.once.append((["route", "/take", {}, "new"], [200, {"id": next_job, "state": "leased"}]))


def jobs(data: Recording) -> None:
    """Timers and idempotency keys in a snapshot, and in the log after it."""
    add_jobs(data, "a")
    position = data.snapshot()
    add_jobs(data, "b")
    events = data.keep("events", position, 17)
    data.keep("events", events[8]["id"], 8)
    data.keep("watch", position, 17)
    expect_leases_to_end(data, "b5")


def jobs_backup(data: Recording) -> None:
    """The file that `jobs backup` makes. A restored cluster refuses earlier positions."""
    cluster = data.cluster
    add_jobs(data, "a")
    expect_leases_to_end(data, "a5")
    data.always.append((["events", cluster.ask(["position"]), 1], 410))
    change(cluster.program, "backup", str(cluster.directory / "backup"),
           "--servers", cluster.address(1))
    cluster.kill(*SERVERS)
    for server in SERVERS:
        shutil.rmtree(cluster.directory / str(server))


def store(data: Recording) -> None:
    """What store_data.py lacks: keys with a time to live, idempotency keys and events."""
    def write(name: str) -> None:
        data.command("/append", key="appended", value=name)
        data.command("/set", key=f"short {name}", value=name, ttl_ms=TIMER_MS)
        data.command("/set", key=f"long {name}", value=name, ttl_ms=HOUR_MS)

    write("a")
    position = data.snapshot()
    write("b")
    data.keep("events", position, 3)
    pairs = {"appended": "ab", "long a": "a", "long b": "b"}
    data.soon += [(["route", "/list"], [200, {"pairs": pairs, "more": False}]),
                  (["names", "/list", "pairs"], sorted(pairs)), (TIMERS, [2])]
    data.once.append((["route", "/delete", {"key": "appended"}, "new"], [200, {"previous": "ab"}]))


def documents(data: Recording) -> None:
    """Databases with a checkpoint and receipts, both with timers, results and events. The versions
    of a document count how often it was written."""
    session = data.cluster.ask(["rpc", "coracle.open_session", FOREVER])
    position = data.cluster.ask(["position"])

    def write(name: str) -> None:
        for document, ttl in (("counted", 0), (f"short {name}", TIMER_MS), (name, HOUR_MS)):
            data.keep("rpc", "put", document, name, ttl, [session, len(data.always) + 1, 1])
        data.soon += [(["rpc", "get", f"short {name}"], None), (["rpc", "get", name], name)]

    write("a")
    data.snapshot()
    write("b")
    data.keep("watch", position, 6)  # only a database has the events from before the snapshot
    for server in SERVERS:
        data.cluster.ask(["rpc", "coracle.read_barrier"], server)
    data.once.append((["rpc", "put", "counted", "", 0, [session, 7, 7]], 3))


CASES: dict[str, tuple[Callable[[Recording], None], str, type[ServiceCluster]]] = {
    "jobs": (jobs, "jobs", ServiceCluster),
    "jobs_backup": (jobs_backup, "jobs", ServiceCluster),
    "store": (store, "coracle", ServiceCluster),
    "documents": (documents, "sqlite_documents", DocumentsCluster),
}


def record_case(name: str, programs: pathlib.Path, folder: pathlib.Path) -> None:
    fill, program, kind = CASES[name]
    with tempfile.TemporaryDirectory(prefix="coracle-service-") as directory:
        with kind(str(programs / program), pathlib.Path(directory), SERVERS) as cluster:
            cluster.start(*SERVERS)
            cluster.ask(["position"])
            data, began = Recording(cluster), time.monotonic()
            fill(data)
        if time.monotonic() - began > TIMER_MS / 1000:
            sys.exit(f"{name}: its timers may have fired too soon: try again on an idle machine")
        for server in SERVERS:
            cluster.log_of(server).unlink()
        pack(cluster.directory, folder / f"{name}.tar.xz")
    text = json.dumps({"soon": data.soon, "always": data.always, "once": data.once}, indent=1)
    (folder / f"{name}.json").write_text(text + "\n", encoding="utf-8")


def compare(cluster: ServiceCluster, expected: dict[str, Any]) -> None:
    """Looks at the state again at the end: a command that is applied twice changes it."""
    for server in SERVERS:
        for when in ("soon", "always", "soon"):
            for request, answer in expected[when]:
                found = cluster.ask(request, server, until=lambda now: (
                    when == "always" or not differences(answer, now)))
                if wrong := differences(answer, found, f"server {server}: {request}"):
                    raise RuntimeError("; ".join(wrong))


def open_case(name: str, programs: pathlib.Path, folder: pathlib.Path) -> None:
    _, program, kind = CASES[name]
    expected = json.loads((folder / f"{name}.json").read_text(encoding="utf-8"))
    with (tempfile.TemporaryDirectory(prefix="coracle-service-") as directory,
          kind(str(programs / program), pathlib.Path(directory), SERVERS) as cluster):
        with tarfile.open(folder / f"{name}.tar.xz") as packed:
            packed.extractall(directory)
        if (cluster.directory / "backup").exists():
            restore(cluster, cluster.directory / "backup")
        for _ in range(2):
            cluster.kill(*cluster.running())
            cluster.start(*SERVERS)
            compare(cluster, expected)
        for request, answer in expected["once"]:
            if wrong := differences(answer, cluster.ask(request), str(request)):
                raise RuntimeError("; ".join(wrong))


def check(programs: pathlib.Path, folder: pathlib.Path, names: list[str]) -> bool:
    baseline = [str(programs / "jobs"), "simulate", "--baseline", str(folder / "jobs.baseline")]
    passed = subprocess.run(baseline, check=False).returncode == 0 and bool(names)
    for name in names:
        try:
            open_case(name, programs, folder)
            print(f"{name}: all there", flush=True)
        except (RuntimeError, OSError, subprocess.SubprocessError) as error:
            print(f"{name}: {error}", flush=True)
            passed = False
    return passed


def record(programs: pathlib.Path, folder: pathlib.Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / "jobs.baseline").exists():
        change(str(programs / "jobs"), "simulate", "--seeds", "3", "--time", "20s",
               "--save-baseline", str(folder / "jobs.baseline"))
    for name in CASES:
        if not (folder / f"{name}.json").exists():
            record_case(name, programs, folder)


def main() -> None:
    if len(sys.argv) < 4 or sys.argv[1] not in ("record", "check"):
        sys.exit(__doc__)
    programs, folder = (pathlib.Path(path).absolute() for path in sys.argv[2:4])
    if sys.argv[1] == "record":  # and then the release must pass its own test
        record(programs, folder)
    names = sys.argv[4:] or sorted(path.stem for path in folder.glob("*.json"))
    sys.exit(not check(programs, folder, names))


if __name__ == "__main__":
    main()
