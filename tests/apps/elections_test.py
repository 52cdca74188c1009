"""`elections` and `measure` with real servers: each in a network namespace of its own, with TLS.
Needs root; without it, the status is 77.

usage: elections_test.py CORACLE [--trials N] [TEST...]

With --trials, the servers have the default timeouts, each fault happens N times, and the pauses
that `measure` reports must agree with those of another client. That needs a quiet machine.
"""
import contextlib
import itertools
import json
import os
import pathlib
import signal
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import msgpack

from network import PATIENCE, PORT, Network, enter_own_network, run, until
from stalled_disk_test import SKIPPED, file_system_in

INTERVAL_MS = 10
TRIALS = 0


class Machines(Network):
    """All servers run. Server 1 has a disk that can stall."""

    def __init__(self, cleanup, count, flags=()):
        super().__init__(CORACLE, cleanup, count, flags)
        self.outer = cleanup.enter_context(file_system_in(self.folder, 200))
        (self.folder / "1").symlink_to(cleanup.enter_context(file_system_in(self.outer, 100)))
        cleanup.callback(self.kill_servers)
        cleanup.callback(subprocess.run, ["fsfreeze", "--unfreeze", self.outer],
                         stderr=subprocess.DEVNULL)
        for server in self.ids:
            self.start(server)

    def account_of(self, term):
        accounts = json.loads(run(*self.command("elections", "--json", "-", "--timeout", "3s")))
        [found] = [each for each in accounts["elections"] if each["old_term"] == term]
        return found


