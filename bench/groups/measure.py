"""How many idle Raft groups one process can carry."""
import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import tempfile
import time

from bench import options, processes, table
from bench.echo.server import cpu_ns

TIMEOUTS = {"default": 1, "ten times longer": 10}
HEADINGS = ["timeouts", "groups", "all have leaders after s", "with a leader at the end",
            "later elections", "CPU % of a core", "memory MiB", "descriptors"]


def parse() -> argparse.Namespace:
    made = options.parser("groups", __doc__)
    made.add_argument("--groups", type=options.positive, default=[1, 10, 100, 300, 1000],
                      metavar="N,...", help="numbers of groups (default 1,10,100,300,1000)")
    made.add_argument("--wait", type=options.at_least_one, default=12,
                      help="the longest wait for all leaders, in seconds (default 12)")
    made.add_argument("--seconds", type=options.at_least_one, default=4,
                      help="measured per row, after that wait (default 4)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.groups, chosen.seconds = [3], 1
    return chosen


class Leaders:
    """What the processes have printed so far. An overloaded process might answer no query."""

    def __init__(self, logs: list[pathlib.Path]) -> None:
        self.elections = 0
        leaderships = set()
        for log in logs:
            for line in log.read_text(encoding="utf-8", errors="replace").split("\n")[:-1]:
                what, _, group = line.partition(" ")
                if what == "leads":
                    self.elections += 1
                    leaderships.add((log, group))
                elif what == "resigns":
                    leaderships.discard((log, group))
        self.groups = len({group for _, group in leaderships})


def await_leaders(logs: list[pathlib.Path], groups: int, seconds_max: float) -> float | None:
    """Returns the seconds until all groups have a leader at the same time, or None."""
    began = time.monotonic()
    while (elapsed := time.monotonic() - began) < seconds_max:
        if Leaders(logs).groups == groups:
            return elapsed
        time.sleep(0.05)
    return None


def resident_mib(pid: int) -> float:
    pages = int(pathlib.Path(f"/proc/{pid}/statm").read_text(encoding="ascii").split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / (1 << 20)


def kill(servers: list[subprocess.Popen[str]]) -> None:
    """A graceful shutdown would first transfer every leadership."""
    processes.let_end(*servers)
    for server in servers:
        server.kill()
    for server in servers:
        server.wait()


def measure(chosen: argparse.Namespace, timeouts: str, groups: int) -> list[object]:
    program = os.path.abspath(os.path.join(chosen.binaries, "groups_server"))
    servers: list[subprocess.Popen[str]] = []
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as cleanup:
        cleanup.callback(kill, servers)
        logs = [pathlib.Path(folder, f"{number}.log") for number in (1, 2, 3)]
        for log in logs:
            servers.append(processes.start(
                [program, log.stem, str(groups), str(TIMEOUTS[timeouts])], str(log), cwd=folder))
        pids = [server.pid for server in servers]
        elected_after = await_leaders(logs, groups, chosen.wait)
        before = Leaders(logs)
        began, used = time.monotonic_ns(), sum(map(cpu_ns, pids))
        time.sleep(chosen.seconds)
        cores = (sum(map(cpu_ns, pids)) - used) / (time.monotonic_ns() - began)
        after = Leaders(logs)
        row = [timeouts, groups, elected_after, after.groups, after.elections - before.elections,
               100 * cores / len(pids), statistics.mean(map(resident_mib, pids)),
               round(statistics.mean(len(os.listdir(f"/proc/{pid}/fd")) for pid in pids))]
    return row


def main() -> None:
    chosen = parse()
    rows = [measure(chosen, timeouts, groups) for timeouts in TIMEOUTS for groups in chosen.groups]
    table.show(f"Idle Raft groups in three processes that share {os.cpu_count()} cores and one "
               f"disk; measured for {chosen.seconds} s, after a wait of at most {chosen.wait} s "
               "for all leaders", HEADINGS, rows)
    table.save(os.path.join(chosen.out, "groups.csv"), HEADINGS, rows)
