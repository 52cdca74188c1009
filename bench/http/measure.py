"""CPU time per request of an HTTP server that answers "Hello, world!": Coracle, nginx and Go.

wrk sends the requests over persistent connections, with one request in flight on each. As in the
echo benchmark, the servers take turns, and each round yields one ratio for each of them.
Then Coracle and nginx send a file of 100 MB from the page cache to curl.
Then h2load sends the small requests in HTTP/2, to Coracle and nghttpd.
"""
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from bench import chart, debian, options, record, table
from bench.echo.server import Server, cpu_ns, pin, start_silent
from bench.http import http2
from bench.rounds import ratios, take_turns
from bench.servers import free_ports

SERVERS = ["nginx", "go", "go, all cores", "coracle"]
GO = SERVERS[1:3]
YARDSTICK = "nginx"
MUST = 1.04  # CPU per request, as a ratio to the yardstick; and less than Go's
HEADINGS = ["server", "requests/s", "p50 us", "p99 us", "CPU us/request", "CPU ratio", "ratio p25",
            "ratio p75"]
FILE_MUST = 1.2
FILE_MEGABYTES = 100
FILE_DOWNLOADS = 10  # per server and round
MICROSECONDS = {"us": 1, "ms": 1e3, "s": 1e6, "m": 60e6}


