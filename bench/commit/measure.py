"""Throughput and latency of commits on a cluster of three servers.

Three servers in separate processes on loopback, with entries of 64 bytes and a constant number of
proposals in flight. `own`: the leader proposes to itself. `rpc`: clients in a separate process use
MessagePack-RPC. `disk`: each server writes and syncs its log. `2ms`: the same, but each write takes
2 ms longer. `unsynced`: on a file system in memory, where a sync costs nothing. `memory`: nothing
is stored. `raw`: no cluster; one thread writes the given number of 128-byte records to the same
disk, syncs, and repeats. `libraft` and `etcd` (peers.py) use the same disk, in the same rounds.
`by-hand` and `typed`: a small service on the disk, as a StateMachine and as a raft::Service.
`threads`: `disk` without io_uring. `4KiB`: `rpc` with entries of that size.
"""
import argparse
import itertools
import json
import os
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator

from bench import options, processes, record, table
from bench.commit import peers
from bench.rounds import ratios, take_turns
from bench.servers import free_ports

HEADINGS = ["storage", "clients", "in flight", "per second", "p50 ms", "p99 ms", "p99.9 ms",
            "entries per sync", "required", "target"]
STORAGES = {"disk": [], "threads": [], "unsynced": [], "2ms": ["--sync-delay", "2000"],
            "memory": ["--memory"], "by-hand": ["--by-hand"], "typed": ["--typed"]}
ON_DISK = {"disk": "", "threads": "_threads"}  # with the suffix of their comparison with peers
CLIENTS = ["own", "rpc", "4KiB"]
IN_MEMORY = "/dev/shm"
FIRST_SEGMENT_ENTRIES = (16 << 20) // 128
# Set on a machine whose disk syncs a record in 44 µs, 22,700 per second: compare the `raw` rows.
TARGETS = {1: (6_000, 10_000), 16: (35_000, 60_000), 64: (60_000, 150_000), 256: (100_000, 300_000)}
PEERS = {"libraft": "own", "etcd": "rpc"}  # with the clients that each of them has
TIMES_LIBRAFT = {1: 1.05, 16: 1.5, 64: 2.5, 256: 4.0}  # required
COMPARISON = ["peer", "clients", "in flight", "peer per second", "coracle per second", "ratio",
              "lowest ratio", "highest ratio", "required"]
TYPED = ["compared with", "clients", "in flight", "ratio", "lowest ratio", "highest ratio",
         "required"]
BASELINE = [*HEADINGS[:4], "ratio", "lower quartile", "upper quartile"]
UNCOUNTED = ("memory", "by-hand", "typed", *PEERS)  # their syncs

Rounds = dict[tuple[str, str, int], list[peers.Figures]]  # by storage, clients and in flight


def parse():
    made = options.parser("commit", __doc__.splitlines()[0])
    made.add_argument("--storage", type=options.one_of(list(STORAGES)), default=list(STORAGES),
                      metavar="NAME,...", help="some of " + ",".join(STORAGES) + " (default all)")
    made.add_argument("--clients", type=options.one_of(CLIENTS), default=CLIENTS,
                      metavar="NAME,...", help="some of own,rpc,4KiB (default all)")
    made.add_argument("--in-flight", type=options.positive, default=[1, 16, 64, 256],
                      metavar="N,...", help="numbers of proposals in flight (default 1,16,64,256)")
    made.add_argument("--peers", type=options.one_of([*PEERS, "none"]), default=list(PEERS),
                      metavar="NAME,...",
                      help="what `disk` is compared with: libraft, etcd or none (default both)")
    made.add_argument("--baseline", metavar="PROGRAM",
                      help="the commit_server of another build, which takes turns with `disk` and "
                           "`threads`")
    made.add_argument("--rounds", type=int, default=5, help="rounds (default 5)")
    made.add_argument("--seconds", type=float, default=1.5,
                      help="measured per row and round (default 1.5)")
    made.add_argument("--directory", default=None,
                      help="data directory, on the disk to measure (default: the system's "
                           "directory for temporary files)")
    chosen = options.parse(made)
    if chosen.rounds < 1 or not 0.05 <= chosen.seconds <= 60:
        made.error("--rounds must be at least 1, and --seconds 0.05 to 60")
    if chosen.quick:
        chosen.rounds, chosen.seconds, chosen.in_flight = 1, 0.2, [1, 64]
    return chosen


