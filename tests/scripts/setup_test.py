"""What cmake/setup and the build say on machines that lack packages, or apt."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def run(*command, **environment):
    done = subprocess.run(command, encoding="utf-8", check=False, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env=os.environ | environment)
    return done.returncode, done.stdout


class Setup(unittest.TestCase):
    """With stand-ins for the package manager."""

    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.tree / "cmake").mkdir()
        (self.tree / "bin").mkdir()
        shutil.copy(ROOT / "cmake/setup", self.tree / "cmake")
        for name in "bash env awk grep cat mkdir mktemp touch rm dirname".split():
            (self.tree / "bin" / name).symlink_to(shutil.which(name))
        self.stand_in("id", "echo 0")

    def stand_in(self, name, script):
        (self.tree / "bin" / name).write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        (self.tree / "bin" / name).chmod(0o755)

    def setup(self):
        return run(self.tree / "cmake/setup", PATH=str(self.tree / "bin"))

    def with_apt(self, lacks, update_says=""):
        calls = self.tree / "calls"
        self.stand_in("dpkg-query", f'for p; do grep -qs -e " $p " {calls} && echo "$p installed"\n'
                      "done")
        self.stand_in("apt-get", f'echo "$* " >>{calls}; echo "{update_says}"')
        self.stand_in("apt-cache", f'for p; do case $p in {lacks}) ;;\n'
                      '*) printf "%s:\\n  Candidate: 1\\n" "$p" ;; esac; done')
        return calls

    def test_installs_what_apt_has_and_asks_only_once(self):
        calls = self.with_apt(lacks="libllhttp-dev|libasio-dev")
        status, said = self.setup()
        self.assertEqual(status, 0, said)
        self.assertIn("which apt does not have: libasio-dev\n", said)
        installed = calls.read_text(encoding="utf-8")
        self.assertIn(" node-llhttp ", installed)
        self.assertNotIn("libasio-dev", installed)
        self.assertEqual(self.setup(), (0, ""))

    def test_asks_again_if_the_lists_were_incomplete(self):
        self.with_apt(lacks="libasio-dev", update_says="W: Failed to fetch")
        self.setup()
        calls = self.with_apt(lacks="nothing")
        self.setup()
        installed = calls.read_text(encoding="utf-8")
        self.assertIn(" libasio-dev ", installed)
        self.assertNotIn("node-llhttp", installed)

    def test_names_programs_without_apt(self):
        for name in ("cmake", "g++", "python3"):
            self.stand_in(name, "")
        status, said = self.setup()
        self.assertEqual((status, said.split(": ")[-1]), (1, "ninja pkg-config\n"))
        for name in ("ninja", "pkg-config"):
            self.stand_in(name, "")
        self.assertEqual(self.setup(), (0, ""))


class Configuration(unittest.TestCase):
    def configure(self, *settings):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        return run("cmake", "-GNinja", "-S", ROOT, "-B", self.build, *(f"-D{s}" for s in settings))

    def test_names_all_that_the_libraries_need(self):
        status, said = self.configure("CMAKE_DISABLE_FIND_PACKAGE_spdlog=ON",
                                      "MSGPACK_INCLUDE_DIR=OFF")
        self.assertEqual(status, 1)
        self.assertRegex(said, r"spdlog 1.10 .*\s+msgpack-cxx ")

    def test_no_target_that_is_shipped_or_measured_lowers_the_optimization(self):
        status, said = self.configure("CMAKE_CXX_FLAGS=-O2", "CORACLE_TESTS=OFF")
        self.assertEqual(status, 0, said)
        words = (self.build / "compile_commands.json").read_text(encoding="utf-8").split()
        self.assertEqual({word for word in words if word.startswith("-O")}, {"-O2"})

    def test_goes_on_without_tests_and_with_a_shared_llhttp(self):
        status, said = self.configure("CMAKE_DISABLE_FIND_PACKAGE_rapidcheck=ON",
                                      "ASIO_INCLUDE_DIR=OFF", "LLHTTP_LIBRARY=OFF",
                                      "LLHTTP_SOURCE_DIR=OFF",
                                      "LLHTTP_SHARED_LIBRARY=/libllhttp.so")
        self.assertEqual(status, 0, said)
        self.assertRegex((self.build / "left_out.txt").read_text(encoding="utf-8"),
                         r"^Left out: the tests.* RapidCheck .*\nLeft out: the benchmarks.* Asio ")
        _, commands = run("ninja", "-C", self.build, "-t", "commands", "coracle_for_demo")
        self.assertIn(" -lllhttp ", commands.splitlines()[-1])
        self.assertIn("libllhttp", (self.build / "coracle-http.pc").read_text(encoding="utf-8"))


if __name__ == "__main__":
    unittest.main()
