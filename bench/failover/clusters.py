"""Clusters of Coracle and etcd, and what can happen to their servers."""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from datetime import datetime

from bench import debian, processes, record
from bench.servers import free_ports

PATIENCE = 60  # seconds
STATE_MIB, STATE_VALUE_BYTES = 4, 1024
SIGNALS = {"kill -9": signal.SIGKILL, "SIGTERM": signal.SIGTERM, "SIGSTOP": signal.SIGSTOP,
           "abort": signal.SIGABRT}


def find_etcd() -> str | None:
    """The folder with etcd and etcdctl; None if they cannot be installed."""
    folder: str | None = debian.find(["etcd", "etcdctl"], ["etcd-server", "etcd-client"])
    if folder:
        record.version("etcd", os.path.join(folder, "etcd"), "--version")
    return folder


class Cluster:
    """Servers in processes of their own, which are killed at the end."""

    def __init__(self, directory, network, count):
        self.directory = directory
        self.network = network
        self.ports = free_ports(count)
        self.addresses = [f"{network.address(i)}:{port}" for i, port in enumerate(self.ports)]
        self.logs = [os.path.join(directory, f"log{i + 1}") for i in range(count)]
        self.processes = []
        self.clients = []
        self.hold_syncs = None  # the path of that program, if disks are to be stalled
        self.state_mib = STATE_MIB
        self.environment = {}
        self.outside = list(network.outside)  # what a client's command begins with

    def __enter__(self):
        try:
            for i in range(len(self.ports)):
                self.processes.append(self.start(i))
            filler = self.filler(self.await_whole())
            subprocess.run([*self.outside, *filler], check=True, stdout=subprocess.DEVNULL)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        processes.let_end(*self.processes)
        for process in self.processes + self.clients:
            process.kill()
            process.wait()

    def start(self, i):
        stallable = [self.hold_syncs, str(self.stall_flag(i))] if self.hold_syncs else []
        return processes.start([*self.network.inside(i), *stallable, *self.server(i)], self.logs[i],
                               env=os.environ | self.environment)

    def state(self) -> list[str]:
        """The number of keys, and the size of each value."""
        return [str((self.state_mib << 20) // STATE_VALUE_BYTES), str(STATE_VALUE_BYTES)]

    def stall_flag(self, i: int) -> pathlib.Path:
        """While this file exists, the syncs of the server do not return."""
        return pathlib.Path(self.directory, f"stalled{i + 1}")

    def client(self, first):
        """Starts a client that writes all the time. It connects to the server `first`."""
        servers = self.addresses[first:] + self.addresses[:first]
        process = subprocess.Popen([*self.outside, *self.load(), *servers], text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.clients.append(process)
        if process.stdout.readline() != "ready\n":
            raise RuntimeError("a client cannot connect")
        return process

    def ask(self, *command):
        return subprocess.run([*self.outside, *command], check=False, capture_output=True,
                              text=True).stdout

    def await_whole(self):
        """Waits until all servers have had the same leader for half a second, and all entries.

        Returns the leader's place in the lists of this class.
        """
        leader, since = None, 0
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end:
            now = time.monotonic()
            views = set(self.views())
            seen = views.pop()[0] if len(views) == 1 else None
            if seen is None or seen != leader:
                leader, since = seen, now
            elif now - since >= 0.5:
                return leader
            time.sleep(0.25)
        raise RuntimeError(f"the cluster did not recover within {PATIENCE} s: {self.views()}")

    def strike(self, i, fault):
        if fault == "cut network":
            self.network.cut(i)
        elif fault == "stalled disk":
            self.stall_flag(i).touch()
        elif fault != "none":
            if fault != "SIGSTOP":
                processes.let_end(self.processes[i])
            self.processes[i].send_signal(SIGNALS[fault])

    def cure(self, i, fault):
        if fault == "cut network":
            self.network.mend(i)
        elif fault == "stalled disk":
            self.stall_flag(i).unlink()
        elif fault == "SIGSTOP":
            self.processes[i].send_signal(signal.SIGCONT)
        elif fault != "none":
            self.processes[i].wait(timeout=PATIENCE)
            self.processes[i] = self.start(i)


class Coracle(Cluster):
    def __init__(self, binaries, *where):
        super().__init__(*where)
        self.binaries = binaries
        self.program = os.path.join(binaries, "..", "apps", "coracle")
        self.options = []
        self.security = ["--insecure"]  # nobody else reaches the network of the benchmark

    def encrypt(self) -> None:
        folder = os.path.join(self.directory, "tls")
        subprocess.run([self.program, "certificates", folder, "--server", "all",
                        "--client", "load"], check=True, capture_output=True)
        self.security = ["--tls", os.path.join(folder, "all")]
        self.outside += ["env", f"CORACLE_TLS={folder}/load"]

    def server(self, i):
        members = ",".join(f"{k}={address}" for k, address in enumerate(self.addresses, 1))
        return [self.program, "serve", "--id", str(i + 1), "--members", members,
                "--data", os.path.join(self.directory, str(i + 1)), "--log", "debug",
                *self.options, *self.security]

    def load(self):
        return [os.path.join(self.binaries, "failover_load")]

    def filler(self, leader):
        return [os.path.join(self.binaries, "snapshot_load"), self.addresses[leader], "fill",
                *self.state()]

    def views(self):
        """For each server: its leader's place, and the last entry that it has applied."""
        for address in self.addresses:
            status = self.ask(self.program, "status", address)
            found = re.search(r" leader=(\d+) .* applied=(\d+)", status)
            yield (int(found[1]) - 1, int(found[2])) if found else (None, None)

    def first(self, event, since):
        """When a server first logged an event after `since`, or None; in seconds since 1970."""
        times = []
        for path in self.logs:
            with open(path, encoding="utf-8") as log:
                times += [datetime.fromisoformat(line.split()[0]).timestamp() for line in log
                          if f"event={event}" in line]
        return min((time for time in times if time >= since), default=None)


class Etcd(Cluster):
    def __init__(self, folder, options, *where):
        super().__init__(*where)
        self.folder = folder
        self.options = options
        self.peer_ports = free_ports(len(self.ports))

    def peer(self, i):
        return f"http://{self.network.address(i)}:{self.peer_ports[i]}"

    def server(self, i):
        members = ",".join(f"{k}={self.peer(k)}" for k in range(len(self.ports)))
        client = f"http://{self.addresses[i]}"
        return [os.path.join(self.folder, "etcd"), "--name", str(i), "--initial-cluster", members,
                "--data-dir", os.path.join(self.directory, str(i)),
                "--listen-peer-urls", self.peer(i), "--initial-advertise-peer-urls", self.peer(i),
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--quota-backend-bytes", str(8 << 30), *self.options]

    def load(self):
        return [sys.executable, "-m", "bench.failover.etcd_load"]

    def filler(self, leader):
        return [*self.load(), "fill", *self.state(), self.addresses[leader]]

    def views(self):
        said = self.ask(os.path.join(self.folder, "etcdctl"), "endpoint", "status", "-w", "json",
                        "--endpoints", ",".join(self.addresses))
        states = [each["Status"] for each in json.loads(said or "[]")]
        members = [state["header"]["member_id"] for state in states]
        if len(members) < len(self.addresses):
            return [(None, None)]
        return [(members.index(state["leader"]) if state.get("leader") in members else None,
                 state["raftAppliedIndex"]) for state in states]
