"""The page of results: what it says, and when `bench/run --page` replaces the published page."""
import contextlib
import importlib
import io
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import textwrap
import unittest
from unittest import mock

from bench import findings, machine, record, report, table
from bench.record import Record
from bench.results import Result, Results, Run, Source

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMIT = "0123456789abcdef" * 2 + "01234567"
RUN = Run(Source(COMMIT, is_dirty=False), {"CPU": "Abacus", "cores": "2"}, is_quick=False)
SPEED = ("Speed with 3 beads", "| who |   ns |\n|-----|-----:|\n| it  | 1.50 |")
PAGE, DRAFT = pathlib.Path("docs/benchmarks.md"), pathlib.Path("build/bench/benchmarks.md")

# A benchmark that notes each of its runs, and does what a file in build/ tells it to do.
MEASURE = """
    import os, pathlib, signal, time
    from bench import record, table
    def main():
        name = __name__.split(".")[1]
        with open("build/ran", "a") as file:
            print(name, file=file)
        if os.path.exists(f"build/{name} fails"):
            raise RuntimeError("as told")
        if os.path.exists(f"build/{name} edits"):
            pathlib.Path("new file").touch()
        if os.path.exists(f"build/{name} is interrupted"):
            os.kill(os.getppid(), signal.SIGINT)
            time.sleep(600)
        record.version("peer", "echo", "peer/1.2.3 in /opt")
        record.leave_out("rival", "there is no /opt/rival")
        table.show(f"Speed of {name}", ["ns", "required"], [[1.5, 777]])
    """


def put(path, text=""):
    pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
    pathlib.Path(path).write_text(text, encoding="utf-8")


def result(date="2030-01-02", **parts):
    return Result(date, Record(tables=[SPEED], **parts))


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        put("bench/method.md", "In general.\n")


class Tables(unittest.TestCase):
    def test_only_the_terminal_shows_targets(self):
        with mock.patch.object(record, "current", Record()) as recorded, \
                contextlib.redirect_stdout(io.StringIO()) as printed:
            table.show("Speed", ["who", "required ms", "ms", "target here", "reached"],
                       [["it", 7, 1.5, 8, "no"]], targets="required 9")
        self.assertEqual(recorded.tables,
                         [("Speed", "| who |   ms |\n|-----|-----:|\n| it  | 1.50 |")])
        self.assertIn("Speed (required 9)\n\n| who | required ms |", printed.getvalue())


