"""The scripts in cmake/, also on machines that lack packages or apt; and what the build compiles,
with which options."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
TARGET = re.compile(r" -o \S*CMakeFiles/([\w-]+)\.dir")


def run(*command, **environment):
    done = subprocess.run(command, encoding="utf-8", check=False, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env=os.environ | environment)
    return done.returncode, done.stdout


def levels_of_optimization(build):
    """For each target of C++, its last -O option."""
    units = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    return {TARGET.search(unit["command"])[1]:
            ["", *re.findall(r" (-O\w*)", unit["command"])][-1]
            for unit in units if not unit["file"].endswith(".c")}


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

    def setup(self, *words):
        return run(self.tree / "cmake/setup", *words, PATH=str(self.tree / "bin"))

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

    def test_installs_helpful_packages_only_together_with_needed_ones(self):
        calls = self.with_apt(lacks="nothing")
        self.setup()
        installed = calls.read_text(encoding="utf-8")
        self.assertIn(" make mold ", installed)
        calls.write_text(installed.replace(" make mold ", " "), encoding="utf-8")
        self.stand_in("id", "echo 1000")  # and there is no sudo
        self.assertEqual(self.setup(), (0, ""))

    def test_the_libraries_need_no_package_of_the_tests(self):
        calls = self.with_apt(lacks="nothing")
        self.setup()
        calls.write_text(calls.read_text(encoding="utf-8").replace(" libgtest-dev ", " "),
                         encoding="utf-8")
        self.stand_in("id", "echo 1000")  # and there is no sudo
        self.assertEqual(self.setup()[0], 1)
        self.assertEqual(self.setup("libraries"), (0, ""))

    def test_names_programs_without_apt(self):
        for name in ("cmake", "g++", "python3"):
            self.stand_in(name, "")
        status, said = self.setup()
        self.assertEqual((status, said.split(": ")[-1]), (1, "ninja pkg-config\n"))
        for name in ("ninja", "pkg-config"):
            self.stand_in(name, "")
        self.assertEqual(self.setup(), (0, ""))


class Install(unittest.TestCase):
    """With stand-ins for the setup and the build."""

    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.tree / "cmake").mkdir()
        shutil.copy(ROOT / "cmake/install", self.tree / "cmake")
        self.header = self.tree / "a header.h"
        self.header.touch()
        os.utime(self.header, (1, 1))
        (self.tree / "CMakeLists.txt").write_text(
            'cmake_minimum_required(VERSION 3.25)\nproject(A NONE)\n'
            'install(FILES "a header.h" DESTINATION include)\n', encoding="utf-8")
        self.stand_in("setup", "")
        self.stand_in("build", f"cmake -GNinja -S {self.tree} -B {self.tree}/build/$1 >/dev/null")

    def stand_in(self, name, script):
        (self.tree / "cmake" / name).write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        (self.tree / "cmake" / name).chmod(0o755)

    def install(self, *words):
        (self.tree / "home").mkdir(exist_ok=True)
        return run("env", "-C", self.tree / "home", "../cmake/install", *words,
                   HOME=str(self.tree / "home"))

    def test_installs_into_a_folder_of_the_user_and_names_it(self):
        for words, folder in (((), ".local"), (("my libraries/",), "my libraries")):
            status, said = self.install(*words)
            self.assertEqual(status, 0, said)
            listed = self.tree / "home" / folder / "share/coracle/installed_files"
            self.assertEqual(listed.read_text(encoding="utf-8"),
                             "include/a header.h\nshare/coracle/installed_files\n")
            self.assertIn(f"CMAKE_PREFIX_PATH={self.tree}/home/{folder}\n", said.replace("\\", ""))

    def test_installed_headers_are_newer_than_what_was_built_with_the_earlier_ones(self):
        self.install()
        self.assertGreater((self.tree / "home/.local/include/a header.h").stat().st_mtime,
                           self.header.stat().st_mtime)

    def test_only_files_that_have_changed_get_a_new_time(self):
        self.install()
        installed = self.tree / "home/.local/include/a header.h"
        os.utime(installed, (100, 100))
        self.install()
        self.assertEqual(installed.stat().st_mtime, 100)
        self.header.write_text("changed", encoding="utf-8")
        os.utime(self.header, (5, 5))
        self.install()
        self.assertGreater(installed.stat().st_mtime, 100)

    def test_replaces_a_manifest_that_it_may_not_write(self):
        (self.tree / "build/release").mkdir(parents=True)
        (self.tree / "build/release/install_manifest.txt").symlink_to(self.tree / "cmake")
        status, said = self.install()
        self.assertEqual(status, 0, said)

    def test_refuses_before_it_builds(self):
        for words, reason in (([str(self.header)], "cannot write to"), (["a", "b"], "usage"),
                              (["--prefix=a"], "no option"), ([""], "name a folder")):
            status, said = self.install(*words)
            self.assertEqual(status, 2, said)
            self.assertIn(reason, said)
        self.assertFalse((self.tree / "build").exists())

    def test_needs_only_the_packages_of_the_libraries(self):
        self.stand_in("setup", "exit 1")
        self.assertEqual(self.install(), (1, ""))
        self.stand_in("setup", '[ "$1" = libraries ]')
        status, said = self.install()
        self.assertEqual(status, 0, said)
        self.assertIn("going on without these packages", said)


class InAProject(unittest.TestCase):
    """Coracle with add_subdirectory(), in a project whose program links only Coracle::net."""

    def configure(self, *settings):
        project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (project / "main.cc").touch()
        (project / "compile_time.cmake").touch()  # Coracle has a module of this name
        (project / "CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 3.25)
            project(Own CXX)
            list(APPEND CMAKE_MODULE_PATH ${{PROJECT_SOURCE_DIR}})
            add_subdirectory("{ROOT}" coracle ${{EXCLUDED}})
            target_compile_options(coracle_flags PRIVATE -fno-plt ${{LEVEL}})
            target_include_directories(coracle_flags PRIVATE /own)
            target_compile_definitions(coracle_flags PRIVATE OWN)
            add_executable(own main.cc)
            target_link_libraries(own PRIVATE Coracle::net)""", encoding="utf-8")
        self.build = project / "build"
        status, said = run("cmake", "-GNinja", "-S", project, "-B", self.build,
                           "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "-DCMAKE_BUILD_TYPE=Release",
                           *(f"-D{setting}" for setting in settings), CXXFLAGS="")
        self.assertEqual(status, 0, said)
        return run("ninja", "-C", self.build, "-t", "commands", "all")[1]

    def test_compiles_only_what_is_linked_and_leaves_the_options_of_the_project_alone(self):
        commands = self.configure()
        self.assertEqual(set(TARGET.findall(commands)), {
            "own", "coracle_runtime", "coracle_net", "coracle_runtime_sim", "coracle_net_sim"})
        levels = levels_of_optimization(self.build)
        self.assertEqual((levels["own"], levels["coracle_net"]), ("-O3", "-O2"))
        self.assertNotRegex(commands, r"cmake_pch|-fuse-ld|-fPIC.* -o \S*own\.dir")

    def test_compiles_all_that_it_installs_with_the_chosen_optimization(self):
        commands = self.configure("CORACLE_INSTALL=ON", "CMAKE_CXX_FLAGS_RELEASE=-O0")
        self.assertIn("libcoracle_service.a", commands)
        self.assertEqual(set(levels_of_optimization(self.build).values()), {"-O0"})

    def test_leaves_out_what_the_project_has_excluded(self):
        commands = self.configure("CORACLE_INSTALL=ON", "EXCLUDED=EXCLUDE_FROM_ALL")
        self.assertNotIn("libcoracle_raft.a", commands)

    def test_options_for_a_library_reach_its_cold_sources(self):
        commands = self.configure("CORACLE_INSTALL=ON", "LEVEL=-Og")
        cold = [line for line in commands.splitlines()
                if TARGET.findall(line) == ["coracle_flags_cold"]]
        self.assertRegex(cold[0], r" -DOWN .*-I/own .* -O1 .* -fno-plt -Og ")


