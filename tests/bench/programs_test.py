"""How benchmarks deal with the programs that they start; here with stand-ins."""

import argparse
import pathlib
import subprocess
import tempfile
import unittest
import unittest.mock

from bench import debian, tls_group
from bench.timeouts import measure as timeouts

STORY = "1 ms  asks B: put\n3 ms  client: done\n10 ms  asks B: put\n50 ms  client: done\n"


class Programs(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="a b")))

    def stand_in(self, name, script):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        path.chmod(0o755)
        return path

    def test_an_unpacked_program_finds_its_libraries(self):
        libraries = self.folder / "usr/lib/x86_64-linux-gnu"
        libraries.mkdir(parents=True)
        self.stand_in("usr/sbin/some-peer", 'echo "$1: $LD_LIBRARY_PATH"')
        unpack = self.stand_in("unpack", f"echo '{self.folder}'")
        with unittest.mock.patch.object(debian, "UNPACK", unpack):
            place = debian.find(["some-peer"], ["some-package"])
        self.assertEqual(subprocess.check_output([f"{place}/some-peer", "c d"], text=True),
                         f"c d: {libraries}\n")

    def row_of_timeouts(self, trials, failure):
        program = self.stand_in(
            "coracle", f"grep -q 'seed=1 ' \"$3\" && echo '{failure}' && exit 1; echo '{STORY}'")
        chosen = argparse.Namespace(trials=trials, seconds=1)
        return timeouts.simulate(chosen, program, "continents", "quick")[2:]

    def test_a_session_that_finds_no_leader_is_a_failed_trial(self):
        failure = "failed: no session s is open"
        self.assertEqual(self.row_of_timeouts(2, failure), [2, 40, 40, 1, 0])
        self.assertEqual(self.row_of_timeouts(1, failure), [None, None, None, 1, None])

    def test_any_other_failure_of_a_trial_ends_the_benchmark(self):
        with self.assertRaises(subprocess.CalledProcessError):
            self.row_of_timeouts(2, "two leaders")

    def test_the_group_of_tls_is_read_from_each_version_of_openssl(self):
        for printed, group in (("Server Temp Key: X25519, 253 bits", "X25519"),
                               ("Peer Temp Key: ECDH, secp384r1, 384 bits", "secp384r1"),
                               ("Negotiated TLS1.3 group: X25519MLKEM768", "X25519MLKEM768"),
                               ("no peer certificate available", None)):
            self.assertEqual(tls_group.group_in(printed), group)
