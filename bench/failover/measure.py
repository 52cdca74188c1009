"""How long clients cannot write after the leader has failed.

Two clients write small values all the time, with four writes in flight each: one is connected to
the leader, the other to a follower. Then something happens to the leader. The time in the table is
the longest one, from then on, in which a client gets no acknowledgement. So an acknowledgement that
was already on its way does not end it, and neither does one that the old leader sends before it
hands over. `none` shows how long the same clients wait when nothing happens.

The clients retry by themselves. A write has failed if that takes more than ten seconds, or if
nobody can tell whether it took effect.
"""
import argparse
import contextlib
import itertools
import os
import random
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from bench import chart, options, record, table, tls_group
from bench.election.statistics import summarize
from bench.failover import clusters, network

KILL, ABORT, CUT, STALL = "kill -9", "abort", "cut network", "stalled disk"
FAULTS = ["none", KILL, ABORT, "SIGTERM", "SIGSTOP", CUT, STALL]
# Seconds for which clients begin new writes after the fault. A leader whose disk has stalled may go
# on for a while, and the pause comes later. A cut must last longer than a false alarm.
WATCHED = {STALL: 1.5, CUT: 1.2}
WATCHED_OTHERWISE = 0.3
ROUNDS = 2  # the systems take turns; each turn must start and fill a cluster
HEADINGS = ["system", "servers", "fault", "trials", "median ms", "p99 ms", "longest ms",
            "via follower: median ms", "via follower: p99 ms", "failed writes"]
PARTS = {  # of the time after kill -9, with the event that ends each
    "end of the process": "unreachable",
    "refused connection": "lost_leader",
    "turn": "began_pre_vote",
    "pre-vote": "became_candidate",
    "vote": "became_leader",
    "first write": None,
}
SYSTEMS = {  # with the options for their servers
    "coracle": [],
    "coracle tls": [],
    "coracle quick": ["--quick-failover"],
    "coracle huge pages": [],
    "etcd": [],
    "etcd 50 ms": ["--heartbeat-interval", "10", "--election-timeout", "50"],
}
ENVIRONMENTS = {"coracle huge pages": {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}}
LARGE_TRIALS_MAX = 6  # after each, a server must load the state


def is_ours(system: str) -> bool:
    return system.startswith("coracle")


def parse():
    made = options.parser("failover", __doc__.splitlines()[0])
    made.add_argument("--trials", type=int, default=20, help="trials of each fault (default 20)")
    made.add_argument("--etcd-trials", type=int, default=10, help="the same for etcd (default 10)")
    made.add_argument("--servers", type=options.positive, default=[3, 5],
                      help="sizes of the clusters (default 3,5)")
    made.add_argument("--systems", type=options.one_of(SYSTEMS), default=list(SYSTEMS),
                      help=f"which to measure (default {','.join(SYSTEMS)})")
    made.add_argument("--faults", type=options.one_of(FAULTS), default=FAULTS,
                      help=f"what happens to the leader (default {','.join(FAULTS)})")
    made.add_argument("--states", type=options.positive, default=[clusters.STATE_MIB, 128, 1024],
                      metavar="MIB,...",
                      help="sizes of the state; above 4, only the smallest cluster is measured, "
                           "and only when its leader's process ends (default 4,128,1024)")
    made.add_argument("--keep", metavar="FOLDER",
                      help="keep the servers' logs and data in this new folder")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.trials, chosen.etcd_trials, chosen.servers = 1, 1, [3]
        chosen.states = [clusters.STATE_MIB]
        chosen.systems = ["coracle", "etcd"]  # with 50 ms, a busy machine may elect forever
    return chosen


def longest_pause(struck, writes):
    """When the longest time without an acknowledgement since the fault began, and when it ended.

    `writes` says for each write when it ended, and whether it was acknowledged.
    """
    acknowledged = sorted(ended for ended, is_ok in writes if is_ok and ended > struck)
    times = [struck, *acknowledged, max(ended for ended, _ in writes)]
    return max(itertools.pairwise(times), key=lambda pause: pause[1] - pause[0])


