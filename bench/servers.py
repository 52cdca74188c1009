"""Clusters of real servers for the drivers."""
import os
import random
import re
import signal
import socket
import subprocess
import time

from bench import processes

FIRST_OUTGOING_PORT = 32_768  # Linux's default
CLAIMS: list[int] = []  # descriptors
CLAIMS_MAX = 100


def free_ports(count: int) -> list[int]:
    """Ports that no outgoing connection takes while a server is down. Nor does a test or a demo in
    another process: each claims the UDP port with the same number. Only the latest claims stay."""
    ports: list[int] = []
    while len(ports) < count:
        address = ("127.0.0.1", random.randrange(10_000, FIRST_OUTGOING_PORT))
        with socket.socket(type=socket.SOCK_DGRAM) as claim, socket.socket() as probe:
            try:
                claim.bind(address)
                probe.bind(address)
            except OSError:
                continue
            CLAIMS.append(claim.detach())
        ports.append(address[1])
    while len(CLAIMS) > CLAIMS_MAX:
        os.close(CLAIMS.pop(0))
    return ports


class Cluster:
    """Three `coracle serve` processes, which are stopped at the end. `tls`: they encrypt."""

    def __init__(self, program, directory, tls=False, flags=(), api=False):
        self.flags = flags
        self.program = program
        self.certificates = os.path.join(directory, "certificates") if tls else None
        if tls:
            subprocess.run([program, "certificates", self.certificates, "--server", "server",
                            "--client", "client"], check=True, stdout=subprocess.DEVNULL)
        self.directory = directory
        ports = free_ports(6 if api else 3)
        self.ports, self.api_ports = ports[:3], ports[3:]
        self.members = ",".join(f"{i}=127.0.0.1:{port}" for i, port in enumerate(self.ports, 1))
        self.logs = [os.path.join(directory, f"log{i}") for i in range(1, 4)]
        self.processes = []

    def __enter__(self):
        try:
            for i in range(3):
                self.processes.append(self._start(i))
        except BaseException:
            self.__exit__()
            raise
        return self

    def _start(self, i):
        api = ["--api", f"127.0.0.1:{self.api_ports[i]}"] if self.api_ports else []
        return processes.start([self.program, "serve", "--id", str(i + 1), "--members",
                                self.members, "--data", self.data(i), *self._tls("server"),
                                *api, *self.flags],
                               self.logs[i])

    def _tls(self, who):
        return ["--tls", os.path.join(self.certificates, who)] if self.certificates else []

    def data(self, i):
        return os.path.join(self.directory, str(i + 1))

    def leader(self):
        """Returns the leader's port."""
        for port in self.ports:
            said = subprocess.run([self.program, "status", f"127.0.0.1:{port}",
                                   *self._tls("client")],
                                  check=False, capture_output=True, text=True).stdout
            if "role=leader" in said:
                return port
        raise ConnectionError("there is no leader")

    def await_leader(self):
        """The same, but waits until there is one."""
        for _ in range(100):
            try:
                return self.leader()
            except ConnectionError:
                time.sleep(0.1)
        raise RuntimeError("no leader was elected")

    def follower(self):
        """Returns the place of a follower in the lists of this class."""
        leader = self.await_leader()
        return next(i for i, port in enumerate(self.ports) if port != leader)

    def stop(self, i):
        processes.let_end(self.processes[i])
        self.processes[i].send_signal(signal.SIGTERM)
        self.processes[i].wait(timeout=60)

    def start(self, i, patience=60):
        """Starts a server again, and returns the seconds until it answers a linearizable read."""
        began = time.monotonic()
        self.processes[i] = self._start(i)
        check = [self.program, "status", "--check", f"127.0.0.1:{self.ports[i]}",
                 *self._tls("client")]
        while subprocess.run(check, check=False, stderr=subprocess.DEVNULL).returncode != 0:
            if time.monotonic() - began > patience:
                raise RuntimeError("the server answers no reads")
            time.sleep(0.005)
        return time.monotonic() - began

    def largest(self):
        """The peak memory of the largest server, in MB."""
        peaks = []
        for process in self.processes:
            with open(f"/proc/{process.pid}/status", encoding="ascii") as file:
                peaks += re.findall(r"VmHWM:\s+(\d+) kB", file.read())
        return max(map(int, peaks), default=0) // 1024

    def up(self):
        return sum(process.poll() is None for process in self.processes)

    def count(self, event):
        """How often the servers have logged an event."""
        found = 0
        for log in self.logs:
            with open(log, encoding="utf-8") as file:
                found += file.read().count(f"event={event}")
        return found

    def __exit__(self, *_):
        processes.stop(self.processes)
