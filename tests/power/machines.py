"""Servers that each have a file system on a disk of disks.py, and lose their power together."""

import collections
import ctypes
import os
import shutil
import subprocess
import threading
import time

from services import ServiceCluster

PATIENCE = 300.0  # seconds
CLONE_NEWNS = 0x20000
SHARE_OF_CUTS_AT_FLUSH = 0.7
MKFS = {"ext4": ["mkfs.ext4", "-q", "-b", "4096", "-E", "assume_storage_prezeroed=1"],
        "xfs": ["mkfs.xfs", "-q"]}
IO_URING_SETTINGS = {"threads": "0", "io_uring": "1"}


class Failure(Exception):
    """The servers have broken a promise."""


def enter_own_mount_namespace():
    """Mounts in it end with its last process, and their loop devices with them."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise OSError(f"no mount namespace can be made: {os.strerror(ctypes.get_errno())}")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)


class Machines(ServiceCluster):
    """Server N uses disk N - 1. Its log of events is outside of that disk."""

    def __init__(self, program, directory, servers, disks, file_system, draw):
        super().__init__(program, directory, range(1, servers + 1))
        self.ids = list(self.ports)
        self.disks, self.file_system, self.draw = disks, file_system, draw
        self.write_path = "threads"  # of the servers that start from now on
        self.generation = 0  # of the cluster
        self.counts = collections.Counter()
        self.tool = None  # the latest process of run_tool()
        self.has_lost_power = threading.Event()
        self.starting = threading.Lock()  # no process may start between a cut and its kills
        self.cutter = None

    def __exit__(self, *_):
        if self.cutter:
            self.cut_now()
        self.kill_all()
        self.unmount()
        if self.cutter:
            self.disks.power_on(seed=0)

    # ---- File systems ----

    def mount_point(self, server):
        return self.directory / f"disk{server}"

    def data_of(self, server):
        return self.mount_point(server) / f"data{self.generation}"

    def make_file_systems(self):
        for server in self.ids:
            subprocess.run([*MKFS[self.file_system], self.disks.erase(server - 1)], check=True,
                           stdout=subprocess.DEVNULL)
            self.mount_point(server).mkdir()
        self.mount()

    def mount(self):
        for server in self.ids:
            subprocess.run(["mount", "-t", self.file_system, "-o", "loop",
                            self.disks.path(server - 1), self.mount_point(server)], check=True)

    def unmount(self):
        """A direct write may outlive its process, and keep the file system busy."""
        ends = time.monotonic() + PATIENCE
        for place in map(self.mount_point, self.ids):
            while self.is_mounted(place):
                done = subprocess.run(["umount", place], check=False, stderr=subprocess.PIPE)
                if done.returncode != 0:
                    if time.monotonic() > ends:
                        raise Failure(done.stderr.decode())
                    time.sleep(0.02)

    @staticmethod
    def is_mounted(place):
        """Does not touch the file system, which may have shut down after an error."""
        with open("/proc/self/mounts", encoding="utf-8") as mounts:
            return str(place).replace(" ", r"\040") in mounts.read().split()

    # ---- Processes ----

    def arguments(self, server):
        words = super().arguments(server)
        words[words.index("--data") + 1] = str(self.data_of(server))
        return [*words, "--command-wait-max", "0s"]

    def log_of(self, server):
        return self.directory / f"{server}.{self.generation}.log"

    def start(self, *servers):
        """Without power, nothing starts."""
        for server in servers:
            with self.starting, self.log_of(server).open("ab") as log:
                if not self.has_lost_power.is_set():
                    self.processes[server] = self.spawn(self.arguments(server), log)

    def run_tool(self, *words):
        """Runs a command of the program, which loses power, too. Returns whether it succeeded."""
        with self.starting:
            if self.has_lost_power.is_set():
                return False
            self.tool = self.spawn(words, subprocess.DEVNULL)
        return self.tool.wait(PATIENCE) == 0

    def spawn(self, words, output):
        # A process that outlived a killed test would keep the mounts.
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", self.program, *words],
            stdin=subprocess.DEVNULL, stdout=output, stderr=output,
            env=os.environ | {"CORACLE_IO_URING": IO_URING_SETTINGS[self.write_path]})

    def all_processes(self):
        return [process for process in (*self.processes.values(), self.tool) if process]

    def kill_all(self):
        for process in self.all_processes():
            process.kill()
        for process in self.all_processes():
            process.wait()
        self.processes, self.tool = {}, None

    def ended_servers(self):
        """The exit status of each server that has ended by itself."""
        statuses = {server: process.poll() for server, process in self.processes.items()}
        if self.has_lost_power.is_set():
            return {}
        return {server: status for server, status in statuses.items() if status is not None}

    def replace_cluster(self):
        """The next start bootstraps a new cluster."""
        self.kill_all()
        for server in self.ids:
            if self.data_of(server).exists():
                shutil.rmtree(self.data_of(server))
        self.generation += 1

    # ---- Power ----

    def plan_cut(self, after_operations):
        self.cutter = threading.Thread(target=self.kill_at_cut, daemon=True)
        self.cutter.start()
        self.disks.plan_cut(after_operations, self.draw.random() < SHARE_OF_CUTS_AT_FLUSH)

    def kill_at_cut(self):
        """Does not wait for the processes: they may be waiting for their disks."""
        self.disks.await_cut()
        with self.starting:
            self.has_lost_power.set()
            for process in self.all_processes():
                process.kill()
        time.sleep(0.1)  # for threads that are running on other processors
        self.disks.release()

    def cut_now(self):
        """Cuts the power, unless the planned cut has come already."""
        self.disks.cut()
        self.cutter.join()

    def reboot(self):
        """Follows cut_now(). No server runs afterwards."""
        self.kill_all()
        self.unmount()
        self.cutter = None
        self.counts += self.disks.power_on(self.draw.random())
        self.counts["power cuts"] += 1
        self.has_lost_power.clear()
        self.mount()