class Trial:
    """One fault, and what the clients of the leader and of a follower saw."""

    def __init__(self, cluster, fault):
        leader = cluster.await_whole()
        clients = [cluster.client(first) for first in (leader, (leader + 1) % len(cluster.ports))]
        self.hits_leader = {place for place, _ in cluster.views()} == {leader}
        time.sleep(random.uniform(0.2, 0.3))  # at any time between two heartbeats
        self.wall_time = time.time()
        self.struck = time.monotonic_ns()
        cluster.strike(leader, fault)
        time.sleep(WATCHED.get(fault, WATCHED_OTHERWISE))
        self.failures = []
        self.pauses = [longest_pause(self.struck, self.finish(client)) for client in clients]
        cluster.cure(leader, fault)

    def finish(self, client):
        """Lets a client end, which waits for its last writes, and returns all of them."""
        said, _ = client.communicate(timeout=clusters.PATIENCE)
        if client.returncode != 0:
            raise RuntimeError("a client failed")
        writes = [line.split(" ", 2) for line in said.splitlines()]
        self.failures += [outcome for _, _, outcome in writes if outcome != "ok"]
        return [(int(ended), outcome == "ok") for _, ended, outcome in writes]

    def ms(self):
        return [(ended - began) / 1e6 for began, ended in self.pauses]

    def ms_of_pauses(self):
        """For each client, how long after the fault its pause began, and how long it took."""
        for (began, _), took in zip(self.pauses, self.ms()):
            yield from ((began - self.struck) / 1e6, took)

    def parts(self, cluster):
        """How long each step took after the leader was killed, in ms, from the servers' logs."""
        times = [cluster.first(event, self.wall_time) for event in PARTS.values() if event]
        if None in times:
            return None  # the followers noticed only after an election timeout
        times = [0, *(1000 * (each - self.wall_time) for each in times),
                 (self.pauses[0][1] - self.struck) / 1e6]
        return [later - earlier for earlier, later in itertools.pairwise(times)]


def strike_leader(cluster: clusters.Cluster, fault: str) -> Trial:
    """A trial that did not meet a server that has just lost its leadership."""
    for _ in range(20):
        trial = Trial(cluster, fault)
        if trial.hits_leader:
            return trial
    raise RuntimeError("the cluster elects new leaders all the time: this machine may be too busy")


@contextlib.contextmanager
def cluster_of(chosen, system, servers, faults, earlier_trials):
    """A running cluster, with cables that can be cut or disks that can be stalled if need be."""
    has_cables, stalls = CUT in faults, STALL in faults
    with contextlib.ExitStack() as cleanup:
        if chosen.keep:
            name = f"{system}-{servers}{'-cables' * has_cables}{'-disks' * stalls}"
            name += f"-{chosen.state}MiB" if chosen.state != clusters.STATE_MIB else ""
            name += f"-from-{earlier_trials + 1}" if earlier_trials else ""
            directory = os.path.join(chosen.keep, name)
            os.makedirs(directory)
        else:
            directory = cleanup.enter_context(
                tempfile.TemporaryDirectory(prefix="coracle-failover-"))
        connected = cleanup.enter_context(network.make_switch(servers)) if has_cables else (
            network.Loopback())
        if is_ours(system):
            cluster = clusters.Coracle(chosen.binaries, directory, connected, servers)
            cluster.options = SYSTEMS[system]
            if system == "coracle tls":
                cluster.encrypt()
        else:
            cluster = clusters.Etcd(chosen.etcd, SYSTEMS[system], directory, connected, servers)
        cluster.state_mib, cluster.environment = chosen.state, ENVIRONMENTS.get(system, {})
        if stalls:
            cluster.hold_syncs = os.path.join(chosen.binaries, "hold_syncs")
        cleanup.enter_context(cluster)
        if system == "coracle tls":
            cluster.await_whole()
            tls_group.note(cluster.addresses[0], os.path.join(directory, "tls", "load"),
                           cluster.outside)
        yield cluster


def turns(chosen: argparse.Namespace) -> Iterator[tuple[str, int, list[str], int]]:
    """For each cluster to start: its system, its size, its faults, and the trials of each fault."""
    groups = ([each for each in chosen.faults if each not in (CUT, STALL)],
              [each for each in chosen.faults if each == CUT],
              [each for each in chosen.faults if each == STALL])
    for servers, faults, number, system in itertools.product(
            chosen.servers, filter(None, groups), range(ROUNDS), chosen.systems):
        trials = chosen.trials if is_ours(system) else chosen.etcd_trials
        if share := len(range(number, trials, ROUNDS)):
            yield system, servers, faults, share


