"""What happens before each power cut, and what must hold after it."""

import pathlib
import re
import struct
import subprocess
import tempfile
import time
from typing import NamedTuple

from clients import Clients, Jobs, Store
from cluster import MUST_NOT_RUN
from machines import IO_URING_SETTINGS, PATIENCE, Failure
from services import ServiceCluster

# A cut is planned after a random number of disk operations, and comes after so many seconds anyway.
OPERATIONS_OF_START, OPERATIONS_OF_FIRST_START, SECONDS_OF_START = 45, 110, 3  # for each server
OPERATIONS_OF_LOAD, SECONDS_OF_LOAD = 1500, 6
LARGE_VALUE_BYTES = (300, 9_000, 60_000, 60_000, 400_000)
HARD_STATE_SLOT = struct.Struct("<56xQQ4024x")  # the term and the vote: raft/disk/hard_state.h


class Case(NamedTuple):
    description: str
    servers: int
    service: type = Store
    bootstraps: bool = False
    fails_writes: bool = False
    takes_backups: bool = False


CASES = {
    "one": Case("one server, which is also killed and restarted", 1),
    "three": Case("three servers, which also hand over and fall behind", 3),
    "bootstrap-one": Case("the first start of a new server", 1, bootstraps=True),
    "bootstrap-three": Case("the first start of a new cluster", 3, bootstraps=True),
    "errors-one": Case("single writes fail with EIO; the server may end", 1, fails_writes=True),
    "errors-three": Case("the same with three servers", 3, fails_writes=True),
    "backups": Case("a backup that was finished before a cut is restored", 3, takes_backups=True),
    "database-one": Case("sqlite_jobs, whose state is in SQLite", 1, Jobs),
    "database-three": Case("the same with three servers, and backups", 3, Jobs, takes_backups=True),
}


