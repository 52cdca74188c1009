"""A server on a real file system whose disk can stall: ext4 with a journal, on a loop device whose
file lies in a second file system, which is frozen. Needs root; without it, the status is 77.

usage: stalled_disk_test.py CORACLE [TEST...]
"""
import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest
import unittest.mock
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import PATIENCE, Cluster  # noqa: E402

SKIPPED = 77


@contextlib.contextmanager
def file_system_in(folder, megabytes):
    image, place = folder / "image", folder / "mounted"
    place.mkdir()
    subprocess.run(["mkfs.ext4", "-q", "-b", "4096", image, f"{megabytes}M"], check=True,
                   stdout=subprocess.DEVNULL)
    subprocess.run(["mount", "-o", "loop", image, place], check=True)
    try:
        yield place
    finally:
        subprocess.run(["umount", "--lazy", place], check=True)


class StalledDisk(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.disk = self.enterContext(file_system_in(OUTER, 100))
        (folder / "1").symlink_to(self.disk)
        self.cluster = self.enterContext(Cluster(CORACLE, folder, [1]))

    def put(self, key):
        return subprocess.Popen([CORACLE, "set", key, "value", "--servers", self.cluster.address(1),
                                 "--timeout", "60s"], stdout=subprocess.DEVNULL)

    def flushes(self):
        device = self.disk.stat().st_dev
        counts = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        return int(counts.read_text("ascii").split()[15])

    def check_each_write_is_flushed(self, keys):
        for key in keys:
            before = self.flushes()
            self.assertEqual(self.put(key).wait(PATIENCE), 0)
            self.assertGreater(self.flushes(), before)

    def check_only_the_write_waits(self):
        segment = max((self.disk / "log").glob("*.log"))
        subprocess.run(["fsfreeze", "--freeze", OUTER], check=True)
        try:
            # The journal gets stuck while it has the segment's inode.
            journal = subprocess.Popen(["sh", "-c", 'touch "$0" && sync "$0"', segment])
            time.sleep(0.2)
            write = self.put("stalled")
            for _ in range(10):
                time.sleep(0.05)
                self.assertEqual(self.cluster.status(1)[1], "leader")
            self.assertIsNone(write.poll())
        finally:
            subprocess.run(["fsfreeze", "--unfreeze", OUTER], check=True)
        self.assertEqual([journal.wait(PATIENCE), write.wait(PATIENCE)], [0, 0])

    def test_both_ways_flush_never_block_the_loop_and_continue_each_other(self):
        keys = []
        for life, setting in enumerate("101"):
            with unittest.mock.patch.dict(os.environ, CORACLE_IO_URING=setting):
                self.cluster.start(1)
            self.cluster.leader()
            for key in keys:
                self.assertEqual(subprocess.check_output(
                    [CORACLE, "get", key, "--servers", self.cluster.address(1)]), b"value\n")
            keys += [f"{life}.{number}" for number in range(10)]
            self.check_each_write_is_flushed(keys[-10:])
            self.check_only_the_write_waits()
            self.cluster.kill(1)
        self.assertIn("event=writes_log through=threads", self.cluster.log_of(1).read_text("utf-8"))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with contextlib.ExitStack() as cleanup:
        try:
            if "OWN_MOUNTS" not in os.environ:
                subprocess.run(["unshare", "--mount", "true"], check=True)
                os.execvpe("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv],
                           {**os.environ, "OWN_MOUNTS": "1"})
            top = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
            OUTER = cleanup.enter_context(file_system_in(top, 200))
        except (OSError, subprocess.CalledProcessError):
            sys.exit(SKIPPED)
        CORACLE = os.path.abspath(sys.argv.pop(1))
        unittest.main()
