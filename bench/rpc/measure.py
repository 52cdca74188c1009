"""Calls per second, and the server's CPU time per call, of Coracle's RPC and of gRPC.

One client keeps a constant number of calls in flight, spread over its connections. The server gets
one core, and the client another. As in the echo benchmark, the servers take turns.
"""
import argparse
import itertools
import os
import shutil
import statistics
import subprocess
import tempfile

from bench import chart, options, projects, record, table
from bench.echo.server import Server, load
from bench.http import http2
from bench.rounds import ratios, take_turns

YARDSTICK = "coracle"
HEADINGS = ["connections", "in flight", "server", "calls/s", "CPU us/call", "CPU ratio",
            "ratio p25", "ratio p75"]
OUR_GRPC = "coracle grpc"
GRPC = "bench/rpc/grpc"  # a CMake project
CLIENT_HEADINGS = ["connections", "in flight", "client", "calls/s", "CPU us/call", "CPU ratio"]

Figures = dict[str, float]  # what a client prints


def parse() -> argparse.Namespace:
    made = options.parser("rpc", (__doc__ or "").splitlines()[0])
    made.add_argument("--connections", type=options.positive, default=[1, 16], metavar="N,...",
                      help="numbers of connections (default 1,16)")
    made.add_argument("--in-flight", type=options.positive, default=[1, 64, 256], metavar="N,...",
                      help="numbers of calls in flight, over all connections (default 1,64,256)")
    made.add_argument("--bytes", type=options.at_least_one, default=64,
                      help="size of the messages (default 64)")
    made.add_argument("--rounds", type=options.at_least_one, default=9, help="rounds (default 9)")
    made.add_argument("--seconds", type=float, default=0.6,
                      help="measured per server and round (default 0.6)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.rounds, chosen.seconds = 1, 0.1
    return chosen


def has_grpc() -> bool:
    """Whether all that the peer is built with is installed."""
    programs = ["protoc", "grpc_cpp_plugin", "pkg-config", "h2load"]
    return all(map(shutil.which, programs)) and subprocess.run(
        ["pkg-config", "--exists", "grpc++", "protobuf"], check=False).returncode == 0


def find_servers(binaries: str) -> dict[str, tuple[str, str]]:
    """The server and the client of each contender."""
    found = {"coracle": (os.path.join(binaries, "rpc_server"), os.path.join(binaries, "rpc_load"))}
    if has_grpc():
        folder = os.path.join(binaries, "grpc")
        projects.build(GRPC, folder)
        record.version("gRPC", "pkg-config", "--modversion", "grpc++")
        found["grpc"] = os.path.join(folder, "grpc_server"), os.path.join(folder, "grpc_load")
        found[OUR_GRPC] = os.path.join(binaries, "grpc_coracle"), found["grpc"][1]
    else:
        record.leave_out("gRPC", "it is not installed")
    return found


def measure_setting(chosen: argparse.Namespace, servers: dict[str, tuple[str, str]],
                    connections: int, in_flight: int) -> dict[str, list[Figures]]:
    """All rounds of one number of connections and calls."""
    def measure(who: str) -> Figures:
        binary, client = servers[who]
        with Server(binary) as server:
            return load(client, server.port, connections=connections, in_flight=in_flight,
                        bytes=chosen.bytes, seconds=chosen.seconds, warmup=0.15,
                        server_pid=server.process.pid)

    return take_turns(list(servers), chosen.rounds, measure)


def measure_with_h2load(chosen: argparse.Namespace, servers: dict[str, tuple[str, str]],
                        connections: int, in_flight: int) -> dict[str, list[Figures]]:
    """The same for both gRPC servers, with a client that is faster than they are."""
    message = subprocess.run(["protoc", "--encode=bench.rpc.Message", f"{GRPC}/echo.proto"],
                             input=b'text: "%s"' % (b"x" * chosen.bytes), capture_output=True,
                             check=True).stdout
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        size = file.write(len(message).to_bytes(5, "big") + message)
        more = (f"-d{file.name}", "-Hcontent-type: application/grpc", "-Hte: trailers",
                "-Hgrpc-timeout: 10S")
        calls = int(chosen.seconds * (5_000 if in_flight == 1 else 40_000))
        return take_turns(["grpc", OUR_GRPC], chosen.rounds, lambda who: http2.measure(
            Server(servers[who][0]), min(connections, in_flight), in_flight, calls, size,
            "/bench.rpc.Echo/Call", more))


def compare_grpc(chosen: argparse.Namespace, servers: dict[str, tuple[str, str]], connections: int,
                 in_flight: int, taken: dict[str, list[Figures]]
                 ) -> tuple[list[object], list[list[object]]]:
    """A row that compares both gRPC servers under each client, and rows that compare clients."""
    ours = os.path.join(chosen.binaries, "grpc_load_coracle")
    called = measure_setting(chosen, {"grpc": (servers["grpc"][0], ours),
                                      OUR_GRPC: (servers[OUR_GRPC][0], ours),
                                      "grpc++ client": servers[OUR_GRPC]}, connections, in_flight)
    busy = measure_with_h2load(chosen, servers, connections, in_flight)
    shares = [statistics.median(ratios(rounds, OUR_GRPC, "grpc", key))
              for rounds, key in ((taken, "cpu_ns"), (called, "cpu_ns"), (busy, "cpu_us"))]
    return [connections, in_flight, *shares], [
        [connections, in_flight, name,
         statistics.median(each["per_second"] for each in called[who]),
         statistics.median(each["client_cpu_ns"] for each in called[who]) / 1000,
         statistics.median(ratios(called, who, "grpc++ client", "client_cpu_ns"))]
        for name, who in (("grpc++", "grpc++ client"), ("coracle", OUR_GRPC))]


def summarize(connections: int, in_flight: int,
              taken: dict[str, list[Figures]]) -> list[list[object]]:
    rows: list[list[object]] = []
    for who, figures in taken.items():
        compared = ratios(taken, who, YARDSTICK, "cpu_ns")
        middle = {key: statistics.median(figure[key] for figure in figures) for key in figures[0]}
        rows.append([connections, in_flight, who, middle["per_second"], middle["cpu_ns"] / 1000,
                     statistics.median(compared), compared[len(compared) // 4],
                     compared[3 * len(compared) // 4]])
    return rows


def main() -> None:
    chosen = parse()
    servers = find_servers(chosen.binaries)
    rows: list[list[object]] = []
    raw: list[list[object]] = []
    groups = []
    shares = []
    clients = []
    for connections, in_flight in itertools.product(chosen.connections, chosen.in_flight):
        taken = measure_setting(chosen, servers, connections, in_flight)
        summary = summarize(connections, in_flight, taken)
        rows += summary
        if OUR_GRPC in taken:
            of_servers, of_clients = compare_grpc(chosen, servers, connections, in_flight, taken)
            shares.append(of_servers)
            clients += of_clients
        raw += [[connections, in_flight, who, number, *figure.values()]
                for who, figures in taken.items() for number, figure in enumerate(figures)]
        groups.append((f"{connections} connections, {in_flight} in flight",
                       [(row[2], row[4]) for row in summary]))
    table.show(f"RPC with messages of {chosen.bytes} bytes over loopback, the server on one core; "
               f"CPU ratio to {YARDSTICK} in the same round, medians of {chosen.rounds} rounds",
               HEADINGS, rows)
    if shares:
        table.show("Coracle's gRPC server: CPU ratio to grpc++ in the same round",
                   ["connections", "in flight", "client: grpc++", "client: coracle",
                    "client: h2load"], shares,
                   targets="required 0.5 with 64 in flight, and below 1 with one; goal 0.25")
        table.show("The client's CPU time for calls to Coracle's gRPC server; ratio to grpc++ in "
                   "the same round", CLIENT_HEADINGS, clients)
    table.save(os.path.join(chosen.out, "rpc.csv"), HEADINGS, rows)
    table.save(os.path.join(chosen.out, "rpc_rounds.csv"),
               ["connections", "in flight", "server", "round", "calls", "per_second", "cpu_ns",
                "client_cpu_ns"], raw)
    chart.bars(os.path.join(chosen.out, "rpc.svg"), "RPC: server's CPU per call", "us", groups)
