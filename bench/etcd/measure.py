"""The example server for etcd's API, and etcd itself, as etcd's own client library sees them."""
import argparse
import json
import os
import signal
import statistics
import subprocess
import tempfile

from bench import options, processes, record, table
from bench.election.statistics import quantile
from bench.etcd import clusters, programs
from bench.rounds import ratios, take_turns

YARDSTICK = "etcd"
LOADS = {  # with the target for the CPU ratio
    "put": ("put, 256 clients", 0.6),
    "read": ("linearizable read, 256 clients", 0.7),
    "watch": ("event, 10,000 watchers", 1.0),
    "keep-alive": ("lease keep-alive, one client", None),
    "leases": ("keep-alive of 10,240 leases, 256 clients", None),
}
FAULTS = {"kill": ("kill -9", signal.SIGKILL), "stop": ("SIGSTOP", signal.SIGSTOP)}
LOAD_HEADINGS = ["operation", "system", "operations/s", "CPU us/operation", "rate ratio",
                 "CPU ratio", "ratio p25", "ratio p75", "target", "reached"]
PAUSE_HEADINGS = ["fault", "system", "median ms", "shortest ms", "longest ms", "failing later %"]

Figures = dict[str, float]  # what the client prints
Rows = list[list[object]]


def parse() -> argparse.Namespace:
    made = options.parser("etcd", __doc__)
    rows, systems = [*LOADS, *FAULTS], list(clusters.SYSTEMS)
    made.add_argument("--only", type=options.one_of(rows), default=rows, metavar="ROW,...",
                      help=f"what to measure (default {','.join(rows)})")
    made.add_argument("--systems", type=options.one_of(systems), default=systems,
                      help=f"which servers (default {','.join(systems)})")
    made.add_argument("--rounds", type=options.at_least_one, default=5, help="rounds (default 5)")
    made.add_argument("--seconds", type=float, default=2,
                      help="measured per system and round (default 2)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.rounds, chosen.seconds = 1, 0.2
    return chosen


class Comparison:
    def __init__(self, chosen: argparse.Namespace) -> None:
        self.chosen = chosen
        self.client = programs.build_client(chosen.binaries)
        ours = os.path.join(chosen.binaries, "..", "apps", "etcd_server")
        etcd = None if all(map(clusters.is_ours, chosen.systems)) else programs.find_etcd()
        self.programs = {system: program for system in chosen.systems
                         if (program := ours if clusters.is_ours(system) else etcd)}
        if not self.programs:
            raise RuntimeError("there is no system to measure")

    def load_rows(self, load: str) -> Rows:
        title, target = LOADS[load]
        with_defaults = [system for system in self.programs if not clusters.SYSTEMS[system]]
        taken = take_turns(with_defaults or list(self.programs), self.chosen.rounds,
                           lambda system: self.run_load(system, load))
        rows = []
        for system, rounds in taken.items():
            row = [title, label(system), median(rounds, "per_second"), median(rounds, "cpu_us")]
            if system != YARDSTICK and YARDSTICK in taken:
                cpu = ratios(taken, system, YARDSTICK, "cpu_us")
                row += [statistics.median(ratios(taken, system, YARDSTICK, "per_second")),
                        *(quantile(cpu, share) for share in (0.5, 0.25, 0.75))]
                if target:
                    row += [target, "yes" if statistics.median(cpu) <= target else "no"]
            rows.append(row + [None] * (len(LOAD_HEADINGS) - len(row)))
        return rows

    def run_load(self, system: str, load: str) -> Figures:
        with clusters.start(system, self.programs[system]) as servers:
            done = subprocess.run(
                [self.client, "-load", load, "-duration", f"{self.chosen.seconds}s",
                 "-pids", ",".join(str(server.process.pid) for server in servers),
                 *(server.endpoint for server in servers)],
                check=False, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{load} on {system}: {done.stderr[-1000:]}")
        return json.loads(done.stdout, parse_int=float)

    def pause_rows(self, fault: str) -> Rows:
        title, number = FAULTS[fault]
        taken = take_turns(list(self.programs), self.chosen.rounds,
                           lambda system: self.run_fault(system, number))
        rows = []
        for system, rounds in taken.items():
            pauses = [each["pause_ms"] for each in rounds]
            rows.append([title, label(system), statistics.median(pauses), min(pauses), max(pauses),
                         median(rounds, "failed")])
        return rows

    def run_fault(self, system: str, number: signal.Signals) -> Figures:
        with (clusters.start(system, self.programs[system]) as servers,
              tempfile.NamedTemporaryFile() as log,
              subprocess.Popen([self.client, "-load", "pause", *(s.endpoint for s in servers)],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                               text=True) as client):
            if client.stdout and client.stdout.readline() == "ready\n":
                leader = clusters.leader_first(servers)[0].process  # it may have changed
                processes.let_end(leader)
                leader.send_signal(number)
                # Until the signal has taken effect, the old leader may still commit a put.
                os.waitid(os.P_PID, leader.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
            printed, _ = client.communicate()
            if client.returncode != 0:
                raise RuntimeError(f"{number.name} on {system}: {processes.last_lines(log.name)}")
        return json.loads(printed, parse_int=float)


def median(rounds: list[Figures], key: str) -> float:
    return statistics.median(each[key] for each in rounds)


def label(system: str) -> str:
    """With the version that the program has reported."""
    if clusters.is_ours(system):
        return system
    return f"{system} ({record.current.versions['etcd']})"


def main() -> None:
    chosen = parse()
    comparison = Comparison(chosen)
    conditions = f"three servers and the client share {os.cpu_count()} cores"
    if rows := [row for load in LOADS if load in chosen.only for row in comparison.load_rows(load)]:
        table.show(f"Medians of {chosen.rounds} rounds of {chosen.seconds:g} s; {conditions}",
                   LOAD_HEADINGS, rows)
        table.save(os.path.join(chosen.out, "etcd.csv"), LOAD_HEADINGS, rows)
    if rows := [row for fault in FAULTS if fault in chosen.only
                for row in comparison.pause_rows(fault)]:
        table.show(f"The pause in writes after the leader has failed, in {chosen.rounds} trials; "
                   "a put starts every 2 ms, with a timeout of 500 ms", PAUSE_HEADINGS, rows)
        table.save(os.path.join(chosen.out, "etcd_pause.csv"), PAUSE_HEADINGS, rows)
