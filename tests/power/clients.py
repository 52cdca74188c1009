"""Clients that write until the power is cut, and remember what was acknowledged."""

import contextlib
import itertools
import json
import random
import subprocess
import threading
import time

from machines import PATIENCE, Failure
from services import UNANSWERED, Unavailable

SMALL_BYTES_MAX = 80
LARGE_KEYS = 8  # they are written again and again, so that the log grows but not the state


class Store:
    """How to use `coracle`."""

    program = "coracle"

    @staticmethod
    def request(key, value):
        return "/set", {"key": key, "value": value}

    @staticmethod
    def pairs(cluster, server):
        dump = subprocess.run([cluster.program, "dump", "--servers", cluster.address(server)],
                              check=False, capture_output=True, text=True, timeout=PATIENCE)
        if dump.returncode != 0:
            raise Unavailable(dump.stderr)
        return dict(line.split("=", 1) for line in dump.stdout.splitlines())


class Jobs:
    """How to use the job queue whose state is in SQLite."""

    program = "sqlite_jobs"

    @staticmethod
    def request(key, value):
        return "/submit", {"id": key, "payload": value}

    @staticmethod
    def pairs(cluster, server):
        with cluster.send(cluster.api[server], "/list", {}) as response:
            if response.status != 200:
                raise Unavailable(response.read())
            return {key: job["payload"] for key, job in json.load(response).items()}


def persist(cluster, attempt):
    """Repeats an attempt while the servers are starting, and returns its result."""
    ends = time.monotonic() + PATIENCE
    while True:
        for server, process in cluster.processes.items():
            if process.poll() is not None:
                raise Failure(f"server {server} has ended with status {process.returncode}")
        try:
            return attempt()
        except UNANSWERED as error:
            if time.monotonic() > ends:
                raise Failure(f"the cluster does not answer: {error!r}") from error
        time.sleep(0.05)


class Clients:
    def __init__(self, machines, service):
        self.machines, self.service = machines, service
        self.acknowledged = {}  # None for a large key, whose value may be that of any write
        self.writes = 0  # that were acknowledged, also by earlier clusters
        self.numbers = itertools.count()
        self.lock = threading.Lock()

    def write(self, server, draw, large_bytes_max=0):
        number = next(self.numbers)
        key = f"large{draw.randrange(LARGE_KEYS)}" if large_bytes_max else f"key{number}"
        digits = draw.randrange(large_bytes_max or SMALL_BYTES_MAX)
        value = f"{number}:{draw.randbytes(digits // 2).hex()}"
        path, body = self.service.request(key, value)
        with self.machines.send(self.machines.api[server], path, body) as response:
            answer = response.read()
        if response.status != 200:
            raise Unavailable(answer)
        with self.lock:
            self.acknowledged[key] = None if large_bytes_max else value
            self.writes += 1

    def write_once(self, server):
        persist(self.machines, lambda: self.write(server, random.Random(0)))

    def write_until_cut(self, draw, large_bytes_max):
        while not self.machines.has_lost_power.is_set():
            try:
                self.write(draw.choice(self.machines.ids), draw, draw.choice((0, large_bytes_max)))
            except UNANSWERED:
                time.sleep(0.02)

    @contextlib.contextmanager
    def writing(self, count, large_bytes_max, draw):
        """Lets clients write. At the end of the block, the power is cut at the latest."""
        threads = [threading.Thread(target=self.write_until_cut, daemon=True,
                                    args=(random.Random(draw.random()), large_bytes_max))
                   for _ in range(count)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self.machines.cut_now()
            for thread in threads:
                thread.join()

    def acknowledged_so_far(self):
        with self.lock:
            return dict(self.acknowledged)

    def check(self, server):
        self.check_has(self.acknowledged, self.machines, server, f"server {server}")

    def check_has(self, expected, cluster, server, name):
        found = persist(cluster, lambda: self.service.pairs(cluster, server))
        lost = [key for key, value in expected.items()
                if key not in found or value not in (None, found[key])]
        if lost:
            raise Failure(f"{name} has lost {len(lost)} of {len(expected)} acknowledged writes, "
                          f"such as {', '.join(lost[:5])}")
