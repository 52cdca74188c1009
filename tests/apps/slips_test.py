"""What the commands say after an operator's slip.

usage: slips_test.py CORACLE [TEST...]
"""
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import unittest.mock
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import PATIENCE, Cluster, free_ports  # noqa: E402

WRONG_ARGUMENT = 105


class Slips(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def begin(self, *flags):
        self.cluster = self.enterContext(Cluster(CORACLE, self.folder, (1,)))
        self.cluster.start(1, flags=flags)
        self.cluster.await_answer(1, "read", "key")
        self.server = self.cluster.address(1)

    def command(self, *arguments, status=0):
        ended = subprocess.run([CORACLE, *map(str, arguments)], cwd=self.folder, text=True,
                               input="", capture_output=True, timeout=2 * PATIENCE)
        self.assertEqual(ended.returncode, status, ended.stdout + ended.stderr)
        return ended.stdout + ended.stderr

    def await_failed_check(self, server, why):
        deadline = time.monotonic() + PATIENCE
        while why not in (said := subprocess.run([CORACLE, "status", "--check", server], text=True,
                                                 capture_output=True).stderr):
            self.assertLess(time.monotonic(), deadline, said)
        return said

    def test_a_second_server_is_not_taken_for_the_argument(self):
        self.begin()
        other = "127.0.0.1:1"
        self.assertIn("looks like a server", self.command(
            "backup", "--servers", self.server, other, status=WRONG_ARGUMENT))
        self.assertFalse((self.folder / other).exists())
        for file in (f"./{other}", self.server, "backup-12:30"):
            self.command("backup", "--servers", self.server, file)
            self.assertTrue((self.folder / file).exists())
        watch = ["watch", "--count", 0, "--servers", self.server]
        self.assertIn("if that is a server", self.command(*watch, other))
        self.assertNotIn("server", self.command(*watch, "user:1"))

    def test_addresses_of_the_wrong_form_or_port(self):
        [api] = free_ports(1)
        self.begin("--api", f"127.0.0.1:{api}")
        self.assertIn(f"only --members takes: write {self.server}", self.command(
            "get", "key", "--servers", f"1={self.server}", status=WRONG_ARGUMENT))
        said = self.command("members", "--servers", f"127.0.0.1:{api}", "--timeout", "5s", status=1)
        self.assertEqual(said.count("does the peer use HTTP?"), 1, said)
        for address in ("8080", ":8080", "localhost:8080"):
            self.assertIn("is not an IP address with a port: write 127.0.0.1:8080", self.command(
                "serve", "--id", 1, "--members", f"1={self.server}", "--data", "other", "--api",
                address, status=WRONG_ARGUMENT))

    def test_transfer_does_not_retry_without_another_voter(self):
        self.begin()
        said = self.command("transfer", "--servers", self.server, "--timeout", "1h", status=1)
        self.assertIn("there is no other voter", said)

    def test_ids_that_are_mistyped_or_down_are_named(self):
        cluster = self.enterContext(Cluster(CORACLE, self.folder, (1, 2, 3)))
        cluster.start(1, 2, 3, flags=["--election-timeout", "1s-2s"])
        servers = ["--servers", ",".join(map(cluster.address, (1, 2, 3)))]
        self.command("transfer", 1, "--timeout", "1m", *servers)
        self.assertIn("Server 9 was not a member", self.command("remove", 9, *servers))
        self.assertIn("server 2 answers there; check the id and the address",
                      self.command("add", 4, cluster.address(2), *servers, status=1))
        cluster.kill(3)
        said = self.command("transfer", 3, "--timeout", "8s", *servers, status=1)
        self.assertIn("server 3 could not take over", said)
        self.assertCountEqual(said.splitlines(), set(said.splitlines()))
        self.assertNotIn("not a member", self.command("remove", 3, *servers))

    def test_check_says_what_a_new_server_waits_for(self):
        cluster = self.enterContext(Cluster(CORACLE, self.folder, (1, 2, 3)))
        for server, flags, why in ((1, [], "waits for the members 2,3"),
                                   (2, ["--join"], "waits to be added")):
            cluster.start(server, flags=flags)
            self.await_failed_check(cluster.address(server), why)
            cluster.kill(server)

    def test_check_names_a_bootstrap_with_other_members(self):
        cluster = self.enterContext(Cluster(CORACLE, self.folder, (1, 2, 3)))
        cluster.start(1)
        with unittest.mock.patch.object(cluster, "members_flag", return_value=",".join(
                cluster.members_flag().split(",")[:2])):
            cluster.start(2)
        self.await_failed_check(cluster.address(1), "other members")

    def test_check_names_the_members_that_a_server_cannot_reach(self):
        cluster = self.enterContext(Cluster(CORACLE, self.folder, (1, 2, 3)))
        cluster.start(1, 2, 3)
        cluster.await_answer(1, "read", "key")
        cluster.kill(2, 3)
        said = self.await_failed_check(cluster.address(1), "cannot ask server 3")
        self.assertRegex(said, "cannot ask server 2: .*Connection refused")
        host, port = cluster.address(2).split(":")
        with socket.create_server((host, int(port))):  # it never answers
            self.await_failed_check(cluster.address(1), "`members --health`")

    def test_a_server_that_is_listed_at_the_address_of_another_is_named(self):
        self.begin()
        [port] = free_ports(1)
        self.cluster.members_flag = lambda: f"2={self.server},3=127.0.0.1:{port}"
        self.cluster.start(3, flags=["--join"])
        deadline = time.monotonic() + PATIENCE
        log = self.cluster.log_of(3)
        while "server 1 answers here, not server 2" not in log.read_text("utf-8"):
            self.assertLess(time.monotonic(), deadline, self.cluster.logs())
            time.sleep(0.05)

    def test_certificates_replaces_nothing_that_it_cannot_read(self):
        self.command("certificates", "tls", "--server", "a")
        own = self.folder / "tls/a"
        key = (own / "tls.key").read_bytes()
        (own / "ca.crt").unlink()
        (own / "ca.crt").mkdir()  # root can read any file
        self.assertIn("a/ca.crt", self.command("certificates", "tls", "--server", "a", status=1))
        self.assertEqual((own / "tls.key").read_bytes(), key)

    def test_restore_and_replay_say_only_what_holds(self):
        self.begin()
        self.command("set", "key", "value", "--servers", self.server)
        last = int(self.command("backup", "file", "--servers", self.server).split()[-1])
        self.command("restore", "new", "--id", 1, "--from", "file")
        self.assertIn("restore it first", self.command("log", "file", status=1))
        self.assertNotIn("committed", self.command("replay", "new"))
        self.assertIn("(it is empty)", self.command("restore", "none", "--from", "-", status=1))
        self.cluster.kill(1)
        self.assertIn(f"Entry {last} is lost",
                      self.command("restore", "early", "--from", 1, "--until", last - 1))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    CORACLE = os.path.abspath(sys.argv.pop(1))
    unittest.main()
