"""Figure 16 of the Raft paper in the simulator, with the real Raft code.

Five servers run basic Raft as in the paper (`plain`), with a heartbeat interval of half the minimum
timeout. The leader sends a heartbeat to all others, and its machine crashes at a uniformly random
time within the next interval. The logs of the four survivors have different lengths, so two of them
cannot win. The time is measured from the crash until all the others have received the first
heartbeat of a leader that stays in office. The paper's "broadcast time" of 15 ms is mostly disk
time: the network takes 0.05 ms one way, and a durable write takes 1 ms plus an exponentially
distributed time with a mean of 3.4 ms. Clocks run up to 100 ppm fast or slow.

The other setups change one thing each: see SETUPS.
"""
import argparse
import concurrent.futures
import os
import subprocess

from bench import options, record, table
from bench.election import paper
from bench.election.statistics import summarize
from bench.election_sim import figure

RANGES = list(paper.RANGES)
MUST = {"p50": 0.05, "p75": 0.10}   # the largest allowed deviation from the paper
NO_MUST = ("150-150", "150-151")    # these depend on jitter, so they are only reported
SETUPS = {
    "paper": "as in Figure 16",
    "naive": "the 15 ms are a network round trip, and disks take no time",
    "careful": "with pre-vote, quorum check, and voters that protect a live leader",
    "three": "three servers with equal logs",
    "today": "20 to 60 us for the network one way, 50 to 150 us for a durable write",
}
SHOWN = ["min", "p10", "p25", "p50", "p75", "p90", "p95", "p99", "max", "mean"]


def parse():
    made = options.parser("election-sim", __doc__.splitlines()[0])
    made.add_argument("--trials", type=options.at_least_one,
                      help="trials per row (default 10000 for the paper's setup, 2000 for the "
                           "others; at most 1000 for 150-151, and 100 for 150-150)")
    made.add_argument("--setups", type=options.one_of(list(SETUPS)), default=list(SETUPS),
                      metavar="NAME,...", help=f"some of {','.join(SETUPS)} (default all)")
    made.add_argument("--ranges", type=options.one_of(RANGES), default=RANGES, metavar="A-B,...",
                      help=f"election timeouts in ms, of {','.join(RANGES)} (default all)")
    made.add_argument("--seed", type=int, default=1, help="seed of the first trial (default 1)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.trials, chosen.ranges, chosen.setups = 50, ["150-300", "12-24"], ["paper", "three"]
    chosen.other_trials = chosen.trials or 2_000
    chosen.trials = chosen.trials or 10_000
    return chosen


def trials_of(chosen, name):
    return min(chosen.trials, {"150-150": 100, "150-151": 1000}.get(name, chosen.trials))


def run_part(chosen, setup, name, seed, trials):
    command = [os.path.join(chosen.binaries, "bench_election_sim"), "--setup", setup,
               "--timeout", name, "--trials", str(trials), "--seed", str(seed)]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=7200, check=True)
    return [float(line) for line in done.stdout.split()[1:]]


def run_trials(chosen, setup, name):
    """The times of one row in ms, in the order of their seeds; a process on each core."""
    trials = trials_of(chosen, name) if setup == "paper" else chosen.other_trials
    workers = min(os.cpu_count() or 1, trials)
    ends = [trials * i // workers for i in range(workers + 1)]
    with concurrent.futures.ThreadPoolExecutor(workers) as pool:
        parts = pool.map(lambda i: run_part(chosen, setup, name, chosen.seed + ends[i],
                                            ends[i + 1] - ends[i]), range(workers))
        return [time for part in parts for time in part]


def trials_in_words(chosen: argparse.Namespace) -> str:
    fewer = [f"{trials_of(chosen, name):,} for {name}" for name in chosen.ranges
             if trials_of(chosen, name) < chosen.trials]
    return f"{chosen.trials:,} trials per timeout" + (f" ({', '.join(fewer)})" if fewer else "")


def off(measured, theirs):
    return f"{measured / theirs - 1:+.1%}"


def show_paper(chosen, rows):
    """Compares the results with the paper, and lists those that deviate too much."""
    shown, missed = [], []
    for name, told in rows:
        theirs = paper.figures(name)
        shown.append([name, "ours", *(told[column] for column in SHOWN)])
        shown.append(["", "paper", *(float(theirs[column]) for column in SHOWN)])
        shown.append(["", "off by", *(off(told[column], theirs[column]) for column in SHOWN)])
        for column, most in MUST.items():
            if name not in NO_MUST and abs(told[column] / theirs[column] - 1) > most:
                missed.append(f"missed: {name} ms: {column} differs from the paper by "
                              f"{off(told[column], theirs[column])}; at most {most:.0%} is allowed")
    table.show("Figure 16: time without a leader (ms), ours compared with the paper; five "
               f"simulated servers with plain Raft, {trials_in_words(chosen)}",
               ["timeout ms", "", *SHOWN], shown)
    print("\n".join(missed) if missed else
          "Every median is within 5% of the paper's, and every third quartile within 10%.")


def main():
    chosen = parse()
    summaries, raw, curves = {}, [], {}
    for setup in chosen.setups:
        # Without randomness the paper's cluster takes a minute. The other setups skip that.
        for name in chosen.ranges:
            if setup != "paper" and name in NO_MUST:
                continue
            times = run_trials(chosen, setup, name)
            summaries[setup, name] = summarize(times)
            raw += [[setup, name, time] for time in times]
            if setup == "paper":
                curves[name] = times
            print(f"{setup}, {name} ms: median {summaries[setup, name]['p50']:.1f} ms", flush=True)
    if "paper" in chosen.setups:
        show_paper(chosen, [(name, summaries["paper", name]) for name in chosen.ranges])
    others = [[setup, name, *(summaries[setup, name][column] for column in SHOWN)]
              for setup in chosen.setups if setup != "paper"
              for name in chosen.ranges if (setup, name) in summaries]
    if others:
        table.show(f"The same with one change each (ms), {chosen.other_trials:,} trials per row",
                   ["setup", "timeout ms", *SHOWN], others)
        for setup in chosen.setups:
            print(f"{setup}: {SETUPS[setup]}")
    table.save(os.path.join(chosen.out, "election_sim.csv"), ["setup", "timeout ms", *SHOWN],
               [[setup, name, *(told[column] for column in SHOWN)]
                for (setup, name), told in summaries.items()])
    table.save(os.path.join(chosen.out, "election_sim_trials.csv"),
               ["setup", "timeout ms", "elapsed ms"], raw)
    if curves:
        path = os.path.join(chosen.out, "figure_16.svg")
        figure.draw(path, curves)
        record.picture(path, "Time without a leader: Coracle as lines, the paper as points")