class Page(InFolder):
    def page(self, results, run=RUN):
        put("bench/a_b/method.md", "Plain.\n")
        put("bench/a_b/method-tls.md", "Encrypted.\n")
        report.write(PAGE, pathlib.Path("bench"), run, results)
        return PAGE.read_text(encoding="utf-8")

    def test_has_the_run_and_then_each_method_with_its_tables(self):
        page = self.page({"a-b": result(versions={"Zed": "2.0", "etcd": "3.4"}),
                          "a-b --tls": result(versions={"etcd": "3.4"}, left_out=["Go"])})
        self.assertEqual(page.rstrip("\n").split("\n\n"), [
            "# Benchmarks",
            "`bench/run` wrote this page from one run of one commit on one machine. "
            "Do not edit it.",
            "## All results", "- [a-b](#a-b)\n- [a-b --tls](#a-b---tls)", "## Machine and versions",
            "| this run | |\n|---|---|\n| commit | `0123456789ab` |\n| date | 2030-01-02 |\n"
            "| CPU | Abacus |\n| cores | 2 |\n| other peers and tools | etcd 3.4, Zed 2.0 |\n"
            "| left out | Go (a-b --tls) |",
            "## Method", "In general.",
            "## a-b", "Command: `bench/run a-b`", "Plain.", "Speed with 3 beads:", SPEED[1],
            "## a-b --tls", "Command: `bench/run a-b --tls`", "Encrypted.",
            "Left out of this run: Go.", "Speed with 3 beads:", SPEED[1]])

    def page_of(self, benchmark: str, headings: list[str], *rows: list[object]) -> str:
        """The page of one table, without the padding of cells."""
        put(report.method_path(benchmark), "*coracle* is `coracle serve`: [a](coracle.cc)")
        recorded = Record(tables=[("Ratio to coracle", table.markdown(headings, rows))])
        return re.sub(" +", " ", self.page({benchmark: Result("2030-01-02", recorded)}))

    def test_begins_with_wins_and_losses(self) -> None:
        first, rest = self.page_of(
            "commit", ["storage", "clients", "in flight", "per second"],
            ["memory", "own", 1, 9000], ["disk", "own", 1, 1000], ["libraft", "own", 1, 2000],
            ["disk", "own", 64, 9000], ["libraft", "own", 64, 3000],
            ["disk", "rpc", 64, 5000], ["etcd", "rpc", 64, 1000]).split("## All results")
        self.assertIn("1,000 per second | libraft: 2,000 per second | 2.0 times **worse**", first)
        self.assertIn("9,000 per second | libraft: 3,000 per second | 3.0 times better", first)
        self.assertNotIn("5,000", first)
        self.assertEqual(re.findall(r"\w+\.svg", first), ["findings_commits.svg"])
        self.assertIn("Coracle: 9,000", pathlib.Path("bench/findings_commits.svg").read_text())
        self.assertIn("| Coracle, disk | own | 1 | 1,000 |\n| libraft |", rest)

    def test_findings_name_the_version_of_the_peer_and_how_its_work_differs(self) -> None:
        headings = ["fault", "servers", "system", "median ms"]
        rows = [["SIGSTOP", 3, "coracle quick", 50], ["SIGSTOP", 3, "etcd 50 ms", 75]]
        put(report.method_path("failover"), "Its method.")
        recorded = Record(tables=[("Pauses", table.markdown(headings, rows))],
                          versions={"etcd": "3.4.23"})
        first = self.page({"failover": Result("2030-01-02", recorded)}).split("## All results")[0]
        self.assertIn("etcd 50 ms (3.4.23): 75", first)
        self.assertIn("- **Failover:** etcd's clients", first)
        self.assertNotIn("libraft", first)

    def test_compares_with_etcd_on_its_own_api_or_names_the_missing_comparison(self) -> None:
        for theirs, text in ((1000, "| etcd (3.5): 1,000 per second | 2.0 times better |"),
                             (0, "no comparison for: puts with etcd's API, 256 clients.")):
            page = self.page_of("etcd", ["operation", "system", "operations/s"],
                                ["lease keep-alive, one client", "coracle", 100],
                                ["lease keep-alive, one client", "etcd (3.5)", 400],
                                ["put, 256 clients", "coracle", 2000],
                                ["put, 256 clients", "etcd (3.5)", theirs])
            self.assertIn(text, page.split("## All results")[0])
            self.assertIn("| etcd (3.5): 400 per second | 4.0 times **worse** |", page)

    def test_compares_the_takeover_of_a_lock_after_one_fault(self) -> None:
        page = self.page_of("lock", ["system", "the holder", "median ms"],
                            ["coracle lock", "is killed, and the leader is killed", 700],
                            ["coracle lock", "is killed", 400], ["etcdctl lock", "is killed", 1200])
        self.assertIn("| 400 ms | etcdctl lock: 1,200 ms | 3.0 times better |", page)

    def test_judges_by_the_paired_ratio(self) -> None:
        headings = ["server", "CPU us/request", "CPU ratio", "ratio p25", "ratio p75"]
        for ours, verdict in (([10.5, 1.2, 1.1, 1.3], "1.2 times **worse** (paired)"),
                              ([8.0, 0.95, 0.9, 0.99], "about equal"),
                              ([8.0, 0.8, 0.7, 1.1], "not clearly different"),
                              ([12.0, 0.8, 0.7, 0.9], "not clearly different")):
            page = self.page_of("http", headings, ["nginx", 10.0, 1.0, 1.0, 1.0],
                                ["coracle", *ours])
            self.assertIn(f"| nginx: 10.0 µs | {verdict} |", page)

    def test_compares_default_with_default_and_tuned_with_tuned(self) -> None:
        for ours, verdict in ((50, "2.0 times better"), (105, "about equal"),
                              (300, "3.0 times **worse**")):
            page = self.page_of("failover",
                                ["state MiB", "system", "servers", "fault", "median ms"],
                                *([1024, system, 3, "kill -9", pause] for system, pause in (
                                    ("coracle huge pages", ours), ("coracle", 250), ("etcd", 1000),
                                    ("etcd 50 ms", 100))))
            self.assertIn("1 GiB](#failover) | 250 ms | etcd: 1,000 ms | 4.0 times better |", page)
            self.assertIn(f"tuned](#failover) | {table.text(float(ours))} ms | etcd 50 ms: 100 ms "
                          f"| {verdict} |", page)
            self.assertEqual(page.count(f"| etcd 50 ms: 100 ms | {verdict} |"), 1)

    def test_names_coracle_and_paired_ratios(self) -> None:
        page = self.page_of("cores", ["server", "CPU ratio"], ["coracle", 1], ["ours", 2])
        for text in ("## Several event loops", "Ratio to Coracle:", "| paired CPU ratio |",
                     "*Coracle* is `coracle serve`: [a](../bench/cores/coracle.cc)",
                     "| Coracle | 1 |\n| Coracle | 2 |"):
            self.assertIn(text, page)

    def test_a_run_over_several_days_names_the_first_and_the_last(self):
        self.assertIn("| date | 2030-01-02 to 2030-01-03 |",
                      self.page({"a-b": result("2030-01-03"), "a-b --tls": result()}))

    def test_says_first_why_it_is_not_a_result(self):
        for reason, run, found in (("--quick", Run(RUN.source, {}, True), result()),
                                   ("uncommitted", Run(Source(COMMIT, True), {}, False), result()),
                                   ("unknown", Run(Source(None, False), {}, False), result()),
                                   ("no figures for a-b", RUN, None)):
            with self.subTest(reason):
                self.assertRegex(self.page({"a-b": found}, run),
                                 rf"^# Benchmarks\n\n\*\*Not a result:\*\* .*{reason}")

    def test_links_start_at_the_page(self):
        put("bench/c/method.md", "[a](model.py) [b](../../docs/x/y.md#z) [c](https://a.b/c)")
        self.assertIn("[a](../bench/c/model.py) [b](x/y.md#z) [c](https://a.b/c)",
                      self.page({"c": result()}))

    def test_pictures_come_from_the_run(self):
        page = self.page({"a-b": result(pictures=[("curve.svg", "A curve", "<svg/>")])})
        self.assertIn("![A curve](../bench/curve.svg)", page)
        self.assertEqual(pathlib.Path("bench/curve.svg").read_text(encoding="utf-8"), "<svg/>")


