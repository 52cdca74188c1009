"""Backups through pipes, and commands that read a data directory or a copy of it.

usage: backups_test.py CORACLE [TEST...]
"""
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import MUST_NOT_RUN, PATIENCE, Cluster  # noqa: E402


class Backups(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(Cluster(CORACLE, self.folder, (1,)))
        self.start()
        (self.folder / "value").write_text("x" * 900_000)
        self.shell("for key in a b c d; do $C set $key --file value $S; done; $C set key kept $S")

    def start(self):
        self.cluster.start(1)
        self.cluster.await_answer(1, "read", "key")

    def shell(self, script, status=0, under=(), **streams):
        """Returns standard error. $C is the program, and $S the flags that lead to the server."""
        names = {"C": CORACLE, "S": f"--timeout 1m --servers {self.cluster.address(1)}"}
        ended = subprocess.run([*under, "bash", "-eo", "pipefail", "-c", script], cwd=self.folder,
                               env=os.environ | names, stderr=subprocess.PIPE, timeout=5 * PATIENCE,
                               **{"stdout": subprocess.DEVNULL} | streams)
        self.assertEqual(ended.returncode, status, ended.stderr)
        return ended.stderr.decode()

    def with_own_mounts(self, script, status=0):
        under = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*under, "mount", "-t", "tmpfs", "none", self.folder]).returncode != 0:
            self.skipTest("this user cannot mount")
        return self.shell(script, status, under)

    def check_and_remove_new(self):
        self.shell("$C replay new --state | grep kept; rm -r new")

    def test_each_kind_of_pipe_carries_a_backup(self):
        restore = "$C restore new --id 1 --from"
        os.mkfifo(self.folder / "fifo")
        for script in (f"(cd /proc; TMPDIR=/proc $C backup - $S) | gzip | gunzip | {restore} -",
                       f"$C backup /dev/stdout $S | {restore} /dev/stdin",
                       f"$C backup /dev/stdout $S >file; {restore} - <file",
                       f"$C backup >(cat >file) $S; wait $!; {restore} file",
                       f"{restore} <($C backup - $S); wait $!",
                       f"$C backup fifo $S & sleep 0.3; {restore} fifo; wait $!",
                       f"{restore} fifo & sleep 0.3; $C backup fifo $S; wait $!"):
            with self.subTest(script):
                self.assertIn("bytes, with all entries up to", self.shell(script))
                self.check_and_remove_new()

    def test_a_bad_stream_leaves_nothing(self):
        self.shell("$C backup file $S")
        good = (self.folder / "file").read_bytes()
        for bad in (b"", good[:2_000_000], good[:-1], good + good, good.replace(b"kept", b"lost")):
            said = self.shell("$C restore new --id 1 --from -", status=1, input=bad)
            self.assertRegex(said, "standard input .* no complete backup")
            self.assertEqual(list(self.folder.glob("new*")), [])

    def test_a_damaged_length_costs_no_memory(self):
        self.shell("$C backup file $S")
        damaged = bytearray((self.folder / "file").read_bytes())
        damaged[4096 + 11] ^= 8  # 128 MiB more
        (self.folder / "file").write_bytes(damaged)
        os.truncate(self.folder / "file", 140 << 20)
        for source in ("file", "<(cat file)"):
            script = f"exec $0 restore new --id 1 --from {source}"
            with subprocess.Popen(["bash", "-c", script, CORACLE],
                                  cwd=self.folder, stderr=subprocess.PIPE, text=True) as restore:
                self.assertIn("byte 4096 is not a valid block", restore.stderr.readline())
                self.assertLess(os.wait4(restore.pid, 0)[2].ru_maxrss, 100 << 10, "KiB")
            self.assertEqual(list(self.folder.glob("new*")), [])

    def test_no_snapshot_of_a_server_is_replaced(self):
        self.shell("mkdir snapshots 1/backups; for n in 1 2; do $C set key $n $S; "
                   "$C backup snapshots/file $S; $C backup 1/backups/file $S; done")
        newest = max(self.folder.glob("1/snapshots/*.snapshot"))
        (self.folder / "link").symlink_to(newest)
        for name in (newest, "link"):
            self.assertIn("a server's snapshot", self.shell(f"$C backup {name} $S", status=1))

    def test_repeated_signals_and_a_hangup_leave_no_draft(self):
        self.shell("$C backup file $S")
        for number in (signal.SIGTERM, signal.SIGHUP):
            with subprocess.Popen(["env", "--default-signal=HUP", CORACLE, "restore", "new", "--id",
                                   "1", "--from", "-"], cwd=self.folder,
                                  stdin=subprocess.PIPE) as restore:
                restore.stdin.write((self.folder / "file").read_bytes())
                restore.stdin.flush()
                self.assertEqual(len(list(self.folder.glob("new.*"))), 1)
                for _ in range(10):
                    restore.send_signal(number)
                    time.sleep(0.0002)
                self.assertEqual(restore.wait(PATIENCE), -number)
            self.assertEqual(list(self.folder.glob("new*")), [])

    def test_a_damaged_end_of_the_log_is_restored_only_on_demand(self):
        self.shell("$C set last garbled $S")
        self.cluster.stop(1)
        [segment] = [each for each in self.folder.glob("1/log/*") if b"garb" in each.read_bytes()]
        whole = segment.read_bytes()
        segment.write_bytes(whole[:whole.index(b"garbled")].ljust(len(whole), b"\0"))
        self.cluster.start(1)
        self.assertEqual(self.cluster.processes[1].wait(PATIENCE), MUST_NOT_RUN)
        said = self.shell("$C restore new --from 1", status=MUST_NOT_RUN)
        self.shell(f"$C restore new --from 1 {re.search('--until [0-9]+', said)[0]}")
        self.check_and_remove_new()

    def test_log_names_a_flipped_bit_that_a_start_corrects(self):
        self.cluster.stop(1)
        [segment] = [each for each in self.folder.glob("1/log/*") if b"kept" in each.read_bytes()]
        whole = bytearray(segment.read_bytes())
        whole[len(whole.rstrip(b"\0")) - 1] ^= 0x40
        segment.write_bytes(whole)
        self.shell("$C log 1 >said; grep ^flipped: said")
        self.start()

    def test_log_names_a_write_that_lacks_a_sector(self):
        self.cluster.stop(1)
        [segment] = [each for each in self.folder.glob("1/log/*") if b"kept" in each.read_bytes()]
        whole = bytearray(segment.read_bytes())
        whole[len(whole.rstrip(b"\0")) + 2048] = 0x7f
        segment.write_bytes(whole)
        self.shell("$C log 1 >said; grep ^torn: said")
        self.start()

    def test_a_closed_pipe_and_a_full_disk_are_failures(self):
        self.assertIn("Broken pipe", self.shell("$C backup - $S | head -c 1", status=1))
        self.assertIn("Broken pipe", self.shell("$C backup >(true) $S", status=1))
        self.assertIn("No space", self.shell("$C backup - $S >/dev/full", status=1))
        self.shell("$C backup - $S >&-", status=1)

    def test_a_terminal_is_refused(self):
        ours, terminal = os.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, terminal)
        for name in ("-", os.ttyname(terminal)):
            for script in (f"$C backup {name} $S", f"$C restore new --id 1 --from {name}"):
                self.assertIn("terminal", self.shell(script, 1, stdin=terminal, stdout=terminal))

    def test_a_signal_ends_the_wait_for_a_pipe(self):
        os.mkfifo(self.folder / "fifo")
        backup = subprocess.Popen([CORACLE, "backup", "fifo", "--servers", self.cluster.address(1)],
                                  cwd=self.folder)
        restore = subprocess.Popen([CORACLE, "restore", "new", "--id", "1", "--from", "-"],
                                   cwd=self.folder, stdin=subprocess.PIPE)
        with (self.folder / "fifo").open("rb") as fifo:
            restore.stdin.write(fifo.read(2_000_000))
            for process in (restore, backup):
                process.terminate()
                self.assertEqual(process.wait(PATIENCE), -signal.SIGTERM)
        self.assertEqual(list(self.folder.glob("new*")), [])

    def relay(self, change):
        """Stands in for the server. After 2 MB it passes on `change(data)`, or goes down."""
        listener = socket.create_server(("127.0.0.1", 0))

        def serve():
            passed = 0
            while True:
                near = listener.accept()[0]
                with near, socket.create_connection(("127.0.0.1", self.cluster.ports[1])) as far:
                    while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                        passed += len(data)
                        if passed > 2_000_000 and not (data := change(data)):
                            return listener.close()
                        (near if source is far else far).sendall(data)

        threading.Thread(target=serve, daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def test_no_other_server_continues_a_stream(self):
        servers = f"--timeout 1m --servers {self.relay(lambda _: None)},{self.cluster.address(1)}"
        self.assertNotIn("skipping", self.shell(f"$C backup - {servers}", status=1))
        self.assertIn("skipping", self.shell(f"$C backup - {servers}"))

    def test_backup_checks_what_it_passes_on(self):
        relay = self.relay(lambda data: data.replace(b"x" * 20, b"y" * 20))
        for name in ("-", "new"):
            self.assertIn("not a valid block", self.shell(f"$C backup {name} --servers {relay}", 1))
        self.assertEqual(list(self.folder.glob("new*")), [])

    def test_restore_names_a_mount_point(self):
        self.shell("$C backup file $S; mkdir new")
        for mount in ("-t tmpfs none", "--bind new"):
            said = self.with_own_mounts(f"mount {mount} new; $C restore new --id 1 --from file", 1)
            self.assertRegex(said, "mount point .* below it")
        self.assertIn("below it", self.shell("cd new; $C restore . --id 1 --from ../file", 1))
        self.shell("$C restore new --id 1 --from file")

    def test_restore_follows_a_link_to_an_empty_directory(self):
        self.shell("$C backup file $S; mkdir -p volume/new; ln -s volume/new link")
        self.shell("$C restore link --id 1 --from file")
        self.assertTrue((self.folder / "link").is_symlink())
        self.assertTrue((self.folder / "volume/new/hard_state").exists())
        self.assertIn("link (it is not empty", self.shell("$C restore link --id 1 --from file", 1))

    READERS = "$C log 1; $C log 1 --commands; $C replay 1; $C restore new --from 1"

    def test_readers_change_nothing(self):
        def changes():
            source = self.folder / "1"
            return {path: path.stat().st_ctime_ns for path in (source, *source.rglob("*"))}

        self.assertIn("held by process", self.shell("$C restore new --from 1", status=1))
        self.cluster.kill(1)
        for preparation in ("true", "rm 1/LOCK", "chmod -R a-w 1"):
            self.shell(preparation)
            before = changes()
            self.shell(self.READERS)
            self.assertEqual(changes(), before)
            self.check_and_remove_new()

    def test_readers_accept_a_read_only_mount(self):
        self.cluster.kill(1)
        self.with_own_mounts("mount --bind -o ro 1 1; " + self.READERS)
        self.check_and_remove_new()

    def test_the_leftovers_of_a_copy_in_two_passes_are_named(self):
        shutil.copytree(self.folder / "1", self.folder / "copy")
        newest = max((self.folder / "1/log").glob("*.log"))
        while newest.exists():
            self.shell("for key in a b c d; do $C set $key --file value $S; done; $C backup - $S")
        self.cluster.stop(1)
        needed = sorted((self.folder / "1/log").glob("*.log"))
        self.shell("cp -a 1/. copy; rm -r 1; mv copy 1")
        self.cluster.start(1)
        self.assertEqual(self.cluster.processes[1].wait(PATIENCE), MUST_NOT_RUN)
        advice = re.search(r"delete .*?(\d+\.log)\)", self.cluster.logs())
        for command in self.READERS.split(";"):
            status = MUST_NOT_RUN if "restore" in command else 1
            self.assertIn(advice[0], self.shell(command, status))
        for segment in (self.folder / "1/log").glob("*.log"):
            if segment.name <= advice[1]:
                self.assertNotIn(segment, needed)
                segment.unlink()
        self.start()
        self.shell("$C get key $S | grep kept")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    CORACLE = os.path.abspath(sys.argv.pop(1))
    unittest.main()