class Configuration(unittest.TestCase):
    def configure(self, *settings):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        return run("cmake", "-GNinja", "-S", ROOT, "-B", self.build, *(f"-D{s}" for s in settings))

    def test_names_all_that_the_libraries_need(self):
        status, said = self.configure("CMAKE_DISABLE_FIND_PACKAGE_spdlog=ON",
                                      "MSGPACK_INCLUDE_DIR=OFF")
        self.assertEqual(status, 1)
        self.assertRegex(said, r"spdlog 1.10 .*\s+msgpack-cxx ")

    def test_only_cold_sources_are_optimized_less_and_none_is_unoptimized(self):
        status, said = self.configure("CMAKE_BUILD_TYPE=Release", "CORACLE_TESTS=OFF")
        self.assertEqual(status, 0, said)
        levels = levels_of_optimization(self.build)
        self.assertEqual(set(levels.values()), {"-O1", "-O2"})
        for target, level in levels.items():
            self.assertEqual(level == "-O1", target.endswith("_cold"), target)

    def test_every_target_has_our_warnings_where_they_are_errors(self):
        status, said = self.configure("CORACLE_WERROR=ON", "CORACLE_TESTS=OFF", "CORACLE_BENCH=OFF")
        self.assertEqual(status, 0, said)
        for unit in json.loads((self.build / "compile_commands.json").read_text(encoding="utf-8")):
            if "/coracle_" in unit["file"]:
                self.assertRegex(unit["command"], " -Wall .* -Wconversion .* -Werror ")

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
