"""The first screen of the page of results: comparisons with peers, read from a run's tables.

This file chooses what is compared. Every figure and verdict comes from the run.
"""
import dataclasses
import re
from collections.abc import Mapping

from bench import table
from bench.record import Record

NOISE = 1.1  # figures within this factor count as equal
PAUSE, COMMITS, CPU = "ms", "per second", "µs"
PLOTS = {  # by the unit of the comparisons that they show
    PAUSE: ("findings_failover.svg", "Pause after a fault: less is better"),
    COMMITS: ("findings_commits.svg", "Throughput of three servers: more is better"),
    CPU: ("findings_cpu.svg", "The server's CPU time: less is better"),
}

# The names under which a run records the versions of peers, if the tables have another.
VERSION_NAMES = {"asio": "Asio", "beast": "Boost.Beast", "bun": "Bun", "etcdctl": "etcd",
                 "go": "Go", "grpc": "gRPC"}
# Where the two systems do different work, by benchmark.
DIFFERENCES = {
    "failover": "etcd's clients use its HTTP interface, and turn to the next server after 30 ms; "
                "Coracle's use its own client. Coracle's followers act when the kernel closes the "
                "leader's connections, after freeing its memory; etcd's wait for their timeout.",
    "commit": "libraft begins each write on the thread of its event loop. Coracle hands it to "
              "another thread, so that a stalled disk cannot stop the loop. Neither applies "
              "anything.",
    "lock": "Coracle's lease has 500 ms, and etcd's has 1 s, its shortest.",
    "etcd": "etcd also maintains a database on disk. Coracle's example keeps its history in "
            "memory, and writes only its log. It commits each renewal of a lease, and etcd does "
            "not.",
    "compile": "Coracle's server has an idle timeout, and uses a library that is already compiled. "
               "Asio consists of headers.",
}


@dataclasses.dataclass(frozen=True)
class Comparison:
    """Where to find the figures. `rows` and `peers` are regular expressions for whole cells."""
    what: str
    unit: str
    benchmark: str
    column: str  # with the figure
    rows: Mapping[str, str]  # by heading
    peers: str  # the best of them counts
    names: str = "server"  # the column that says who was measured
    ours: str = "coracle"


def pauses(what: str, rows: Mapping[str, str], tuned: str = "coracle quick") -> list[Comparison]:
    """Default with default, and tuned with tuned."""
    return [Comparison(f"pause in writes {what}{label}", PAUSE, "failover", "median ms",
                       {"servers": "3", **rows}, peer, "system", ours)
            for label, ours, peer in (("", "coracle", "etcd"), (", tuned", tuned, "etcd 50 ms"))]


def commits(in_flight: int) -> Comparison:
    return Comparison(f"durable commits, {in_flight} in flight", COMMITS, "commit", "per second",
                      {"clients": "own", "in flight": str(in_flight)}, "libraft", "storage", "disk")


COMPARISONS = [
    *pauses("after kill -9", {"fault": "kill -9", "state MiB": ""}),
    *pauses("after kill -9, 1 GiB", {"fault": "kill -9", "state MiB": "1,024"},
            "coracle huge pages"),
    *pauses("when the leader hangs", {"fault": "SIGSTOP"}),
    *pauses("when its network is cut", {"fault": "cut network"}),
    Comparison("takeover of a killed holder's lock, tuned", PAUSE, "lock", "median ms",
               {"the holder": "is killed"}, "etcdctl lock", "system", "coracle lock"),
    commits(1),
    commits(64),
    # Not from `commit`, where etcd stores each value and Coracle applies nothing.
    Comparison("puts with etcd's API, 256 clients", COMMITS, "etcd", "operations/s",
               {"operation": "put, 256 clients"}, "etcd.*", "system"),
    Comparison("lease renewals with etcd's API, one client", COMMITS, "etcd", "operations/s",
               {"operation": "lease keep-alive, one client"}, "etcd.*", "system"),
    Comparison("CPU per TCP echo, 64 connections", CPU, "echo", "CPU us/request",
               {"bytes": "64", "connections": "64"}, "libuv|asio"),
    Comparison("CPU per new TCP connection", CPU, "echo", "CPU us/request",
               {"connections": "1 per request"}, "libuv|asio"),
    Comparison("CPU per HTTP/1.1 request", CPU, "http", "CPU us/request", {"connections": ""},
               "nginx|go.*"),
    Comparison("CPU per HTTP/2 request, 16 connections", CPU, "http", "CPU us/request",
               {"connections": "16"}, "nghttpd"),
    Comparison("CPU per gRPC call, 64 on 16 connections", CPU, "rpc", "CPU us/call",
               {"connections": "16", "in flight": "64"}, "grpc", ours="coracle grpc"),
    Comparison("memory of an idle WebSocket", "KB", "websocket", "KB", {}, "beast|bun"),
    Comparison("compiling an echo server", "s", "compile", "CPU s", {"program": "echo server"},
               "asio", "library"),
]


@dataclasses.dataclass(frozen=True)
class Finding:
    comparison: Comparison
    ours: float
    theirs: float
    peer: str
    paired: float | None = None  # ours / theirs within rounds, if the table has such ratios
    is_clear: bool = True  # false if the quartiles of those ratios lie on both sides of 1

    def peer_with_version(self, versions: Mapping[str, str]) -> str:
        """As `etcd 50 ms (3.4.23)`."""
        name = re.split("[ ,]", self.peer)[0]
        version = versions.get(VERSION_NAMES.get(name, name))
        return f"{self.peer} ({version})" if version and "(" not in self.peer else self.peer

    def verdict(self) -> str:
        """By the rules of method.md."""
        ratio = self.paired or self.ours / self.theirs
        factor = max(ratio, 1 / ratio)
        if factor <= NOISE:
            return "about equal"
        if not self.is_clear or (ratio > 1) != (self.ours > self.theirs):
            return "not clearly different"
        is_better = (ratio > 1) == (self.comparison.unit == COMMITS)
        return (f"{factor:.1f} times {'better' if is_better else '**worse**'}"
                + (" (paired)" if self.paired else ""))


def find(comparison: Comparison, record: Record) -> Finding | None:
    """None if the run lacks Coracle's figure, or the figures of all peers."""
    def figure(row: Mapping[str, str]) -> float:
        return float(row[comparison.column].replace(",", ""))

    ours, peers = (rows_of(comparison, record, who) for who in (comparison.ours, comparison.peers))
    if not ours or not peers:
        return None
    best = max(peers, key=figure) if comparison.unit == COMMITS else min(peers, key=figure)
    found = Finding(comparison, figure(ours[0]), figure(best), best[comparison.names])
    if comparison.unit != CPU or best.get("CPU ratio") != "1.00" or not ours[0].get("CPU ratio"):
        return found  # the table's ratios, if any, are not to this peer
    paired = float(ours[0]["CPU ratio"])
    low, high = (float(ours[0].get(f"ratio {each}") or paired) for each in ("p25", "p75"))
    return dataclasses.replace(found, paired=paired, is_clear=not low <= 1 <= high)


def rows_of(comparison: Comparison, record: Record, who: str) -> list[dict[str, str]]:
    """All matching rows that have a positive figure. A missing column is empty."""
    wanted = {**comparison.rows, comparison.names: who, comparison.column: r"[0.]*[1-9][\d,.]*"}
    found = []
    for _, markdown in record.tables:
        headings, _rule, *rows = table.cells(markdown)
        for row in (dict(zip(headings, cells)) for cells in rows):
            if all(re.fullmatch(cell, row.get(heading, "")) for heading, cell in wanted.items()):
                found.append(row)
    return found
