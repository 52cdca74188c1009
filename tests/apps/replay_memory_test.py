"""Starting and catching up take about the memory of running. (R14)

usage: replay_memory_test.py CORACLE
"""
import pathlib
import re
import signal
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from services import ServiceCluster, events_in  # noqa: E402


class SmallCommandsWithLargeResults(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(ServiceCluster(PROGRAM, folder, (1, 2, 3)))
        patient = ["--election-timeout", "2s-3s"]  # an election would end the watch
        self.cluster.start(1, 2, flags=patient)
        self.cluster.start(3, flags=[*patient, "--priority", "0"])
        self.position = self.cluster.ask(["position"], 3)

    def write(self):
        """Small results come first. The rest and their events have 100 MB each."""
        for value in ["."] * 50 + ["x" * 200_000] + ["."] * 500:
            self.cluster.ask(["rpc", "command", "append", "key", value], 1)

    def peak_mb(self, server):
        self.assertGreaterEqual(len(self.cluster.ask(["rpc", "read", "key"], server)), 200_550)
        status = pathlib.Path(f"/proc/{self.cluster.processes[server].pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10

    def test_restart(self):
        self.write()
        running = self.peak_mb(3)
        self.cluster.kill(3)
        self.cluster.start(3)
        self.assertLess(self.peak_mb(3), 2 * running)

    def test_catching_up_with_a_watch_that_waits(self):
        path = f"/events?after={self.position}&prefix=key"
        with self.cluster.send(self.cluster.api[3], path) as stream:
            self.assertEqual(next(events_in(stream))["event"], "position")
            self.cluster.processes[3].send_signal(signal.SIGSTOP)
            for _ in range(20):  # these fill the window of the leader, and do not wake the watch
                self.cluster.ask(["rpc", "command", "put", "other", ""], 1)
            self.write()
            self.cluster.processes[3].send_signal(signal.SIGCONT)
            self.assertLess(self.peak_mb(3), 2 * self.peak_mb(2))


if __name__ == "__main__":
    PROGRAM = sys.argv.pop(1)
    unittest.main()
