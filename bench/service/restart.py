"""Restarts the example server whose state is in SQLite."""
import os
import socket
import struct
import tempfile
import time

from bench import processes, rounds
from bench.servers import free_ports

DOCUMENT_BYTES = 64 << 10
PATIENCE = 120  # seconds
SUCCESS = b"\x94\x01\x00\xc0"  # how the reply to call 0 begins if it has no error


def packed(text: bytes) -> bytes:
    return struct.pack(">BI", 0xdb, len(text)) + text


class Server:
    """A cluster of one, so that no election and no reconnection hides the time of its start."""

    def __init__(self, program: str, directory: str) -> None:
        self.address = ("127.0.0.1", free_ports(1)[0])
        self.directory = directory
        self.command = [program, "--data", directory, f"127.0.0.1:{self.address[1]}"]
        self.start()

    def start(self) -> float:
        """Returns the seconds until the first linearizable read."""
        began = time.monotonic()
        self.process = processes.start(self.command, f"{self.directory}.log")
        while True:
            try:
                self.connection = socket.create_connection(self.address, PATIENCE)
                break
            except ConnectionRefusedError:
                if time.monotonic() > began + PATIENCE:
                    raise
                time.sleep(0.0005)
        self.call(b"get", packed(b"none"))
        return time.monotonic() - began

    def kill(self) -> None:
        processes.let_end(self.process)
        self.process.kill()
        self.process.wait()
        self.connection.close()

    def call(self, method: bytes, *parameters: bytes) -> None:
        self.connection.sendall(b"\x94\x00\x00" + packed(method) + bytes([0x90 + len(parameters)])
                                + b"".join(parameters))
        reply = self.connection.recv(1024)
        if not reply.startswith(SUCCESS):
            raise RuntimeError(f"the server has answered {reply!r}")

    def put(self, name: int) -> None:
        self.call(b"put", packed(b"%d" % name), packed(os.urandom(DOCUMENT_BYTES)), b"\x00")

    def await_snapshot(self) -> None:
        while any(name.endswith(".new") for name in os.listdir(f"{self.directory}/snapshots")):
            time.sleep(0.1)


def measure(program: str, sizes: list[int], count: int) -> dict[int, list[dict[str, float]]]:
    """Fills a server for each size in MiB, and restarts them in turns."""
    def restart(size: int) -> dict[str, float]:
        for name in range(7 if size else 0):  # so that each round finds other ends of files
            servers[size].put(name)
        servers[size].await_snapshot()
        servers[size].kill()
        return {"ms": 1000 * servers[size].start()}

    with tempfile.TemporaryDirectory() as directory:
        servers = {size: Server(program, f"{directory}/{size}") for size in sizes}
        for size, server in servers.items():
            for name in range((size << 20) // DOCUMENT_BYTES):
                server.put(name)
            server.await_snapshot()
        taken = rounds.take_turns(sizes, count, restart)
        for server in servers.values():
            server.kill()
    return taken
