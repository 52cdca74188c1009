"""Socket activation and the readiness message. This test plays the service manager.

usage: service_manager_test.py MANAGED_PARTNER CORACLE [TEST...]
"""

import fcntl
import os
import socket
import subprocess
import sys
import tempfile
import unittest

PATIENCE_SECONDS = 60
PARTNER, CORACLE = sys.argv[1:3]


class ServiceManagerTest(unittest.TestCase):
    def setUp(self):
        socket.setdefaulttimeout(PATIENCE_SECONDS)
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="coracle-manager-"))
        self.messages = self.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.messages.bind(os.path.join(self.directory, "notify"))

    def socket(self, family, kind=socket.SOCK_STREAM):
        return self.enterContext(socket.socket(family, kind))

    def listener(self):
        return self.enterContext(socket.create_server(("127.0.0.1", 0)))

    def start(self, command, sockets, pid="$$", **variables):
        """Passes the sockets as descriptors 3, 4, ..., in blocking mode, as systemd does."""
        def renumber():
            high = [fcntl.fcntl(each, fcntl.F_DUPFD_CLOEXEC, 100) for each in sockets]
            for number, each in enumerate(high, start=3):
                os.set_blocking(each, True)
                os.dup2(each, number)

        environment = {**os.environ, "LISTEN_FDS": str(len(sockets)),
                       "NOTIFY_SOCKET": self.messages.getsockname(), **variables}
        process = self.enterContext(subprocess.Popen(
            ["sh", "-c", f'LISTEN_PID={pid} exec "$@"', "sh", *command], env=environment,
            preexec_fn=renumber, close_fds=False, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def expect_hello(self, client, service):
        self.assertEqual(client.recv(100), b"hello")
        self.assertEqual(service.wait(PATIENCE_SECONDS), 0)

    def test_tcp(self):
        """Clients wait between two runs. Of several sockets, the one for the address is taken."""
        other, listener = self.listener(), self.listener()
        for _ in range(2):
            client = self.enterContext(socket.create_connection(listener.getsockname()))
            address = f"127.0.0.1:{listener.getsockname()[1]}"
            self.expect_hello(client, self.start([PARTNER, "tcp", address], [other, listener]))
            self.assertEqual(self.messages.recv(100), b"READY=1")

    def test_unix(self):
        """The file is the manager's, so it stays."""
        path = os.path.join(self.directory, "socket")
        listener = self.enterContext(socket.create_server(path, family=socket.AF_UNIX))
        for _ in range(2):
            client = self.socket(socket.AF_UNIX)
            client.connect(path)
            self.expect_hello(client, self.start([PARTNER, "unix", path], [listener]))

    def test_udp(self):
        bound, client = (self.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(2))
        bound.bind(("127.0.0.1", 0))
        client.sendto(b"?", bound.getsockname())
        address = f"127.0.0.1:{bound.getsockname()[1]}"
        self.expect_hello(client, self.start([PARTNER, "udp", address], [bound]))

    def test_connection(self):
        """As with Accept=yes."""
        client, passed = map(self.enterContext, socket.socketpair())
        self.expect_hello(client, self.start([PARTNER, "connection", "second"],
                                             [self.listener(), passed],
                                             LISTEN_FDNAMES="first:second"))

    def test_descriptor_that_is_no_socket(self):
        """As after an exec(), which leaves the variables."""
        with open(os.devnull, "rb") as other:
            service = self.start([PARTNER, "connection", "first"], [other], LISTEN_FDNAMES="first")
        self.assertEqual(service.wait(PATIENCE_SECONDS), 0)

    def test_sockets_for_another_process(self):
        listener = self.listener()
        service = self.start([PARTNER, "tcp", f"127.0.0.1:{listener.getsockname()[1]}"],
                             [listener], pid=1)
        self.assertIn("Address already in use", service.communicate(timeout=PATIENCE_SECONDS)[1])

    def test_manager_that_does_not_listen(self):
        listener = self.listener()
        client = self.enterContext(socket.create_connection(listener.getsockname()))
        service = self.start([PARTNER, "tcp", f"127.0.0.1:{listener.getsockname()[1]}"],
                             [listener], NOTIFY_SOCKET=os.path.join(self.directory, "none"))
        self.expect_hello(client, service)
        self.assertIn("cannot_notify_service_manager", service.stderr.read())

    def test_ready_waits_for_room_in_the_queue(self):
        with self.assertRaises(BlockingIOError):
            for _ in range(100_000):
                with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other:
                    other.setblocking(False)
                    other.sendto(b"STATUS=", self.messages.getsockname())
        rpc, http = self.listener(), self.listener()
        own, pages = (f"127.0.0.1:{each.getsockname()[1]}" for each in (rpc, http))
        self.start([CORACLE, "serve", "--id", "1", "--members", f"1={own}", "--http", pages,
                    "--data", os.path.join(self.directory, "1")], [rpc, http])
        client = self.enterContext(socket.create_connection(http.getsockname()))
        client.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        self.assertIn(b" 200 ", client.recv(100))
        while (message := self.messages.recv(100)) == b"STATUS=":
            pass
        self.assertEqual(message, b"READY=1")

    def test_coracle_serve(self):
        """It is ready without a majority, and answers a request from before its start."""
        rpc, http, absent = self.listener(), self.listener(), self.listener()
        own, pages, other = (f"127.0.0.1:{each.getsockname()[1]}" for each in (rpc, http, absent))
        client = self.enterContext(socket.create_connection(http.getsockname()))
        client.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        self.start([CORACLE, "serve", "--id", "1", "--members", f"1={own},2={other}", "--http",
                    pages, "--data", os.path.join(self.directory, "1")], [rpc, http])
        self.assertEqual(self.messages.recv(100), b"READY=1")
        self.assertIn(b" 200 ", client.recv(100))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
