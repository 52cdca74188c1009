"""Three servers of etcd's API: those of the example, or etcd itself."""
import contextlib
import dataclasses
import json
import os
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator

from bench import processes
from bench.servers import free_ports

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
PATIENCE = 30  # seconds
SYSTEMS: dict[str, list[str]] = {  # with the options for their servers
    "coracle": [],
    "coracle quick": ["--quick-failover"],
    "etcd": [],
    "etcd 150 ms": ["--election-timeout", "150", "--heartbeat-interval", "30"],
}


@dataclasses.dataclass
class Server:
    endpoint: str
    process: subprocess.Popen[str]


def is_ours(system: str) -> bool:
    return system.startswith("coracle")


@contextlib.contextmanager
def start(system: str, program: str) -> Iterator[list[Server]]:
    """A new cluster, with its leader first. The servers are killed at the end."""
    addresses = [f"127.0.0.1:{port}" for port in free_ports(6)]
    peers = dict(zip("123", addresses))
    arguments = our_arguments if is_ours(system) else etcd_arguments
    servers = []
    with tempfile.TemporaryDirectory(prefix="coracle-etcd-") as directory:
        try:
            for name, endpoint in zip(peers, addresses[3:]):
                data = os.path.join(directory, name)
                command = [program, *arguments(name, peers, endpoint, data), *SYSTEMS[system]]
                servers.append(Server(endpoint, processes.start(command, f"{data}.log")))
            yield leader_first(servers)
        finally:
            for server in servers:
                processes.let_end(server.process)
                server.process.kill()
                server.process.wait()


def our_arguments(name: str, peers: dict[str, str], endpoint: str, data: str) -> list[str]:
    members = ",".join(f"{member}={address}" for member, address in peers.items())
    return ["serve", "--id", name, "--members", members, "--api", endpoint, "--data", data]


def etcd_arguments(name: str, peers: dict[str, str], endpoint: str, data: str) -> list[str]:
    members = ",".join(f"{member}=http://{address}" for member, address in peers.items())
    peer, client = f"http://{peers[name]}", f"http://{endpoint}"
    return ["--name", name, "--initial-cluster", members, "--data-dir", data,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--log-level", "error"]  # or it would spend CPU time on a warning for each slow request


def leader_first(servers: list[Server]) -> list[Server]:
    """Waits until all servers name the same leader."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            members, leaders = zip(*map(member_and_leader, servers))
            if len(set(leaders)) == 1 and leaders[0] in members:
                first = members.index(leaders[0])
                return servers[first:] + servers[:first]
        time.sleep(0.05)
    raise RuntimeError(f"the servers did not name a leader within {PATIENCE} s")


def member_and_leader(server: Server) -> tuple[str, str | None]:
    request = urllib.request.Request(f"http://{server.endpoint}/v3/maintenance/status", b"{}",
                                     {"Content-Type": "application/json"})
    with DIRECT.open(request, timeout=5) as response:
        status = json.load(response)
    return status["header"]["member_id"], status.get("leader")
