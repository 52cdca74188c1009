"""Real servers whose services have bugs, and what docs/operate/bugs.md says to do.

usage: bugs_test.py CORACLE JOBS JOBS_2 BUGGY_SHOP SQLITE_DOCUMENTS [TEST...]
"""
import contextlib
import ctypes
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import unittest
import unittest.mock
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import PATIENCE  # noqa: E402
from services import UNANSWERED, DocumentsCluster, ServiceCluster  # noqa: E402


def with_bug(bug):
    return unittest.mock.patch.dict(os.environ, BUG=bug)


class WithServers(unittest.TestCase):
    def begin(self, *bugs, program=None, kind=ServiceCluster):
        warnings.simplefilter("ignore", ResourceWarning)
        self.program, self.ids = program or SHOP, range(1, len(bugs) + 1)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(kind(self.program, self.folder, self.ids))
        self.servers = ["--servers", ",".join(map(self.cluster.address, self.ids))]
        for server, bug in zip(self.ids, bugs):
            with with_bug(bug):
                self.cluster.start(server)
        for server in self.ids:
            self.cluster.await_answer(server, *self.cluster.read_call)
        return self.cluster

    def until(self, holds):
        return self.cluster.until(holds)

    def log(self):
        return "".join(self.cluster.log_of(server).read_text("utf-8") for server in self.ids)

    def logged(self, pattern):
        return self.until(lambda: re.search(pattern, self.log()))

    def command(self, *arguments, status=0):
        ended = subprocess.run([self.program, *map(str, arguments)], text=True,
                               capture_output=True, timeout=2 * PATIENCE)
        self.assertEqual(ended.returncode, status, ended.stdout + ended.stderr)
        return ended.stdout + (ended.stderr if status else "")

    def lines(self, command, *arguments, server=1):
        said = self.command(command, self.folder / str(server), *arguments)
        return [json.loads(line) for line in said.splitlines()]

    def post(self, path, key=None, **body):
        return self.cluster.ask(["route", path, body, key or os.urandom(8).hex()])

    def provoke(self, path, item, key=""):
        with contextlib.suppress(*UNANSWERED), unittest.mock.patch("services.PATIENCE", 1):
            self.cluster.route(self.cluster.leader(), path, {"item": item}, key)

    def verify(self, status=0):
        return self.command("verify", *self.servers, status=status)


