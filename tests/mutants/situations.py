"""Simulated situations in which a mechanism of elections may matter. Each is a scenario script, and
yields one figure for each seed: the time of a write, or the number of elections."""

import collections
import random
import re
import statistics
import subprocess

BEGINS = 40  # seconds; until then the cluster settles
RACK = "latency=50us-200us"
CONTINENTS = "latency=70ms-80ms loss=0.001"
WRITE = "write C w=1 as w\nrun until answer w is=done within 60s\n"
LOAD = "propose C x=1 times=1200 every=100ms\n"

# `faults` is a text, or makes one from a source of random numbers. It ends with WRITE if that write
# is to be timed. Server A leads when it begins.
Situation = collections.namedtuple("Situation", "faults cluster link before seeds",
                                   defaults=("3", RACK, "", 30))


def stalls(servers, mean_ms):
    """For about two minutes, one server after the other gets no processor time."""
    def script(draw):
        lines = [LOAD]
        for _ in range(1000):
            server = draw.choice(servers)
            lines.append(f"pause {server}\nrun {1 + int(draw.expovariate(1 / mean_ms))}ms\n"
                         f"resume {server}\nrun {draw.randint(1, 200)}ms\n")
        return "".join(lines)
    return script


def slow_disks(each_operation):
    return "".join(f"disk {server} slow {each_operation}\n" for server in "ABC")


GROWING_PAUSES = "".join(f"pause B\nrun {ms}ms\nresume B\nrun 50ms\n"
                         for ms in (25, 60, 140, 300, 600))
SITUATIONS = {
    "killed leader": Situation("crash A\n" + WRITE),
    "hung leader": Situation("pause A\n" + WRITE),
    "hung leader of 5": Situation("pause A\n" + WRITE, cluster="5"),
    "killed leader, one follower of priority 0 is 5 ms away": Situation(
        "crash A\n" + WRITE, before="priority C 0\ncrash C\nstart C\nlink A,C latency=5ms\n"),
    "hung leader, 30 ms away": Situation("pause A\n" + WRITE, link="latency=28ms-32ms"),
    "hung leader, continents": Situation("pause A\n" + WRITE, link=CONTINENTS),
    "hung leader, 200 ms away": Situation("pause A\n" + WRITE, link="latency=200ms-202ms"),
    "hung leader, slow disks": Situation(
        "pause A\n" + WRITE, before=slow_disks("200ms") + "propose A x=1 times=5 every=1s\n"),
    "hung leader, quick, after pauses of a follower": Situation(
        "pause A\n" + WRITE, cluster="3 quick", before="at 38s mark\n" + GROWING_PAUSES),
    "killed leader, hung apply() of a follower": Situation(
        "crash A\n" + WRITE, before="apply B hold\npropose A x=1\n"),
    "all restart, two replay for 10 s": Situation(
        "crash all\napply A,B slow 10s\nstart all\nrun 100ms\n" + WRITE,
        before="propose A x=1 times=2 every=1s\n"),
    "stalled disk, then a link fails": Situation(
        "cut A <-> B\n" + WRITE, before="disk A hold\npropose A x=1\n"),
    "stalled disk behind a partition": Situation(
        "cut A <-> C\ndisk A hold\npropose A x=1\n" + WRITE),
    "full disk": Situation("disk A full\npropose A x=1 times=50\nrun 100ms\n" + WRITE),
    "stalled disk, followers apart": Situation(
        WRITE, before="cut B <-> C\ndisk A hold\npropose A x=1\n"),
    "1 MB on a 2 Mbit/s link": Situation(
        "link all bytes_per_second=250000\n" + WRITE.replace(" as", " bytes=1000000 as"), seeds=3),
    "busy machines": Situation(stalls("ABC", 30), seeds=5),
    "busy machines, quick": Situation(stalls("ABC", 10), cluster="3 quick", seeds=5),
    "both followers stall, quick": Situation(stalls(["B,C"], 30), cluster="3 quick", seeds=5),
    "all are paused": Situation("pause all\nrun 2s\nresume all\nrun 10s\n" * 10,
                                link="latency=1ms-3ms", seeds=5),
    "lossy region, quick": Situation(LOAD + "run 120s\n", cluster="3 quick", seeds=5,
                                     link="latency=500us-1500us loss=0.001"),
    "continents": Situation(LOAD + "run 120s\n", link=CONTINENTS, seeds=20),
    "continents, quick": Situation(LOAD + "run 120s\n", "3 quick", CONTINENTS, seeds=5),
    "preferred server crashes every 8 s": Situation(
        "priority A 2\n" + "crash A\nrun 1s\nstart A\nrun 7s\n" * 75, seeds=1),
    "preferred server applies slowly": Situation(
        "apply A slow 400ms\npropose C x=1 times=60 every=10s\nrun 600s\n",
        cluster="3 apply_timeout=100ms", before="priority A 2\ncrash A\nstart A\n", seeds=1),
}


def script_of(situation, seed):
    draw = random.Random(seed)
    faults = situation.faults(draw) if callable(situation.faults) else situation.faults
    names = ",".join("ABCDE"[:int(situation.cluster[0])])
    # The links slow down first, and then A is chosen, whoever has led meanwhile.
    choose = "".join(f"transfer {server} to A\n" for server in names.split(",")[1:])
    return (f"cluster {situation.cluster} names={names} seed={seed}\nlink all {situation.link}\n"
            f"run 10s\n{choose}run 5s\n{choose}run 5s\n{situation.before}"
            f"at {BEGINS}s mark\n{faults}")


def measure(situation, program, environment=None):
    """Returns the figure of a situation, as text."""
    figures = []
    for seed in range(1, situation.seeds + 1):
        script = script_of(situation, seed)
        done = subprocess.run([program, "scenario", "--explain", "-"], input=script, text=True,
                              capture_output=True, env=environment, timeout=600, check=False)
        is_timed = "answer w" in script
        said = "client: done" if is_timed else "and leads term"
        times = [float(ms) - 1000 * BEGINS
                 for ms in re.findall(rf"^ *([\d.]+) ms  .*{said}", done.stdout, re.MULTILINE)]
        if done.returncode == 0:
            figures.append(times[-1] if is_timed else sum(time > 0 for time in times))
        elif "answer w" in done.stdout + done.stderr:
            figures.append(float("inf"))
        else:
            return "the script fails"
    if not is_timed:
        return f"{sum(figures)} elections"
    if min(figures) == float("inf"):
        return "no write within 60 s"
    return f"{statistics.median(figures):.0f} ms, at worst {max(figures):.0f}"
