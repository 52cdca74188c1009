"""How fast the page in the browser is, and what it costs.

Opens the page of `coracle demo` in headless Chromium. `first paint` and `cluster visible` count from
the moment the link is opened; the browser already runs. `frame` is the CPU time of script, style and
layout in each frame, with seven servers, 200 writes per second, and a failover every few seconds.
`idle` is the CPU time of all of Chromium's processes with five servers that nobody uses, minus that
of a blank page.
"""
import json
import os
import subprocess

from bench import options, record, table
from bench.election.statistics import summarize

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
HEADINGS = ["figure", "measured", "p50", "p99", "max", "required", "reached"]
ROWS = {  # with the required value, and whether that applies to the median or to the 99th percentile
    "first paint, ms": (200.0, "p50"),
    "cluster visible, ms": (1000.0, "p50"),
    "frame, ms": (8.0, "p99"),
    "idle, % of a core": (5.0, "p50"),
}


def parse():
    made = options.parser("page", __doc__.splitlines()[0])
    made.add_argument("--rounds", type=options.at_least_one, default=20,
                      help="how often to open the page (default 20)")
    made.add_argument("--seconds", type=options.at_least_one, default=30,
                      help="how long to measure frames, and an idle page (default 30)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.rounds, chosen.seconds = 2, 2
    return chosen


class Browser:
    """Runs browser.mjs."""

    def __init__(self, chosen):
        packages = subprocess.run([os.path.join(ROOT, "cmake", "npm"), "tests/page/browser"],
                                  stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
        self.load = os.path.join(chosen.binaries, "snapshot_load")
        self.environment = {**os.environ, "NODE_PATH": os.path.join(packages, "node_modules"),
                            "CORACLE": os.path.join(chosen.binaries, "..", "apps", "coracle")}

    def measure(self, what, amount):
        program = os.path.join(ROOT, "bench", "page", "browser.mjs")
        done = subprocess.run(["node", program, what, str(amount), self.load], check=True,
                              env=self.environment, stdout=subprocess.PIPE, text=True, timeout=3600)
        return json.loads(done.stdout)


def main():
    chosen = parse()
    browser = Browser(chosen)
    record.version("Chromium", "chromium", "--version")
    opened = browser.measure("paint", chosen.rounds)
    idle = [browser.measure("idle", chosen.seconds) for _ in range(1 if chosen.quick else 3)]
    samples = {
        "first paint, ms": [each["paint"] for each in opened],
        "cluster visible, ms": [each["cluster"] for each in opened],
        "frame, ms": browser.measure("frames", chosen.seconds),
        "idle, % of a core": [each["page"] - each["blank"] for each in idle],
    }
    rows = []
    for name, (required, which) in ROWS.items():
        told = summarize(samples[name])
        rows.append([name, len(samples[name]), told["p50"], told["p99"], told["max"],
                     f"{which} {required:.0f}", "yes" if told[which] <= required else "no"])
    table.show("The web UI of the demo in headless Chromium on the same machine; frames and the "
               f"idle UI are measured for {chosen.seconds} s", HEADINGS, rows)
    table.save(os.path.join(chosen.out, "page.csv"), HEADINGS, rows)
