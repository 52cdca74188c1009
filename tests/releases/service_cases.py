"""What service_data.py records: each case fills a running cluster, and notes the requests
(services.py) that its data must answer later:

soon    what each server answers once the timers have fired that were running at the end
always  what each server answers at each start: commands with known keys or sessions, and events
once    new commands
"""

from __future__ import annotations

import json
import shutil
import tempfile
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from services import DocumentsCluster, FlagsCluster, Request, ServiceCluster
from store_data import FOREVER
from surface import Client

SERVERS = (1, 2, 3)
TIMER_MS = 2000  # the lease of a job
HOUR_MS = 3_600_000
TIMERS = ["metric", "coracle_raft_timers"]
COMMIT_INDEX = 5  # in a status
FORWARDING_SESSION_SECONDS = 30  # how long the session of a server outlives its last command
TEAMS = 300  # to which tickets are assigned in turn
VERSION_1 = ("--keep-behaviour", "1")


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

    def keep_entries(self, first: int) -> list[dict[str, Any]]:
        """What `log --commands` prints of the entries from this one on. Stops the servers."""
        leader = self.cluster.leader()
        last = self.cluster.status(leader)[COMMIT_INDEX]
        self.cluster.kill(*SERVERS)
        request = ["entries", first, last]
        self.soon.append((request, self.cluster.entries(leader, first, last)))
        return list(self.soon[-1][1])

    def next_index(self) -> int:
        return int(self.cluster.status(self.cluster.leader())[COMMIT_INDEX]) + 1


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
    cluster.run("backup", str(cluster.directory / "backup"), "--servers", cluster.address(1))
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
    for server in SERVERS:
        data.cluster.ask(["rpc", "coracle.read_barrier"], server)
    data.keep("watch", position, 6)  # only a database has the events from before the snapshot
    data.once.append((["rpc", "put", "counted", "", 0, [session, 7, 7]], 3))


def table(data: Recording) -> None:
    """A StateTable that fills several records of a snapshot, with a value that is longer than a
    record. The log after the snapshot adds and changes pairs."""
    def submit(name: str, payload: str) -> None:
        data.cluster.ask(["route", "/submit", {"id": name, "payload": payload}, name])

    for number in range(600):
        submit(f"job {number * 7 % 600:03}", f"größe {number} " * (number % 150))
    submit("job 300 is long", "long " * 60_000)
    data.snapshot()
    submit("job 300 is later", "")
    job = data.command("/take", worker="worker")
    data.command("/finish", id=job["id"], token=job["token"], result="changed")
    data.keep("route", "/list")
    data.keep("names", "/list")
    data.keep("route", "/page", {"after": "job 299"})
    data.once.append((["route", "/take", {}, "new"], [200, {"id": "job 007"}]))


def callers(data: Recording) -> None:
    """Commands with the owners of tokens, in a snapshot and in the log after it, and with the
    subject of a certificate. Two owners use the same idempotency keys."""
    cluster = data.cluster

    def set_flag(key: str) -> None:
        for token, on in (("ann", True), ("bob", False)):
            data.keep("route_with", token, "/set", {"flag": "red/beta", "on": on}, key)

    set_flag("in the snapshot")
    data.snapshot()
    first = data.next_index()
    set_flag("in the log")
    with tempfile.TemporaryDirectory(prefix="coracle-tls-") as folder:
        cluster.run("certificates", f"{folder}/tls", "--server", "db", "--client", "red")
        cluster.stop(*SERVERS)
        cluster.start(*SERVERS, flags=["--tls", f"{folder}/tls/db"])
        cluster.run("call", "set", '{"flag": "red/beta"}', "--tls", f"{folder}/tls/red",
                    "--servers", cluster.servers_flag())
        cluster.stop(*SERVERS)
    cluster.start(*SERVERS)
    cluster.ask(["position"])
    expected = ["CN=red", *["token:red/bob", "token:red/ann"] * 2]
    data.always.append((["route_with", "ann", "/audit?flag=red/beta"],
                        [200, [{"by": caller} for caller in expected]]))
    data.keep("route_with", "ann", "/audit?flag=red/beta")
    data.keep_entries(first)
    data.once.append((["route_with", "bob", "/set", {"flag": "red/beta"}, "new"],
                      [200, {"by": "token:red/bob"}]))


def verified(data: Recording) -> None:
    """The entry of a `verify` between two commands, which each start applies again."""
    data.command("/submit", id="before")
    first = data.next_index()
    data.cluster.run("verify", "--servers", data.cluster.servers_flag())
    data.command("/submit", id="after")
    data.keep("names", "/list")
    if "verify" not in [entry["kind"] for entry in data.keep_entries(first)]:
        raise RuntimeError("the log has no entry of `verify`")
    data.once.append((["verify"], 0))


