"""How .ci/run, .ci/release and tests/long choose and count their steps, in a tree of stand-ins."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class InTree(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in (".ci/run", ".ci/release", "tests/long", "tests/steps.sh"):
            (self.tree / name).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / name, self.tree / name)
        self.stand_in("cmake/setup", "")
        self.stand_in("tests/mutants/run", 'echo "0 passed, 0 failed"')
        self.stand_in("tests/clients/check", "")
        self.stand_in("bin/git", "")
        self.stand_in("bin/xargs", "")  # starts the linters
        self.stand_in("tests/run", 'echo "tests/run $*"; echo "7 passed, 0 failed"')

    def stand_in(self, name, script):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        path.chmod(0o755)

    def run_in_tree(self, *command):
        done = subprocess.run(
            ["bash", *command], cwd=self.tree, encoding="utf-8", check=False,
            start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env=os.environ | {"PATH": f"{self.tree}/bin:{os.environ['PATH']}",
                              "TMPDIR": str(self.tree)})
        return done.returncode, done.stdout.splitlines()

    def parts(self):
        return [line.split()[0] for line in self.run_in_tree(ROOT / "tests/long", "--help")[1]
                if line.startswith("  ") and line[2] != " "]


class Steps(InTree):
    def test_ci_builds_nothing_after_a_linter_has_failed(self):
        self.stand_in("bin/xargs", "exit 1")
        status, lines = self.run_in_tree(".ci/run")
        self.assertEqual((status, lines[-1]), (1, "1 passed, 2 failed"))
        self.assertNotIn("tests/run", "\n".join(lines))

    def test_ci_builds_nothing_if_a_mutant_does_not_apply(self):
        self.stand_in("tests/mutants/run", 'echo "4 passed, 1 failed"; exit 1')
        status, lines = self.run_in_tree(".ci/run")
        self.assertEqual((status, lines[-1]), (1, "7 passed, 1 failed"))

    def test_the_last_lines_name_the_failed_tests(self):
        self.stand_in("tests/run", r"printf 'The following tests FAILED:\n\t 26 - a:b (Failed)\n'")
        self.assertEqual(self.run_in_tree(".ci/run")[1][-3], "release: failed: 26 - a:b (Failed)")

    def test_ci_stops_after_the_quick_tests_have_failed(self):
        self.stand_in("tests/run", 'echo "5 passed, 3 failed"; exit 1')
        status, lines = self.run_in_tree(".ci/run")
        self.assertEqual((status, lines[-1]), (1, "8 passed, 3 failed"))
        self.assertNotIn("tests/long", "\n".join(lines))

    def test_a_step_fails_by_its_status_or_without_counts(self):
        for step, expected in (("echo '2 passed, 0 failed'", (0, "2 passed, 0 failed")),
                               ("echo '2 passed, 0 failed'; false", (1, "2 passed, 1 failed")),
                               ("echo '2 passed, 3 failed'", (1, "2 passed, 3 failed")),
                               ("true", (1, "0 passed, 1 failed"))):
            with self.subTest(step):
                status, lines = self.run_in_tree(
                    "-c", '. tests/steps.sh; step a sh -c "$0"; finish', step)
                self.assertEqual((status, lines[-1]), expected)

    def test_long_tells_parts_from_filters(self):
        for words, expected in (("", "--long"), ("Kill", "--long Kill"),
                                ("guides deploy", "--part guides,deploy"),
                                ("--preset asan slow Kill", "--part slow --preset asan Kill")):
            with self.subTest(words):
                self.assertEqual(self.run_in_tree("tests/long", *words.split())[1][0],
                                 f"tests/run {expected}")

    def test_long_ignores_no_part(self):
        for words in ("guides seeds", "includes guides"):
            self.assertEqual(self.run_in_tree("tests/long", *words.split())[0], 2, words)

    def test_no_check_learns_of_the_cluster_of_the_user(self):
        for name in ("cmake/setup", "cmake/build"):
            self.stand_in(name, 'echo "sees [$CORACLE_SERVERS$CORACLE_TLS]"; exit 1')
        (self.tree / "bench").mkdir()
        for command in ("tests/run", "tests/long", ".ci/run", "bench/run micro"):
            with self.subTest(command):
                script = command.split()[0]
                shutil.copy(ROOT / script, self.tree / script)
                lines = self.run_in_tree("-c", f"CORACLE_SERVERS=a:1 CORACLE_TLS=b {command}")[1]
                self.assertEqual(lines[0], "sees []")

    def test_each_label_of_slow_tests_is_a_part(self):
        files = [*ROOT.glob("tests/**/CMakeLists.txt"), *ROOT.glob("tests/**/*.cmake")]
        labels = {name for file in files for name in re.findall(r"long:(\w+)", file.read_text())}
        self.assertIn("guides", labels)
        self.assertLessEqual(labels, set(self.parts()))


class Release(InTree):
    AFTER_FUZZ = [f"seeds --first {first} --count 2500 --folder build/checks/seeds-{first}"
                  for first in range(1, 10_001, 2500)] + [
        "seeds jobs --count 1000 --folder build/checks/seeds-jobs", "mutants --quick"]

    def setUp(self):
        super().setUp()
        (self.tree / "bin/git").unlink()
        self.stand_in("bin/cmake", "exit 1")
        self.stand_in("tests/releases/lookup", "echo 0.1.0 a; echo 0.2.0 b")
        (self.tree / ".gitignore").write_text("/build\n/calls\n/tmp.*\n")
        self.ci_run = (self.tree / ".ci/run").read_text(encoding="utf-8")
        self.stand_in(".ci/run", 'echo ci >>calls; echo "2 passed, 0 failed"')
        self.git("init")
        self.in_fuzz("true")

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words],
                       cwd=self.tree, check=True, capture_output=True,
                       env={"PATH": os.environ["PATH"]})

    def commit(self, name, script):
        self.stand_in(name, script)
        self.git("add", "--all")
        self.git("commit", "--message", name)

    def in_fuzz(self, script):
        self.commit("tests/long", f'echo "$*" >>calls; [ $1 != fuzz ] || {script}\n'
                                  'echo "2 passed, 0 failed"')

    def calls_of(self, *command):
        (self.tree / "calls").write_text("")
        self.status, self.lines = self.run_in_tree(*command)
        return (self.tree / "calls").read_text().splitlines()

    def test_each_part_is_run_by_the_command_that_contributing_names(self):
        runs = {call.split()[0]: ".ci/release" for call in self.calls_of(".ci/release")}
        del runs["ci"]
        (self.tree / ".ci/run").write_text(self.ci_run, encoding="utf-8")
        self.stand_in("bin/git", "")  # lists the files for the linters
        runs |= dict.fromkeys(" ".join(self.calls_of(".ci/run")).split(), ".ci/run")
        self.assertCountEqual(runs, self.parts())
        page = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8")
        self.assertEqual(dict(re.findall(r"^\| `(\w+)` \| `(\.ci/\w+)` \|", page, re.M)), runs)

    def test_shortens_nothing(self):
        with_words = [call for call in self.calls_of(".ci/release") if " " in call]
        self.assertEqual(with_words, ["upgrade 0.3"] + [
            f"compilers {name}" for name in ("clang", "bookworm", "trixie", "forky")
        ] + self.AFTER_FUZZ)

    def test_continues_after_an_interruption(self):
        for name in ("INT", "TERM", "KILL"):
            with self.subTest(name):
                self.commit("a.cc", name)
                self.in_fuzz(f"kill -{name} 0")
                before = self.calls_of(".ci/release")
                self.assertEqual(before[-1], "fuzz")
                self.assertNotEqual(self.status, 0)
                self.in_fuzz("true")
                self.assertEqual(self.calls_of(".ci/release"), ["fuzz", *self.AFTER_FUZZ])
                self.assertEqual((self.status, self.lines[-1]),
                                 (0, f"{2 * len(before + self.AFTER_FUZZ)} passed, 0 failed"))

    def test_goes_on_after_a_failure_and_repeats_only_that_step(self):
        self.in_fuzz("exit 1")
        others = len(self.calls_of(".ci/release")) - 1
        self.assertEqual((self.status, self.lines[-2:]),
                         (1, ["failed steps: fuzz", f"{2 * others} passed, 1 failed"]))
        self.assertEqual(self.calls_of(".ci/release"), ["fuzz"])

    def test_a_skipped_test_of_the_browser_has_not_passed(self):
        (self.tree / "build/release").mkdir(parents=True)
        (self.tree / "build/release/tests.log").write_text("page:serve ...***Skipped")
        self.calls_of(".ci/release")
        self.assertIn("failed steps: browser", self.lines[-2])

    def passed_steps(self, *flags):
        self.assertEqual(self.calls_of(".ci/release", "--list", *flags), [])
        return [line.split(":")[0] for line in self.lines if "has passed" in line]

    def test_a_short_run_does_not_count(self):
        self.assertEqual(self.calls_of(".ci/release", "--short", "fuzz"), ["fuzz 3"])
        self.assertEqual((self.passed_steps("--short"), self.passed_steps()), (["fuzz"], []))

    def test_a_result_counts_until_the_product_changes(self):
        self.calls_of(".ci/release", "fuzz")
        for name in ("README.md", "docs/a.md", "bench/a.svg", "tests/a.cc"):
            self.commit(name, "")
        for name in ("raft/a.cc", "raft/lesson.md", "cmake/a", "CMakeLists.txt"):
            self.assertEqual(self.passed_steps(), ["fuzz"])
            self.commit(name, "")
            self.assertEqual(self.passed_steps(), [], name)
            self.calls_of(".ci/release", "fuzz")

    def record(self):
        rows = (self.tree / ".ci/passed.tsv").read_text(encoding="utf-8").splitlines()[1:]
        return {step: (seen, counts_for) for step, seen, *_, counts_for in map(str.split, rows)}

    def test_a_small_fix_repeats_only_ci_and_the_named_steps(self):
        steps = len(self.calls_of(".ci/release"))
        before, _ = self.record()["slow"]
        self.commit("raft/a.cc", "fixed")
        self.assertEqual(self.calls_of(".ci/release", "--after-fix", "fuzz"), ["ci", "fuzz"])
        self.assertEqual((self.status, self.lines[-1]), (0, f"{2 * steps} passed, 0 failed"))
        after, _ = self.record()["fuzz"]
        self.assertNotEqual(after, before)
        self.assertEqual((self.record()["slow"], self.record()["ci"]),
                         ((before, after), (after, after)))
        self.commit("raft/a.cc", "changed again")
        self.assertEqual(self.passed_steps(), [])

    def test_a_step_that_has_failed_since_is_not_carried_over(self):
        self.calls_of(".ci/release")
        self.commit("raft/a.cc", "broken")
        self.in_fuzz("exit 1")
        self.calls_of(".ci/release")
        self.assertEqual(self.calls_of(".ci/release", "--after-fix"), ["ci", "fuzz"])
        self.assertEqual(self.status, 1)

    def test_small_fixes_add_up_to_a_large_change(self):
        steps = len(self.calls_of(".ci/release"))
        for name, repeated in (("raft/a.cc", 1), ("raft/b.cc", steps)):
            self.commit(name, "line\n" * 200)
            self.assertEqual(len(self.calls_of(".ci/release", "--after-fix")), repeated)

    def test_a_step_that_was_named_after_a_fix_is_left_until_it_passes(self):
        self.calls_of(".ci/release")
        self.commit("raft/a.cc", "fixed")
        self.in_fuzz("kill -KILL 0")
        self.calls_of(".ci/release", "--after-fix", "fuzz", "mutants")
        self.in_fuzz("true")
        self.assertEqual(self.calls_of(".ci/release"), ["fuzz", "mutants --quick"])

    def test_results_count_in_another_clone(self):
        self.assertEqual(self.calls_of(".ci/release", "fuzz", "slow"), ["slow", "fuzz"])
        self.commit("README.md", "")
        self.git("clone", ".", "build/other")
        self.tree /= "build/other"
        self.assertEqual(self.passed_steps(), ["slow", "fuzz"])

    def test_a_result_of_an_unknown_commit_does_not_count(self):
        (self.tree / ".ci/passed.tsv").write_text("fuzz\t0123456789ab\t2\t1\n")
        self.assertEqual(self.passed_steps(), [])
        self.assertIn("fuzz", self.calls_of(".ci/release", "--after-fix"))

    def test_a_named_step_runs_again_and_loses_its_result_if_it_fails(self):
        self.calls_of(".ci/release", "fuzz", "slow")
        self.in_fuzz("exit 1")
        self.assertEqual((self.calls_of(".ci/release", "fuzz"), self.status), (["fuzz"], 1))
        self.assertEqual(self.passed_steps(), ["slow"])

    def test_named_steps_lose_their_results_before_the_first_runs(self):
        self.calls_of(".ci/release", "mutants")
        self.in_fuzz("kill -KILL 0")
        self.assertEqual(self.passed_steps(), ["mutants"])
        self.assertIn("changed since: tests/long", self.lines[-1])
        self.assertEqual(self.calls_of(".ci/release", "fuzz", "mutants"), ["fuzz"])
        self.assertEqual(self.passed_steps(), [])

    def test_the_results_may_be_committed_while_a_step_runs(self):
        self.in_fuzz("{ git add .ci; git -c user.name=a -c user.email=a commit -m results; }")
        self.calls_of(".ci/release", "slow", "fuzz")
        self.assertEqual(self.passed_steps(), ["slow", "fuzz"])

    def test_refuses_an_unknown_step(self):
        self.assertEqual((self.calls_of(".ci/release", "slow", "fuz"), self.status), ([], 2))

    def test_a_step_does_not_count_if_a_source_has_changed(self):
        self.in_fuzz("touch a.cc")
        self.assertEqual((self.calls_of(".ci/release")[-1], self.status), ("fuzz", 2))
        self.assertEqual((self.calls_of(".ci/release"), self.status), ([], 2))
        (self.tree / "a.cc").unlink()
        self.assertEqual(self.calls_of(".ci/release"), ["fuzz"])


if __name__ == "__main__":
    unittest.main()
