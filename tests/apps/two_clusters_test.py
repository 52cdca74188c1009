"""One list of addresses must not lead to two clusters unnoticed.

usage: two_clusters_test.py CORACLE [TEST...]
"""
import json
import os
import pathlib
import re
import signal
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import MUST_NOT_RUN, PATIENCE, Cluster, free_ports  # noqa: E402
from mistakes import await_text  # noqa: E402


class Servers(Cluster):
    """Each server has its own --members."""

    def serve(self, server, members, *flags):
        self.listed = members
        self.start(server, flags=flags)

    def members(self):
        return {str(server): self.address(server) for server in self.listed}


class TwoClusters(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.servers = self.enterContext(Servers(CORACLE, self.folder, (1, 2, 3)))

    def command(self, *arguments, on, status=0):
        listed = ",".join(map(self.servers.address, on))
        ended = subprocess.run([CORACLE, *map(str, arguments), "--servers", listed], text=True,
                               capture_output=True, timeout=PATIENCE)
        self.assertEqual(ended.returncode, status, ended.stdout + ended.stderr)
        return ended

    def serve(self, server, members, *flags):
        self.servers.serve(server, members, *flags)
        self.servers.await_answer(server, "read", "key")

    def test_a_server_that_could_bootstrap_alone_has_no_other_members(self):
        self.serve(1, [1])
        self.servers.serve(2, [1, 2, 3], "--join")
        self.servers.serve(3, [1, 2, 3], "--auto-join", "voter")
        said = self.command("add", 2, self.servers.address(2), on=[1], status=1).stderr
        self.assertIn("first restart server 1 with all future members", said)
        self.assertEqual(self.command("members", on=[1]).stdout.count("member="), 1)

        self.servers.stop(1)
        self.serve(1, [1, 2, 3])
        self.command("add", 2, self.servers.address(2), on=[1])
        self.servers.await_answer(3, "read", "key")
        self.servers.stop(1)
        self.servers.serve(1, [1])
        self.assertEqual(self.servers.processes[1].wait(PATIENCE), MUST_NOT_RUN)
        self.assertIn("--members names only this server", self.servers.log_of(1).read_text("utf-8"))

        self.serve(1, [1, 2, 3])
        self.servers.stop(1)
        (self.folder / "1").rename(self.folder / "unmounted")
        self.servers.serve(1, [1, 2, 3])
        self.assertEqual(self.servers.processes[1].wait(PATIENCE), MUST_NOT_RUN)

    def test_no_server_of_another_cluster_is_added_or_joined(self):
        self.serve(1, [1])
        self.serve(2, [2])
        for command in ("add", "replace"):
            said = self.command(command, 2, self.servers.address(2), on=[1], status=1).stderr
            self.assertIn("server 2 of another cluster answers there", said)
        self.servers.serve(3, [1, 2, 3], "--auto-join", "voter")
        await_text(lambda: self.servers.log_of(3).read_text("utf-8"), "to different clusters")

    def test_backup_replaces_only_its_own_kind(self):
        self.serve(1, [1])
        self.serve(2, [2])
        backup = self.folder / "backup"
        backup.touch()
        self.command("backup", backup, on=[1])
        self.command("set", "key", "value", on=[1])
        self.command("backup", backup, on=[1])
        good = backup.read_bytes()
        self.assertIn(b"value", good)
        self.assertIn("it is a backup of cluster",
                      self.command("backup", backup, on=[2], status=1).stderr)
        self.assertEqual(backup.read_bytes(), good)
        backup.write_text("a key")
        self.assertIn("it is no backup", self.command("backup", backup, on=[1], status=1).stderr)
        self.assertEqual(backup.read_text(), "a key")
        self.assertEqual(list(self.folder.glob("backup.*")), [])

    def test_a_server_on_an_old_disk_image_replaces_no_later_backup(self):
        self.serve(1, [1])
        self.servers.stop(1)
        shutil.copytree(self.folder / "1", self.folder / "image")
        self.serve(1, [1])
        for value in range(5):
            self.command("set", "key", value, on=[1])
        self.command("backup", self.folder / "backup", on=[1])
        self.servers.stop(1)
        shutil.rmtree(self.folder / "1")
        (self.folder / "image").rename(self.folder / "1")
        self.serve(1, [1])
        self.assertIn("it has later entries",
                      self.command("backup", self.folder / "backup", on=[1], status=1).stderr)

    def test_status_and_backup_refuse_servers_of_different_clusters(self):
        [port] = free_ports(1)
        self.serve(1, [1], "--http", f"127.0.0.1:{port}")
        self.serve(2, [2])
        shown = self.command("status", on=[1, 2]).stdout
        ids = re.findall(r"^cluster=(\d+)\nrelease=", shown, re.MULTILINE)
        self.assertEqual(len(set(ids)), 2, shown)
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
            metrics = page.read().decode()
        self.assertIn(f'coracle_raft_cluster_info{{cluster_id="{ids[0]}"}} 1\n', metrics)
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/status") as page:
            self.assertEqual(json.load(page)["cluster"], ids[0])

        backup = self.folder / "backup"
        backup.write_text("precious")
        for command in (["status", "--check"], ["backup", backup], ["verify"], ["remove", 2],
                        ["members"], ["transfer"]):
            said = self.command(*command, on=[1, 2, 3], status=1).stderr
            for cluster, server in zip(ids, (1, 2)):
                self.assertIn(f"cluster {cluster} at {self.servers.address(server)};", said)
        self.assertEqual(backup.read_text(), "precious")
        self.command("status", "--check", on=[1, 1])

    def test_a_server_that_hangs_or_has_no_cluster_is_no_mismatch(self):
        self.serve(1, [1])
        self.serve(2, [2])
        self.servers.processes[2].send_signal(signal.SIGSTOP)
        self.servers.serve(3, [1, 3], "--join")
        self.servers.await_answer(3, "coracle.status")
        self.assertNotIn("cluster=", self.command("status", on=[3]).stdout)
        ended = self.command("backup", self.folder / "backup", "--timeout", "1h", on=[1, 2, 3])
        self.assertIn(f"{self.servers.address(2)} does not answer, so its cluster id", ended.stderr)
        said = self.command("status", "--check", on=[1, 2, 3], status=1).stderr
        self.assertNotIn("different clusters", said)

    def test_backup_compares_a_server_that_answers_late(self):
        self.serve(1, [1])
        self.serve(2, [2])
        self.servers.processes[1].send_signal(signal.SIGSTOP)
        wakes = threading.Timer(4, self.servers.processes[1].send_signal, [signal.SIGCONT])
        wakes.start()
        self.addCleanup(wakes.join)
        ended = self.command("backup", self.folder / "new", "--timeout", "1h", on=[1, 2], status=1)
        self.assertIn("different clusters", ended.stderr)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    CORACLE = os.path.abspath(sys.argv.pop(1))
    unittest.main()