def parse():
    made = options.parser("http", __doc__.splitlines()[0])
    made.add_argument("--connections", type=options.at_least_one, default=64,
                      help="connections (default 64)")
    made.add_argument("--rounds", type=options.at_least_one, default=15,
                      help="rounds (default 15)")
    made.add_argument("--seconds", type=options.at_least_one, default=1,
                      help="measured per server and round, in whole seconds (default 1)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.rounds, chosen.seconds = 1, 1
    return chosen


def read_wrk(printed):
    """What wrk has measured, as a dictionary. Raises RuntimeError if any request failed."""
    if "Socket errors" in printed or "Non-2xx" in printed:
        raise RuntimeError(f"not all requests were answered:\n{printed}")
    quantiles = {percent: float(value) * MICROSECONDS[unit] for percent, value, unit in
                 re.findall(r"^ +(50|99)% +([\d.]+)(us|ms|s|m)$", printed, re.MULTILINE)}
    return {"requests": int(re.search(r"(\d+) requests in", printed).group(1)),
            "per_second": float(re.search(r"Requests/sec: +([\d.]+)", printed).group(1)),
            "p50_us": quantiles["50"], "p99_us": quantiles["99"]}


class Contenders:
    """Starts the servers, each as an echo.server.Server on one core."""

    def __init__(self, chosen, folder):
        self.folder = folder
        self.binaries = chosen.binaries
        if not shutil.which("wrk"):
            sys.exit("bench: wrk is missing; `cmake/setup bench` installs it on Debian")
        unpacked = debian.find(["nginx"], ["nginx"])
        if not unpacked:
            sys.exit("bench: nginx is missing, and its Debian package cannot be downloaded")
        self.nginx = os.path.join(unpacked, "nginx")
        record.version("nginx", self.nginx, "-v")
        record.version("wrk", "wrk", "--version")
        record.version("curl", "curl", "--version")
        self.names = SERVERS
        if shutil.which("go"):
            self.go = self.build_go()
            record.version("Go", "go", "version")
        else:
            record.leave_out("Go", "it is not installed")
            self.names = [name for name in SERVERS if name not in GO]

    def build_go(self):
        binary = os.path.join(self.binaries, "peer_go")
        cache = os.path.abspath(os.path.join(self.binaries, "go_cache"))
        subprocess.run(["go", "build", "-o", binary, "bench/http/peer_go.go"], check=True,
                       env=os.environ | {"GOCACHE": cache})
        return binary

    def start(self, who):
        if who == "coracle":
            return Server(os.path.join(self.binaries, "http_coracle"), arguments=[self.folder])
        if who == "go":
            return Server("env", arguments=["GOMAXPROCS=1", self.go])
        if who == "go, all cores":
            return Server(self.go, cpu=None)
        return self.start_nginx()

    def start_nginx(self):
        [port] = free_ports(1)
        with open("bench/http/nginx.conf", encoding="ascii") as template, \
                open(os.path.join(self.folder, "nginx.conf"), "w", encoding="ascii") as file:
            file.write(template.read().replace("PORT", str(port)))
        return start_silent(port, self.nginx, "-e", "stderr", "-p", self.folder, "-c", "nginx.conf")


def measure(chosen, contenders, who):
    with contenders.start(who) as server:
        before = cpu_ns(server.process.pid)
        printed = subprocess.run(
            ["wrk", "--latency", "--threads", "1", "--connections", str(chosen.connections),
             "--duration", f"{chosen.seconds}s", f"http://127.0.0.1:{server.port}/"],
            check=True, capture_output=True, text=True, preexec_fn=pin(0)).stdout
        used = cpu_ns(server.process.pid) - before
    figures = read_wrk(printed)
    return figures | {"cpu_ns": used / figures["requests"]}


def measure_file(contenders: Contenders, who: str) -> dict[str, float]:
    with contenders.start(who) as server:
        download = ["--output", os.devnull, f"http://127.0.0.1:{server.port}/files/large"]
        before, began = cpu_ns(server.process.pid), time.monotonic()
        subprocess.run(["curl", "--silent", "--show-error", "--fail", "--fail-early", "--noproxy",
                        "*", *download * FILE_DOWNLOADS], check=True, preexec_fn=pin(0))
        return {"ms": (time.monotonic() - began) * 1e3 / FILE_DOWNLOADS,
                "cpu_ms": (cpu_ns(server.process.pid) - before) / 1e6 / FILE_DOWNLOADS}


def show_downloads(rounds: dict[str, list[dict[str, float]]], out: str) -> None:
    headings = ["server", "ms/file", "CPU ms/file", "CPU ratio"]
    rows = [[who, *(statistics.median(each[key] for each in figures) for key in ("ms", "cpu_ms")),
             statistics.median(ratios(rounds, who, YARDSTICK, "cpu_ms"))]
            for who, figures in rounds.items()]
    table.show(f"A file of {FILE_MEGABYTES} MB from the page cache over loopback; CPU ratio to "
               f"{YARDSTICK} with sendfile in the same round, medians of {len(rounds[YARDSTICK])} "
               f"rounds of {FILE_DOWNLOADS} downloads", headings, rows,
               targets=f"required {FILE_MUST}")
    table.save(os.path.join(out, "http_file.csv"), headings, rows)


def main():
    chosen = parse()
    with tempfile.TemporaryDirectory() as folder:
        contenders = Contenders(chosen, folder)
        rounds = take_turns(contenders.names, chosen.rounds,
                            lambda who: measure(chosen, contenders, who))
        with open(os.path.join(folder, "large"), "wb") as file:
            file.writelines([os.urandom(1_000_000)] * FILE_MEGABYTES)
        downloads = take_turns([YARDSTICK, "coracle"], chosen.rounds,
                               lambda who: measure_file(contenders, who))
    rows = []
    for who, figures in rounds.items():
        compared = ratios(rounds, who, YARDSTICK, "cpu_ns")
        middle = {key: statistics.median(figure[key] for figure in figures) for key in figures[0]}
        rows.append([who, middle["per_second"], middle["p50_us"], middle["p99_us"],
                     middle["cpu_ns"] / 1000, statistics.median(compared),
                     compared[len(compared) // 4], compared[3 * len(compared) // 4]])
    table.show(f"HTTP over {chosen.connections} persistent connections on loopback; CPU ratio to "
               f"{YARDSTICK} in the same round, medians of {chosen.rounds} rounds", HEADINGS, rows,
               targets=f"required {MUST}, and less than Go")
    table.save(os.path.join(chosen.out, "http.csv"), HEADINGS, rows)
    table.save(os.path.join(chosen.out, "http_rounds.csv"),
               ["server", "round", *rounds[YARDSTICK][0]],
               [[who, number, *figure.values()] for who, figures in rounds.items()
                for number, figure in enumerate(figures)])
    chart.bars(os.path.join(chosen.out, "http.svg"), "HTTP: server's CPU per request",
               f"ratio to {YARDSTICK}",
               [(f"{chosen.connections} connections", [(row[0], row[5]) for row in rows])])
    show_downloads(downloads, chosen.out)
    http2.compare(chosen)