class Kept(InFolder):
    def test_a_result_belongs_to_its_commit_and_machine(self):
        Results(RUN).keep("echo --tls", Record(left_out=["Go"]))
        self.assertEqual(Results(RUN).find("echo --tls").record.left_out, ["Go"])
        self.assertIsNone(Results(RUN).find("echo"))
        for other in (Run(Source("f" * 40, False), RUN.machine, False),
                      Run(Source(COMMIT, True), RUN.machine, False),
                      Run(RUN.source, RUN.machine | {"cores": "4"}, False),
                      Run(RUN.source, RUN.machine, True)):
            self.assertIsNone(Results(other).find("echo --tls"))

    def test_a_damaged_result_is_missing(self):
        put(Results(RUN).path("echo"), '{"run": ')
        self.assertIsNone(Results(RUN).find("echo"))

    def test_starting_over_sets_results_aside(self):
        results = Results(RUN)
        results.keep("echo", Record())
        results.start_over()
        results.start_over()
        self.assertIsNone(results.find("echo"))
        self.assertTrue(os.path.exists("build/bench/results/0123456789ab.previous/echo.json"))


class Publishing(InFolder):
    """The runner with three made-up benchmarks, in a repository of their own."""

    def setUp(self):
        super().setUp()
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith("GIT_")} | {
            "PYTHONPATH": f"{ROOT}:{os.getcwd()}", "PYTHONDONTWRITEBYTECODE": "1",
            "GIT_CONFIG_GLOBAL": os.devnull}
        for name in "abc":
            put(f"bench/{name}/measure.py", textwrap.dedent(MEASURE))
            put(f"bench/{name}/method.md", f"Method of {name}.\n")
        put(PAGE, "old")
        put(".gitignore", "build/\n")
        self.git("init")
        self.git("add", ".")
        self.git("commit", "-m", "first")

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words],
                       env=self.environment, check=True, capture_output=True)

    def run_all(self, *flags, options=()):
        """Returns the status, and the benchmarks that ran."""
        put("build/ran")
        done = subprocess.run(
            [sys.executable, "-m", "bench.runner", "--all", *flags, *"abc", "--", *options],
            env=self.environment, capture_output=True, text=True, check=False)
        self.printed, self.reported = done.stdout, done.stderr
        self.assertNotIn("Traceback", done.stderr)
        return done.returncode, "".join(pathlib.Path("build/ran").read_text("utf-8").split())

    def test_replaces_the_page(self):
        self.assertEqual(self.run_all("--page"), (0, "abc"))
        page = PAGE.read_text("utf-8")
        self.assertRegex(page, r"(?s)peer 1\.2\.3 \|.*rival \(a\).*Method of c\..*Speed of c")
        self.assertNotRegex(page, "Not a result|required|/opt")
        self.assertEqual(self.printed.splitlines()[-1], "3 passed, 0 failed")

    def test_other_runs_write_only_the_draft(self):
        self.assertEqual(self.run_all(), (0, "abc"))
        self.assertNotIn("Not a result", DRAFT.read_text("utf-8"))
        self.assertEqual(self.run_all(options=["--quick"]), (0, "abc"))
        self.assertIn("Not a result", DRAFT.read_text("utf-8"))
        self.assertEqual(PAGE.read_text("utf-8"), "old")

    def test_refuses_before_it_measures(self):
        self.assertEqual(self.run_all("--page", options=["--quick"]), (2, ""))
        self.assertEqual(self.run_all("--continue"), (2, ""))
        put("new file")
        self.assertEqual(self.run_all("--page"), (2, ""))
        self.assertIn("clean working tree", self.reported)
        os.remove("bench/b/method.md")
        self.assertEqual(self.run_all(), (2, ""))

    def test_continues_after_a_failure_and_a_quick_run(self):
        put("build/b fails")
        self.assertEqual(self.run_all("--page"), (1, "abc"))
        self.assertEqual(PAGE.read_text("utf-8"), "old")
        os.remove("build/b fails")
        self.run_all(options=["--quick"])
        self.assertEqual(self.run_all("--page", "--continue"), (0, "b"))
        self.assertEqual(re.findall(r"Speed of (\w)", PAGE.read_text("utf-8")), list("abc"))

    def test_continues_after_an_interruption(self):
        put("build/b is interrupted")
        self.assertEqual(self.run_all("--page"), (130, "ab"))
        os.remove("build/b is interrupted")
        self.assertEqual(self.run_all("--page", "--continue"), (0, "bc"))

    def test_another_commit_starts_over(self):
        self.run_all()
        self.git("commit", "--allow-empty", "-m", "second")
        self.assertEqual(self.run_all("--page", "--continue"), (0, "abc"))

    def test_an_earlier_result_does_not_hide_a_failure(self):
        self.run_all()
        put("build/b fails")
        self.assertEqual(self.run_all("--page"), (1, "abc"))

    def test_goes_on_without_a_page_when_the_tree_changes(self):
        put("build/b edits")
        self.assertEqual(self.run_all(), (0, "abc"))
        self.assertIn("writes no page", self.reported)

    def test_stops_when_the_tree_changes(self):
        put("build/b edits")
        self.assertEqual(self.run_all("--page"), (1, "ab"))
        self.assertEqual(PAGE.read_text("utf-8"), "old")
        os.remove("build/b edits")
        os.remove("new file")
        self.assertEqual(self.run_all("--page", "--continue"), (0, "bc"))


