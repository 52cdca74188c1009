"""The clients in C++ that a service's own program has, and how its messages name it."""
import json
import os
import subprocess

import bridge
from services import WithServers


class Commands(WithServers):
    def test_own_commands_take_the_cluster_from_flags_or_the_environment(self):
        self.begin("tally", 1)
        self.assertEqual(self.command("count", "a"), "1\n")
        self.assertEqual(self.command("count", "--servers", self.cluster.address(1), "--tls",
                                      self.folder / "app", "a", CORACLE_SERVERS="", CORACLE_TLS=""),
                         "2\n")
        self.assertIn("tally: refused: no_writer", self.command("count", status=3))
        self.assertEqual(self.command("counts", CORACLE_SERVERS=f" {self.cluster.address(1)},\r\n"),
                         "a=2\n")
        self.assertIn("CORACLE_SERVERS", self.run_program("counts", CORACLE_SERVERS="").stderr)
        self.assertIn("Refused with no_writer: the writer is empty", self.command("call", "--help"))

    def test_watch_prints_json_and_continues_on_another_server(self):
        self.begin("tally")
        watch = self.enterContext(subprocess.Popen(
            [self.program, "watch", "a", "--count", "2", "--timeout", "1m"], text=True,
            stdout=subprocess.PIPE, env=os.environ | self.environment))
        self.addCleanup(watch.kill)
        begin = json.loads(watch.stdout.readline())["id"]
        self.command("count", 'a"\n')
        self.cluster.kill(1)
        for writer in "ba":
            self.command("count", writer)
        lines = watch.stdout.read()
        self.assertEqual([(each["key"], each["value"]["writer"])
                          for each in map(json.loads, lines.splitlines())],
                         [('a"\n', 'a"\n'), ("a", "a")])
        self.assertEqual(self.command("watch", "a", "--from", begin, "--count", 2), lines)
        self.assertIn("tally: cannot watch", self.command("watch", "--from", "1-1-0", status=3))

    def test_status_says_why_an_upgrade_waits(self):
        self.begin("tally")

        def expect(text):
            self.until(lambda: text in "".join(map(self.status, self.cluster.running())))

        self.cluster.stop(1)
        self.start(1, flags=["--keep-behaviour", "1"], TALLY_VERSION="2")
        self.cluster.stop(3)
        self.await_ready(1, 2)
        self.command("transfer", 2)
        expect("waits_for=1,2,3 (server 1 runs with --keep-behaviour 1; server 2 runs an earlier "
               "binary, which knows only release 5; server 3 does not answer)\n")
        self.assertEqual(self.command("call", "total", "--servers",
                                      ",".join(map(self.cluster.address, (2, 3, 1))),
                                      TALLY_VERSION="2"), "0\n")

    def test_advice_names_the_program(self):
        self.begin("tally")
        self.command("remove", 3)
        self.cluster.kill(3)
        self.start(3)
        self.until(lambda: "(`tally add`)" in self.cluster.log_of(3).read_text("utf-8"))
        for server in self.api:
            self.assertNotIn("`coracle ", self.cluster.log_of(server).read_text("utf-8"))


if __name__ == "__main__":
    bridge.main()
