"""What many holders of locks, and many waiters for one lock, cost a cluster."""
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

from bench import processes
from bench.features.pairs import Row, Setting, cpu_us


class Cost(NamedTuple):
    """Of one operation."""
    cpu_us: float
    free_ms: float


def cost(setting: Setting, role: str, count: int) -> Cost:
    with (setting.cluster() as cluster, tempfile.NamedTemporaryFile("w+") as log,
          subprocess.Popen([setting.program("features_locks"), role, str(count),
                            *(f"127.0.0.1:{port}" for port in cluster.ports)],
                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                           text=True) as load):
        def totals_after(seconds: float) -> list[float]:
            time.sleep(seconds)
            print(file=load.stdin, flush=True)
            if not (load.stdout and (line := load.stdout.readline())):
                raise RuntimeError(f"features_locks {role} {count} has failed: "
                                   f"{processes.last_lines(log.name)}")
            return [cpu_us(cluster), *map(float, line.split())]

        before = totals_after(setting.seconds(1.5))
        after = totals_after(max(setting.seconds(2.5), 0.6))
        log.seek(0)
        if trouble := [line for line in log.read().splitlines() if " info " not in line]:
            print(f"bench: {len(trouble)} warnings of locks, such as: {trouble[0]}", flush=True)
    cpu, operations, free = (late - early for late, early in zip(after, before))
    if operations == 0:
        raise RuntimeError(f"features_locks {role} {count} has made no progress")
    return Cost(cpu / operations, free / operations)


def locks(setting: Setting) -> Iterator[Row]:
    for count in setting.sizes(10, 1000):
        rounds = [(cost(setting, "hold", count), cost(setting, "write", count))
                  for _ in range(setting.rounds)]
        yield Row(f"a renewal, with {count:,} holders", "CPU us", "a write",
                  [(ours.cpu_us, theirs.cpu_us) for ours, theirs in rounds])
    for count in setting.sizes(10, 1000):
        rounds = [(cost(setting, "wait", count), cost(setting, "wait", 1))
                  for _ in range(setting.rounds)]
        what = f"a takeover, with {count:,} waiters"
        yield Row(what, "ms", "one waiter",
                  [(ours.free_ms, theirs.free_ms) for ours, theirs in rounds])
        yield Row(what, "CPU ms", "one waiter",
                  [(ours.cpu_us / 1000, theirs.cpu_us / 1000) for ours, theirs in rounds])
