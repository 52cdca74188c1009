"""The CPU time of the clients for Python and JavaScript, beside the HTTP library that each uses."""
import functools
import http.client
import itertools
import json
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator

from coracle import Client

from bench import record
from bench.features.events import publish
from bench.features.pairs import Row, Setting


def cpu_us_of(work: Callable[[], object], times: int = 1) -> float:
    before = time.process_time()
    for _ in range(times):
        work()
    return 1e6 * (time.process_time() - before) / times


def python_calls(setting: Setting, address: str, size: int,
                 times: int) -> list[tuple[float, float]]:
    fields, bare = {"key": "key", "value": "v" * size}, http.client.HTTPConnection(address)

    def post() -> object:
        bare.request("POST", "/set", json.dumps(fields).encode(),
                     {"Content-Type": "application/json"})
        return json.loads(bare.getresponse().read())["done"]

    with Client(address, tls=False) as client:
        return setting.in_turns(lambda: cpu_us_of(lambda: client.call("set", fields), times),
                                lambda: cpu_us_of(post, times))


def python_events(setting: Setting, address: str, position: str,
                  count: int) -> list[tuple[float, float]]:
    def watch() -> object:
        with Client(address, tls=False) as client, client.watch(after=position) as events:
            return list(itertools.islice(events, count))

    def read_lines() -> object:
        bare = http.client.HTTPConnection(address)
        bare.request("GET", f"/events?after={position}")
        with bare.getresponse() as response:
            data = (line[6:] for line in response if line.startswith(b"data: "))
            return list(map(json.loads, itertools.islice(data, count)))

    return setting.in_turns(lambda: cpu_us_of(watch) / count, lambda: cpu_us_of(read_lines) / count)


def in_node(setting: Setting, what: str, *arguments: object) -> list[tuple[float, float]]:
    printed = subprocess.check_output(["node", "bench/features/client.mjs", str(setting.rounds),
                                       what, *map(str, arguments)])
    return [(ours, theirs) for ours, theirs in json.loads(printed)]


def clients(setting: Setting) -> Iterator[Row]:
    languages = [("Python", "http.client", python_calls, python_events)]
    if shutil.which("node"):
        record.version("Node.js", "node", "--version")
        languages.append(("JavaScript", "node:http", lambda s, *given: in_node(s, "calls", *given),
                          lambda s, *given: in_node(s, "events", *given)))
    else:
        record.leave_out("the client for JavaScript", "it needs Node.js")
    for name, library, calls, events in languages:
        with setting.cluster() as cluster:
            address = f"127.0.0.1:{cluster.api_ports[cluster.ports.index(cluster.leader())]}"
            row = functools.partial(Row, unit="client's CPU us", yardstick=library)
            count = 500 if setting.is_quick else 10_000
            yield row(f"an event in {name}",
                      rounds=events(setting, address, publish(cluster, count, 30), count))
            for size in setting.sizes(30, 100_000):
                times = 20 if setting.is_quick else 500 if size < 1000 else 50
                yield row(f"a command of {size:,} B in {name}",
                          rounds=calls(setting, address, size, times))
