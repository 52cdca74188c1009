"""CPU time per request in HTTP/2, under h2load: Coracle and nghttpd."""
import argparse
import os
import pathlib
import re
import statistics
import subprocess
import tempfile

from bench import debian, record, table
from bench.echo.server import Server, cpu_ns, pin, start_silent
from bench.rounds import ratios, take_turns
from bench.servers import free_ports

MUST = 1.15
HEADINGS = ["connections", "server", "requests/s", "CPU us/request", "CPU ratio"]


def measure(server: Server, connections: int, in_flight: int, requests: int, reply_bytes: int = 14,
            path: str = "/", more: tuple[str, ...] = ()) -> dict[str, float]:
    with server:
        before = cpu_ns(server.process.pid)
        printed = subprocess.run(
            ["h2load", f"-n{requests}", f"-c{connections}", f"-m{max(1, in_flight // connections)}",
             *more, f"http://127.0.0.1:{server.port}{path}"],
            check=True, capture_output=True, text=True, preexec_fn=pin(0)).stdout
        used = cpu_ns(server.process.pid) - before
    rate = re.search(r"([\d.]+) req/s", printed)
    if not rate or f"({requests * reply_bytes}) data" not in printed:
        raise RuntimeError(f"not all requests were answered:\n{printed}")
    return {"per_second": float(rate.group(1)), "cpu_us": used / requests / 1000}


def compare(chosen: argparse.Namespace) -> None:
    place = debian.find(["nghttpd"], ["nghttp2-server"])
    if not place:
        record.leave_out("nghttpd", "it is not installed")
        return
    record.version("nghttpd", f"{place}/nghttpd", "--version")
    rows = []
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "index.html").write_text("Hello, world!\n", "ascii")

        def start(who: str) -> Server:
            if who == "coracle":
                return Server(os.path.join(chosen.binaries, "http2_coracle"))
            [port] = free_ports(1)
            return start_silent(port, f"{place}/nghttpd", "--no-tls", "--address=127.0.0.1",
                                f"--htdocs={folder}", str(port))

        for connections in (1, 16):
            rounds = take_turns(["nghttpd", "coracle"], chosen.rounds, lambda who: measure(
                start(who), connections, chosen.connections, 100_000 * chosen.seconds))
            rows += [[connections, who,
                      *(statistics.median(each[key] for each in figures) for key in figures[0]),
                      statistics.median(ratios(rounds, who, "nghttpd", "cpu_us"))]
                     for who, figures in rounds.items()]
    table.show(f"HTTP/2 with {chosen.connections} requests in flight on loopback; CPU ratio to "
               f"nghttpd in the same round, medians of {chosen.rounds} rounds", HEADINGS, rows,
               targets=f"required {MUST}")
    table.save(os.path.join(chosen.out, "http2.csv"), HEADINGS, rows)
