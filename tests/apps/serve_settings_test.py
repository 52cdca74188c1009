"""Settings of `coracle serve` that only a process of its own shows.

usage: serve_settings_test.py CORACLE [TEST...]
"""

import json
import os
import pathlib
import re
import signal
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
        self.start("--id", "1", "--members", f"1={HOST}:{self.rpc}", "--data", self.folder / "data",
                   "--http", f"{HOST}:{self.http}", *flags, **environment)

    def start(self, *flags, **environment):
        with (self.folder / "log").open("wb") as log:
            self.server = subprocess.Popen(
                [self.program, "serve", *flags],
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

    def log(self):
        return (self.folder / "log").read_text("utf-8")

    def await_log(self, text):
        self.eventually(lambda: text in self.log())

    def stop(self):
        self.server.terminate()
        self.assertEqual(self.server.wait(PATIENCE_SECONDS), 0, self.log())

    def expect_failure(self, code, text):
        self.assertEqual(self.server.wait(PATIENCE_SECONDS), code, self.log())
        self.assertIn(text, self.log())

    def ports(self, event):
        return [int(port) for port in re.findall(rf"event={event} address=.*:(\d+)", self.log())]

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

    def test_the_addresses_of_a_port_share_its_limit(self):
        free = f"{HOST}:0"
        self.serve("--connections-max", "1", "--listen", f"{HOST}:{self.rpc},{free}",
                   "--http", free, "--api", free, "--api", free)
        self.await_log("became_leader")
        get = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
        for event, request in (("listens", b"\x94\x00\x01\xa6status\x90"), ("serves_pages", get),
                               ("serves_api", get)):
            one, other = self.ports(event)
            first = self.connect(one)
            first.sendall(request)
            self.assertTrue(first.recv(1))
            second = self.connect(other)
            second.sendall(request)
            second.settimeout(0.2)
            self.assertRaises(TimeoutError, second.recv, 1)
            first.close()
            second.settimeout(PATIENCE_SECONDS)
            self.assertTrue(second.recv(1))
        self.stop()

    def test_each_address_is_checked(self):
        for flag in ("--listen", "--http", "--api"):
            self.serve(flag, f"{HOST}:0,192.0.2.1:1")
            self.expect_failure(78, "anyone who reaches 192.0.2.1:1")
            self.serve(flag, f"{HOST}:1,{HOST}:1")
            self.expect_failure(105, "twice")

    def test_a_file_in_utf_8_and_variables_replace_all_flags(self):
        file = self.folder / "server.toml"
        text = (f'members = ["1={HOST}:{self.rpc}"]\r\ndata = "{self.folder}/é"\r\n'
                'quota = "1 GB"\r\nlog = "INFO"\r\n')
        for encoding in ("utf-16", "utf-16-be", "cp1252"):
            file.write_bytes(text.encode(encoding))
            self.start("--id", "1", "--config-file", file)
            self.expect_failure(105, "save the text as UTF-8")
        for encoding in ("utf-8", "utf-8-sig"):
            file.write_bytes(text.encode(encoding))
            self.start(CORACLE_SETTING_CONFIG_FILE=str(file), CORACLE_SETTING_ID="1",
                       CORACLE_API="other", CORACLE_PORT="tcp://other")
            self.await_log("event=listens")
            self.stop()
        self.assertEqual({each.name for each in self.folder.iterdir()}, {"é", "log", file.name})

    def test_a_tilde_makes_no_new_cluster(self):
        self.start("--id", "1", "--members", f"1={HOST}:{self.rpc}", CORACLE_SETTING_DATA="~/db")
        self.expect_failure(105, "only a shell expands")

    def test_quotes_in_a_variable_are_shown(self):
        for name in ("CORACLE_SETTING_API_HOST", "CORACLE_SETTING_API_ORIGIN"):
            self.serve(**{name: '"https://a.example"'})
            self.expect_failure(105, '`"https://a.example"` is no')

    def test_an_unreadable_file_is_an_error(self):
        for path, cause in ((self.folder / "none", "No such file"), (self.folder, "Is a directory"),
                            ("/dev/zero", "1 MiB")):
            self.serve("--config-file", path)
            self.expect_failure(105, cause)

    def test_the_demo_and_the_help_ignore_the_variables(self):
        wrong = os.environ | {"CORACLE_SETTING_CONFIG_FILE": "none", "CORACLE_TLS": "none"}
        for words, text in ((["serve", "--help"], "--config-file"), (["demo"], "x=1")):
            ended = subprocess.run([self.program, *words], input="set x 1\nquit\n", env=wrong,
                                   capture_output=True, text=True, timeout=PATIENCE_SECONDS)
            self.assertIn(text, ended.stdout, ended.stderr)

    def test_every_line_is_json(self):
        self.serve("--log-format", "json", "--log", "debug", "--connections-max", "1",
                   CORACLE_SETTING_TYPO="1")
        self.await_log("became_leader")
        self.connect(self.rpc)
        self.await_log("cannot_accept")
        self.server.send_signal(signal.SIGQUIT)
        self.await_log("task_dump")
        self.stop()
        lines = {line["event"]: line for line in map(json.loads, self.log().splitlines())}
        self.assertEqual(lines["cannot_accept"]["task"], f"accept {HOST}:{self.rpc}")
        self.assertEqual(lines["became_leader"]["node"], "1")
        self.assertEqual({event for event in lines if "message" in lines[event]},
                         {"ignored_setting", "task_dump"})

    def test_the_last_error_is_json(self):
        for code, flags in ((1, ["--tls", b'no"\x7f\xff']), (78, ["--api", "192.0.2.1:1"])):
            self.serve("--log-format", "json", *flags)
            self.expect_failure(code, "exits_with_error")
            self.assertEqual(json.loads(self.log())["level"], "error")

    def test_signals_to_reload_are_ignored_with_and_without_tls(self):
        subprocess.run([self.program, "certificates", self.folder / "tls", "--server", "one"],
                       check=True, capture_output=True)
        for flags in ([], ["--tls", self.folder / "tls/one"]):
            self.serve(*flags)
            self.await_log("event=listens")
            self.server.send_signal(signal.SIGHUP)
            self.await_log("event=ignored_hangup")
            for number in (signal.SIGUSR1, signal.SIGUSR2):
                self.server.send_signal(number)
                self.await_log(f"event=ignored_signal signal={number.value}")
            self.stop()

    def test_child_processes_would_inherit_nohup(self):
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        self.addCleanup(signal.signal, signal.SIGHUP, signal.SIG_DFL)
        self.serve()
        self.await_log("became_leader")
        status = pathlib.Path(f"/proc/{self.server.pid}/status").read_text("utf-8")
        self.assertTrue(int(re.search(r"SigIgn:\s*(\w+)", status)[1], 16) & 1)

    def test_a_hangup_does_not_cut_a_shutdown_short(self):
        self.serve("--api", f"{HOST}:0")
        self.await_log("became_leader")
        client = self.connect(*self.ports("serves_api"))
        client.sendall(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\nGET /healthz HT")
        client.recv(1)
        self.server.terminate()
        self.await_log("canceled_by_signal")
        self.server.send_signal(signal.SIGHUP)
        self.assertEqual(self.server.wait(PATIENCE_SECONDS), 0)


if __name__ == "__main__":
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # also under nohup
    ServeSettings.program = sys.argv.pop(1)
    unittest.main()
