"""A feature beside its yardstick: one row of the table."""
import contextlib
import dataclasses
import itertools
import os
import socket
import statistics
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence

from bench.echo.server import cpu_ns
from bench.rounds import take_turns
from bench.servers import Cluster


@dataclasses.dataclass
class Setting:
    binaries: str
    rounds: int
    is_quick: bool

    def program(self, name: str) -> str:
        folder = "." if name.startswith("features_") else "../apps"
        return os.path.abspath(os.path.join(self.binaries, folder, name))

    def sizes(self, *sizes: int) -> Sequence[int]:
        return sizes[:1] if self.is_quick else sizes

    def seconds(self, seconds: float) -> float:
        return seconds / 5 if self.is_quick else seconds

    def in_turns(self, ours: Callable[[], float],
                 yardstick: Callable[[], float]) -> list[tuple[float, float]]:
        taken = take_turns([ours, yardstick], self.rounds, lambda measure: measure())
        return list(zip(taken[ours], taken[yardstick]))

    @contextlib.contextmanager
    def cluster(self, name: str = "coracle", tls: bool = False) -> Iterator[Cluster]:
        with (tempfile.TemporaryDirectory(prefix="coracle-features-") as directory,
              Cluster(self.program(name), directory, tls=tls, api=True) as cluster):
            cluster.await_leader()
            yield cluster


@dataclasses.dataclass
class Row:
    what: str
    unit: str
    yardstick: str
    rounds: list[tuple[float, float]]  # the cost of the feature, and that of the yardstick
    required: float | None = None  # the highest ratio

    def cells(self) -> list[object]:
        ours, theirs = map(statistics.median, zip(*self.rounds))
        ratio = statistics.median(one / other for one, other in self.rounds)
        return [self.what, self.unit, ours, self.yardstick, theirs, ratio, self.required]


HEADINGS = ["feature", "unit", "cost", "compared with", "its cost", "ratio", "required"]


def cpu_us(cluster: Cluster) -> float:
    """What all servers have used so far."""
    return float(sum(cpu_ns(process.pid) for process in cluster.processes)) / 1000


def send_commands(port: int, method: str, requests: Iterable[tuple[str, str]]) -> None:
    """By RPC, with 64 commands in flight. All replies must have the same size."""
    def packed(text: str) -> bytes:
        return b"\xda" + len(text).to_bytes(2, "big") + text.encode()

    calls = (b"\x94\x00\x01" + packed(method) + b"\x91\x92" + packed(first) + packed(second)
             for first, second in requests)  # [0, 1, method, [[first, second]]]
    with socket.create_connection(("127.0.0.1", port), timeout=30) as server:
        server.sendall(next(calls))
        size, replies = len(server.recv(1 << 16)), server.makefile("rb")
        while batch := list(itertools.islice(calls, 64)):
            server.sendall(b"".join(batch))
            if not all(replies.read(size).startswith(b"\x94\x01\x01\xc0") for _ in batch):
                raise RuntimeError(f"`{method}` has failed")


def percent_of_a_core(cluster: Cluster, seconds: float) -> float:
    before, began = cpu_us(cluster), time.monotonic()
    time.sleep(seconds)
    return (cpu_us(cluster) - before) / 1e4 / (time.monotonic() - began)
