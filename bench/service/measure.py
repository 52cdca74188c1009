"""What timers and watches cost, and how fast a server with a database restarts."""
import argparse
import json
import os
import statistics
import subprocess
import tempfile
from collections.abc import Sequence

from bench import options, rounds, table
from bench.service import restart

Trial = tuple[str, int]  # a mode of bench_service, and how many timers or watches
Taken = dict[Trial, list[dict[str, float]]]
RATIO = ["of the first row", "lowest", "highest"]


def parse() -> argparse.Namespace:
    made = options.parser("service", __doc__.splitlines()[0])
    made.add_argument("--parts", type=options.one_of(list(PARTS)), default=list(PARTS),
                      help=f"some of {','.join(PARTS)} (default all)")
    for name, default in (("timers", 1_000_000), ("watches", 10_000), ("database-mb", 1024),
                          ("rounds", 5), ("milliseconds", 8000)):
        made.add_argument(f"--{name}", type=options.at_least_one, default=default,
                          help=f"(default {default})")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.timers, chosen.watches, chosen.database_mb = 10_000, 100, 8
        chosen.rounds, chosen.milliseconds = 1, 200
    return chosen


def run(chosen: argparse.Namespace, trial: Trial, milliseconds: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as directory:
        command = [os.path.join(chosen.binaries, "bench_service"), directory,
                   *map(str, trial), str(milliseconds)]
        return json.loads(subprocess.run(command, stdout=subprocess.PIPE, timeout=600,
                                         check=True).stdout)


def take(chosen: argparse.Namespace, trials: list[Trial], milliseconds: int, count: int) -> Taken:
    return rounds.take_turns(trials, count, lambda trial: run(chosen, trial, milliseconds))


def spread(ratios: list[float]) -> list[float]:
    return [statistics.median(ratios), min(ratios), max(ratios)]


def median(taken: Taken, trial: Trial, key: str) -> float:
    return statistics.median(figures[key] for figures in taken[trial])


def show(chosen: argparse.Namespace, name: str, title: str, headings: list[str],
         rows: Sequence[Sequence[object]], targets: str = "") -> None:
    table.show(title, headings, rows, targets)
    table.save(os.path.join(chosen.out, f"service-{name}.csv"), headings, rows)


def compare_commits(chosen: argparse.Namespace, name: str, title: str, trials: list[Trial],
                    count: int, targets: str = "") -> None:
    taken = take(chosen, trials, chosen.milliseconds, count)
    rows = [[trial[1], median(taken, trial, "per_second"),
             *spread(rounds.ratios(taken, trial, trials[0], "per_second")),
             median(taken, trial, "p99_ms"),
             median(taken, trial, "bytes") / 1e6 if trial[1] else None] for trial in trials]
    show(chosen, name, f"{title}, 64 in flight; medians of {count} rounds",
         ["timers", "commits/s", *RATIO, "p99 ms", "MB per server"], rows, targets)


def measure_timers(chosen: argparse.Namespace) -> None:
    """The difference is smaller than that between two rounds, so it takes more of them."""
    compare_commits(chosen, "timers", "Commands that touch no timer",
                    [("commit", 0), ("commit", chosen.timers)], 3 * chosen.rounds, "required: 0.9")


def measure_renewals(chosen: argparse.Namespace) -> None:
    compare_commits(chosen, "renewals", "Commands that renew a timer",
                    [("renew", max(chosen.timers // 10, 1)), ("renew", chosen.timers)],
                    chosen.rounds)


def measure_firing(chosen: argparse.Namespace) -> None:
    """Ten small runs surround each large run, so that both meet the same changes of speed."""
    def seconds(count: int, runs: int) -> float:
        return sum(run(chosen, ("fire", count), 0)["seconds"] for _ in range(runs))

    few = max(chosen.timers // 10, 1)
    small, large = [], []
    for _ in range(chosen.rounds):
        before = seconds(few, 5)
        large.append(seconds(chosen.timers, 1))
        small.append((before + seconds(few, 5)) / 10)
    rows = [[count, statistics.median(times), *spread([a / b for a, b in zip(times, small)])]
            for count, times in ((few, small), (chosen.timers, large))]
    show(chosen, "firing", "Setting timers that are due at once, until all have fired",
         ["timers", "seconds", *RATIO], rows)


def measure_watches(chosen: argparse.Namespace) -> None:
    counts = [max(chosen.watches // 10, 1), chosen.watches]
    trials = [("watch-own", 1)]
    trials += [(mode, count) for mode in ("watch-own", "watch-same") for count in counts]
    taken = take(chosen, trials, max(chosen.milliseconds // 4, 1), chosen.rounds)
    rows = [[trial[1], "all" if trial[0] == "watch-same" else "one",
             *(median(taken, trial, key) for key in ("p50_ms", "p99_ms", "cpu_ms")),
             median(taken, trial, "bytes") / 1e6 if trial[1] > 1 else None] for trial in trials]
    show(chosen, "watches", "From a commit on the leader to a watch on a follower",
         ["watches", "an event matches", "p50 ms", "p99 ms", "CPU ms per commit", "MB"], rows,
         "required: a p50 of 2 ms in the first row")


def measure_restart(chosen: argparse.Namespace) -> None:
    program = os.path.join(chosen.binaries, "..", "apps", "sqlite_documents")
    taken = restart.measure(program, [0, chosen.database_mb], 3 * chosen.rounds)
    rows = [[size, statistics.median(figures["ms"] for figures in taken[size]),
             statistics.median(rounds.ratios(taken, size, 0, "ms"))] for size in taken]
    show(chosen, "restart", "From the start of a server with SQLite to its first read, after "
         f"kill -9; medians of {3 * chosen.rounds} rounds",
         ["MiB of documents", "ms", "of the first row"], rows, "required: 2")


PARTS = {"timers": measure_timers, "renewals": measure_renewals, "firing": measure_firing,
         "watches": measure_watches, "restart": measure_restart}


def main() -> None:
    chosen = parse()
    for part in chosen.parts:
        PARTS[part](chosen)