def skipped(data: Recording) -> None:
    """What `restore --skip` makes for one of three servers; none of them has been started. It skips
    a command with an idempotency key, one in a session, one with neither, and a timer. Of a command
    that the log has twice, it is given the first entry, and skips both. (0.4 skipped only one.)"""
    cluster = data.cluster
    session = cluster.ask(["rpc", "coracle.open_session", FOREVER])
    data.command("/submit", id="leased")
    data.snapshot()
    first = data.next_index()
    data.command("/take", worker="worker")
    with_key = ["route", "/submit", {"id": "skip with a key"}, "harmful"]
    in_session = ["rpc", "submit", {"id": "skip in a session"}, [session, 1, 1]]
    for request in (with_key, in_session, ["rpc", "submit", {"id": "skip with neither"}]):
        cluster.ask(request)
    time.sleep(FORWARDING_SESSION_SECONDS + 2)  # so the next command is proposed twice
    repeated = ["route", "/submit", {"id": "twice"}, "repeated"]
    cluster.ask(repeated)
    data.command("/submit", id="later")
    leader = cluster.leader()
    cluster.stop(*SERVERS)

    entries = cluster.entries(leader, first)
    twice = [entry for entry in entries if entry.get("request", {}).get("id") == "twice"]
    fired = [entry for entry in entries if entry["kind"] == "tick"][-1]  # the others fire nothing
    harmful = [entry for entry in entries if "skip " in entry.get("request", {}).get("id", "")]
    if len(twice) != 2:
        raise RuntimeError(f"the log does not have a command twice: {entries}")
    indexes = ",".join(str(entry["index"]) for entry in [*harmful, fired, twice[0]])
    source = (cluster.directory / str(leader)).rename(cluster.directory / "source")
    for server in SERVERS:
        shutil.rmtree(cluster.directory / str(server), ignore_errors=True)
    cluster.run("restore", str(cluster.directory / "1"), "--from", str(source), "--skip", indexes,
                "--id", "1", "--members", cluster.members_flag())
    shutil.rmtree(source)

    data.always += [(request, [422, {"error": "skipped"}]) for request in (with_key, repeated)]
    data.always.append((in_session, "bad_command"))
    data.soon += [(["names", "/list"], ["later", "leased"]), (TIMERS, [0]),
                  (["route", "/list"], [200, {"leased": {"state": "leased"}}])]
    data.once.append((["route", "/take", {}, "new"], [200, {"id": "later"}]))


def open_tickets(data: Recording, count: int) -> None:
    """With version 1, which has no index. Once the migration has built the index, the same queries
    must find the same tickets, with the same dates."""
    cluster = data.cluster
    client = Client(cluster.ports[cluster.leader()])
    for number in range(count):
        error, _ = client.call("open", [["title", f"team {number % TEAMS}", number % 7 or None]])
        if error is not None:
            raise RuntimeError(str(error))
    for due in ("0001-01-01", "1969-12-31", "2028-02-29", "9999-12-31"):
        data.command("/open", title="dated", assignee="team 0", due=due)
    data.command("/close", id=1)
    data.soon += [(["migration"], {"state": "finished"}), (TIMERS, [1])]
    data.keep("route", "/assigned", {"assignee": "team 0"})
    data.keep("route", "/assigned", {"assignee": f"team {TEAMS - 1}"})
    data.once.append((["route", "/open", {"title": "new", "due": "2031-05-17"}, "new"],
                      [200, {"due": "2031-05-17", "closed": None}]))


def migrating(data: Recording) -> None:
    """Servers that were killed between two parts of a migration. One of them has a snapshot with a
    cursor, and a further part after it. Slow links leave time for that."""
    cluster = data.cluster
    open_tickets(data, 7500)
    slow = ["--breakable", "--election-timeout", "2s-3s"]
    cluster.stop(*SERVERS)
    cluster.start(3, flags=[*slow, *VERSION_1])
    cluster.start(1, 2, flags=slow)
    cluster.ask(["position"])
    cluster.stop(3)
    cluster.ask(["position"])
    leader = cluster.leader()
    for peer in set(SERVERS) - {leader}:
        cluster.ask(["rpc", "break_link", peer, False, 300_000_000], leader)
    cluster.start(3, flags=slow)
    cluster.ask(["migration"], leader, until=lambda now: now["calls"] > 0)
    cluster.ask(["rpc", "coracle.take_backup"], leader)
    in_snapshot = cluster.ask(["migration"], leader)["calls"]
    cluster.ask(["migration"], leader, until=lambda now: now["calls"] != in_snapshot)
    cluster.kill(*SERVERS)
    for server in SERVERS:
        state = json.loads(cluster.run("replay", str(cluster.directory / str(server)), "--state"))
        if state["migrations"]["running"] != 2:
            raise RuntimeError(f"server {server} is not migrating: try again on an idle machine")


def migrated(data: Recording) -> None:
    """A finished migration: in the snapshot of one server, and in the logs of the others."""
    cluster = data.cluster
    open_tickets(data, 1500)
    cluster.stop(*SERVERS)
    cluster.start(*SERVERS)
    cluster.ask(["migration"], 1, until=lambda now: now["state"] == "finished")
    cluster.ask(["rpc", "coracle.take_backup"], 1)
    data.command("/assign", id=2, assignee="later")
    data.command("/open", title="later", assignee="later", due="2030-01-01")
    data.keep("route", "/assigned", {"assignee": "later"})


class Case(NamedTuple):
    fill: Callable[[Recording], None]
    program: str
    since: tuple[int, int]  # the first release that can make it
    cluster: type[ServiceCluster] = ServiceCluster
    leaves_short_timers: bool = False  # which must not fire before the recording ends
    first_flags: tuple[str, ...] = ()  # of the servers that `fill` gets


CASES = {
    "jobs": Case(jobs, "jobs", (0, 3), leaves_short_timers=True),
    "jobs_backup": Case(jobs_backup, "jobs", (0, 3), leaves_short_timers=True),
    "store": Case(store, "coracle", (0, 3), leaves_short_timers=True),
    "documents": Case(documents, "sqlite_documents", (0, 3), DocumentsCluster,
                      leaves_short_timers=True),
    "table": Case(table, "jobs", (0, 4)),
    "database": Case(jobs, "sqlite_jobs", (0, 4), leaves_short_timers=True),
    "callers": Case(callers, "feature_flags", (0, 4), FlagsCluster),
    "verified": Case(verified, "jobs", (0, 4)),
    "skipped": Case(skipped, "jobs", (0, 5)),
    "migrating": Case(migrating, "tickets", (0, 5), first_flags=VERSION_1),
    "migrated": Case(migrated, "tickets", (0, 5), first_flags=VERSION_1),
}
