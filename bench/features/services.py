"""Features that are timed through a server or a program: TLS, SQLite, `simulate` and a start."""
import functools
import os
import resource
import socket
import ssl
import statistics
import subprocess
import tempfile
import time
import unittest.mock
from collections.abc import Iterator

from bench import tls_group
from bench.echo.server import cpu_ns
from bench.features.pairs import Row, Setting, cpu_us, send_commands
from bench.servers import Cluster


def library(setting: Setting, what: str, count: int) -> list[tuple[float, float]]:
    command = [setting.program("features_library"), what, str(count)]
    printed = [subprocess.check_output(command).split() for _ in range(setting.rounds)]
    return [(float(ours), float(theirs)) for ours, theirs in printed]


def json(setting: Setting) -> Iterator[Row]:
    for count in setting.sizes(5, 30_000):
        yield Row(f"decoding {count:,} records from JSON", "CPU us", "MessagePack",
                  library(setting, "records", count), required=5)
    if not setting.is_quick:
        for what, name in (("numbers", "100,000 fractions"), ("text", "a text of 100 KB")):
            yield Row(f"decoding {name} from JSON", "CPU us", "MessagePack",
                      library(setting, what, 100_000))


def portal(setting: Setting) -> Iterator[Row]:
    yield Row("`Portal::call`, one at a time", "CPU us", "two threads with eventfds",
              library(setting, "portal", 5000), required=6)


def tls(setting: Setting) -> Iterator[Row]:
    with setting.cluster(tls=True) as cluster:
        folder, port = os.path.join(cluster.certificates, "client"), cluster.api_ports[0]
        tls_group.note(f"127.0.0.1:{port}", folder)
        context = ssl.create_default_context(cafile=f"{folder}/ca.crt")
        context.load_cert_chain(f"{folder}/tls.crt", f"{folder}/tls.key")

        def first_request(no_delay: bool) -> float:
            plain = socket.create_connection(("127.0.0.1", port))
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, no_delay)
            with context.wrap_socket(plain, server_hostname="member.coracle") as server:
                began = time.monotonic()
                server.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
                if b" 200 " not in server.recv(4096):
                    raise RuntimeError("the first request has failed")
                return 1000 * (time.monotonic() - began)

        def cost(no_delay: bool) -> float:
            return statistics.median(first_request(no_delay) for _ in range(5))

        yield Row("the first request after a TLS handshake, without `TCP_NODELAY`", "ms",
                  "with `TCP_NODELAY`", setting.in_turns(lambda: cost(False), lambda: cost(True)))


def cost_of_submitting(cluster: Cluster, count: int, size: int) -> float:
    leader, prefix, before = cluster.await_leader(), time.monotonic_ns(), cpu_us(cluster)
    send_commands(leader, "submit", ((f"{prefix}-{n:05}", "p" * size) for n in range(count)))
    return (cpu_us(cluster) - before) / count


def sqlite(setting: Setting) -> Iterator[Row]:
    count = 640 if setting.is_quick else 6400
    for size in setting.sizes(30, 1000):
        with setting.cluster("sqlite_jobs") as database, setting.cluster("jobs") as struct:
            yield Row(f"a command of {size:,} B in `sqlite_jobs`", "CPU us", "`jobs`, a struct",
                      setting.in_turns(functools.partial(cost_of_submitting, database, count, size),
                                       functools.partial(cost_of_submitting, struct, count, size)),
                      required=2.8 if size < 100 else None)


def cpu_ms_of(*command: str) -> float:
    def used() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    before = used()
    subprocess.run(command, check=True, capture_output=True, text=True)
    return 1000 * (used() - before)


def simulate(setting: Setting) -> Iterator[Row]:
    jobs = setting.program("jobs")
    for seconds in setting.sizes(10, 60):
        command = [jobs, "simulate", "--seed", "7", "--time", f"{seconds}s"]
        with tempfile.NamedTemporaryFile() as script:
            subprocess.run([*command, "--print"], stdout=script, check=True)
            yield Row(f"`simulate --seed N --time {seconds}s`", "CPU ms", "its script",
                      setting.in_turns(functools.partial(cpu_ms_of, *command),
                                       functools.partial(cpu_ms_of, jobs, "scenario", script.name)),
                      required=1.4)


def layouts(setting: Setting) -> Iterator[Row]:
    """Only a binary with other types than the stored ones compares them part by part."""
    def cost(fields: int) -> float:
        with unittest.mock.patch.dict(os.environ, FIELDS=str(fields)), \
                setting.cluster("features_layouts") as cluster:
            subprocess.run([cluster.program, "call", "count", "--servers",
                            f"127.0.0.1:{cluster.ports[0]}"], check=True, capture_output=True)
            follower = cluster.follower()
            cluster.stop(follower)
            os.environ["NEW_FIELD"] = "1"
            cluster.start(follower)
            return float(cpu_ns(cluster.processes[follower].pid)) / 1e6

    for fields in setting.sizes(1000, 10_000):
        yield Row(f"a start of a new binary with {fields:,} stored fields", "CPU ms", "10 fields",
                  setting.in_turns(functools.partial(cost, fields), lambda: cost(10)))