class Cluster:
    """Three servers with an elected leader, which are stopped at the end."""

    def __init__(self, chosen, storage, server=None):
        self.load = os.path.join(chosen.binaries, "commit_load")
        self.server = server or os.path.join(chosen.binaries, "commit_server")
        self.flags = STORAGES.get(storage, [])
        self.environment = os.environ | ({"CORACLE_IO_URING": "0"} if storage == "threads" else {})
        place = IN_MEMORY if storage == "unsynced" else chosen.directory
        self.directory = tempfile.mkdtemp(prefix="coracle-commit-", dir=place)
        self.processes = []

    def __enter__(self):
        ports = free_ports(3)
        members = ",".join(f"{i + 1}=127.0.0.1:{port}" for i, port in enumerate(ports))
        try:
            for server in range(1, 4):
                data = os.path.join(self.directory, str(server))
                self.processes.append(processes.start(
                    [self.server, "--id", str(server), "--members", members, "--data", data,
                     *self.flags], f"{data}.log", env=self.environment))
            self.leader = self.find_leader(ports)
        except BaseException:
            self.__exit__()
            raise
        return self

    def find_leader(self, ports):
        for _ in range(100):
            time.sleep(0.1)
            for port in ports:
                address = f"127.0.0.1:{port}"
                said = subprocess.run([self.load, address, "wait"], check=True, timeout=60,
                                      capture_output=True, text=True).stdout.strip()
                if said == "leads":
                    return address
        raise RuntimeError("no leader was elected")

    def measure(self, clients, in_flight, seconds):
        kind, *size = ("rpc", "4096") if clients == "4KiB" else (clients,)
        said = subprocess.run(
            [self.load, self.leader, kind, str(in_flight), str(int(seconds * 1000)), *size],
            check=True, timeout=60 + 10 * seconds, capture_output=True, text=True).stdout
        return json.loads(said)

    def warm_up(self) -> None:
        """Fills the log's first segment: unlike the later ones, it is not prepared in advance."""
        seconds, entries = 0.2, 0.0
        while entries < FIRST_SEGMENT_ENTRIES:
            entries += seconds * self.measure("own", 256, seconds)["per_second"]

    def __exit__(self, *_):
        processes.stop(self.processes)
        shutil.rmtree(self.directory, ignore_errors=True)


def measure_disk(chosen, in_flight):
    with tempfile.TemporaryDirectory(prefix="coracle-commit-", dir=chosen.directory) as directory:
        said = subprocess.run(
            [os.path.join(chosen.binaries, "commit_raw_disk"), directory, str(in_flight),
             str(int(chosen.seconds * 1000))],
            check=True, timeout=120 + 10 * chosen.seconds, capture_output=True, text=True).stdout
    return json.loads(said)


def measure_peer(chosen: argparse.Namespace, peer: peers.Peer) -> list[peers.Figures]:
    """For each number in flight. The cluster is warmed up first, like ours."""
    with tempfile.TemporaryDirectory(prefix="coracle-commit-", dir=chosen.directory) as directory:
        return peer(directory, chosen.seconds, [chosen.in_flight[-1], *chosen.in_flight])[1:]


def compare(figures: Rounds, storage: str = "disk") -> Iterator[list[object]]:
    """A row of COMPARISON for each row of a peer. Each round has its own ratio."""
    for theirs in figures:
        peer, clients, in_flight = theirs
        if peer not in PEERS:
            continue
        ours = (storage, clients, in_flight)
        each = ratios(figures, ours, theirs, "per_second")
        speeds = [statistics.median(figure["per_second"] or 0 for figure in figures[row])
                  for row in (theirs, ours)]
        yield [*theirs, *speeds, statistics.median(each), each[0], each[-1],
               TIMES_LIBRAFT.get(in_flight) if peer == "libraft" else None]


def compare_typed(figures: Rounds) -> Iterator[list[object]]:
    """A row of TYPED for each row of `by-hand` and `disk`."""
    for other in figures:
        typed = ("typed", other[1], other[2])
        if other[0] in ("by-hand", "disk") and typed in figures:
            each = ratios(figures, typed, other, "per_second")
            yield [*other, statistics.median(each), each[0], each[-1],
                   0.95 if other[0] == "by-hand" else None]


