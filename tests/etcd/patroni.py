"""Patroni with two PostgreSQL servers: kill -9 of the leader, and then of the primary"""

import contextlib
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import time

import packages
from cluster import request, running, wait_for

TTL = 20  # the least that Patroni accepts
PASSWORD = secrets.token_hex()
# PostgreSQL refuses to run as root.
AS_USER = {"user": "nobody", "group": "nogroup", "extra_groups": []} if os.geteuid() == 0 else {}


def checks(store):
    unpacked = packages.unpack("patroni", "postgresql", "python3-etcd")
    with running(store) as cluster:
        began = time.monotonic()
        folder = cluster.new_folder()
        environment = install(unpacked, folder)
        primary = Node(cluster, folder / "first", environment)
        wait_for("a primary", primary.leads, seconds=120)
        primary.sql("create table rows as select 1")
        replica = Node(cluster, folder / "second", environment)
        wait_for("a replica", lambda: replica.rows() == 1, seconds=120)
        yield True, f"a primary and a replica run after {time.monotonic() - began:.1f} s"

        started = primary.sql("select pg_postmaster_start_time()")
        cluster.kill_leader()
        kept = []
        for _ in range(TTL + 10):
            time.sleep(1)
            kept.append(primary.leads() and not replica.leads())
        restarted = primary.sql("select pg_postmaster_start_time()") != started
        yield (all(kept) and not restarted,
               f"after kill -9 of the leader, the primary stays in {sum(kept)} of {len(kept)} "
               f"seconds, {'with' if restarted else 'without'} a restart (time to live {TTL} s)")

        primary.sql("insert into rows values (2)")
        wait_for("the second row at the replica", lambda: replica.rows() == 2)
        primary.kill()
        began = time.monotonic()
        wait_for("a new primary", replica.leads, seconds=2 * TTL)
        seconds = time.monotonic() - began
        wait_for("a write", lambda: replica.sql("insert into rows values (3)"))
        rows = replica.rows()
        yield rows == 3, f"a killed primary is replaced in {seconds:.1f} s, with {rows} of 3 rows"


def install(unpacked, folder):
    """Copies the programs to where another user can read them, and returns their environment."""
    usr = shutil.copytree(unpacked / "usr", folder / "usr", symlinks=True,
                          ignore=shutil.ignore_patterns("doc", "man", "locale"))
    if AS_USER:
        subprocess.check_call(["chown", "-hR", "nobody:nogroup", folder])
    postgres = [str(path) for root in (usr, pathlib.Path("/usr"))
                for path in sorted(root.glob("lib/postgresql/*/bin"), reverse=True)]
    return {"PATH": ":".join([*postgres, f"{usr}/bin", os.defpath]), "HOME": str(folder),
            "PYTHONPATH": f"{usr}/lib/python3/dist-packages", "LC_ALL": "C.UTF-8",
            "LD_LIBRARY_PATH": ":".join(map(str, usr.glob("lib/*-linux-*")))}


class Node:
    def __init__(self, cluster, data, environment):
        self.data, self.environment = data, environment
        self.api, self.postgres = cluster.new_address(), cluster.new_address()
        configuration = json.dumps(self.configuration([each.api for each in cluster.members]))
        self.process = cluster.start(
            data.name, ["patroni"], end=signal.SIGTERM, cwd=data.parent,
            env=environment | {"PATRONI_CONFIGURATION": configuration}, **AS_USER)
        cluster.callback(self.kill)

    def configuration(self, hosts):
        return {
            "scope": "judge", "name": self.data.name, "etcd3": {"hosts": hosts},
            "restapi": {"listen": self.api, "connect_address": self.api},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": TTL, "loop_wait": 2, "retry_timeout": 9},
                          "initdb": ["no-sync", {"auth": "scram-sha-256"}]},
            "postgresql": {
                "listen": self.postgres, "connect_address": self.postgres,
                "data_dir": str(self.data), "pgpass": f"{self.data}.pgpass",
                "basebackup": ["no-sync", {"checkpoint": "fast"}],
                "parameters": {"unix_socket_directories": str(self.data.parent), "fsync": "off"},
                "authentication": {"superuser": {"username": "postgres", "password": PASSWORD},
                                   "replication": {"username": "replica", "password": PASSWORD}}}}

    def leads(self):
        try:
            return request(f"http://{self.api}/primary").status == 200
        except OSError:
            return False

    def rows(self):
        return int(self.sql("select count(*) from rows"))

    def sql(self, statement):
        return subprocess.check_output(
            ["psql", "-XAtc", statement, f"postgresql://postgres@{self.postgres}"], timeout=15,
            env=self.environment | {"PGPASSWORD": PASSWORD}, stderr=subprocess.DEVNULL, **AS_USER)

    def kill(self):
        """SIGQUIT ends PostgreSQL like a crash, but frees its shared memory."""
        self.process.kill()
        self.process.wait()
        pid_file = self.data / "postmaster.pid"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            os.kill(abs(int(pid_file.read_text().split()[0])), signal.SIGQUIT)
            wait_for("PostgreSQL to end", lambda: not pid_file.exists())