class Measurement:
    """All trials, and the tables about them."""

    def __init__(self, chosen):
        self.chosen = chosen
        self.trials = {row: [] for row in itertools.product(chosen.systems, chosen.servers,
                                                            chosen.faults)}
        self.parts = {}  # of each election after kill -9, by the number of servers

    def run(self, system, servers, faults, count):
        """Adds `count` trials of each of these faults, with one cluster."""
        earlier = len(self.trials[system, servers, faults[0]])
        with cluster_of(self.chosen, system, servers, faults, earlier) as cluster:
            for fault in faults:
                done = self.trials[system, servers, fault]
                for _ in range(count):
                    trial = strike_leader(cluster, fault)
                    done.append(trial)
                    for failure in trial.failures:
                        print(f"bench: {system}, {servers} servers, {fault}, trial {len(done)}: "
                              f"a write failed: {failure}", file=sys.stderr)
                    if system == "coracle" and fault == KILL and (parts := trial.parts(cluster)):
                        self.parts.setdefault(servers, []).append(parts)

    def rows(self):
        for what, trials in self.trials.items():
            leader, follower = (summarize(times) for times in zip(*(each.ms() for each in trials)))
            yield [*what, len(trials), leader["p50"], leader["p99"], leader["max"],
                   follower["p50"], follower["p99"], sum(len(each.failures) for each in trials)]

    def rows_of_parts(self):
        for servers, trials in self.parts.items():
            yield [servers, *(summarize(part)["p50"] for part in zip(*trials))]

    def draw(self, fault):
        curves = [(f"{system}, {servers}", [trial.ms()[0] for trial in trials])
                  for (system, servers, each), trials in self.trials.items() if each == fault]
        chart.cumulative(os.path.join(self.chosen.out, f"failover_{fault.replace(' ', '_')}.svg"),
                         f"Longest time without an acknowledged write: {fault}", "ms", curves)


def why_no_stall(binaries: str) -> str | None:
    """Returns None if the kernel lets this process hold the syncs of another."""
    tried = subprocess.run([os.path.join(binaries, "hold_syncs"), "", "true"], check=False,
                           capture_output=True, text=True)
    return tried.stderr.strip() if tried.returncode != 0 else None


def measure(chosen: argparse.Namespace, **changes: object) -> Measurement:
    measurement = Measurement(argparse.Namespace(**vars(chosen) | changes))
    for turn in turns(measurement.chosen):
        measurement.run(*turn)
    return measurement


def measure_large(chosen: argparse.Namespace, states: list[int]) -> None:
    """Only the end of a process depends on its memory."""
    rows = []
    for state in states:
        measurement = measure(
            chosen, state=state, servers=[min(chosen.servers)],
            systems=[each for each in chosen.systems
                     if each not in ("coracle tls", "coracle quick")],
            faults=[each for each in chosen.faults if each in (KILL, ABORT)],
            trials=min(chosen.trials, LARGE_TRIALS_MAX),
            etcd_trials=min(chosen.etcd_trials, LARGE_TRIALS_MAX))
        rows += [[state, *row] for row in measurement.rows()]
    if rows:
        table.show("Longest time without an acknowledged write after the leader's process has "
                   "ended, with a large state of values of 1 KiB", ["state MiB", *HEADINGS], rows)
        table.save(os.path.join(chosen.out, "failover_large.csv"), ["state MiB", *HEADINGS], rows)


def main():
    chosen = parse()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if CUT in chosen.faults and (reason := network.why_no_switch()):
        record.leave_out("the cut network", reason)
        chosen.faults.remove(CUT)
    if STALL in chosen.faults and (reason := why_no_stall(chosen.binaries)):
        record.leave_out("the stalled disk", reason)
        chosen.faults.remove(STALL)
    if not all(map(is_ours, chosen.systems)):
        chosen.etcd = clusters.find_etcd()
        if not chosen.etcd:
            record.leave_out("etcd", "it cannot be installed")
            chosen.systems = [each for each in chosen.systems if is_ours(each)]
    if clusters.STATE_MIB in chosen.states:
        measure_small(chosen)
    measure_large(chosen, [each for each in chosen.states if each != clusters.STATE_MIB])


def measure_small(chosen: argparse.Namespace) -> None:
    systems = [each for each in chosen.systems if each not in ENVIRONMENTS] or chosen.systems
    measurement = measure(chosen, state=clusters.STATE_MIB, systems=systems)
    rows = list(measurement.rows())
    table.show("Longest time without an acknowledged write after a fault of the leader; servers "
               f"and clients share {os.cpu_count()} cores and one disk; default timeouts unless "
               "the system's name says otherwise", HEADINGS, rows)
    table.save(os.path.join(chosen.out, "failover.csv"), HEADINGS, rows)
    table.save(os.path.join(chosen.out, "failover_trials.csv"),
               ["system", "servers", "fault", "began after ms", "ms",
                "via follower: began after ms", "via follower: ms", "failed writes"],
               [[*what, *trial.ms_of_pauses(), len(trial.failures)]
                for what, trials in measurement.trials.items() for trial in trials])
    if measurement.parts:
        table.show("Where the time goes after kill -9, for Coracle with default timeouts; medians "
                   "in ms", ["servers", *PARTS], list(measurement.rows_of_parts()))
    for fault in chosen.faults:
        measurement.draw(fault)
