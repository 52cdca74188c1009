"""The same as load.cc for etcd, over its HTTP interface. With `fill`, it writes a state instead.

Four threads have a connection each. When a write fails, or takes longer than 30 ms, it goes to the
next server at once.
"""
import base64
import http.client
import json
import sys
import threading
import time

WRITERS = 4
PAUSE = 0.001
ATTEMPT_TIMEOUT = 0.03
TIMEOUT = 10


class Client:
    """One connection, to one server after the other. Belongs to one thread."""

    def __init__(self, servers, attempt_timeout=ATTEMPT_TIMEOUT):
        self.servers = servers
        self.attempt_timeout = attempt_timeout
        self.at = 0
        self.connection = None

    def call(self, method, arguments):
        """Returns `ok`, or the last error after 10 s."""
        body = json.dumps(arguments)
        end = time.monotonic() + TIMEOUT
        while True:
            outcome = self.attempt(method, body)
            if outcome == "ok" or time.monotonic() > end:
                return outcome
            self.leave()

    def attempt(self, method, body):
        try:
            if self.connection is None:
                self.connection = http.client.HTTPConnection(self.servers[self.at],
                                                             timeout=self.attempt_timeout)
            self.connection.request("POST", f"/v3/kv/{method}", body)
            answer = self.connection.getresponse()
            said = answer.read().decode()
            return "ok" if answer.status == 200 else " ".join(said.split())
        except (OSError, http.client.HTTPException) as error:
            return repr(error)

    def leave(self):
        """Only after all servers have failed is there a short pause."""
        self.connection.close()
        self.connection = None
        self.at = (self.at + 1) % len(self.servers)
        if self.at == 0:
            time.sleep(PAUSE)


def pair(key, value_bytes):
    encoded = [base64.b64encode(each).decode() for each in (key.encode(), b"x" * value_bytes)]
    return {"key": encoded[0], "value": encoded[1]}


def write(client, key, stops, writes):
    while not stops.is_set():
        sent = time.monotonic_ns()
        outcome = client.call("put", pair(key, 64))
        writes.append((sent, time.monotonic_ns(), outcome))
        time.sleep(PAUSE)


def load(servers):
    clients = [Client(servers) for _ in range(WRITERS)]
    for client in clients:
        client.call("put", pair("ready", 0))
    print("ready", flush=True)
    stops = threading.Event()
    writes = []
    writers = [threading.Thread(target=write, args=(client, f"writer {i}", stops, writes))
               for i, client in enumerate(clients)]
    for writer in writers:
        writer.start()
    sys.stdin.read()
    stops.set()
    for writer in writers:
        writer.join()
    for each in writes:
        print(*each)


def fill(servers, keys, value_bytes):
    """In transactions of 128 writes, the most that etcd accepts."""
    client = Client(servers, attempt_timeout=TIMEOUT)
    for first in range(0, keys, 128):
        puts = [{"request_put": pair(str(key), value_bytes)} for key in range(first, first + 128)]
        if client.call("txn", {"success": puts}) != "ok":
            sys.exit("etcd accepts no writes")


if __name__ == "__main__":
    if sys.argv[1] == "fill":
        fill(sys.argv[4:], int(sys.argv[2]), int(sys.argv[3]))
    else:
        load(sys.argv[1:])
