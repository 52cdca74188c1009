"""`coracle lock`, the exit codes of the store's commands, and locks for threads: real processes.

usage: lock_test.py CORACLE LOCK_THREADS [TEST...]
"""
import contextlib
import fcntl
import os
import pathlib
import pty
import signal
import subprocess
import sys
import tempfile
import termios
import time
import unittest
import warnings

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "releases"))

from cluster import PATIENCE, Cluster  # noqa: E402

NO_ANSWER, TAKEN, LOST, FAILED = 69, 75, 76, 77
NOWHERE = ["--servers", "127.0.0.1:1", "--timeout", "200ms"]
# Holds the file `held` until it and its daemon are gone. Both ignore SIGTERM.
STUBBORN = """exec 9>held; flock 9; trap '' TERM
(setsid sleep 600 >/dev/null &); echo $PPID; exec sleep 600"""
FINDS_IT_FREE = ["flock", "--nonblock", "held", "true"]


class WithCluster(unittest.TestCase):
    flags = []

    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(Cluster(CORACLE, self.folder, [1]))
        self.cluster.start(1, flags=self.flags)
        self.cluster.leader()
        self.environment = {**os.environ, "CORACLE_SERVERS": self.cluster.address(1)}

    def start(self, *words, program=None, **options):
        process = subprocess.Popen(
            [program or CORACLE, *words], env=self.environment, cwd=self.folder, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            start_new_session=True, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def coracle(self, *words, given="", **options):
        process = self.start(*words, **options)
        output, errors = process.communicate(given, timeout=PATIENCE)
        return process.returncode, output, errors

    def holder(self, script, *flags):
        """A `lock` whose command has printed its first line."""
        process = self.start("lock", "x", *flags, "--", "sh", "-c", script)
        process.first_line = process.stdout.readline().strip()
        self.assertTrue(process.first_line)
        return process

    def waiter(self, *command):
        process = self.start("lock", "x", "--", *command)
        self.assertIn("event=lock_waits", process.stderr.readline())
        return process

    def is_held(self):
        with open(self.folder / "held", "w") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                return False
            except BlockingIOError:
                return True


class Command(WithCluster):
    def test_passes_on_streams_arguments_descriptors_and_the_status(self):
        reading, writing = os.pipe()
        script = f'cat; printf "<%s>" "$@" >&2; echo more >/dev/fd/{writing}; exit 3'
        self.assertEqual(self.coracle("lock", "x", "--", "sh", "-c", script, "", "[a,b]", "", "-h",
                                      given="input", pass_fds=[writing]),
                         (3, "input", "<[a,b]><><-h>"))
        self.assertEqual(os.read(reading, 10), b"more\n")
        self.assertEqual(self.coracle("get", "x")[0], 1)

    def test_ends_by_the_signal_that_has_ended_the_command(self):
        self.assertEqual(self.coracle("lock", "x", "--", "sh", "-c", "kill -ABRT $$")[0],
                         -signal.SIGABRT)

    def test_releases_after_a_command_that_cannot_start(self):
        status, _, errors = self.coracle("lock", "x", "--", "no-such-program")
        self.assertEqual(status, 127)
        self.assertIn("no-such-program", errors)
        self.assertEqual(self.coracle("lock", "x", "--no-wait", "--", "/")[0], 126)
        script = self.folder / "saved_on_windows"
        script.write_bytes(b"#!/bin/sh\r\ntrue\r\n")
        script.chmod(0o700)
        self.assertIn("CRLF", self.coracle("lock", "x", "--", str(script))[2])

    def test_does_not_pass_a_program_for_another_machine_to_the_shell(self):
        program = self.folder / "foreign"
        program.write_bytes(b"\x7fELF" + bytes(60) + b"\necho ran\n")
        program.chmod(0o700)
        status, output, errors = self.coracle("lock", "x", "--", str(program))
        self.assertEqual((status, output), (126, ""))
        self.assertIn("Exec format error", errors)

    def test_names_the_cause_although_a_folder_in_path_refuses(self):
        script = self.folder / "job"
        script.write_bytes(b"#!/bin/sh\r\ntrue\r\n")
        script.chmod(0o700)
        for name in ("job", "missing"):  # unlike a closed folder, these refuse root, too
            (self.folder / "first" / name).mkdir(parents=True)
        self.environment["PATH"] = f"{self.folder}/first:{self.folder}"
        self.assertIn("CRLF", self.coracle("lock", "x", "--", "job")[2])
        self.assertEqual(self.coracle("lock", "x", "--", "missing")[0], 127)

    def test_runs_a_later_program_in_path_if_the_first_has_lost_its_interpreter(self):
        script = self.folder / "true"
        script.write_text(f"#!{self.folder}/removed\n")
        script.chmod(0o700)
        self.environment["PATH"] = f"{self.folder}:{self.environment['PATH']}"
        self.assertEqual(self.coracle("lock", "x", "--", "true")[0], 0)

    def test_tokens_rise_and_anybody_sees_the_holder(self):
        watch = self.start("watch", "x", "--count", "2")
        watch.stdout.readline()
        script = f'echo $CORACLE_LOCK_TOKEN; "{CORACLE}" get x; echo $CORACLE_LOCK_HOLDER'
        first, second = (self.coracle("lock", "x", "--holder", "me", "--", "sh", "-c",
                                      script)[1].split() for _ in range(2))
        self.assertLess(int(first[0]), int(second[0]))
        self.assertRegex(first[1], "^me/")
        self.assertEqual(first[1], first[2])
        self.assertEqual([line.split(" ", 1)[1] for line in watch.stdout],
                         [f"set x={first[1]}\n", "deleted x\n"])

    def test_passes_on_signals_and_renews_while_the_command_stops(self):
        holder = self.holder("""exec 9>held; flock 9; trap 'echo hup' HUP; trap 'echo usr1' USR1
            trap 'sleep 4; exit 5' TERM; echo ready; while :; do sleep 0.05; done""", "--ttl", "3s")
        waiter = self.waiter(*FINDS_IT_FREE)
        for number, line in ((signal.SIGHUP, "hup\n"), (signal.SIGUSR1, "usr1\n")):
            holder.send_signal(number)
            waiter.send_signal(number)  # as a reload does on every machine
            self.assertEqual(holder.stdout.readline(), line)
        holder.terminate()
        self.assertEqual((holder.wait(PATIENCE), waiter.wait(PATIENCE)), (5, 0))

    def test_waiter_ends_by_its_signal(self):
        self.holder("echo ready; sleep 600")
        waiter = self.waiter("touch", "ran")
        waiter.terminate()
        self.assertEqual(waiter.wait(PATIENCE), -signal.SIGTERM)
        self.assertFalse((self.folder / "ran").exists())

    def test_stops_what_the_command_has_left_before_it_releases(self):
        status, _, errors = self.coracle("lock", "x", "--stop-time", "100ms", "--", "sh", "-c",
                                         STUBBORN.replace("exec sleep 600", ""))
        self.assertEqual(status, 0)
        self.assertIn("foreground", errors)
        self.assertFalse(self.is_held())

    def test_no_overlap_and_no_wait_for_the_lease_after_kill_9(self):
        holder = self.holder(STUBBORN, "--ttl", "1h", "--stop-time", "100ms")
        waiter = self.waiter(*FINDS_IT_FREE)
        os.killpg(holder.pid, signal.SIGKILL)
        self.assertEqual(waiter.wait(PATIENCE), 0)

    def test_no_overlap_if_lock_is_stopped(self):
        holder = self.holder(STUBBORN, "--ttl", "3s")
        waiter = self.waiter(*FINDS_IT_FREE)
        holder.send_signal(signal.SIGSTOP)
        self.assertEqual(waiter.wait(PATIENCE), 0)
        holder.send_signal(signal.SIGCONT)
        self.assertEqual(holder.wait(PATIENCE), LOST)

    def test_no_overlap_if_the_guardian_is_killed(self):
        holder = self.holder(STUBBORN)
        waiter = self.waiter(*FINDS_IT_FREE)
        os.kill(int(holder.first_line), signal.SIGKILL)
        self.assertEqual((holder.wait(PATIENCE), waiter.wait(PATIENCE)), (LOST, 0))

    def test_goes_on_if_the_guardian_is_stopped(self):
        holder = self.holder("echo $PPID; read line; exit 4")
        os.kill(int(holder.first_line), signal.SIGSTOP)
        holder.stdin.close()
        self.assertEqual(holder.wait(PATIENCE), 4)

    def test_spares_the_children_of_a_script_that_has_run_exec(self):
        script = f'cat <&3 >copy & exec "{CORACLE}" lock x -- sh -c "kill -9 \\$PPID; sleep 600"'
        process = self.start("-c", "exec 3<&0; " + script, program="sh")
        self.assertEqual(process.wait(PATIENCE), LOST)
        process.communicate("alive", timeout=PATIENCE)
        self.assertEqual((self.folder / "copy").read_text(), "alive")

    def test_command_gets_sigterm_when_the_cluster_is_gone(self):
        holder = self.holder("trap 'echo stops; exit 0' TERM; echo ready; sleep 600 & wait",
                             "--ttl", "3s", "--stop-time", "2s")
        self.cluster.kill(1)
        self.assertEqual(holder.communicate(timeout=PATIENCE)[0], "stops\n")
        self.assertEqual(holder.returncode, LOST)

    def test_tells_another_holder_from_an_outage(self):
        holder = self.holder("echo ready; sleep 600")
        for flags in (["--no-wait"], ["--wait", "100ms"]):
            status, _, errors = self.coracle("lock", "x", *flags, "--", "true")
            self.assertEqual(status, TAKEN)
            self.assertIn(f":{holder.pid}/", errors)
            status, _, errors = self.coracle("lock", *NOWHERE, "x", *flags, "--", "true")
            self.assertEqual(status, NO_ANSWER, errors)
            self.assertIn("127.0.0.1:1", errors)

    def test_periodic_job_runs_once_and_the_others_are_silent(self):
        job = ["lock", "x", "--period", "1h", "--ttl", "2s", "--", "echo", "ran"]
        self.assertEqual(self.coracle(*job), (0, "ran\n", ""))
        time.sleep(2.5)
        self.assertEqual(self.coracle(*job), (TAKEN, "", ""))
        self.coracle("set", "x", "no-lock")
        self.assertIn("held by no-lock", self.coracle(*job)[2])

    def test_wrong_flags_name_their_cause(self):
        for words, cause in ((["x", "true"], "after `--`"),
                             (["x", "--stop-time", "30s", "--", "true"], "raise the ttl"),
                             (["", "--", "true"], "name of a lock")):
            status, _, errors = self.coracle("lock", *words)
            self.assertIn(status, range(100, 126))
            self.assertIn(cause, errors)

    def in_terminal(self, command, prompt, typed):
        """Types a line, and `typed` after the prompt. Returns status, output and modes."""
        pid, terminal = pty.fork()
        if pid == 0:
            os.execve(CORACLE, [CORACLE, "lock", "x", "--", *command], self.environment)
        self.addCleanup(os.close, terminal)
        os.write(terminal, b"typed\n")
        shown = b""
        while prompt not in shown:
            shown += os.read(terminal, 100)
        os.write(terminal, typed)
        with contextlib.suppress(OSError):
            while more := os.read(terminal, 100):
                shown += more
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), shown, termios.tcgetattr(terminal)

    def test_command_reads_the_terminal_and_gets_ctrl_c_once(self):
        script = """import signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
print("got", input(), flush=True)
signal.sigwait([signal.SIGINT])
print("again" if signal.sigtimedwait([signal.SIGINT], 0.5) else "once")"""
        status, shown, _ = self.in_terminal([sys.executable, "-c", script], b"got typed", b"\x03")
        self.assertEqual(status, 0)
        self.assertIn(b"once", shown)

    def test_ctrl_c_reaches_a_command_that_has_left_the_group(self):
        command = ["setsid", "sh", "-c", "echo ready; exec sleep 60"]
        self.assertEqual(self.in_terminal(command, b"ready", b"\x03")[0], -signal.SIGINT)

    def test_restores_the_terminal_after_it_has_killed_the_command(self):
        command = ["sh", "-c", f'stty -echo; echo ready; "{CORACLE}" delete x; sleep 60']
        status, _, modes = self.in_terminal(command, b"ready", b"")
        self.assertEqual((status, modes[3] & termios.ECHO), (LOST, termios.ECHO))