class Crashes(WithServers):
    def test_are_named_and_end_the_process_as_before(self):
        for bug, item, status in (("", "abort", -signal.SIGABRT), ("own", "abort", 6),
                                  ("", "recursion", -signal.SIGSEGV), ("", "exit", 5),
                                  ("thread", "recursion", -signal.SIGSEGV)):
            for path, named in (("/sell", r"apply entry=\d+ command=sell"),
                                ("/report", "long_read query=report"),
                                ("/total", r"query after_entry=\d+ query=total")):
                with self.subTest(bug=bug, item=item, path=path), self.begin(bug):
                    self.provoke(path, item)
                    self.assertEqual(self.cluster.processes[1].wait(PATIENCE), status)
                    self.logged(rf"\dZ error node=1 event=state_machine_crashed call={named} ")

    def test_for_lack_of_memory_are_named(self):
        self.begin("")
        self.provoke("/sell", "memory")
        self.logged(r"entry=\d+ command=sell")

    def test_elsewhere_blame_no_command(self):
        process = self.begin("").processes[1]
        self.post("/total")
        process.send_signal(signal.SIGABRT)
        self.assertEqual(process.wait(PATIENCE), -signal.SIGABRT)
        self.assertNotIn("state_machine_crashed", self.log())

    def keep_open(self, process):
        """Its descriptors stay open after its death, as they do while its core is dumped."""
        pidfd_getfd = 438
        handle = os.pidfd_open(process.pid)
        copies = [ctypes.CDLL(None).syscall(pidfd_getfd, handle, int(number), 0)
                  for number in os.listdir(f"/proc/{process.pid}/fd")]
        for descriptor in {handle, *copies} - {-1}:
            self.addCleanup(os.close, descriptor)
        if max(copies) < 0:
            self.skipTest("no right to take a child's descriptors")

    def test_end_connections_and_ports_before_the_kernel_does(self):
        leader = self.begin("").leader()
        client = self.enterContext(
            socket.create_connection(("127.0.0.1", self.cluster.api[leader]), PATIENCE))
        client.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n")
        client.recv(1)
        self.keep_open(self.cluster.processes[leader])
        self.cluster.processes[leader].send_signal(signal.SIGABRT)
        self.assertEqual(self.cluster.processes[leader].wait(PATIENCE), -signal.SIGABRT)
        self.assertIn(b"\r\n\r\n", client.makefile("rb").read())  # up to its end
        for ports in (self.cluster.ports, self.cluster.api):
            with self.assertRaises(ConnectionRefusedError):
                socket.create_connection(("127.0.0.1", ports[leader]))

    def restart_with(self, *prefix, **options):
        self.cluster.processes[1] = subprocess.Popen(
            [*prefix, self.program, *self.cluster.arguments(1)], stderr=subprocess.DEVNULL,
            **options)
        self.cluster.await_answer(1, *self.cluster.read_call)
        return self.cluster.processes[1]

    def test_leave_a_port_of_the_service_manager_open(self):
        self.begin("").kill(1)
        with socket.create_server(("127.0.0.1", self.cluster.pages[1])) as port:
            process = self.restart_with("sh", "-c", 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3<&0',
                                        "sh", stdin=port)
            process.send_signal(signal.SIGABRT)
            self.assertEqual(process.wait(PATIENCE), -signal.SIGABRT)
            self.assertTrue(port.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN))

    def test_of_a_slow_thread_are_not_hidden_by_an_exit(self):
        slowly = ["strace", "-D", "-f", "-o", os.devnull, "-e", "trace=shutdown",
                  "-e", "inject=shutdown:delay_exit=200000"]
        if subprocess.run([*slowly, "true"]).returncode != 0:
            self.skipTest("no right to trace")
        self.begin("").kill(1)
        process = self.restart_with(*slowly)
        self.provoke("/total", "aside")
        self.assertEqual(process.wait(PATIENCE), -signal.SIGABRT)

    def test_shut_nothing_down_if_a_handler_of_the_service_may_recover(self):
        process = self.begin("own").processes[1]
        self.keep_open(process)
        process.send_signal(signal.SIGABRT)
        self.assertEqual(process.wait(PATIENCE), 6)
        socket.create_connection(("127.0.0.1", self.cluster.ports[1])).close()

    def test_of_all_servers_are_cured_as_the_manual_says(self):
        self.begin("", "", "")
        for _ in range(20):
            self.post("/sell", item="tea", cents=1)
        self.until(lambda: "crashed" in self.log() or self.provoke("/sell", "abort", "poison"))
        entry = self.logged(r"state_machine_crashed call=apply entry=(\d+)")[1]
        self.cluster.kill(*self.ids)
        ends = {}
        for server in self.ids:
            old = (self.folder / str(server)).rename(self.folder / f"{server}.old")
            found = re.search(r"\.\.(\d+) last_term=(\d+)", self.command("log", old))
            ends[int(found[2]), int(found[1])] = old
        old = ends[max(ends)]
        self.assertIn(f"entry={entry} command=sell",
                      self.command("replay", old, status=-signal.SIGABRT))
        self.command("replay", old, "--skip", entry)
        restore = ["restore", old.with_suffix(""), "--from", old, "--skip"]
        self.assertIn("only entries 1 to ", self.command(*restore, 9999, status=1))
        self.assertIn(f"The command of entry {entry} is lost", self.command(*restore, entry))
        self.cluster.start(*self.ids)
        status, refusal = self.post("/sell", "poison", item="abort")
        self.assertEqual((status, refusal["error"]), (422, "skipped"))
        self.assertEqual(self.post("/sell", item="tea", cents=1), [200, 21])
        self.until(lambda: self.command("members", *self.servers).count("voter") == 3)
        self.verify()

    def test_are_skipped_whichever_attempt_is_named_as_in_the_rehearsal(self):
        self.begin("")
        for key, item in (("a", "tea"), ("oops", "cake"), ("b", "tea"), ("oops", "cake")):
            self.post("/sell", key, item=item, cents=1)
        self.cluster.stop(1)
        attempts = [line["index"] for line in self.lines("log", "--commands")
                    if line.get("request", {}).get("item") == "cake"]
        self.assertEqual(len(attempts), 2)
        for named, other in (attempts, reversed(attempts)):
            said = self.command("restore", self.folder / f"new{named}", "--from", self.folder / "1",
                                "--skip", named)
            self.assertIn(f"Entry {other} is another attempt", said)
            restored = self.lines("replay", "--state", server=f"new{named}")
            self.assertEqual(restored, self.lines("replay", "--state", "--skip", named))
            self.assertNotIn("cake", str(restored))
            self.assertNotEqual(restored, self.lines("replay", "--state"))

    def test_hangs_are_named_and_end_by_force_but_a_stopped_process_does_not_hang(self):
        stopped = self.begin("")
        self.provoke("/sell", "stop")
        reading = self.begin("")
        self.provoke("/report", "hang")
        self.assertEqual(self.post("/sell", item="tea", cents=1), [200, 1])
        reading.processes[1].terminate()
        hung = []
        for bug in ("", "thread"):
            for path in ("/sell", "/total"):
                hung.append((self.begin(bug), path[1:]))
                self.provoke(path, "hang")
        for self.cluster, name in hung:
            self.logged(rf"event=state_machine_hangs call=\w+ \w+=\d+ \w+={name} ")
            self.cluster.processes[1].terminate()
        self.cluster = reading
        self.logged("event=long_read_is_slow query=report ")
        for self.cluster, name in (*hung, (reading, "report")):
            self.assertEqual(self.cluster.processes[1].wait(PATIENCE), 70)
            self.logged(rf"event=exits_by_force .*={name} for=\d\ds")
        self.cluster = stopped
        stopped.processes[1].send_signal(signal.SIGCONT)
        stopped.stop(1)
        self.assertNotIn("hangs", self.log())


