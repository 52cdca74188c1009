"""How long g++ compiles an echo server that uses Coracle, and one that uses Asio.

Each is a single file, compiled with -O2 and not linked. The compilers take turns. `linked` compares
the example `jobs` with the echo server, and links both.
"""
import argparse
import os
import resource
import statistics
import subprocess
import tempfile
import time

from bench import options, table
from bench.rounds import ratios, take_turns

# The source files by library.
ECHO = "bench/compile/echo_coracle.cc"
PLAIN = {"coracle": ECHO, "asio": "bench/compile/peer_asio.cc"}
TLS = {"coracle": "bench/echo/echo_coracle.cc", "asio": "bench/echo/peer_asio.cc"}
JOBS = "apps/examples/jobs/jobs.cc"
LINKED = {"coracle": ECHO, "jobs": JOBS}
PACKAGES = {ECHO: "coracle-net", JOBS: "coracle-service"}
YARDSTICK = "coracle"
HEADINGS = ["program", "library", "CPU s", "wall s", "CPU ratio", "ratio p25", "ratio p75"]


def parse() -> argparse.Namespace:
    made = options.parser("compile", (__doc__ or "").splitlines()[0])
    made.add_argument("--rounds", type=options.at_least_one, default=5, help="rounds (default 5)")
    chosen = options.parse(made)
    if chosen.quick:
        chosen.rounds = 1
    return chosen


def link_flags(source: str, build: str) -> list[str]:
    """What pkg-config says, with the libraries of the build folder."""
    said = subprocess.run(["pkg-config", "--libs", PACKAGES[source]], check=True, text=True,
                          capture_output=True, env=os.environ | {"PKG_CONFIG_PATH": build}).stdout
    return [f"-L{build}/{layer}" for layer in ("runtime", "net", "raft")] + said.split()


def compile_once(source: str, build: str, folder: str, links: bool) -> dict[str, float]:
    headers = os.path.join(build, "include")
    flags = link_flags(source, build) if links else ["-c"]
    began, before = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(["g++", "-std=c++20", "-O2", "-I", headers, "-I", ".", source, *flags,
                    "-o", os.path.join(folder, "echo.o")], check=True, capture_output=True,
                   text=True, env=os.environ | {"CCACHE_DISABLE": "1"})  # g++ may be ccache
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return {"cpu": after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime,
            "wall": time.monotonic() - began}


def measure_program(chosen: argparse.Namespace,
                    sources: dict[str, str]) -> dict[str, list[dict[str, float]]]:
    """All rounds, by library."""
    build, links = os.path.join(chosen.binaries, ".."), sources is LINKED
    with tempfile.TemporaryDirectory() as folder:
        return take_turns(list(sources), chosen.rounds,
                          lambda library: compile_once(sources[library], build, folder, links))


def main() -> None:
    chosen = parse()
    programs = {"echo server": PLAIN}
    if not chosen.quick:
        programs["with TLS"] = TLS
        programs["linked"] = LINKED
    rows: list[list[object]] = []
    raw: list[list[object]] = []
    for program, sources in programs.items():
        taken = measure_program(chosen, sources)
        for library, figures in taken.items():
            compared = ratios(taken, library, YARDSTICK, "cpu")
            rows.append([program, library, statistics.median(figure["cpu"] for figure in figures),
                         statistics.median(figure["wall"] for figure in figures),
                         statistics.median(compared), compared[len(compared) // 4],
                         compared[3 * len(compared) // 4]])
            raw += [[program, library, number, *figure.values()]
                    for number, figure in enumerate(figures)]
    table.show(f"Compiling an echo server with g++ -O2; CPU ratio to {YARDSTICK} in the same "
               f"round, medians of {chosen.rounds} rounds", HEADINGS, rows)
    table.save(os.path.join(chosen.out, "compile.csv"), HEADINGS, rows)
    table.save(os.path.join(chosen.out, "compile_rounds.csv"),
               ["program", "library", "round", "CPU s", "wall s"], raw)
