"""What the readers of events cost a cluster: while they are idle, and while they catch up."""
import contextlib
import functools
import socket
import subprocess
import time
from collections.abc import Callable, Iterator

from coracle import Client

from bench.features.pairs import Row, Setting, cpu_us, percent_of_a_core, send_commands
from bench.servers import Cluster

UPGRADE = ("Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
           "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n")
LAST_KEY = "the last key"


def ask_for_events(port: int, query: str, headers: str = "") -> socket.socket:
    reader = socket.create_connection(("127.0.0.1", port), timeout=30)
    reader.sendall(f"GET /events?{query} HTTP/1.1\r\nHost: localhost\r\n{headers}\r\n".encode())
    return reader


def cost_of_idle_readers(cluster: Cluster, count: int, seconds: float) -> float:
    """They connect during one second, so that their waits do not end together by themselves."""
    port, began = cluster.api_ports[cluster.follower()], time.monotonic()
    with contextlib.ExitStack() as connected:
        readers = []
        for number in range(count):
            time.sleep(max(0.0, began + number / count - time.monotonic()))
            readers.append(connected.enter_context(ask_for_events(port, f"prefix=user-{number}/")))
        if not all(b" 200 " in reader.recv(4096) for reader in readers):
            raise RuntimeError("a reader of events was refused")
        time.sleep(seconds / 2)
        cost = percent_of_a_core(cluster, seconds)
    return cost


def watchers(setting: Setting) -> Iterator[Row]:
    def cost(count: int) -> float:
        with setting.cluster() as cluster:  # a server notices late that a reader has left
            return cost_of_idle_readers(cluster, count, setting.seconds(2))

    for count in setting.sizes(200, 2000):
        yield Row(f"{count:,} idle watchers", "% of a core", "no watchers",
                  setting.in_turns(functools.partial(cost, count), lambda: cost(0)), required=4)


def publish(cluster: Cluster, count: int, size: int) -> str:
    """Returns the position before those events."""
    with Client(f"127.0.0.1:{cluster.api_ports[0]}", tls=False) as client:
        position = client.read("get", {"key": LAST_KEY}).position
        send_commands(cluster.await_leader(), "set",
                      ((f"key-{number}", "v" * size) for number in range(count - 1)))
        client.call("set", {"key": LAST_KEY, "value": ""})
    return position


def catch_up(setting: Setting, cluster: Cluster, count: int, size: int) -> Iterator[Row]:
    position = publish(cluster, count, size)

    def by_http(headers: str) -> None:
        with ask_for_events(cluster.api_ports[0], f"after={position}", headers) as reader:
            tail = b""
            while LAST_KEY.encode() not in tail:
                if not (more := reader.recv(1 << 20)):
                    raise RuntimeError("the stream of events has ended")
                tail = tail[-20:] + more

    def by_rpc() -> None:
        subprocess.run([cluster.program, "watch", "--from", position, "--count", str(count),
                        "--servers", f"127.0.0.1:{cluster.ports[0]}"],
                       check=True, stdout=subprocess.DEVNULL)

    def cost(read: Callable[[], None]) -> float:
        before = cpu_us(cluster)
        read()
        return (cpu_us(cluster) - before) / count

    for name, headers in (("HTTP", ""), ("a WebSocket", UPGRADE)):
        read = functools.partial(by_http, headers)
        read()  # the first reader encodes the events for all
        yield Row(f"an event of {size:,} B over {name}", "CPU us", "RPC",
                  setting.in_turns(functools.partial(cost, read), lambda: cost(by_rpc)),
                  required=6)


def events(setting: Setting) -> Iterator[Row]:
    for size in setting.sizes(30, 2000):
        with setting.cluster() as cluster:
            count = 500 if setting.is_quick else 3_000_000 // (size + 500)  # so that all are kept
            yield from catch_up(setting, cluster, count, size)
