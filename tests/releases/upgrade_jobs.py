"""Replaces three servers of a release's `jobs` by today's, while clients use its HTTP API.

    upgrade_jobs.py VERSION EARLIER_PROGRAM PROGRAM [RUNS]

A worker submits, takes and finishes jobs with idempotency keys, and abandons some leases. A watcher
follows the events from server to server. In the end, every command must have been applied once,
every abandoned lease must have ended, and the new servers must repeat all replies and events. The
last line is `N passed, N failed`.
"""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import re
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

from cluster import PATIENCE
from services import UNANSWERED, Request, ServiceCluster, events_in
from upgrade import SERVERS, check_agreement, replace_all

LAST_JOB = "last"  # ends the watch
ABANDONS_EVERY = 10


class Worker:
    def __init__(self, cluster: ServiceCluster) -> None:
        self.cluster = cluster
        self.stops = threading.Event()
        self.replies: list[tuple[Request, Any]] = []
        self.tokens: list[int] = []
        self.submitted = self.finished = 0

    def call(self, path: str, **body: Any) -> Any:
        request = ["route", path, body, f"key {len(self.replies)}"]
        first = len(self.replies) % len(SERVERS)
        status, reply = self.cluster.ask(request, *SERVERS[first:], *SERVERS[:first])
        self.replies.append((request, [status, reply]))
        if status != 200 and reply["error"] != "lease_lost":
            raise RuntimeError(f"{request} was answered {status} {reply}")
        return reply if status == 200 else None

    def take(self, abandons: bool = False) -> None:
        if job := self.call("/take", worker="worker"):
            self.tokens.append(job["token"])
            if not abandons and self.call("/finish", id=job["id"], token=job["token"]):
                self.finished += 1
        time.sleep(0.01)

    def run(self) -> None:
        while not self.stops.is_set():
            self.call("/submit", id=str(self.submitted))
            self.submitted += 1
            self.take(abandons=self.submitted % ABANDONS_EVERY == 1)
        ends = time.monotonic() + PATIENCE
        while self.finished < self.submitted:
            if time.monotonic() > ends:
                raise RuntimeError(f"only {self.finished} of {self.submitted} jobs could be taken")
            self.take()
        self.call("/submit", id=LAST_JOB)


def follow(cluster: ServiceCluster, position: str) -> list[dict[str, Any]]:
    events: list[dict[str, Any]] = []
    for port in itertools.cycle(cluster.api.values()):
        if not cluster.running():
            break
        with (contextlib.suppress(*UNANSWERED),
              cluster.send(port, "/events", None, {"Last-Event-ID": position}) as response):
            if response.status == 410:
                raise RuntimeError(f"a server has refused the position {position}")
            for event in events_in(response):
                position = event.get("id", position)
                if "event" in event:
                    continue
                if event["data"]["key"] == LAST_JOB:
                    return events
                events.append(event)
        time.sleep(0.01)
    return events


def check(cluster: ServiceCluster, worker: Worker, begin: str, events: list[Any]) -> None:
    changes = [event["data"]["value"] for event in events]
    states = collections.defaultdict(list)
    for job in changes:
        states[job["id"]].append(job["state"])
    for name in map(str, range(worker.submitted)):
        if not re.fullmatch("(ready leased )+done", " ".join(states[name])):
            raise RuntimeError(f"job {name} was {states[name]}")
    tokens = [job["token"] for job in changes if job["state"] == "leased"]
    if not tokens == worker.tokens == sorted(set(tokens)):
        raise RuntimeError(f"the leases had the tokens {tokens}; the worker got {worker.tokens}")
    for server in SERVERS:
        if cluster.ask(["events", begin, len(events)], server) != events:
            raise RuntimeError(f"server {server} has other events than the watcher has seen")
    for server, (request, reply) in zip(itertools.cycle(SERVERS), worker.replies):
        if (again := cluster.ask(request, server)) != reply:
            raise RuntimeError(f"{request} was answered {reply}, now {again}")


def upgrade(earlier: str, program: str, how: str) -> str:
    with (tempfile.TemporaryDirectory(prefix="coracle-upgrade-") as directory,
          concurrent.futures.ThreadPoolExecutor() as pool,  # its threads end with the servers
          ServiceCluster(earlier, pathlib.Path(directory), SERVERS) as cluster):
        cluster.start(*SERVERS)
        begin, worker = cluster.ask(["position"]), Worker(cluster)
        watching, working = pool.submit(follow, cluster, begin), pool.submit(worker.run)
        replace_all(cluster, program, how)
        worker.stops.set()
        working.result()
        events = watching.result(PATIENCE)
        check(cluster, worker, begin, events)
        check_agreement(cluster, program)
    return (f"{worker.finished} jobs, {len(worker.tokens) - worker.finished} expired leases, "
            f"{len(events)} events; none lost or repeated")


def main(run: Callable[[str, str, str], str]) -> None:
    version = sys.argv[1]
    earlier, program = map(os.path.abspath, sys.argv[2:4])
    count, failed = int(sys.argv[4]) if len(sys.argv) > 4 else 10, 0
    for _, how in zip(range(count), itertools.cycle(["SIGTERM", "kill -9"])):
        try:
            print(f"{version}: {how:7} {run(earlier, program, how)}", flush=True)
        except (RuntimeError, TimeoutError) as error:
            print(f"{version}: {how:7} {type(error).__name__}: {error}", flush=True)
            failed += 1
    print(f"{count - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main(upgrade)
