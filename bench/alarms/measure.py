"""How often knocks depose a leader that lives."""
import argparse
import collections
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from bench import options, record, table
from bench.failover import clusters, network

SERVERS = 3
STALL_SECONDS = 0.08
SINK = ("10.0.0.254", "9")
HEADINGS = ["condition", "seconds", "elections", "of them by a knock", "knocks in vain"]


def disturb(cluster: clusters.Coracle, place: list[str], *words: str) -> None:
    """The cluster kills the process at its end."""
    command = [*place, sys.executable, "-m", "bench.alarms.disturb", *words]
    cluster.clients.append(subprocess.Popen(command))


def stalls(cluster: clusters.Coracle, leader: int, chosen: argparse.Namespace) -> None:
    for _ in range(chosen.stalls):
        cluster.strike(leader, "SIGSTOP")
        time.sleep(STALL_SECONDS)
        cluster.cure(leader, "SIGSTOP")
        time.sleep(0.31)


def cpu(cluster: clusters.Coracle, _: int, chosen: argparse.Namespace) -> None:
    for _ in range(4 * (os.cpu_count() or 1)):
        disturb(cluster, [], "spin")
    time.sleep(chosen.seconds)


def full_link(cluster: clusters.Coracle, _: int, chosen: argparse.Namespace) -> None:
    disturb(cluster, cluster.network.outside, "sink", SINK[1])
    for server in range(SERVERS):
        inside = cluster.network.inside(server)
        network.run(*inside, *"tc qdisc add dev cable root tbf rate 20mbit burst 16kb".split(),
                    "latency", "100ms")
        disturb(cluster, inside, "fill", *SINK)
    time.sleep(chosen.seconds)


def loss(cluster: clusters.Coracle, _: int, chosen: argparse.Namespace) -> None:
    for server in range(SERVERS):
        network.run(*cluster.network.inside(server), "nft",
                    "add table inet f; add chain inet f in { type filter hook input priority 0; }; "
                    "add rule inet f in numgen random mod 100 lt 1 drop")
    time.sleep(chosen.seconds)


def flood(cluster: clusters.Coracle, leader: int, chosen: argparse.Namespace) -> None:
    disturb(cluster, cluster.network.outside, "flood", *cluster.addresses[leader].split(":"))
    time.sleep(chosen.seconds)


CONDITIONS: dict[str, Callable[[clusters.Coracle, int, argparse.Namespace], None]] = {
    "stalls": stalls, "cpu": cpu, "full link": full_link, "loss": loss, "flood": flood}


def count_in(log: str) -> collections.Counter[str]:
    """Of one server's log."""
    counts: collections.Counter[str] = collections.Counter()
    before = ""
    for event in re.findall(r"event=(lost_machine|heard_leader|found_leader|became_leader)", log):
        counts[event] += 1
        counts["by a knock"] += event == "became_leader" and before == "lost_machine"
        before = event
    return counts


def measure(condition: str, chosen: argparse.Namespace) -> list[object]:
    with tempfile.TemporaryDirectory(prefix="coracle-alarms-") as directory, \
            network.make_switch(SERVERS) as switch, \
            clusters.Coracle(chosen.binaries, directory, switch, SERVERS) as cluster:
        leader = cluster.await_whole()
        client = cluster.client(leader)
        logs = {path: path.stat().st_size for path in map(pathlib.Path, cluster.logs)}
        began = time.monotonic()
        CONDITIONS[condition](cluster, leader, chosen)
        if any(each.poll() is not None for each in (client, *cluster.clients, *cluster.processes)):
            raise RuntimeError(f"a process has ended during the condition '{condition}'")
        counts: collections.Counter[str] = collections.Counter()
        for path, size in logs.items():
            counts += count_in(path.read_bytes()[size:].decode())
    return [condition, time.monotonic() - began, counts["became_leader"],
            counts["by a knock"], counts["lost_machine"]]


def main() -> None:
    made = options.parser("alarms", __doc__)
    made.add_argument("--conditions", type=options.one_of(CONDITIONS), default=list(CONDITIONS),
                      help=f"which to measure (default {','.join(CONDITIONS)})")
    made.add_argument("--seconds", type=options.at_least_one, default=600,
                      help="how long each lasts (default 600)")
    made.add_argument("--stalls", type=options.at_least_one, default=100,
                      help="how many stalls (default 100)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.seconds, chosen.stalls = 1, 2
    if reason := network.why_no_switch():
        record.leave_out("all conditions", reason)
        return
    rows = [measure(condition, chosen) for condition in chosen.conditions]
    table.show("Elections while the leader lives", HEADINGS, rows)
    table.save(os.path.join(chosen.out, "alarms.csv"), HEADINGS, rows)