def compare_with_baseline(chosen: argparse.Namespace) -> None:
    """The clusters run side by side, so that only a moment lies between the turns of a round."""
    ours = [each for each in ON_DISK if each in chosen.storage]
    rows = []
    for storage, clients, in_flight in itertools.product(ours, chosen.clients, chosen.in_flight):
        with Cluster(chosen, storage, chosen.baseline) as before, Cluster(chosen, storage) as now:
            clusters = {"before": before, "now": now}
            for cluster in clusters.values():
                cluster.warm_up()
            taken = take_turns(list(clusters), chosen.rounds, lambda name: clusters[name].measure(
                clients, in_flight, chosen.seconds))
        each = ratios(taken, "now", "before", "per_second")
        rows.append([storage, clients, in_flight,
                     statistics.median(figure["per_second"] for figure in taken["now"]),
                     statistics.median(each), each[len(each) // 4], each[-1 - len(each) // 4]])
    table.show(f"Commits per second, and their ratio to the baseline; medians of {chosen.rounds} "
               f"rounds of {chosen.seconds:g} s", BASELINE, rows)
    table.save(os.path.join(chosen.out, "commit_baseline.csv"), BASELINE, rows)


def measure_round(chosen, figures, found):
    """Measures all rows once, so that the state of the machine is the same for all."""
    def add(storage, clients, in_flight, figure):
        figures.setdefault((storage, clients, in_flight), []).append(figure)

    for in_flight in chosen.in_flight if "disk" in chosen.storage else []:
        add("raw", "", in_flight, measure_disk(chosen, in_flight))
    for name, peer in found.items():
        for in_flight, figure in zip(chosen.in_flight, measure_peer(chosen, peer)):
            add(name, PEERS[name], in_flight, figure)
    for storage in chosen.storage:
        with Cluster(chosen, storage) as cluster:
            if not chosen.quick:
                cluster.warm_up()
            for clients in chosen.clients:
                if clients == "4KiB" and storage not in ON_DISK:
                    continue
                for in_flight in chosen.in_flight:
                    add(storage, clients, in_flight,
                        cluster.measure(clients, in_flight, chosen.seconds))


def main():
    chosen = parse()
    if chosen.baseline:
        compare_with_baseline(chosen)
        return
    if "unsynced" in chosen.storage and not os.path.isdir(IN_MEMORY):
        record.leave_out("the unsynced rows", f"this machine has no {IN_MEMORY}")
        chosen.storage.remove("unsynced")
    compared = [name for name, clients in PEERS.items()
                if name in chosen.peers and clients in chosen.clients and "disk" in chosen.storage]
    found = peers.find(compared, chosen.binaries)
    figures = {}
    for _ in range(chosen.rounds):
        measure_round(chosen, figures, found)
    rows, raw = [], []
    for (storage, clients, in_flight), rounds in figures.items():
        def median(key, rounds=rounds):
            return statistics.median(figure[key] for figure in rounds)

        has_targets = storage == "disk" and clients != "4KiB"
        targets = TARGETS.get(in_flight, (None, None)) if has_targets else (None, None)
        rows.append([storage, clients, in_flight, median("per_second"), median("p50_us") / 1000,
                     median("p99_us") / 1000, median("p999_us") / 1000,
                     None if storage in UNCOUNTED else median("entries_per_sync"),
                     *targets])
        raw += [[storage, clients, in_flight, number] + list(figure.values())
                for number, figure in enumerate(rounds)]
    keys = list(next(iter(figures.values()))[0])
    table.show(f"Commits of three servers that share {os.cpu_count()} cores and one disk, entries "
               f"of 64 bytes or 4 KiB; medians of {chosen.rounds} rounds of {chosen.seconds:g} s",
               HEADINGS, rows)
    table.save(os.path.join(chosen.out, "commit.csv"), HEADINGS, rows)
    table.save(os.path.join(chosen.out, "commit_rounds.csv"),
               ["storage", "clients", "in flight", "round"] + keys, raw)
    for storage, suffix in ON_DISK.items():
        if storage in chosen.storage and (comparison := list(compare(figures, storage))):
            table.show(f"Commits per second of `{storage}`, compared with peers on the same disk; "
                       "three servers that sync each write, entries of 64 bytes; Coracle's ratio "
                       f"to the peer in the same round, medians of {chosen.rounds} rounds",
                       COMPARISON, comparison)
            table.save(os.path.join(chosen.out, f"commit_peers{suffix}.csv"), COMPARISON,
                       comparison)
    if typed := list(compare_typed(figures)):
        table.show("Commits per second of a typed service, as a ratio in the same round; medians "
                   f"of {chosen.rounds} rounds", TYPED, typed)
        table.save(os.path.join(chosen.out, "commit_typed.csv"), TYPED, typed)
