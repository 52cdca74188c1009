"""Settings of `coracle serve` that only a process of its own shows.

usage: serve_settings_test.py CORACLE [TEST...]
"""

import os
import pathlib
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest

PATIENCE_SECONDS = 120
HOST = f"127.{192 + (os.getpid() >> 8) % 60}.{os.getpid() % 256}.9"  # so that ports stay free
POLICY = """openssl_conf = all
[all]
ssl_conf = ssl
[ssl]
system_default = policy
[policy]
MinProtocol = TLSv1.3
"""


class ServeSettings(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with socket.create_server((HOST, 0)) as one, socket.create_server((HOST, 0)) as other:
            self.rpc, self.http = one.getsockname()[1], other.getsockname()[1]

    def serve(self, *flags, **environment):
        with (self.folder / "log").open("wb") as log:
            self.server = subprocess.Popen(
                [self.program, "serve", "--id", "1", "--members", f"1={HOST}:{self.rpc}",
                 "--data", self.folder / "data", "--http", f"{HOST}:{self.http}", *flags],
                stdin=subprocess.DEVNULL, stderr=log, env=os.environ | environment)
        self.addCleanup(self.server.wait)
        self.addCleanup(self.server.kill)

    def eventually(self, attempt):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not (result := attempt()):
            self.assertIsNone(self.server.poll(), (self.folder / "log").read_text())
            self.assertLess(time.monotonic(), deadline, (self.folder / "log").read_text())
            time.sleep(0.02)
        return result

    def connect(self, port):
        def attempt():
            try:
                return socket.create_connection((HOST, port), PATIENCE_SECONDS)
            except ConnectionRefusedError:
                return None
        return self.enterContext(self.eventually(attempt))

    def test_connections_beyond_the_limit_wait_for_their_turn(self):
        self.serve("--connections-max", "2")
        for port, request in ((self.rpc, b"\x94\x00\x01\xa6status\x90"),
                              (self.http, b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")):
            first, second, third = (self.connect(port) for _ in range(3))
            for client in (first, second, third):
                client.sendall(request)
            self.assertTrue(first.recv(1) and second.recv(1))
            third.settimeout(0.2)
            self.assertRaises(TimeoutError, third.recv, 1)
            first.close()
            third.settimeout(PATIENCE_SECONDS)
            self.assertTrue(third.recv(1))
        self.eventually(lambda: "connections_max is reached" in (self.folder / "log").read_text())

    def test_tls_follows_the_policy_of_the_machine(self):
        subprocess.run([self.program, "certificates", self.folder / "tls", "--server", "one"],
                       check=True, capture_output=True)
        (self.folder / "openssl.cnf").write_text(POLICY)
        self.serve("--tls", self.folder / "tls/one", OPENSSL_CONF=str(self.folder / "openssl.cnf"))
        context = ssl.create_default_context(cafile=self.folder / "tls/one/ca.crt")
        with context.wrap_socket(self.connect(self.http), server_hostname="localhost") as client:
            self.assertEqual(client.version(), "TLSv1.3")
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with self.assertRaisesRegex(ssl.SSLError, "PROTOCOL_VERSION"):
            context.wrap_socket(self.connect(self.http), server_hostname="localhost")


if __name__ == "__main__":
    ServeSettings.program = sys.argv.pop(1)
    unittest.main()