class Trial:
    """One case on one file system."""

    def __init__(self, case, machines, draw):
        self.case, self.machines, self.draw = case, machines, draw
        self.clients = Clients(machines, case.service)
        self.backup = machines.mount_point(1) / "backup"
        self.backed_up = None  # what was acknowledged before the latest finished backup began

    def run(self, cuts):
        """Raises Failure. Each round has one cut under load, and the write paths take turns."""
        machines = self.machines
        write_paths = self.draw.sample(list(IO_URING_SETTINGS), len(IO_URING_SETTINGS))
        while machines.counts["power cuts"] < cuts:
            write_paths.reverse()
            machines.write_path = write_paths[0]
            if self.case.bootstraps:
                machines.replace_cluster()
                self.clients.acknowledged.clear()
            share_in_starts = 0.7 if self.case.bootstraps else 0.2
            while machines.counts["power cuts"] < cuts - 1 and self.draw.random() < share_in_starts:
                self.cut_during_start()
            self.start_and_check()
            self.cut_under_load()
            if self.case.bootstraps or machines.counts["power cuts"] == cuts:
                self.check_all_servers()

    def cut_during_start(self):
        machines = self.machines
        operations = OPERATIONS_OF_START if self.clients.acknowledged else OPERATIONS_OF_FIRST_START
        machines.plan_cut(self.draw.randrange(operations * len(machines.ids)))
        machines.start(*machines.ids)
        machines.has_lost_power.wait(SECONDS_OF_START)
        self.require_no_server_ended()
        machines.cut_now()
        machines.counts["cuts during starts"] += 1
        self.reboot()

    def start_and_check(self):
        """Any majority must have all writes. Only the bootstrap needs all servers."""
        order = self.draw.sample(self.machines.ids, len(self.machines.ids))
        needed = len(order) // 2 + 1 if self.clients.acknowledged else len(order)
        self.machines.start(*order[:needed])
        self.clients.check(order[0])
        self.clients.write_once(order[0])
        if self.draw.random() < 0.7:  # otherwise they fall behind, and may need a snapshot
            self.machines.start(*order[needed:])

    def cut_under_load(self):
        self.machines.plan_cut(self.draw.randrange(OPERATIONS_OF_LOAD))
        ends = time.monotonic() + SECONDS_OF_LOAD
        with self.clients.writing(self.draw.choice((1, 3, 6)), self.draw.choice(LARGE_VALUE_BYTES),
                                  self.draw):
            while not self.machines.has_lost_power.wait(0.15) and time.monotonic() < ends:
                if self.case.fails_writes:
                    self.restart_ended_servers()
                else:
                    self.require_no_server_ended()
                self.disturb()
        self.reboot()

    def disturb(self):
        """Does what an operator, a supervisor or a failing disk might do."""
        machines = self.machines
        server, chance = self.draw.choice(list(machines.processes)), self.draw.random()
        if chance < 0.08:
            machines.kill(server)
            machines.start(server)
        elif chance < 0.16 and len(machines.ids) > 1:
            machines.run_tool("transfer", "--servers", machines.address(server))
        elif chance > 0.7 and self.case.takes_backups:
            expected = self.clients.acknowledged_so_far()
            if machines.run_tool("backup", self.backup, "--server", machines.address(server)):
                self.backed_up = expected
        elif chance > 0.7 and self.case.fails_writes:
            machines.disks.fail_write(after_writes=self.draw.randrange(20))

    def restart_ended_servers(self):
        """If the error has shut the file system down, they end again and again until the cut."""
        for server, status in self.machines.ended_servers().items():
            if status == MUST_NOT_RUN or status < 0:
                raise Failure(f"server {server} has ended with status {status} after a disk error")
            self.machines.counts["restarts after errors"] += 1
            self.machines.start(server)

    def reboot(self):
        self.machines.reboot()
        self.check_elections()
        if self.backed_up is not None:
            self.check_backup()

    # ---- Checks ----

    def require_no_server_ended(self):
        for server, status in self.machines.ended_servers().items():
            raise Failure(f"server {server} has ended with status {status}")

    def check_all_servers(self):
        self.machines.start(*self.machines.ids)
        for server in self.machines.ids:
            self.clients.check(server)

    def check_elections(self):
        """No term has two leaders, and the disks of a majority remember the latest election."""
        machines = self.machines
        wins = [(int(term), server) for server in machines.ids if machines.log_of(server).exists()
                for term in re.findall(rb" term=(\d+) role=leader event=became_leader",
                                       machines.log_of(server).read_bytes())]
        if not wins:
            return
        if len(dict(wins)) < len(wins):
            raise Failure(f"a term was won twice; the terms and their leaders: {sorted(wins)}")
        term, leader = max(wins)
        witnesses = [server for server in machines.ids if self.remembers(server, term, leader)]
        if 2 * len(witnesses) <= len(machines.ids):
            raise Failure(f"only the servers {witnesses} remember that {leader} won term {term}")

    def remembers(self, server, term, leader):
        slots = (self.machines.data_of(server) / "hard_state").read_bytes()
        return any(saved_term > term or (saved_term, vote) == (term, leader)
                   for saved_term, vote in HARD_STATE_SLOT.iter_unpack(slots))

    def check_backup(self):
        """A later backup to the same file may have been interrupted."""
        with (tempfile.TemporaryDirectory(dir=self.machines.directory) as folder,
              ServiceCluster(self.machines.program, pathlib.Path(folder), [1]) as restored):
            done = subprocess.run(
                [restored.program, "restore", f"{folder}/1", "--from", self.backup, "--id", "1",
                 "--members", restored.members_flag()],
                check=False, capture_output=True, text=True, timeout=PATIENCE)
            if done.returncode != 0:
                raise Failure(f"a finished backup cannot be restored: {done.stderr}")
            restored.start(1)
            self.clients.check_has(self.backed_up, restored, 1, "the backup")
        self.machines.counts["restored backups"] += 1