class Writer(threading.Thread):
    """Another client than `measure`: it writes in a session, through one server."""

    def __init__(self, machines, server):
        super().__init__(daemon=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(machines.tls / "ca.crt")
        context.load_cert_chain(machines.tls / "tls.crt", machines.tls / "tls.key")
        self.socket = context.wrap_socket(socket.create_connection((f"10.0.0.{server}", PORT)))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies, self.acknowledged, self.stops = msgpack.Unpacker(), [], False
        self.start()
        until(lambda: self.acknowledged, "no write is acknowledged")

    def call(self, method, *parameters):
        """Repeats it at once until it succeeds."""
        while True:
            self.socket.sendall(msgpack.packb([0, 1, method, parameters]))
            while (reply := next(self.replies, None)) is None:
                self.replies.feed(self.socket.recv(4096))
            if reply[2] is None:
                return reply[3]

    def run(self):
        session = self.call("coracle.open_session", PATIENCE * 10**9)
        for number in itertools.takewhile(lambda _: not self.stops, itertools.count(1)):
            self.call("command", "put", "key", "value", None, [session, number, number])
            self.acknowledged.append(time.monotonic())
            time.sleep(0.001)

    def longest_pause(self):
        count = len(self.acknowledged)
        until(lambda: len(self.acknowledged) > count + 5, "writes do not go on")
        self.stops = True
        self.join()
        self.socket.close()
        return 1000 * max(b - a for a, b in itertools.pairwise(self.acknowledged))


class Faults:
    """Each happens to server 1, which leads. It yields the cause that the others can know, and then
    the cause after it is undone."""

    def __init__(self, machines):
        self.machines = machines

    def kill(self):
        self.machines.end_with(1, signal.SIGKILL)
        yield "ended"
        self.machines.start(1)
        yield "ended"

    def sigstop(self):
        self.machines.processes[1].send_signal(signal.SIGSTOP)
        yield "silent"
        self.machines.processes[1].send_signal(signal.SIGCONT)
        yield "paused"

    def sigterm(self):
        self.machines.end_with(1, signal.SIGTERM)
        yield "shutdown"
        self.machines.start(1)
        yield "shutdown"

    def cut(self):
        run("ip", "link", "set", "cable1", "nomaster")
        yield "unreachable"
        run("ip", "link", "set", "cable1", "master", "bridge0")
        yield "lost_majority"

    def disk(self):
        run("fsfreeze", "--freeze", self.machines.outer)
        yield "slow_disk"
        run("fsfreeze", "--unfreeze", self.machines.outer)
        yield "slow_disk"

    def transfer(self):
        run(*self.machines.command("transfer"))
        yield "operator"
        yield "operator"

    def priority(self):
        self.machines.end_with(1, signal.SIGTERM)  # an operator has chosen it
        self.machines.start(1, "--priority", "2")
        yield "priority"
        self.machines.end_with(1, signal.SIGTERM)
        self.machines.start(1)
        yield "priority"


class RealServers(unittest.TestCase):
    def cluster(self, count, *flags):
        timing = () if TRIALS else ("--election-timeout", "1s-2s")
        machines = Machines(self.enterContext(contextlib.ExitStack()), count, (*timing, *flags))
        machines.settled()
        return machines

    def measure(self, machines, *flags):
        process = subprocess.Popen(machines.command("measure", "--json", "-", *flags), text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def try_fault(self, machines, name):
        """Returns the pauses that `measure` and the other client have seen."""
        run(*machines.command("transfer", 1))
        _, term = machines.settled()
        others = machines.ids[1:]
        fault = getattr(Faults(machines), name)()
        if name == "priority":
            cause = next(fault)
            _, term = machines.settled()
        measuring = self.measure(machines, "--duration", "1h")
        self.assertIn("Probing", measuring.stderr.readline())
        writer = Writer(machines, others[-1])
        if name != "priority":
            cause = next(fault)
        if TRIALS:  # commands would disturb the writes
            time.sleep({"priority": 6, "disk": 1.5}.get(name, 0.5))
        else:
            machines.settled(others, after=term)
        pause = writer.longest_pause()
        self.assertEqual(machines.account_of(term)["cause"], cause, name)
        measuring.send_signal(signal.SIGINT)
        printed, _ = measuring.communicate(timeout=PATIENCE)
        self.assertEqual(measuring.returncode, -signal.SIGINT)
        cause = next(fault)
        machines.settled()
        self.assertEqual(machines.account_of(term)["cause"], cause, name)
        if not TRIALS:  # on a busy machine, the priority may have won before `measure` began
            return None
        [measured] = [each["milliseconds"] for each in json.loads(printed)["pauses"]
                      if any(election["old_term"] == term for election in each["elections"])]
        return measured, pause

    def check_causes(self, count):
        machines = self.cluster(count)
        for name in ("transfer", "priority", "kill", "sigstop", "sigterm", "cut", "disk"):
            pairs = [self.try_fault(machines, name) for _ in range(TRIALS or 1)]
            if TRIALS:
                measured, other = map(statistics.median, zip(*pairs))
                difference = statistics.median(abs(a - b) for a, b in pairs)
                print(f"{count} servers, {name}: measure {measured:.1f} ms, other client "
                      f"{other:.1f} ms, difference {difference:.1f} ms", flush=True)
                self.assertLessEqual(difference, 2 * INTERVAL_MS, pairs)

    def test_causes_with_three_servers(self):
        self.check_causes(3)

    def test_causes_with_five_servers(self):
        self.check_causes(5)

    def test_measure_checks_a_limit_and_undoes_its_silence_after_ctrl_c(self):
        machines = self.cluster(3, "--breakable")
        leader, _ = machines.settled()
        page = machines.folder / "page.html"
        limited = self.measure(machines, "--duration", "200ms", "--silences", 1,
                               "--max-pause", "100ms", "--html", page)
        printed, said = limited.communicate(timeout=PATIENCE)
        self.assertEqual(limited.returncode, 2, said)
        self.assertIn("pause: lost majority", [row["name"] for row in json.loads(printed)["times"]])
        self.assertIn('"measured":', page.read_text("utf-8"))

        interrupted = self.measure(machines, "--duration", "200ms", "--silences", 100)
        while "Leader change 2 of" not in interrupted.stderr.readline():
            self.assertIsNone(interrupted.poll())
        interrupted.send_signal(signal.SIGINT)
        printed, _ = interrupted.communicate(timeout=PATIENCE)
        self.assertEqual(interrupted.returncode, -signal.SIGINT)
        self.assertIn(f"Server {leader} leads again.", printed)
        self.assertEqual(machines.settled()[0], leader)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    try:
        enter_own_network()
        with tempfile.TemporaryDirectory() as top, file_system_in(pathlib.Path(top), 10):
            pass
    except (OSError, subprocess.CalledProcessError):
        sys.exit(SKIPPED)
    CORACLE = os.path.abspath(sys.argv.pop(1))
    if sys.argv[1:2] == ["--trials"]:
        TRIALS = int(sys.argv[2])
        del sys.argv[1:3]
    unittest.main()
