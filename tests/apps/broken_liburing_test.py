"""A server that finds an unusable liburing.so.2 writes its log on threads, and says why.

usage: broken_liburing_test.py CORACLE [TEST...]
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
import unittest.mock
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import PATIENCE, Cluster  # noqa: E402


class BrokenLiburing(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.library = self.folder / "liburing.so.2"

    def check_serves_on_threads(self, reason):
        cluster = self.enterContext(Cluster(CORACLE, self.folder, [1]))
        with unittest.mock.patch.dict(os.environ, LD_LIBRARY_PATH=str(self.folder),
                                      CORACLE_IO_URING="1"):
            cluster.start(1)
        cluster.leader()
        subprocess.run([CORACLE, "set", "key", "value", "--servers", cluster.address(1)],
                       check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)
        cluster.stop(1)
        log = cluster.log_of(1).read_text("utf-8")
        said = re.search("event=writes_log through=threads reason=(.*)", log)
        self.assertTrue(said, log)
        if re.search("file system|O_DIRECT|built without", said[1]):
            self.skipTest(f"the library was not needed: {said[1]}")
        self.assertIn(reason, said[1])

    def test_a_file_that_is_cut_off(self):
        self.library.write_bytes(b"\x7fELF")
        self.check_serves_on_threads("cannot be loaded")

    def test_a_library_without_the_functions(self):
        maps = pathlib.Path("/proc/self/maps").read_text("utf-8")
        self.library.symlink_to(re.search(r"/\S+/libm\.so\.6", maps)[0])
        self.check_serves_on_threads("lacks a function")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    CORACLE = os.path.abspath(sys.argv.pop(1))
    unittest.main()
