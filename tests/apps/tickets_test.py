"""The example `tickets` and its migration, with real servers.

usage: tickets_test.py TICKETS_1 TICKETS [TEST...]
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import unittest.mock

from bugs_test import PATIENCE, WithServers

ROOT = pathlib.Path(__file__).resolve().parents[2]


class WithTickets(WithServers):
    def status(self, server):
        return self.command("status", self.cluster.address(server))

    def migration(self, server):
        with self.cluster.send(self.cluster.pages[server], "/status") as response:
            return json.load(response)["migration"]

    def await_migration(self):
        for server in self.cluster.running():
            self.until(lambda: self.migration(server)["state"] == "finished")

    def upgrade(self, program):
        for server in self.ids:
            self.cluster.stop(server)
            self.cluster.start(server, program=program)
            self.cluster.await_answer(server, *self.cluster.read_call)
        self.program = self.cluster.program = program

    def assigned(self, assignee):
        ids = [0]
        while page := self.post("/assigned", assignee=assignee, after=ids[-1])[1]:
            ids += [ticket["id"] for ticket in page]
        return ids[1:]


class Tickets(WithTickets):
    def test_is_short(self):
        source = (ROOT / "apps/examples/tickets.cc").read_text("utf-8").splitlines()
        self.assertLessEqual(len(source), 200)

    def test_has_dates(self):
        self.begin("", program=TICKETS)
        self.assertEqual(self.migration(1)["state"], "finished")
        status, ticket = self.post("/open", title="a", assignee="ann", due="2027-01-31")
        self.assertEqual((status, ticket["due"], ticket["closed"]), (200, "2027-01-31", None))
        self.assertRegex(ticket["opened"], r"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
        with self.cluster.send(self.cluster.api[1], "/open", {"due": "2027-02-30"}) as response:
            self.assertEqual(response.status, 400)
            self.assertIn('"due"', json.load(response)["message"])
        schemas = self.cluster.route(1, "/openapi.json")[1]["components"]["schemas"]
        fields = schemas["Ticket"]["properties"]
        self.assertEqual(fields["opened"], {
            "type": "string", "format": "date-time", "x-unit": "milliseconds",
            "description": "In whole milliseconds"})
        self.assertIn('"format": "date"', json.dumps(fields["due"]))

    def test_passes_the_simulator_and_the_baseline_of_version_1(self):
        baseline = self.enterContext(tempfile.TemporaryDirectory()) + "/baseline"
        self.program = TICKETS_1
        self.command("simulate", "--time", "10s", "--save-baseline", baseline)
        self.program = TICKETS
        self.assertIn("do what", self.command("simulate", "--baseline", baseline))
        ours, terminal = os.openpty()
        self.addCleanup(os.close, ours)
        subprocess.run([TICKETS, "simulate", "--seeds", "4", "--time", "15s"], check=True,
                       stdout=subprocess.DEVNULL, stderr=terminal, timeout=20 * PATIENCE)
        os.close(terminal)
        self.assertRegex(os.read(ours, 4096), rb"1 of 4 seeds, 0 failed, about \d+ (s|min) left")

    def test_rehearses_on_a_backup_and_migrates_after_a_restore_from_it(self):
        self.begin("", program=TICKETS_1)
        for assignee in ("ann", "", "ann"):
            self.post("/open", title="a", assignee=assignee)
        backup, copy = self.folder / "backup", self.folder / "copy"
        self.command("backup", backup, *self.servers)
        self.command("restore", copy, "--from", backup, "--id", 1)
        self.assertIn("no migrations", self.command("replay", copy, "--migrate", status=105))
        with unittest.mock.patch.dict(os.environ, FAULTY="1"):
            self.assertIn('version 2 (call 2 has thrown "nobody has this ticket")',
                          self.command("replay", copy, "--migrate", status=1))
            with subprocess.Popen([self.program, "replay", copy, "--migrate"], text=True,
                                  env={**os.environ, "STUCK": "1"},
                                  stderr=subprocess.PIPE) as stuck:
                limit = threading.Timer(PATIENCE, stuck.kill)
                limit.start()
                has_said_so = any("has not finished after" in line for line in stuck.stderr)
                limit.cancel()
                stuck.kill()
            self.assertTrue(has_said_so)
        self.program = TICKETS
        [state] = self.lines("replay", "--migrate", "--state", server="copy")
        self.assertEqual((len(state["by_assignee"]), state["migrations"]["finished"]), (3, 2))
        [state] = self.lines("replay", "--state", server="copy")
        self.assertEqual((state["by_assignee"], state["migrations"]["finished"]), ([], 1))

        self.cluster.kill(1)
        shutil.rmtree(self.folder / "1")
        self.command("restore", self.folder / "1", "--from", backup, "--id", 1)
        self.cluster.start(1, program=TICKETS)
        self.cluster.await_answer(1, *self.cluster.read_call)
        self.await_migration()
        self.assertEqual(self.assigned("ann"), [1, 3])
        self.cluster.stop(1)
        [state] = self.lines("replay", "--state")
        self.assertEqual(len(state["by_assignee"]), 3)

    def test_restore_and_replay_refuse_a_binary_with_a_moved_field(self):
        self.begin("", program=TICKETS)
        self.command("backup", self.folder / "backup", *self.servers)
        self.program = TICKETS_1
        with unittest.mock.patch.dict(os.environ, FAULTY="1"):
            for words in (["restore", self.folder / "copy", "--from", self.folder / "backup",
                           "--id", 1], ["replay", self.folder / "1"]):
                self.assertIn("`state.migrations` has moved", self.command(*words, status=1))
        self.assertEqual(list(self.folder.glob("copy*")), [])

    def test_restore_refuses_a_backup_from_within_a_retired_migration(self):
        def restore(status):
            self.command("backup", self.folder / "backup", *self.servers)
            with unittest.mock.patch.dict(os.environ, FAULTY="1", RETIRED="1"):
                said = self.command("restore", self.folder / "copy", "--from",
                                    self.folder / "backup", "--id", 1, status=status)
            self.assertEqual(len(list(self.folder.glob("copy*"))), 1 - status)
            return said

        self.begin("", program=TICKETS_1)
        self.post("/open", title="a", assignee="")
        self.assertIn("has retired", restore(1))
        with unittest.mock.patch.dict(os.environ, FAULTY="1"):
            self.upgrade(TICKETS_1)
        self.until(lambda: self.migration(1)["state"] == "failed")
        self.assertIn("has retired", restore(1))
        self.post("/assign", id=1, assignee="ann")
        self.await_migration()
        restore(0)

    def test_restore_refuses_a_log_that_needs_a_retired_migration(self):
        self.begin("", program=TICKETS_1)
        with unittest.mock.patch.dict(os.environ, FAULTY="1"):
            self.upgrade(TICKETS_1)
        self.until(lambda: self.cluster.metric(1, "coracle_service_migrated_version") == [2])
        self.cluster.stop(1)
        with unittest.mock.patch.dict(os.environ, FAULTY="1", RETIRED="1"):
            said = self.command("restore", self.folder / "copy", "--from", self.folder / "1",
                                status=1)
        self.assertIn("has retired", said)
        self.assertEqual(list(self.folder.glob("copy*")), [])

    def test_a_failed_migration_is_cured_as_the_manual_says(self):
        self.begin("", program=TICKETS_1)
        self.post("/open", title="a", assignee="")
        with unittest.mock.patch.dict(os.environ, FAULTY="1"):
            self.upgrade(TICKETS_1)
        self.until(lambda: self.cluster.metric(1, "coracle_service_migration_failed") == [1])
        self.assertIn('migrated=1 migration=2 state=failed calls=0 error="nobody has this ticket"',
                      self.status(1))
        self.post("/assign", id=1, assignee="ann")
        self.await_migration()
        self.assertEqual(self.cluster.metric(1, "coracle_service_migration_failed"), [0])
        self.assertEqual(self.cluster.metric(1, "coracle_service_migrated_version"), [2])


class UnderLoad(WithTickets):
    tickets = 500_000

    def begin_with_writers(self):
        self.begin("", "", "", program=TICKETS_1)
        self.writers = self.enterContext(subprocess.Popen(
            [TICKETS_1, "write", str(self.tickets), *map(self.cluster.address, self.ids)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(self.writers.kill)
        self.assertEqual(self.writers.stdout.readline(), "ready\n")

    def check_index(self):
        """Any failed write has ended the writers."""
        said, _ = self.writers.communicate(timeout=PATIENCE)
        self.assertEqual(self.writers.returncode, 0)
        print(said, end="")
        self.assertIn("states=same", self.verify())
        late = self.assigned("late")
        self.assertEqual(late, list(range(self.tickets + 1, json.loads(said)["tickets"] + 1)))
        self.cluster.stop(*self.ids)
        [state] = self.lines("replay", "--state")
        self.assertEqual([key for key, _ in state["by_assignee"]],
                         sorted([each["assignee"], each["id"]]
                                for each in state["tickets"].values()))

    def test_a_rolling_upgrade_fills_the_index_without_an_election(self):
        self.begin_with_writers()
        before = self.log()
        self.upgrade(TICKETS)
        began = time.monotonic()
        self.await_migration()
        print(f"the migration has finished {time.monotonic() - began:.1f} s after the last start")

        def count(pattern):
            return len(re.findall(pattern, self.log())) - len(re.findall(pattern, before))
        self.assertEqual(count("became_candidate"), count("accepted_transfer .*reason=stopping"),
                         self.log())
        self.check_index()

    def test_the_migration_survives_its_leader(self):
        self.begin_with_writers()
        self.upgrade(TICKETS)
        killed = self.cluster.leader()
        self.until(lambda: self.migration(killed)["calls"] > 0)
        self.cluster.kill(killed)
        self.logged(r"leads_migration version=2 calls=[1-9]")
        self.cluster.start(killed)
        self.cluster.await_answer(killed, *self.cluster.read_call)
        self.await_migration()
        self.check_index()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    TICKETS_1, TICKETS = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