class Store(WithCluster):
    def test_no_differs_from_an_outage(self):
        self.coracle("set", "k", "B")
        for words in (["get", "missing"], ["set", "k", "1", "--if", "A"],
                      ["set", "k", "1", "--if-absent"], ["delete", "k", "--if", "A"]):
            self.assertEqual(self.coracle(*words)[0], 1, words)
            self.assertEqual(self.coracle(*words, *NOWHERE)[0], NO_ANSWER, words)
        self.assertEqual(self.coracle("set", "k", "--file", "missing", "--if-absent")[0], NO_ANSWER)
        self.assertEqual(self.coracle("delete", "k", "--if", "B")[:2], (0, "k deleted (was B)\n"))

    def test_write_shows_its_token(self):
        tokens = [int(self.coracle(*words, "--show-token")[1].split("token=")[1])
                  for words in (["set", "k", "1"], ["set", "k", "2", "--if", "1"], ["delete", "k"])]
        self.assertEqual(tokens, sorted(set(tokens)))


class BeforeTheUpgradeIsFinalized(WithCluster):
    flags = ["--keep-release", "4"]

    def test_all_is_refused_with_the_reason(self):
        self.coracle("set", "k", "B")
        for words, expected in ((["lock", "x", "--", "true"], FAILED),
                                (["delete", "k", "--if", "B"], NO_ANSWER),
                                (["set", "k", "C", "--show-token"], 1)):
            status, _, errors = self.coracle(*words)
            self.assertEqual(status, expected)
            self.assertIn("version 5", errors)
        self.assertEqual(self.coracle("get", "k")[1], "B\n")

    def test_copy_that_is_its_own_cluster_waits_for_the_upgrade(self):
        self.cluster.stop(1)
        example = str(pathlib.Path(CORACLE).with_name("one_active_copy"))
        copy = self.start(*self.cluster.arguments(1), *self.flags, program=example)
        self.assertTrue(any("event=lock_needs_upgrade" in line for line in copy.stderr))
        copy.terminate()
        self.assertEqual(copy.wait(PATIENCE), 0)
        copy = self.start(*self.cluster.arguments(1), program=example)
        self.assertRegex(copy.stdout.readline(), "^active")


