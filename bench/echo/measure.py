"""CPU time per request of the same TCP echo server on raw libuv, Asio and Coracle.

Each round measures every server once, one after the other, and yields one ratio for each. The
tables show the median of all rounds, because the speed of a shared machine changes by more than
the servers differ.
"""
import argparse
import contextlib
import os
import shutil
import statistics
import subprocess
import tempfile

from bench import chart, options, record, table, tls_group
from bench.echo.server import Server, load, per_request
from bench.rounds import ratios, take_turns

SERVERS = {"libuv": "peer_uv", "asio": "peer_asio", "coracle": "echo_coracle"}
YARDSTICK = "libuv"
RECONNECTING = "1 per request"  # instead of a number of connections
# CPU per request that Coracle must reach, as a ratio to the yardstick: bytes and connections.
MUST = {(64, 1): 1.00, (64, 64): 0.99, (64, 1000): 0.99, (64, RECONNECTING): 1.05,
        (16384, 1): 0.94, (16384, 64): 0.86, (16384, 1000): 0.87}
MUST_TLS = 1.1
HEADINGS = ["bytes", "connections", "server", "requests/s", "p50 us", "p99 us", "CPU us/request",
            "CPU ratio", "ratio p25", "ratio p75", "required", "KiB/connection"]


def parse():
    made = options.parser("echo", __doc__.splitlines()[0])
    made.add_argument("--sizes", type=options.positive, default=[64, 16384], metavar="B,...",
                      help="message sizes in bytes (default 64,16384)")
    made.add_argument("--connections", type=options.positive, default=[1, 64, 1000],
                      metavar="N,...", help="numbers of connections (default 1,64,1000)")
    made.add_argument("--servers", type=options.one_of(list(SERVERS)), default=list(SERVERS),
                      metavar="NAME,...", help=f"which of {','.join(SERVERS)} (default all)")
    made.add_argument("--rounds", type=int, default=9, help="rounds (default 9)")
    made.add_argument("--seconds", type=float, default=0.6,
                      help="measured per server and round (default 0.6)")
    made.add_argument("--tls", action="store_true",
                      help="encrypt the connections: TLS 1.3, with certificates on both sides")
    made.add_argument("--no-counts", action="store_true",
                      help="do not count system calls and allocations")
    chosen = options.parse(made)
    if YARDSTICK not in chosen.servers:
        made.error(f"--servers must include {YARDSTICK}, because the others are compared with it")
    if chosen.quick:
        chosen.rounds, chosen.seconds = 1, 0.1
        if chosen.tls:  # a thousand handshakes take longer than everything else
            chosen.connections = [1, 64]
    return chosen


@contextlib.contextmanager
def certificates():
    """A temporary folder with ca.crt, tls.crt and tls.key, for servers and clients on loopback."""
    with tempfile.TemporaryDirectory() as folder:
        certificate = os.path.join(folder, "tls.crt")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=localhost",
                        "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1",
                        "-keyout", os.path.join(folder, "tls.key"), "-out", certificate],
                       check=True, capture_output=True)
        shutil.copy(certificate, os.path.join(folder, "ca.crt"))
        yield folder


def measure_setting(chosen, servers, tls, size, connections):
    """All rounds of one size and number of connections: {server: [figures, ...]}."""
    generator = os.path.join(chosen.binaries, "echo_load")
    arguments = tls
    if connections == RECONNECTING:
        arguments, connections = ["--reconnect"], 16

    def measure(who):
        with Server(servers[who], arguments=tls) as server:
            if tls:
                tls_group.note(f"127.0.0.1:{server.port}", tls[1])
            return load(generator, server.port, arguments, connections=connections, bytes=size,
                        seconds=chosen.seconds, warmup=0.15, server_pid=server.process.pid)

    return take_turns(list(servers), chosen.rounds, measure)


def required(who, size, connections, tls):
    if who != "coracle":
        return None
    return MUST_TLS if tls else MUST.get((size, connections))


