"""Every command for operators, against the service of docs/guide/raft.md with real processes.

usage: service_test.py CORACLE SERVICE
       service_test.py --extract HEADER     writes the first program of that page
"""

import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest

import msgpack

import page

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs/guide/raft.md"
PATIENCE_SECONDS = 120


class Operator(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="coracle-service-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.processes = {}
        self.network = f"127.{128 + (os.getpid() >> 8) % 60}.{os.getpid() % 256}"

    def address(self, server):
        return f"{self.network}.{server}:7101"

    def spawn(self, server, command):
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.processes[server] = process

    def start(self, server, directory, how="new", count=3):
        addresses = [self.address(each) for each in range(1, count + 1)]
        self.spawn(server, [SERVICE, self.folder / directory, str(server), how, *addresses])

    def stop(self, server):
        self.processes[server].kill()
        self.processes[server].wait()

    def coracle(self, *arguments, status=0):
        servers = ",".join(self.address(each) for each in (1, 2, 3))
        done = subprocess.run([CORACLE, *map(str, arguments)], capture_output=True, text=True,
                              check=False, timeout=PATIENCE_SECONDS,
                              env={**os.environ, "CORACLE_SERVERS": servers})
        self.assertEqual(done.returncode, status, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def call(self, server, method, *parameters):
        with socket.create_connection((f"{self.network}.{server}", 7101), PATIENCE_SECONDS) as link:
            link.sendall(msgpack.packb([0, 1, method, parameters]))
            _, _, error, result = next(msgpack.Unpacker(link.makefile("rb", buffering=0)))
        self.assertIsNone(error)
        return result

    def await_voters(self, count):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while self.coracle("members", "--timeout", "100s").count("role=voter") != count:
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)

    def test_every_command(self):
        for server in (1, 2, 3):
            self.start(server, f"{server}")
        self.await_voters(3)
        self.assertIn("leader=1", self.coracle("transfer", 1))
        session = self.call(1, "coracle.open_session", 60 * 10**9)
        self.assertEqual(self.call(1, "add", "visitors", 5, [session, 1, 1]), 5)
        self.assertIn("node=1 role=", self.coracle("status", self.address(1)))
        self.coracle("status", "--check", self.address(1))

        members = ",".join(f"{each}={self.address(each)}" for each in (1, 2, 3, 4))
        self.spawn(4, [CORACLE, "serve", "--id", "4", "--join", "--members", members,
                       "--data", self.folder / "map"])
        self.assertIn('the cluster has the state machine "counters"',
                      self.coracle("add", 4, self.address(4), status=1))
        self.stop(4)
        self.start(4, "4", "join", count=4)
        self.assertEqual(self.coracle("add", 4, self.address(4)).count("role=voter"), 4)
        self.coracle("remove", 4)
        self.assertEqual(self.processes[4].wait(PATIENCE_SECONDS), 78)

        self.stop(2)
        self.spawn(2, [CORACLE, "serve", "--id", "2", "--join", "--members", members,
                       "--data", self.folder / "map-2"])
        self.assertIn('the cluster has the state machine "counters"',
                      self.coracle("replace", 2, status=1))
        self.assertEqual(self.coracle("members").count("role=voter"), 3)
        self.stop(2)
        self.start(2, "2-new", "join")
        self.assertEqual(self.coracle("replace", 2).count("role=voter"), 3)
        self.coracle("backup", self.folder / "backup", "--server", self.address(1))
        for server in (1, 2, 3):
            self.stop(server)
        self.assertIn("server=3", self.coracle("log", self.folder / "3"))

        for source in ("backup", "3"):
            restored = f"from-{source}"
            self.coracle("restore", self.folder / restored, "--from", self.folder / source,
                         "--id", 1, "--members", f"1={self.address(1)}")
            self.assertIn('its data is for the state machine "counters"',
                          self.coracle("serve", "--id", 1, "--members", f"1={self.address(1)}",
                                       "--data", self.folder / restored, status=78))
            self.start(1, restored, count=1)
            self.await_voters(1)
            self.assertEqual(self.call(1, "get", "visitors"), 5)
            self.stop(1)


if __name__ == "__main__":
    if sys.argv[1] == "--extract":
        blocks = page.read_blocks(GUIDE.name, GUIDE.read_text(encoding="utf-8"))
        program = next(block for block in blocks if block.mark == "cpp")
        pathlib.Path(sys.argv[2]).write_text("\n".join(program.text) + "\n", encoding="utf-8")
    else:
        CORACLE, SERVICE = sys.argv[1:3]
        unittest.main(argv=sys.argv[:1])
