"""Programs that disturb a cluster. Each runs in a namespace of the benchmark, until it is killed.

usage: disturb.py spin | sink PORT | fill HOST PORT | flood HOST PORT
"""
import collections
import resource
import socket
import socketserver
import struct
import sys
import time

FLOOD_OPEN, FLOOD_PER_SECOND = 2000, 5000
BURST_SECONDS = 5


def spin() -> None:
    while True:
        pass


class Discard(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        while self.request.recv(1 << 16):
            pass


def sink(port: str) -> None:
    socketserver.ThreadingTCPServer(("", int(port)), Discard).serve_forever()


def fill(host: str, port: str) -> None:
    """Each burst has a new connection, whose slow start fills the queue within milliseconds."""
    while True:
        time.sleep(BURST_SECONDS)
        with socket.create_connection((host, int(port))) as stream:
            end = time.monotonic() + BURST_SECONDS
            while time.monotonic() < end:
                stream.sendall(bytes(1 << 16))


def flood(host: str, port: str) -> None:
    """Ends connections with a reset, which frees their ports at once."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * FLOOD_OPEN, 2 * FLOOD_OPEN))
    held: collections.deque[socket.socket] = collections.deque()
    while True:
        end = time.monotonic() + 0.1
        for _ in range(FLOOD_PER_SECOND // 10):
            held.append(socket.socket())
            held[-1].setblocking(False)
            held[-1].setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            held[-1].connect_ex((host, int(port)))
            if len(held) > FLOOD_OPEN:
                held.popleft().close()
        time.sleep(max(end - time.monotonic(), 0))


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