class Threads(WithCluster):
    def program(self, mode):
        return self.start(self.cluster.address(1), mode, program=THREADS)

    def test_hands_over_on_sigterm_and_on_request(self):
        first = self.program("foreground")
        self.assertEqual(first.stdout.readline(), "start 1\n")
        second = self.program("background")
        self.assertIn("event=lock_waits", second.stderr.readline())
        first.terminate()
        self.assertEqual((first.stdout.read(), first.wait(PATIENCE)), ("stop 1\n", 0))
        self.assertEqual(second.stdout.readline(), "start 1\n")
        second.stdin.close()
        self.assertEqual((second.stdout.read(), second.wait(PATIENCE)), ("stop 1\n", 0))
        self.assertEqual(self.coracle("get", "threads")[0], 1)

    def test_stops_in_an_outage_and_starts_again(self):
        program = self.program("foreground")
        self.assertEqual(program.stdout.readline(), "start 1\n")
        self.cluster.kill(1)
        self.assertEqual(program.stdout.readline(), "stop 1\n")
        self.cluster.start(1)
        self.assertEqual(program.stdout.readline(), "start 1\n")

    def test_exception_reaches_the_caller(self):
        self.assertEqual(self.program("throws").communicate(timeout=PATIENCE)[0], "broken\n")
        self.assertEqual(self.coracle("get", "threads")[0], 1)

    def test_examples_of_the_manual_take_turns(self):
        first, second = (str(pathlib.Path(CORACLE).with_name(name))
                         for name in ("active_task", "active_thread"))
        task = self.start(program=first)
        earlier = int(task.stdout.readline().split()[-1])
        thread = self.start(program=second)
        self.assertIn("event=lock_waits", thread.stderr.readline())
        task.terminate()
        self.assertLess(earlier, int(thread.stdout.readline().split()[-1]))
        self.assertEqual(task.wait(PATIENCE), 0)

    def test_copies_are_their_own_cluster(self):
        reading, writing = os.pipe()
        example = str(pathlib.Path(CORACLE).with_name("one_active_copy"))
        copies = Cluster(example, self.folder / "copies", [1, 2, 3])
        for server in copies.ports:
            copies.processes[server] = subprocess.Popen(
                [example, *copies.arguments(server)], stdout=writing, stderr=subprocess.DEVNULL)
        with copies, open(reading) as said:
            self.assertRegex(said.readline(), "^active")
            holder = self.coracle("get", "active", "--servers", copies.address(1))[1]
            active, = (each for each in copies.processes.values() if f":{each.pid}/" in holder)
            active.terminate()
            self.assertEqual(said.readline(), "stopped\n")
            self.assertRegex(said.readline(), "^active")
            self.assertEqual(active.wait(PATIENCE), 0)


if __name__ == "__main__":
    CORACLE, THREADS = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
