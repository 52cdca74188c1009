"""How misbehaving clients affect the servers, and the writes of a normal client.

A cluster of three real servers on loopback, with a map of 3 MB. One client writes values of 100
bytes, one after the other. `alone`: there are no other clients. `crowd`: other clients use half a
core; they never read, leak connections, send garbage, and never finish their messages (crowd.py).

Then the leader is killed, and all of its clients connect to the others at once, with TLS
(storm.cc). They run with low priority, as if on other machines.
"""
import os
import socket
import subprocess
import sys
import tempfile
import time

from bench import options, processes, table, tls_group
from bench.servers import Cluster

STORM = ["clients", "all served after s", "elections", "required s", "required elections"]
HEADINGS = ["setup", "writes", "p50 ms", "p99 ms", "longest ms", "largest server MB",
            "servers up", "required p99 ms", "required MB"]


def parse():
    made = options.parser("strangers", __doc__.splitlines()[0])
    made.add_argument("--seconds", type=float, default=60, help="measured per row (default 60)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.seconds = 2
    return chosen


class Writer:
    """A client that looks for the leader again whenever a write fails."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.stream = None

    def put(self, key, value, until=float("inf")):
        """Retries until the write succeeds or the time `until` has come."""
        text = b"\xda" + len(value).to_bytes(2, "big") + value
        call = b"\x94\x00\x01\xa7command\x95\xa3put" + bytes([0xa0 + len(key)]) + key + text
        while time.monotonic() < until and not self.attempt(call + b"\xc0\xc0"):
            self.stream = None
            time.sleep(0.01)

    def attempt(self, call):
        try:
            if self.stream is None:
                self.stream = socket.create_connection(("127.0.0.1", self.cluster.leader()), 5)
            self.stream.sendall(call)
            # [1, 1, nil, ...]; an answer is short, and comes in one piece
            return self.stream.recv(1 << 20).startswith(b"\x94\x01\x01\xc0")
        except OSError:
            return False


def measure(chosen, crowded):
    program = os.path.join(chosen.binaries, "..", "apps", "coracle")
    with tempfile.TemporaryDirectory(prefix="coracle-strangers-") as directory, \
            Cluster(program, directory) as cluster:
        writer = Writer(cluster)
        for i in range(64):
            writer.put(b"big%d" % i, b"v" * 50_000)
        crowd = subprocess.Popen([sys.executable, "-m", "bench.strangers.crowd",
                                  *map(str, cluster.ports)]) if crowded else None
        try:
            took = put_for(writer, chosen.seconds)
            return [len(took), *percentiles(took), cluster.largest(), cluster.up()]
        finally:
            if crowd:
                crowd.kill()
                crowd.wait()


def storm(chosen, count):
    """Returns the seconds until all clients were served again, and the number of elections."""
    program = os.path.join(chosen.binaries, "..", "apps", "coracle")
    with tempfile.TemporaryDirectory(prefix="coracle-storm-") as directory, \
            Cluster(program, directory, tls=True) as cluster:
        leader = cluster.ports.index(cluster.await_leader())
        tls_group.note(f"127.0.0.1:{cluster.ports[leader]}",
                       os.path.join(cluster.certificates, "client"))
        first = cluster.ports[leader:] + cluster.ports[:leader]
        command = ["nice", "-n", "19", os.path.join(chosen.binaries, "strangers_storm"),
                   os.path.join(cluster.certificates, "client"), str(count),
                   *(f"127.0.0.1:{port}" for port in first)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as clients:
            if clients.stdout.readline() != "ready\n":
                raise RuntimeError("the clients cannot write")
            before = cluster.count("became_leader")
            processes.let_end(cluster.processes[leader])
            cluster.processes[leader].kill()
            said, _ = clients.communicate("go\n", timeout=120)
        return [float(said), cluster.count("became_leader") - before]


def put_for(writer, seconds):
    """The time that each write took, in ms."""
    took = []
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        began = time.monotonic()
        writer.put(b"key", b"v" * 100, until=end + 1)
        took.append(1000 * (time.monotonic() - began))
    return took


def percentiles(took):
    took = sorted(took)
    return took[len(took) // 2], took[len(took) * 99 // 100], took[-1]


def main():
    chosen = parse()
    rows = [["alone", *measure(chosen, crowded=False), None, None],
            ["crowd", *measure(chosen, crowded=True), 50, 300]]
    table.show(f"A client's writes of 100 bytes, alone and in a crowd, {chosen.seconds:g} s each; "
               f"three servers and all clients share {os.cpu_count()} cores",
               HEADINGS, rows)
    table.save(os.path.join(chosen.out, "strangers.csv"), HEADINGS, rows)
    count = 100 if chosen.quick else 1000
    rows = [[count, *storm(chosen, count), 10, 1] for _ in range(1 if chosen.quick else 5)]
    table.show("Clients that reconnect with mutual TLS after kill -9 of the leader, one row per "
               f"trial; three servers and the clients share {os.cpu_count()} cores", STORM, rows)
    table.save(os.path.join(chosen.out, "storm.csv"), STORM, rows)
