"""Which timeouts suit which network, and whether they cause needless elections.

First in the simulator, for three servers in a rack, a region, and on three continents: how long a
write takes, how long writes pause when the leader hangs, and how many elections there are in ten
minutes without any failure, but with a write every 100 ms.

Then with real servers, while twice as many processes as there are cores use all processor time:
a cluster that is idle, and one whose client writes all the time, for each setting.
"""
import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from bench import options, table
from bench.servers import Cluster

NETWORKS = {  # one way
    "rack": "latency=50us-200us",
    "region": "latency=500us-1500us loss=0.0001",
    "continents": "latency=70ms-80ms loss=0.001",
}
SETTINGS = {
    "quick": "quick",
    "default": "",
    "1-2 s": "timeout=1s-2s heartbeat=100ms",
}
FLAGS = {"default": [], "quick": ["--quick-failover"]}
SIMULATED = ["network", "setting", "write ms", "pause ms", "p90 pause ms", "failed trials",
             "needless elections"]
OVERLOADED = ["setting", "clients", "seconds", "needless elections", "required"]
FIRST_WRITE = "priority A 2\nrun until leader A within 60s\nrun 10s\nsession B as s\nrun 5s\n"
WRITE = "propose B x={0} session=s number={0} as w\nrun until answer w is=done within 60s\n"
# A write, or the opening of its session, has failed because there was no leader for too long.
NO_LEADER = "found: (not_leader|unknown)|no session s is open"


def parse() -> argparse.Namespace:
    made = options.parser("timeouts", __doc__.splitlines()[0])
    made.add_argument("--seconds", type=options.at_least_one, default=600,
                      help="of each run without failures (default 600)")
    made.add_argument("--trials", type=options.at_least_one, default=50,
                      help="simulated failures for each row (default 50)")
    chosen: argparse.Namespace = options.parse(made)
    if chosen.quick:
        chosen.seconds, chosen.trials = 2, 2
    return chosen


def play(program: str, network: str, setting: str, seed: int, statements: str) -> str:
    """What happens in a simulated cluster after its first write, in sentences."""
    with tempfile.NamedTemporaryFile("w", suffix=".txt") as script:
        script.write(f"cluster 3 names=A,B,C seed={seed} {SETTINGS[setting]}\n"
                     f"link all {NETWORKS[network]}\n{FIRST_WRITE}{WRITE.format(1)}{statements}")
        script.flush()
        return subprocess.run([program, "scenario", "--explain", script.name], check=True,
                              capture_output=True, text=True, timeout=600).stdout


def times_of(pattern: str, story: str) -> list[float]:
    return [float(ms) for ms in re.findall(rf"^ *([\d.]+) ms  .*{pattern}", story, re.MULTILINE)]


def simulate(chosen: argparse.Namespace, program: str, network: str, setting: str) -> list[object]:
    writes, pauses, good_seeds = [], [], []
    for seed in range(1, chosen.trials + 1):
        try:
            story = play(program, network, setting, seed, "pause A\n" + WRITE.format(2))
        except subprocess.CalledProcessError as failure:
            if not re.search(NO_LEADER, failure.stdout + failure.stderr):
                raise
            continue
        good_seeds.append(seed)
        asked, answered = times_of("asks B: put", story), times_of("client: done", story)
        writes.append(answered[0] - asked[0])
        pauses.append(answered[1] - asked[1])
    if not good_seeds:
        return [network, setting, None, None, None, chosen.trials, None]
    load = f"propose B y=1 times={10 * chosen.seconds} every=100ms\nrun {chosen.seconds}s\n"
    story = play(program, network, setting, good_seeds[0], load)
    began = times_of("client: done", story)[0]
    elections = sum(elected > began for elected in times_of("and leads term", story))
    return [network, setting, statistics.median(writes), statistics.median(pauses),
            sorted(pauses)[len(pauses) * 9 // 10], chosen.trials - len(pauses), elections]


@contextlib.contextmanager
def running(command: list[str]) -> Iterator[None]:
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                          text=True) as process:
        try:
            yield
        finally:
            process.kill()


def overload(chosen: argparse.Namespace, program: str) -> list[list[object]]:
    """All clusters run at the same time, so that they meet the same load."""
    with contextlib.ExitStack() as cleanup:
        clusters = {}
        for setting, flags in FLAGS.items():
            for clients in ("none", "writing"):
                directory = cleanup.enter_context(
                    tempfile.TemporaryDirectory(prefix="coracle-timeouts-"))
                cluster = cleanup.enter_context(Cluster(program, directory, flags=flags))
                cluster.await_leader()
                clusters[setting, clients] = cluster
                if clients == "writing":
                    cleanup.enter_context(running(
                        [os.path.join(chosen.binaries, "failover_load"),
                         *(f"127.0.0.1:{port}" for port in cluster.ports)]))
        before = {row: cluster.count("became_leader") for row, cluster in clusters.items()}
        spin = f"import time\nend = time.time() + {chosen.seconds}\nwhile time.time() < end: pass"
        for _ in range(2 * (os.cpu_count() or 1)):
            cleanup.enter_context(running([sys.executable, "-c", spin]))
        began = time.monotonic()
        time.sleep(chosen.seconds)
        after = {row: cluster.count("became_leader") for row, cluster in clusters.items()}
        lasted = time.monotonic() - began
    return [[*row, lasted, after[row] - before[row], 0 if row[0] == "default" else None]
            for row in clusters]


def main() -> None:
    chosen = parse()
    program = os.path.join(chosen.binaries, "..", "apps", "coracle")
    rows = [simulate(chosen, program, network, setting)
            for network in NETWORKS for setting in SETTINGS]
    table.show(f"Three simulated servers and a client of a follower; medians of {chosen.trials} "
               f"trials, and needless elections in {chosen.seconds} s", SIMULATED, rows)
    table.save(os.path.join(chosen.out, "timeouts.csv"), SIMULATED, rows)
    rows = overload(chosen, program)
    table.show(f"Four clusters of three real servers at once, on {os.cpu_count()} cores with twice "
               "as many busy processes", OVERLOADED, rows)
    table.save(os.path.join(chosen.out, "timeouts_overloaded.csv"), OVERLOADED, rows)
