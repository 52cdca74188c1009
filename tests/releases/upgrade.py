"""Replaces three servers of a release by today's, one after the other, while a client writes.

    upgrade.py VERSION EARLIER_PROGRAM PROGRAM LOAD [RUNS]

Half of the runs stop each server with SIGTERM, and the others with `kill -9`. LOAD is upgrade_load,
whose client is raft::Client: a write fails if its outcome is an error, or still unknown after ten
seconds. A pause is a time without any acknowledgement. A further run pins the cluster
version, and downgrades the servers again; another one changes members.
The last line is `N passed, N failed`.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import pathlib
import random
import re
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass

from cluster import PATIENCE, Cluster, MapClient, free_ports
from store_data import Session, Store

LONGEST_PAUSE_MS = 50  # in the median of all runs

SERVERS = (1, 2, 3)
STEADY_SECONDS = 0.3  # after each replacement


@dataclass
class Write:
    sent: int
    ended: int
    key: str
    text: str
    outcome: str


@dataclass
class Run:
    """What the client noticed."""
    how: str
    writes: int
    failures: list[str]
    lost: list[str]
    pauses: list[tuple[str, float]]  # the longest for each replaced server, with its role, in ms

    def __str__(self) -> str:
        pauses = ", ".join(f"{role} {pause:.0f} ms" for role, pause in self.pauses)
        return (f"{self.how:7} {self.writes:5} writes, {len(self.failures)} failed, "
                f"{len(self.lost)} lost or repeated. Longest pauses: {pauses}")


@contextlib.contextmanager
def client_of(cluster: Cluster, load: str) -> Iterator[subprocess.Popen[str]]:
    """A client that is writing."""
    process = subprocess.Popen([load, *cluster.members().values()], text=True,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        if process.stdout is None or process.stdout.readline() != "ready\n":
            raise RuntimeError(f"the client cannot write:\n{cluster.logs()}")
        yield process
    finally:
        process.kill()
        process.wait()


def replace_all(cluster: Cluster, program: str, how: str) -> list[tuple[str, int]]:
    """Returns for each server which role it had, and when it was stopped. Before that, nobody is
    stopped for a moment: this shows the pauses that the machine itself causes."""
    stopped = [("nobody", time.monotonic_ns())]
    time.sleep(3 * STEADY_SECONDS)  # as long as a replacement takes
    for server in random.sample(SERVERS, len(SERVERS)):
        role = "leader" if server == cluster.leader() else "follower"
        stopped.append((role, time.monotonic_ns()))
        if how == "kill -9":
            cluster.kill(server)
        else:
            cluster.stop(server)
        cluster.start(server, program=program)
        cluster.await_answer(server, *cluster.read_call)
        time.sleep(STEADY_SECONDS)
    return stopped


def check_agreement(cluster: Cluster, program: str) -> None:
    """After an upgrade, `verify` must pass, and no server may have seen a difference."""
    command = [program, "verify", "--servers", ",".join(cluster.members().values())]
    for _ in range(100):  # until the upgrade is finalized
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
        if "cluster version" not in ended.stdout:
            break
        time.sleep(0.1)
    if ended.returncode or any(b"_differ" in cluster.log_of(each).read_bytes() for each in SERVERS):
        raise RuntimeError(f"replicas differ:\n{ended.stdout}{ended.stderr}{cluster.logs()}")


def longest_pauses(stopped: list[tuple[str, int]], times: list[int]) -> list[tuple[str, float]]:
    """The longest time without an acknowledgement after each server was stopped."""
    pauses = []
    ends = [time for _, time in stopped[1:]] + [times[-1]]
    for (role, began), end in zip(stopped, ends):
        within = [began, *(time for time in times if began < time <= end), end]
        pauses.append((role, max(later - earlier for earlier, later in itertools.pairwise(within))
                       / 1e6))
    return pauses


def differences(writes: list[Write], pairs: dict[str, str]) -> list[str]:
    """The acknowledged writes that are not there exactly once. Others may be there."""
    found = {key: value.split(",") for key, value in pairs.items()}
    return [f"{write.key} {write.text}" for write in writes
            if (count := found.get(write.key, []).count(write.text.rstrip(","))) != 1
            and (write.outcome == "ok" or count > 1)]


def upgrade(earlier: str, program: str, load: str, how: str) -> Run:
    with (tempfile.TemporaryDirectory(prefix="coracle-upgrade-") as directory,
          Cluster(earlier, pathlib.Path(directory), SERVERS) as cluster):
        cluster.start(*SERVERS)
        cluster.leader()
        with client_of(cluster, load) as client:
            stopped = replace_all(cluster, program, how)
            said, _ = client.communicate(timeout=PATIENCE)
        fields = [line.split(" ", 4) for line in said.splitlines()]
        writes = [Write(int(sent), int(ended), *rest) for sent, ended, *rest in fields]
        lost = [each for server in SERVERS
                for each in differences(writes, MapClient(cluster).pairs(server))]
        check_agreement(cluster, program)
    times = sorted(write.ended for write in writes if write.outcome == "ok")
    return Run(how, len(writes), [write.outcome for write in writes if write.outcome != "ok"], lost,
               longest_pauses(stopped, times))


def check_operator_commands(cluster: Cluster, program: str) -> None:
    """`measure` and `elections` must work with servers of both releases."""
    for words in (["measure", "--duration", "200ms", "--transfers", "2"], ["elections"]):
        ended = subprocess.run([program, *words, "--servers", ",".join(cluster.members().values())],
                               capture_output=True, text=True, check=False)
        if ended.returncode or not re.search("cause=(operator|transfer)", ended.stdout):
            raise RuntimeError(f"`{words[0]}` has failed:\n{ended.stdout}{ended.stderr}")


def downgrade(earlier: str, program: str) -> None:
    """The earlier binary must read the segments and snapshots that today's binary has written while
    the cluster version was pinned. Raises RuntimeError otherwise."""
    with (tempfile.TemporaryDirectory(prefix="coracle-downgrade-") as directory,
          Cluster(earlier, pathlib.Path(directory), SERVERS) as cluster):
        cluster.start(*SERVERS)
        store = Store(cluster)
        session = Session(store)
        store.write(session, 50)
        status = subprocess.check_output([earlier, "status", cluster.address(1)], text=True)
        pinned = ["--keep-release", re.findall(r"knows=(\d+)", status)[-1]]
        for server in SERVERS:
            cluster.stop(server)
            cluster.start(server, program=program, flags=pinned)
            cluster.await_answer(server, *cluster.read_call)

        for number in range(50):  # more than a segment
            session.write("put", f"long {number}", f"{number:02}" * 250_000)
        store.check()
        for server in SERVERS:
            store.client.call_server(server, "coracle.take_backup", [])  # writes a snapshot
        store.write(session, 50)

        cluster.stop(1)
        cluster.start(1)
        store.write(session, 50)
        store.check()
        check_operator_commands(cluster, program)
        cluster.kill(2, 3)  # their logs end as after a crash
        cluster.start(2, 3)
        store.client.command(session.last)  # a retry, which must not be applied again
        store.write(session, 50)
        store.check()
        if len(cluster.running()) != len(SERVERS):
            raise RuntimeError(f"a downgraded server has ended:\n{cluster.logs()}")


def use_replicas(earlier: str, program: str) -> None:
    """An earlier leader must keep a read replica as it is, and accept a voter that replaces itself.
    Raises RuntimeError otherwise."""
    with (tempfile.TemporaryDirectory(prefix="coracle-replicas-") as directory,
          Cluster(earlier, pathlib.Path(directory), SERVERS) as cluster):
        def expect(pattern: str, server: int, *words: str) -> None:
            ends = time.monotonic() + PATIENCE
            command = [program, *words, "--servers", cluster.address(server)]
            while not re.search(pattern, said := subprocess.getoutput(shlex.join(command))):
                if time.monotonic() > ends:
                    raise RuntimeError(f"`{words[0]}` says: {said}\n{cluster.logs()}")
                time.sleep(0.1)

        cluster.start(1, 2)
        cluster.start(3, program=program)
        expect("leader=3", 3, "transfer", "3")
        [cluster.ports[4]] = free_ports(1)
        cluster.start(4, program=program, flags=["--auto-join", "learner"])
        expect("role=learner", 4, "members")
        expect("leader=1", 3, "transfer", "1")
        expect(r"was absent\)\nposition=", 4, "set", "x", "1", "--show-position")
        expect("^1$", 1, "get", "x", "--local")
        expect("^1$", 4, "get", "x", "--max-age", "0")
        cluster.kill(3)
        shutil.rmtree(cluster.directory / "3")
        elsewhere = f"127.0.0.1:{free_ports(1)[0]}"  # a copy of its flags, on another machine
        cluster.start(3, program=program, flags=["--auto-join", "voter", "--listen", elsewhere])
        expect(r"member=3 .*silent_for=([89]|\d\d)\d\d\dms", 1, "status")
        cluster.kill(3)
        cluster.start(3, program=program, flags=["--auto-join", "voter"])
        expect("(.*role=voter\n){3}.*role=learner", 3, "members")


def can_use_replicas(version: str, earlier: str, program: str) -> bool:
    try:
        use_replicas(earlier, program)
    except RuntimeError as error:
        print(f"{version}: {error}")
        return False
    print(f"{version}: its leader keeps a read replica, and lets a voter replace itself")
    return True


def can_downgrade(version: str, earlier: str, program: str) -> bool:
    try:
        downgrade(earlier, program)
    except (RuntimeError, TimeoutError) as error:
        print(f"{version}: the downgrade has failed: {error}")
        return False
    print(f"{version}: after a downgrade, every server has every write")
    return True


def main() -> None:
    version = sys.argv[1]
    earlier, program, load = [os.path.abspath(path) for path in sys.argv[2:5]]
    count = int(sys.argv[5]) if len(sys.argv) > 5 else 10
    runs = []
    for _, how in zip(range(count), itertools.cycle(["SIGTERM", "kill -9"])):
        try:
            runs.append(upgrade(earlier, program, load, how))
        except RuntimeError as error:  # a server does not start, or does not work
            print(f"{error}\n0 passed, 1 failed")
            sys.exit(1)
        print(f"{version}: {runs[-1]}", flush=True)
        for problem in (runs[-1].failures + runs[-1].lost)[:5]:
            print(f"  {problem}", flush=True)

    checks = [not run.lost for run in runs]
    longest = [max(pause for role, pause in run.pauses if role != "nobody") for run in runs]
    undisturbed = [run.pauses[0][1] for run in runs]
    print(f"{version}: longest pause of a run: median {statistics.median(longest):.0f} ms, "
          f"longest {max(longest):.0f} ms. While nobody was stopped: median "
          f"{statistics.median(undisturbed):.0f} ms, longest {max(undisturbed):.0f} ms")
    checks += [not run.failures for run in runs]
    checks.append(statistics.median(longest) <= LONGEST_PAUSE_MS)
    checks.append(can_downgrade(version, earlier, program))
    checks.append(can_use_replicas(version, earlier, program))
    print(f"{sum(checks)} passed, {len(checks) - sum(checks)} failed")
    sys.exit(not all(checks))


if __name__ == "__main__":
    main()