class Replays(WithServers):
    def test_answer_questions_and_change_nothing(self):
        self.begin("")
        self.post("/sell", "first", item="tea", cents=5)
        self.post("/sell", item='"\n', cents=7)
        self.command("backup", self.folder / "backup", *self.servers)
        self.post("/sell", item="throw")
        self.post("/remind", item="tea")
        self.until(lambda: self.post("/total", item="tea")[1] == 6)
        sales = [each for each in self.lines("log", "--commands") if each.get("command") == "sell"]
        self.assertEqual([each["request"]["item"] for each in sales], ["tea", '"\n', "throw"])
        self.assertEqual(sales[0]["key"], "first")
        self.assertRegex(sales[0]["time"], r"^2\d{3}-.*Z$")
        self.cluster.kill(1)

        def files():
            return {each: each.stat().st_mtime_ns for each in self.folder.rglob("*")}
        before = files()
        query = ["--query", "total", "--request", '{"item":"tea"}']
        self.assertEqual(self.lines("replay", *query), [6])
        self.assertEqual([(each.get("timer"), each["answer"])
                          for each in self.lines("replay", *query, "--changes")],
                         [(None, 0), (None, 5), ("reminder", 6)])
        self.assertEqual(self.lines("replay", "--state", "--until", sales[0]["index"]),
                         [{"totals": {"tea": 5}, "hidden": 0}])
        thrown, _, timer = self.lines("replay", "--replies", "--from", sales[2]["index"])
        self.assertEqual(thrown["refused"]["error"], "internal_error")
        self.assertEqual((timer["reply"], timer["events"]), (6, [{"key": "tea", "value": 1}]))
        self.assertEqual(self.lines("replay", *query, "--skip", timer["index"]), [5])
        self.program = JOBS
        self.assertIn('is for the state machine "shop"',
                      self.command("replay", self.folder / "1", status=1))
        self.assertEqual(files(), before)

    def test_show_the_store(self):
        self.begin("", program=CORACLE)
        self.command("set", "k", "1", *self.servers)
        self.assertEqual([(each["command"], each["reply"]["done"])
                          for each in self.lines("replay", "--replies")], [("k=1", True)])
        self.assertEqual(self.lines("replay", "--state"), [["k", "1"]])
        for value in (b"\xfe", b"\x80"):
            self.command("set", "k", os.fsdecode(value), *self.servers)
        query = ["--query", "get", "--request", '{"key":"k"}']
        self.assertEqual(len(self.lines("replay", *query, "--changes")), 4)

    def test_read_a_copy_whose_files_are_from_different_terms(self):
        self.begin("")
        older = (self.folder / "1/hard_state").read_bytes()
        self.cluster.kill(1)
        self.cluster.start(1)
        self.post("/sell", cents=3)
        self.cluster.kill(1)
        (self.folder / "1/hard_state").write_bytes(older)
        self.command("log", self.folder / "1", status=1)
        self.assertEqual(self.lines("replay", "--query", "total"), [3])

    def test_go_on_when_the_server_has_deleted_a_file_meanwhile(self):
        self.begin("")
        self.post("/sell", cents=3)
        last = int(self.command("backup", self.folder / "backup", *self.servers).split()[-1])
        self.cluster.kill(1)
        directory = self.folder / "1"
        for files, first in (("snapshots/*.snapshot", last + 1), ("log/*.log", 1)):
            file = min(directory.glob(files))
            with with_bug(f"delete {file}"):
                self.assertEqual(self.lines("replay", "--from", first, "--query", "total"), [3])
            self.assertFalse(file.exists())

    def test_check_the_query_before_they_read_the_directory(self):
        self.program = SHOP
        with tempfile.TemporaryDirectory() as empty:
            self.assertIn("is a command",
                          self.command("replay", empty, "--query", "sell", status=105))
            for said, *flags in (("--query: there is no", "--query", "none"),
                                 ("--request: unknown", "--query", "total", "--request", '{"a":1}'),
                                 ("--request: it needs --query", "--request", '{"item":"a"}')):
                self.assertIn(said, self.command("replay", empty, *flags, status=105))

    def test_restore_fails_if_its_program_cannot_serve_the_data(self):
        self.begin("", program=JOBS_2)
        self.command("backup", self.folder / "backup", *self.servers)
        for program, error in ((JOBS_2, None), (CORACLE, None), (JOBS, "cannot serve .* 2"),
                               (SHOP, "cannot serve")):
            name = "new-" + os.path.basename(program)
            ended = subprocess.run(
                [program, "restore", self.folder / name, "--id", "1", "--from",
                 self.folder / "backup"], text=True, capture_output=True)
            self.assertEqual(ended.returncode, 1 if error else 0)
            self.assertRegex(ended.stderr, error or r"\A\Z")
            self.assertEqual(len(list(self.folder.glob(name + "*"))), 0 if error else 1)
            shutil.rmtree(self.folder / name, ignore_errors=True)

    def test_backup_fails_for_the_cluster_of_another_service(self):
        self.begin("", program=JOBS)
        for program, error in ((SHOP, 'another service, "jobs"'), (JOBS_2, None), (CORACLE, None)):
            ended = subprocess.run([program, "backup", self.folder / "backup", *self.servers],
                                   text=True, capture_output=True)
            self.assertEqual(ended.returncode, 1 if error else 0)
            self.assertRegex(ended.stderr, error or r"\A\Z")
            self.assertEqual(len(list(self.folder.glob("backup*"))), 0 if error else 1)

    def test_give_way_to_commands_of_the_service(self):
        self.program = SHOP
        with with_bug("own"):
            for name in ("replay", "verify", "elections", "measure"):
                self.command(name, status=7)
            self.assertIn("--servers", self.command("coracle-verify", "--help"))
            self.assertIn("2 passed, 0 failed",
                          self.command("coracle-simulate", "--seeds", "2", "--time", "2s"))


