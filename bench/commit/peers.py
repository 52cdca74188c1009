"""What Coracle's commits are compared with: three servers of libraft, and three of etcd.

A peer is a function that starts a cluster in a directory, puts it under load for some seconds with
each number of proposals in flight, and returns the figures for each.
"""
import functools
import json
import os
import select
import shutil
import struct
import subprocess
from collections.abc import Callable

from bench import processes, projects, record
from bench.failover import clusters, network
from bench.failover.clusters import PATIENCE
from bench.servers import free_ports

Figures = dict[str, float | None]  # as load.cc prints them
Peer = Callable[[str, float, list[int]], list[Figures]]

CALLS_OF_ONE_CONNECTION = 32  # as in load.cc


def figures_of(microseconds: list[float], seconds: float) -> Figures:
    """From the latencies of all proposals."""
    if not microseconds:
        raise RuntimeError("a peer has committed nothing")
    ordered = sorted(microseconds)
    percentiles = {name: ordered[int(part * len(ordered))]
                   for name, part in (("p50_us", 0.5), ("p99_us", 0.99), ("p999_us", 0.999))}
    return {"per_second": len(ordered) / seconds, **percentiles, "entries_per_sync": None}


# ---- libraft: the leader proposes to itself ----

def find_libraft(binaries: str) -> Peer | None:
    if subprocess.run(["pkg-config", "--exists", "raft"], check=False).returncode != 0:
        return None
    folder = os.path.join(binaries, "libraft")
    projects.build("bench/commit/libraft", folder)
    record.version("libraft", "pkg-config", "--modversion", "raft")
    return functools.partial(measure_libraft, os.path.join(folder, "libraft_server"))


def measure_libraft(program: str, directory: str, seconds: float,
                    in_flight: list[int]) -> list[Figures]:
    members = ",".join(f"127.0.0.1:{port}" for port in free_ports(3))
    servers: list[subprocess.Popen[str]] = []
    try:
        for server in ("1", "2", "3"):
            data = os.path.join(directory, server)
            os.mkdir(data)
            servers.append(processes.start(
                [program, server, members, data, str(int(seconds * 1000)), *map(str, in_flight)],
                f"{data}.log", stdout=subprocess.PIPE))
        outputs = [server.stdout for server in servers if server.stdout]
        leaders, _, _ = select.select(outputs, [], [], PATIENCE + seconds)
        if not leaders:
            raise RuntimeError("libraft has elected no leader")
        return [figures_of([float(each) for each in leaders[0].readline().split()], seconds)
                for _ in in_flight]
    finally:
        processes.stop(servers)


# ---- etcd: clients in a process of their own call `Put` with gRPC ----

def find_etcd() -> Peer | None:
    if not shutil.which("h2load"):
        return None
    folder = clusters.find_etcd()
    if not folder:
        return None
    record.version("h2load", "h2load", "--version")
    return functools.partial(measure_etcd, folder)


def put_request(key: bytes, value: bytes) -> bytes:
    """A PutRequest as the body of a gRPC call. Both must be shorter than 128 bytes."""
    message = b"\x0a%c%b\x12%c%b" % (len(key), key, len(value), value)
    return struct.pack(">?I", False, len(message)) + message


def connections_for(in_flight: int) -> int:
    """The fewest that share the calls equally."""
    return next(count for count in range(1, in_flight + 1)
                if in_flight % count == 0 and in_flight // count <= CALLS_OF_ONE_CONNECTION)


def measure_etcd(folder: str, directory: str, seconds: float,
                 in_flight: list[int]) -> list[Figures]:
    body = os.path.join(directory, "put")
    with open(body, "wb") as file:
        file.write(put_request(b"k", b"x" * 64))

    with clusters.Etcd(folder, [], directory, network.Loopback(), 3) as cluster:
        leader = cluster.addresses[cluster.await_whole()]

        def revision() -> int:
            said = cluster.ask(os.path.join(folder, "etcdctl"), "get", "k", "-w", "json",
                               "--endpoints", leader)
            if not said:
                raise RuntimeError("etcd does not answer")
            return int(json.loads(said)["header"]["revision"])

        def measure(step: int, calls: int) -> Figures:
            log = os.path.join(directory, f"calls{step}")
            connections, before = connections_for(calls), revision()
            subprocess.run(
                ["h2load", f"--clients={connections}", f"--duration={int(seconds * 1000)}ms",
                 f"--max-concurrent-streams={calls // connections}", f"--data={body}",
                 "--header=content-type: application/grpc", "--header=te: trailers",
                 f"--log-file={log}", f"http://{leader}/etcdserverpb.KV/Put"],
                check=True, timeout=PATIENCE + seconds, capture_output=True, text=True)
            with open(log, encoding="ascii") as file:
                latencies = [float(took) for _, status, took in map(str.split, file)
                             if status == "200"]
            if revision() - before < len(latencies):  # gRPC's errors have the status 200, too
                raise RuntimeError("etcd has refused writes")
            return figures_of(latencies, seconds)

        return [measure(step, calls) for step, calls in enumerate(in_flight)]


def find(names: list[str], binaries: str) -> dict[str, Peer]:
    """Those that this machine has. It says which ones it lacks."""
    found = {}
    for name in names:
        peer = find_libraft(binaries) if name == "libraft" else find_etcd()
        if peer:
            found[name] = peer
        else:
            record.leave_out(name, "it is not installed")
    return found