class Machine(unittest.TestCase):
    def test_is_described_without_its_name_or_paths(self):
        for value in machine.describe().values():
            self.assertNotEqual(value, socket.gethostname())
            self.assertNotRegex(value, r"^$|(^|\s)/|\n")

    def test_a_version_is_only_a_number(self):
        self.assertEqual(machine.version("echo", "go version go1.19.8 linux/amd64"), "1.19.8")
        self.assertEqual(machine.version("sh", "-c", "echo nginx/1.22.1 >&2; exit 1"), "1.22.1")
        self.assertEqual(machine.version("/no/such/program"), "unknown")


class RealBenchmarks(unittest.TestCase):
    def test_each_has_a_method_without_targets(self):
        printed = subprocess.run([ROOT / "bench/run", "--help"], check=True, capture_output=True,
                                 text=True).stdout
        benchmarks = re.findall(r"^  ([a-z][a-z-]*(?: --[a-z]+)?) ", printed, re.MULTILINE)
        self.assertIn("echo --tls", benchmarks)
        self.assertEqual(benchmarks, list(report.HEADINGS))
        self.assertLessEqual({each.benchmark for each in findings.COMPARISONS}, set(benchmarks))
        for benchmark in benchmarks:
            with self.subTest(benchmark):
                self.assertNotRegex((ROOT / report.method_path(benchmark)).read_text("utf-8"),
                                    r"(?im)\b(required|targets?)\b|^#")

    def test_links_from_other_pages_survive_the_next_run(self) -> None:
        anchors = {"findings", "all-results", "machine-and-versions", "method",
                   *map(report.anchor, report.HEADINGS)}
        for page in (*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")):
            for anchor in re.findall(r"benchmarks\.md#([\w-]+)", page.read_text("utf-8")):
                self.assertIn(anchor, anchors, page)

    def test_the_default_run_has_the_best_settings_of_the_peers(self):
        def defaults(name):
            with mock.patch.object(sys, "argv", [name, "--binaries", "", "--out", ""]):
                return importlib.import_module(f"bench.{name}.measure").parse()

        self.assertIn("etcd 50 ms", defaults("failover").systems)
        self.assertIn(16, defaults("rpc").connections)


if __name__ == "__main__":
    unittest.main()
