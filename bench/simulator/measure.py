"""How much faster than real time the simulator runs.

Five idle servers that only send heartbeats every 50 ms (80 round trips per virtual second), on one
core. They run the real Raft, RPC and stream code over the simulated network, once with the
invariants checked after each step of a server, and once without.
"""
import os
import statistics
import subprocess

from bench import options, table

MUST, GOAL = 1500, 3000   # times faster than real time, with the invariants on
HEADINGS = ["invariants", "virtual s", "CPU s", "times real time", "p25", "p75", "segments/s",
            "trace events/s", "required", "target"]


def parse():
    made = options.parser("simulator", __doc__.splitlines()[0])
    made.add_argument("--rounds", type=int, default=9, help="rounds, alternating with and without "
                      "invariants (default 9)")
    made.add_argument("--seconds", type=int, default=600, help="virtual seconds (default 600)")
    chosen = options.parse(made)
    if chosen.rounds < 1 or chosen.seconds < 1:
        made.error("--rounds and --seconds must be at least 1")
    if chosen.quick:
        chosen.rounds, chosen.seconds = 2, 60
    return chosen


def run_once(chosen, invariants):
    command = [os.path.join(chosen.binaries, "bench_simulator"), "--invariants", invariants,
               "--seconds", str(chosen.seconds)]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=600, check=True)
    return [float(value) for value in done.stdout.split()[1].split(",")]


def main():
    chosen = parse()
    runs = {"on": [], "off": []}
    for _ in range(chosen.rounds):
        for invariants, results in runs.items():
            results.append(run_once(chosen, invariants))
    rows = []
    for invariants, results in runs.items():
        cpu = statistics.median(result[1] for result in results)
        factors = sorted(result[0] / result[1] for result in results)
        rows.append([invariants, chosen.seconds, cpu, statistics.median(factors),
                     factors[len(factors) // 4], factors[-1 - len(factors) // 4],
                     results[0][3] / cpu, results[0][2] / cpu,
                     *((float(MUST), float(GOAL)) if invariants == "on" else (None, None))])
    table.show("Simulation of five idle servers: times faster than real time, on one core; medians "
               f"of {chosen.rounds} rounds", HEADINGS, rows)
    table.save(os.path.join(chosen.out, "simulator.csv"), HEADINGS, rows)
