"""Real servers for these tests. APPS and TEST_APPS name the folders of the programs."""
import contextlib
import os
import pathlib
import random
import select
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock

from bridge import ROOT

sys.path.insert(0, str(ROOT / "tests/releases"))

from cluster import PATIENCE, Cluster, free_ports  # noqa: E402


def program_named(name):
    paths = (pathlib.Path(os.environ[each], name) for each in ("APPS", "TEST_APPS"))
    return str(next(path for path in paths if path.exists()))


class WithServers(unittest.TestCase):
    origin = "http://localhost"

    def begin(self, name, servers=3, flags=(), tls=True):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.program, ids = program_named(name), range(1, servers + 1)
        self.cluster = self.enterContext(Cluster(self.program, self.folder, ids))
        ports = free_ports(2 * servers)
        self.cluster.ports, self.api = dict(zip(ids, ports)), dict(zip(ids, ports[servers:]))
        self.flags = ["--api-origin", self.origin, *flags]
        self.environment = {"CORACLE_SERVERS": ",".join(map(self.cluster.address, ids))}
        if tls:
            self.command("certificates", self.folder, "--server", "db", "--client", "app")
            self.environment["CORACLE_TLS"] = str(self.folder / "db")
            self.flags += ["--tls", str(self.folder / "db")]
        self.start(*ids)
        self.await_ready(*ids)
        return [f"127.0.0.1:{port}" for port in self.api.values()]

    def start(self, *servers, flags=(), **environment):
        with unittest.mock.patch.dict(os.environ, environment):
            for server in servers:
                self.cluster.start(server, flags=["--api", f"127.0.0.1:{self.api[server]}",
                                                  *self.flags, *flags])

    def run_program(self, *arguments, **environment):
        return subprocess.run([self.program, *map(str, arguments)], text=True, capture_output=True,
                              timeout=5 * PATIENCE, env=os.environ | self.environment | environment)

    def command(self, *arguments, status=0, **environment):
        ended = self.run_program(*arguments, **environment)
        self.assertEqual(ended.returncode, status, ended.stdout + ended.stderr)
        return ended.stdout + ended.stderr

    def until(self, holds):
        return self.cluster.until(holds)

    def await_ready(self, *servers):
        for address in map(self.cluster.address, servers):
            self.until(lambda: self.run_program("status", "--check", address).returncode == 0)

    def status(self, server):
        return self.run_program("status", self.cluster.address(server)).stdout

    def leader(self):
        return self.until(lambda: next(
            (each for each in self.cluster.running() if "role=leader" in self.status(each)), None))


class Relay:
    """Passes on connections. With `cut_chance`, it ends one in the middle of an answer."""

    def __init__(self, address):
        host, port = address.split(":")
        self.target = host, int(port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.cut_chance, self.cuts = 0, 0
        self.random = random.Random(1)
        threading.Thread(target=self.accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                threading.Thread(target=self.relay, args=(near,), daemon=True).start()

    def relay(self, near):
        with contextlib.suppress(OSError), near, socket.create_connection(self.target) as far:
            for each in (near, far):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
            while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                if source is far and self.random.random() < self.cut_chance:
                    self.cuts += 1
                    return near.sendall(data[:self.random.randrange(len(data))])
                (near if source is far else far).sendall(data)