class OwnNames(WithServers):
    def test_flags_and_signal_handlers_of_the_service_win(self):
        with unittest.mock.patch.dict(os.environ, CORACLE_SETTING_CONFIG_FILE="none",
                                      CORACLE_SETTING_LOG_FORMAT="xml"):
            process = self.begin("own").processes[1]
        process.send_signal(signal.SIGUSR1)
        self.assertEqual(process.wait(PATIENCE), 8)

    def test_the_flags_of_the_framework_then_have_a_prefix(self):
        with unittest.mock.patch.dict(os.environ, CORACLE_SETTING_CORACLE_LOG_FORMAT="json"):
            self.begin("own")
        self.logged('"event":"became_leader"')

    def test_the_demo_gives_its_servers_the_flags_of_the_framework(self):
        with with_bug("own"):
            ended = subprocess.run([SHOP, "demo", "--nodes", "1", "--no-browser"], text=True,
                                   input="wait-leader 60s\nquit\n", capture_output=True)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertRegex(ended.stdout, "leader=1")


class Differences(WithServers):
    def sell_and_expect(self, cents, upgrade=lambda: None):
        for each in (5, 100, 200):
            self.post("/sell", item="tea", cents=each)
        upgrade()
        entry = self.logged(r"error .*node=3 .*event=results_differ peer=\d entry=(\d+) ")[1]
        self.assertEqual(self.lines("log", "--from", entry, server=3)[0]["request"]["cents"], cents)
        self.assertIn(f"results=differ entry={entry}\n", self.command("status", *self.servers))
        self.assertGreater(self.cluster.metric(3, "coracle_raft_differing_replicas"), [0])
        self.assertEqual(self.cluster.running(), [1, 2, 3])

    def test_in_a_result_a_timer_and_an_event(self):
        for bug, cents in (("fee", 100), ("timer", 5), ("event", 5)):
            with self.subTest(bug), self.begin("", "", bug):
                self.sell_and_expect(cents)

    def test_in_an_upgrade_without_a_version(self):
        def upgrade():
            self.cluster.stop(3)
            with with_bug("fee"):
                self.cluster.start(3)
        self.begin("", "", "")
        self.sell_and_expect(100, upgrade)

    def test_in_a_hidden_field_but_not_in_the_text_of_an_exception(self):
        self.begin("", "", "hidden")
        self.assertEqual(self.post("/sell", item="throw")[0], 500)
        self.cluster.ask(["route", "/total", {"item": "throw"}], 2)
        self.assertEqual(sum(self.cluster.metric(2, "coracle_service_exceptions_total")), 2)
        self.assertIn("states=same", self.verify())
        self.post("/sell", item="tea")
        self.assertIn("states=differ", self.verify(3))
        self.logged("node=3 .*event=states_differ")
        self.assertNotIn("results_differ", self.log())
        said = self.command("backup", self.folder / "backup", "--server", self.cluster.address(3))
        last = int(said.split()[-1])
        [state] = self.lines("replay", "--state", "--from", last + 1, "--until", last, server=3)
        self.assertEqual(state["hidden"], 1)

    def test_in_a_database(self):
        self.begin("", "", "", program=DOCUMENTS, kind=DocumentsCluster)
        self.program = CORACLE
        session = self.cluster.ask(["rpc", "coracle.open_session", 10**12])
        self.cluster.ask(["rpc", "put", "a", "text", 0, [session, 1, 1]])
        self.verify()
        with contextlib.closing(sqlite3.connect(self.folder / "2/documents.db")) as database:
            database.executescript("UPDATE documents SET body = 'by hand'")
        self.verify(3)

    def test_are_not_seen_in_an_upgrade_with_a_new_field_and_a_trial_period(self):
        def replace(server, program, *flags):
            self.command("backup", self.folder / "backup", "--server", self.cluster.address(server))
            self.cluster.stop(server)
            self.cluster.start(server, program=program, flags=flags)
            self.cluster.await_answer(server, *self.cluster.read_call)
            self.assertEqual(self.post("/submit", id=os.urandom(4).hex())[0], 200)
            self.command("call", "take", *self.servers)

        self.begin("", "", "", program=JOBS)
        pinned = [JOBS_2, "--keep-behaviour", "1"]
        for program in (pinned, [JOBS], pinned):
            for server in self.ids:
                replace(server, *program)
                self.verify(0 if server == 3 else 2)
        self.until(lambda: "--keep-behaviour" in self.command("status", *self.servers))
        for server in self.ids:
            replace(server, JOBS_2)
        self.logged("changed_release release=5 behaviour=2")
        self.assertEqual(self.post("/submit", id="last")[1]["priority"], 0)
        self.verify()
        self.until(lambda: self.command("status", *self.servers).count("results=same") == 2)
        self.assertNotIn("_differ", self.log())

    def test_a_restored_server_knows_its_version_before_the_others_start(self):
        self.begin("", "", "", program=JOBS_2)
        self.command("call", "submit", '{"id": "a"}', *self.servers)
        backup = self.folder / "backup"
        self.command("backup", backup, *self.servers)
        for server in self.ids:
            self.cluster.stop(server)
        (self.folder / "1").rename(self.folder / "old")
        self.assertIn("restore it first", self.command("replay", backup, status=105))
        self.command("restore", self.folder / "1", "--from", backup, "--id", 1)
        self.cluster.start(1, program=JOBS_2, flags=["--keep-behaviour", "1"])
        self.logged("keeps_no_behaviour behaviour=2")
        (self.folder / "2").rename(self.folder / "old2")
        self.cluster.start(2, program=JOBS_2, flags=["--keep-release", "3"])
        self.cluster.await_answer(2, self.cluster.status_method)
        self.assertNotIn("keeps_no_release", self.log())


if __name__ == "__main__":
    if len(sys.argv) < 6:
        sys.exit(__doc__)
    CORACLE, JOBS, JOBS_2, SHOP, DOCUMENTS = (os.path.abspath(sys.argv.pop(1)) for _ in range(5))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    unittest.main()