def summarize(size, connections, rounds, tls):
    rows = []
    stays = connections not in (1, RECONNECTING)
    for who, figures in rounds.items():
        compared = ratios(rounds, who, YARDSTICK, "cpu_ns")

        def median(key):
            return statistics.median(figure[key] for figure in figures)

        rows.append([size, connections, who, median("per_second"), median("p50_us"),
                     median("p99_us"), median("cpu_ns") / 1000, statistics.median(compared),
                     compared[len(compared) // 4], compared[(3 * len(compared)) // 4],
                     required(who, size, connections, tls),
                     median("rss_per_connection") / 1024 if stays else None])
    return rows


def count(chosen, servers, tls, name):
    """The table of counts per request, for 64 bytes and 64 connections."""
    generator = os.path.join(chosen.binaries, "echo_load")
    preload = os.path.join(chosen.binaries, "libcount_allocations.so")
    if not shutil.which("strace"):
        record.leave_out("the counts of system calls and allocations", "strace is not installed")
        return
    runs = (200, 1_200) if chosen.quick else (2_000, 12_000)
    results = {who: per_request(path, preload, generator, 64, 64, tls, runs)
               for who, path in servers.items()}
    names = sorted({name for calls, _ in results.values() for name, n in calls.items()
                    if n >= 0.0005})
    headings = ["server", "allocations"] + names
    rows = [[who, round(heap, 4)] + [round(calls.get(name, 0.0), 4) for name in names]
            for who, (calls, heap) in results.items()]
    table.show("Heap allocations and system calls per request in steady state; 64 bytes, 64 "
               f"connections{' with TLS' if tls else ''}", headings, rows)
    table.save(os.path.join(chosen.out, f"{name}_counts.csv"), headings, rows)


def beside_busy_task(chosen: argparse.Namespace, servers: dict[str, str]) -> None:
    """The table of what one client waits while another task of the server computes."""
    generator = os.path.join(chosen.binaries, "echo_load")

    def measure(who: str) -> dict[str, float]:
        with Server(servers[who], arguments=["--busy"]) as server:
            figures: dict[str, float] = load(generator, server.port, connections=1, bytes=64,
                                             seconds=2 * chosen.seconds, warmup=0.15)
            return figures

    rounds = take_turns([who for who in servers if who != YARDSTICK], chosen.rounds, measure)
    headings = ["server", "p50 ms", "p99 ms"]
    rows = [[who] + [statistics.median(figure[key] for figure in figures) / 1000
                     for key in ("p50_us", "p99_us")] for who, figures in rounds.items()]
    table.show("Latency of one client with 64 bytes, beside a task that computes in steps of 5 ms; "
               f"medians of {chosen.rounds} rounds", headings, rows)
    table.save(os.path.join(chosen.out, "echo_busy.csv"), headings, rows)


def measure_all(chosen, tls):
    """`tls` is the list of arguments that makes servers and clients encrypt; empty: they do not."""
    name = "echo_tls" if tls else "echo"
    servers = {who: os.path.join(chosen.binaries, SERVERS[who]) for who in chosen.servers}
    rows, raw = [], []
    settings = [(size, connections) for size in chosen.sizes for connections in chosen.connections]
    if not tls:
        settings.append((64, RECONNECTING))
    for size, connections in settings:
        rounds = measure_setting(chosen, servers, tls, size, connections)
        rows += summarize(size, connections, rounds, tls)
        raw += [[size, connections, who, number] + list(figure.values())
                for who, figures in rounds.items() for number, figure in enumerate(figures)]
        keys = list(next(iter(rounds.values()))[0])
        print(f"{size} B, {connections} connections: " + ", ".join(
            f"{row[2]} {row[7]:.2f}" for row in rows[-len(servers):]), flush=True)
    table.show(f"Echo {'with mutual TLS 1.3 ' if tls else ''}on one thread over loopback, one "
               f"request in flight per connection; CPU ratio to raw {YARDSTICK} in the same round, "
               f"medians of {chosen.rounds} rounds", HEADINGS, rows)
    table.save(os.path.join(chosen.out, f"{name}.csv"), HEADINGS, rows)
    table.save(os.path.join(chosen.out, f"{name}_rounds.csv"),
               ["bytes", "connections", "server", "round"] + keys, raw)
    groups = {}
    for row in rows:
        groups.setdefault(f"{row[0]} B, {row[1]} connections", []).append((row[2], row[7]))
    chart.bars(os.path.join(chosen.out, f"{name}.svg"),
               f"Echo{' with TLS' if tls else ''}: server's CPU per request",
               f"ratio to raw {YARDSTICK}", list(groups.items()))
    if not tls and len(servers) > 1:
        beside_busy_task(chosen, servers)
    if not chosen.no_counts:
        count(chosen, servers, tls, name)


def main():
    chosen = parse()
    if not chosen.tls:
        measure_all(chosen, [])
        return
    with certificates() as folder:
        measure_all(chosen, ["--tls", folder])
