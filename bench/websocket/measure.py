"""CPU time per message of a WebSocket server, and its memory: Coracle, Bun and Beast."""
import contextlib
import itertools
import glob
import os
import resource
import shutil
import statistics
import subprocess
from collections.abc import Callable, Iterator

from bench import options, record, table
from bench.echo.server import Server, cpu_ns, pin
from bench.rounds import ratios, take_turns

CASES = {"echo, 64 B": "echo text 64 32", "echo, 16 KiB binary": "echo binary 16384 32",
         "echo, 16 KiB text": "echo text 16384 32", "echo, 16 KiB unicode": "echo unicode 16384 32",
         "broadcast to 1,000": "broadcast text 64 1000"}
IDLE_CONNECTIONS = 2000
ROUNDS_PER_LOT = 4
Commands = dict[str, list[str]]


def find_servers(binaries: str, is_quick: bool) -> Commands:
    servers = {"coracle": [os.path.join(binaries, "websocket_coracle")]}
    beast = os.path.join(binaries, "websocket_peer_beast")
    if not is_quick:  # it compiles slowly
        subprocess.run(["cmake", "--build", os.path.dirname(binaries), "--target",
                        os.path.basename(beast)], stdout=subprocess.DEVNULL, check=False)
    if os.path.exists(beast):
        servers["beast"] = [beast]
        record.version("Boost.Beast", beast, "--version")
    else:
        record.leave_out("Beast", "it is not built")
    if shutil.which("npm") and not is_quick:
        subprocess.run(["cmake/npm", "bench/websocket"], stdout=subprocess.DEVNULL, check=False)
    if bun := glob.glob("build/npm/bench/websocket/node_modules/@oven/*/bin/bun"):
        servers["bun"] = ["env", "DO_NOT_TRACK=1", bun[0], "bench/websocket/peer_bun.js"]
        record.version("Bun", bun[0], "--version")
    else:
        record.leave_out("Bun", "it is not downloaded")
    return servers


@contextlib.contextmanager
def clients(binaries: str, server: Server, case: str) -> Iterator[Callable[[int], float]]:
    """Yields what runs them for some milliseconds, and returns the server's CPU us per message."""
    command = [os.path.join(binaries, "websocket_load"), str(server.port), *case.split()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          preexec_fn=pin(0)) as load:
        def read() -> str:
            if load.stdout and (line := load.stdout.readline()):
                return line
            raise RuntimeError(f"{' '.join(command)} has failed")

        def run(ms: int) -> float:
            before = cpu_ns(server.process.pid)
            print(ms, file=load.stdin, flush=True)
            messages = int(read())
            return (cpu_ns(server.process.pid) - before) / 1000 / messages
        read()
        yield run


def measure_lot(binaries: str, servers: Commands, case: str,
                rounds: int) -> dict[str, list[dict[str, float]]]:
    with contextlib.ExitStack() as running:
        runs = {}
        for who, command in servers.items():
            server = running.enter_context(Server(command[0], arguments=command[1:]))
            runs[who] = running.enter_context(clients(binaries, server, case))
            runs[who](min(500, 50 * rounds))

        def take_turn(who: str) -> dict[str, float]:
            runs[who](60)  # the kernel still acknowledges what the last server has sent
            return {"us": runs[who](100)}
        taken = take_turns(list(servers), rounds, take_turn)
    return taken


def compare(binaries: str, servers: Commands, case: str, rounds: int) -> list[float | None]:
    """Starts the servers anew for every few rounds, each time in another order: with 1,000
    connections, the server whose clients have connected first may need a fifth more CPU."""
    taken: dict[str, list[dict[str, float]]] = {who: [] for who in servers}
    orders = itertools.cycle(itertools.permutations(servers.items()))
    for done in range(0, rounds, ROUNDS_PER_LOT):
        lot = measure_lot(binaries, dict(next(orders)), case, min(ROUNDS_PER_LOT, rounds - done))
        for who in servers:
            taken[who] += lot[who]
    medians = {who: statistics.median(each["us"] for each in taken[who]) for who in servers}
    if len(servers) == 1:
        return [*medians.values(), None, None, None]
    compared = ratios(taken, "coracle", min(list(servers)[1:], key=medians.__getitem__), "us")
    return [*medians.values(), statistics.median(compared), compared[rounds // 4],
            compared[3 * rounds // 4]]


def idle_kilobytes(binaries: str, command: list[str]) -> float:
    pages = []
    with Server(command[0], arguments=command[1:]) as server, contextlib.ExitStack() as connected:
        for count in (100, IDLE_CONNECTIONS):
            connected.enter_context(clients(binaries, server, f"echo text 64 {count}"))(0)
            with open(f"/proc/{server.process.pid}/statm", encoding="ascii") as file:
                pages.append(int(file.read().split()[1]))
    return (pages[1] - pages[0]) * resource.getpagesize() / 1000 / IDLE_CONNECTIONS


def main() -> None:
    parser = options.parser("websocket", __doc__)
    parser.add_argument("--rounds", type=options.at_least_one, default=48,
                        help="rounds (default 48)")
    chosen = options.parse(parser)
    rounds = 1 if chosen.quick else chosen.rounds
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    servers = find_servers(chosen.binaries, chosen.quick)
    headings = ["case", *servers, "ratio", "ratio p25", "ratio p75"]
    rows = [[name, *compare(chosen.binaries, servers, case, rounds)]
            for name, case in CASES.items()]
    table.show("The server's CPU us per message on loopback, and the ratio to the faster peer in "
               f"the same round; medians of {rounds} rounds", headings, rows, targets="required 1")
    table.save(os.path.join(chosen.out, "websocket.csv"), headings, rows)
    rows = [[who, idle_kilobytes(chosen.binaries, command)] for who, command in servers.items()]
    table.show("Memory of an idle WebSocket", ["server", "KB"], rows, targets="required 6.5")
    table.save(os.path.join(chosen.out, "websocket_idle.csv"), ["server", "KB"], rows)
