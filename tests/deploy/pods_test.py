"""pods_test.py CORACLE JOBS: what happens to the pods of a cluster, with the script that starts
them. JOBS is the folder that coracle_add_deployment() has made for the job queue."""

import os
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

import pods


class Writer(threading.Thread):
    """A client that writes one key after the other, until it is stopped."""

    def __init__(self, cluster, name):
        super().__init__()
        self.cluster, self.name, self.written = cluster, name, 0
        self.failure = None
        self.stopped = threading.Event()

    def run(self):
        try:
            while not self.stopped.is_set():
                self.cluster.coracle("set", f"{self.name}-{self.written}", "kept")
                self.written += 1
        except AssertionError as failure:
            self.failure = failure


class PodsTest(unittest.TestCase):
    def setUp(self):
        self.pods = pods.Pods(PROGRAM)
        self.addCleanup(self.pods.close)

    def found_cluster(self, *numbers):
        for number in numbers:
            self.pods.start(number)
        self.pods.await_ready(*numbers)

    def lose_volume(self, number):
        shutil.rmtree(self.pods.volume(number))

    def touch(self, number, name):
        os.makedirs(self.pods.volume(number), exist_ok=True)
        with open(os.path.join(self.pods.volume(number), name), "w", encoding="ascii"):
            pass

    def pipe(self, *arguments, given=None):
        return subprocess.run([PROGRAM, *arguments], input=given, stdout=subprocess.PIPE,
                              env=self.pods.environment(0), check=True).stdout

    def await_hint(self, times):
        """Waits until the first pod has decided so often not to bootstrap alone."""
        self.pods.await_true(lambda: self.pods.log(0).count("-- touch ") == times, "it waits")
        self.assertFalse(self.pods.is_ready(0))

    def begin_alone(self):
        self.pods.start(0)
        self.await_hint(1)
        self.touch(0, "alone")
        self.pods.await_true(lambda: "joins" in os.listdir(self.pods.volume(0)), "it has begun")
        self.pods.coracle("set", "x", "1")

    def test_first_start_and_restarts(self):
        """No pod is ready before all have met. Later, each continues with its volume."""
        self.pods.start(0)
        self.pods.start(1)
        self.pods.await_true(lambda: "awaits_members missing=3" in self.pods.log(0), "0 has met 1")
        for probe in ("startupProbe", "livenessProbe"):
            self.assertTrue(self.pods.passes(0, probe), "no restart would help")
        self.assertFalse(self.pods.is_ready(0))
        self.pods.start(2)
        self.pods.await_ready(0, 1, 2)
        self.pods.coracle("set", "x", "1")

        self.pods.kill(1)
        self.pods.coracle("set", "x", "2")
        self.pods.start(1)
        self.pods.await_ready(1)

        for number in range(3):
            self.assertEqual(self.pods.stop(number), 0, self.pods.log(number))
        for number in range(3):
            self.pods.start(number)
        self.pods.await_ready(0, 1, 2)
        self.assertEqual(self.pods.coracle("get", "x"), "2\n")
        self.assertEqual(self.pods.members(), [0, 1, 2])

    def test_another_service(self):
        """The scripts that are derived for a service replace a lost volume, too."""
        self.pods = pods.Pods(f"{JOBS}/bin/jobs", f"{JOBS}/kubernetes")
        self.addCleanup(self.pods.close)
        self.found_cluster(0, 1, 2)
        self.pods.coracle("call", "submit", '{"id": "kept"}')
        self.pods.kill(1)
        self.lose_volume(1)
        self.pods.start(1)
        self.pods.await_ready(1)
        self.assertIn("kept", self.pods.coracle("call", "list", "--servers", self.pods.address(1)))

    def test_rolling_upgrade_under_load(self):
        """Kubernetes replaces one pod after the other, the last one first. No write may fail."""
        self.found_cluster(0, 1, 2)
        writers = [Writer(self.pods, f"writer{number}") for number in range(3)]
        for writer in writers:
            writer.start()
        for number in (2, 1, 0, 2, 1, 0):
            self.assertEqual(self.pods.stop(number), 0, self.pods.log(number))
            self.pods.start(number)
            self.pods.await_ready(number)
        for writer in writers:
            writer.stopped.set()
            writer.join()
            self.assertIsNone(writer.failure)
            self.assertGreater(writer.written, 0)
        expected = {f"{each.name}-{key}=kept" for each in writers for key in range(each.written)}
        self.assertEqual(set(self.pods.coracle("dump").splitlines()), expected)

    def test_upgrade_while_a_pod_is_down(self):
        """The last pod is stopped only once the first one is back."""
        self.found_cluster(0, 1, 2)
        self.pods.kill(0)
        before = self.pods.begin_to_stop(2)
        with self.assertRaises(subprocess.TimeoutExpired):
            before.wait(4)
        self.pods.coracle("set", "x", "1")
        self.pods.start(0)
        self.assertEqual(before.wait(60), 0)
        self.pods.await_ready(0)
        self.assertEqual(self.pods.stop(2), 0)
        self.pods.coracle("set", "x", "2")

    def test_two_stop_together(self):
        """Of two pods that are deleted together, one waits, but only as long as it may."""
        self.found_cluster(0, 1, 2)
        waiting = {number: self.pods.begin_to_stop(number, WAIT_SECONDS="25") for number in (1, 2)}
        self.pods.await_true(lambda: any(each.poll() == 0 for each in waiting.values()), "one goes")
        first, second = (1, 2) if waiting[1].poll() == 0 else (2, 1)
        self.assertEqual(self.pods.stop(first), 0)
        with self.assertRaises(subprocess.TimeoutExpired):
            waiting[second].wait(7)
        self.assertEqual(waiting[second].wait(pods.PATIENCE_SECONDS), 0)

    def test_ipv6(self):
        """A pod with an IPv6 address listens there."""
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "coracle"), "w", encoding="ascii") as program:
                program.write('#!/bin/sh\necho "$@"\n')
            os.chmod(program.name, 0o700)
            self.pods.localize = lambda number, text: folder if text == "/data" else text
            self.pods.container["args"] += ["--api", "0.0.0.0:81,[::]:81", "--api=[::]:71011"]
            self.pods.start(0, POD_IP="fd00::7", PATH=f"{folder}:{pods.KUBERNETES}:/usr/bin:/bin")
            self.assertEqual(self.pods.ended(0), 0)
        self.assertIn("--listen [::]:7101 --http [::]:7180 --api 0.0.0.0:81,[::]:81",
                      self.pods.log(0))

    def test_grows_from_one_pod(self):
        """With the same manifest. An empty first pod then waits, even if all others are down."""
        self.begin_alone()
        self.assertEqual(self.pods.begin_to_stop(0).wait(pods.PATIENCE_SECONDS), 0)
        self.assertEqual(self.pods.stop(0), 0)
        self.found_cluster(0, 1, 2)
        self.pods.await_true(lambda: self.pods.members() == [0, 1, 2], "all vote")
        self.pods.await_ready(1, 2)
        for number in range(3):
            self.pods.kill(number)
        self.lose_volume(0)
        self.pods.start(0)
        self.await_hint(2)
        self.found_cluster(1, 2)
        self.pods.await_ready(0)
        self.assertEqual(self.pods.coracle("get", "x", "--servers", self.pods.address(0)), "1\n")

    def test_alone_by_mistake(self):
        """The file does nothing if the pod has data, or reaches a cluster."""
        self.found_cluster(0, 1, 2)
        self.pods.coracle("set", "x", "1")
        for is_lost in (False, True):
            self.pods.kill(0)
            if is_lost:
                self.lose_volume(0)
            self.touch(0, "alone")
            self.found_cluster(0)
            self.assertEqual(self.pods.coracle("get", "x", "--servers", self.pods.address(0)),
                             "1\n")

    def test_alone_while_the_others_arrive(self):
        """They have bootstrapped together just as the permission was accepted."""
        self.found_cluster(0, 1, 2)
        self.pods.kill(0)
        self.touch(0, "bootstraps")
        self.pods.start(0)
        self.assertEqual(self.pods.ended(0), 78)
        self.found_cluster(0)

    def test_alone_outlasts_a_wrong_option(self):
        self.touch(0, "bootstraps")
        self.pods.start(0, CORACLE_SETTING_API="0.0.0.0:0", CORACLE_TLS="")
        self.assertEqual(self.pods.ended(0), 78)
        self.found_cluster(0)

    def test_backup_of_one_pod_is_restored(self):
        self.begin_alone()
        backup = self.pipe("backup", "-")
        self.pods.stop(0)
        self.lose_volume(0)
        self.touch(0, "joins")
        self.pipe("restore", os.path.join(self.pods.volume(0), "server"), "--from", "-",
                  "--id", "1", "--members", f"1={self.pods.address(0)}", given=backup)
        self.found_cluster(0)
        self.found_cluster(1, 2)
        self.assertEqual(self.pods.coracle("get", "x", "--servers", self.pods.address(2)), "1\n")

    def test_read_replica(self):
        """A pod that replaces a replica is one. It waits for no voter, and no voter for it."""
        self.found_cluster(0, 1, 2)
        members = f"1={self.pods.address(0)},4={self.pods.address(3)}"
        self.pods.processes[3] = subprocess.Popen(
            [PROGRAM, "serve", "--id", "4", "--members", members, "--auto-join", "learner",
             "--data", self.pods.volume(3) + "-lost"],
            env=self.pods.environment(3), stderr=subprocess.DEVNULL, start_new_session=True)
        self.pods.await_true(lambda: "role=learner" in self.pods.coracle("members"), "it is added")
        self.pods.kill(3)
        self.assertEqual(self.pods.begin_to_stop(2).wait(pods.PATIENCE_SECONDS), 0)
        self.found_cluster(3)
        self.assertIn("role=learner", self.pods.coracle("members"))
        self.pods.kill(0)
        self.assertEqual(self.pods.begin_to_stop(3).wait(pods.PATIENCE_SECONDS), 0)

    def test_list_of_one_is_given_up(self):
        """Before the cluster grows, as "One replica" in docs/operate/deploy.md says."""
        self.pods.start(0, CORACLE_SERVERS=self.pods.address(0))
        self.pods.coracle("set", "x", "1")
        self.touch(0, "joins")
        self.assertEqual(self.pods.stop(0), 0)
        self.found_cluster(0)
        self.assertEqual(self.pods.coracle("get", "x"), "1\n")

    def test_grows_from_a_list_of_one(self):
        """Only once CORACLE_SERVERS names all pods, so that the first cannot bootstrap alone."""
        self.pods.start(0, CORACLE_SERVERS=self.pods.address(0))
        self.pods.await_ready(0)
        self.pods.coracle("set", "x", "1")
        for number in (1, 2):
            self.pods.start(number, CORACLE_SERVERS=self.pods.address(0))
        self.pods.await_true(lambda: "names only itself" in self.pods.log(1), "pod 1 is refused")
        for number in (0, 1, 2):
            self.assertEqual(self.pods.stop(number), 0, self.pods.log(number))
            self.pods.start(number)
            self.pods.await_ready(number)
        self.pods.await_true(lambda: self.pods.members() == [0, 1, 2], "all are members")
        self.pods.kill(0)
        self.lose_volume(0)
        self.pods.start(0)
        self.pods.await_ready(0)
        self.assertEqual(self.pods.coracle("get", "x", "--servers", self.pods.address(0)), "1\n")

    def test_new_volume(self):
        """A pod that comes back with an empty volume gets the state from the others, and votes."""
        self.found_cluster(0, 1, 2)
        self.pods.coracle("set", "x", "1")
        for number in range(3):
            self.pods.kill(number)
            self.lose_volume(number)
            self.pods.start(number)
            self.pods.await_ready(number)
            self.pods.await_true(lambda: self.pods.members() == [0, 1, 2], "all three vote", number)
        # No server has its first volume any more.
        self.assertEqual(self.pods.coracle("get", "x"), "1\n")
        # A new volume is kept, too.
        self.pods.stop(1)
        self.pods.start(1)
        self.pods.await_ready(1)
        self.assertEqual(self.pods.log(1).count("event=asks_to_join"), 1)

    def test_majority_of_volumes_lost(self):
        """Pods with new volumes never form an empty cluster, although they are the majority."""
        self.found_cluster(0, 1, 2)
        self.pods.coracle("set", "x", "1")
        for number in (0, 1, 2):
            self.pods.stop(number)
        for number in (1, 2):
            self.lose_volume(number)
            self.pods.start(number)
        self.pods.await_true(lambda: "missing=1 " in self.pods.log(1), "1 has met 2", 1)
        self.pods.start(0)
        for number in (1, 2):
            self.pods.await_true(lambda pod=number: "asks_to_join" in self.pods.log(pod),
                                 f"{number} knows that there was a cluster", number)
        self.assertFalse(any(self.pods.is_ready(number) for number in range(3)))

    def test_changed_list_of_servers(self):
        """Does not change the cluster. The pod says so, and runs again with the right list."""
        self.found_cluster(0, 1, 2)
        self.pods.stop(2)
        self.pods.start(2, CORACLE_SERVERS=self.pods.servers + "," + self.pods.address(3))
        self.assertEqual(self.pods.ended(2), 78)
        self.assertIn("the members of its cluster are 1,2,3", self.pods.log(2))
        self.pods.start(2)
        self.pods.await_ready(2)

    def test_backup_is_restored(self):
        """The steps of "Restore a backup" in docs/operate/deploy.md."""
        self.found_cluster(0, 1, 2)
        self.pods.coracle("set", "x", "1")
        backup = self.pipe("backup", "-")
        self.pods.coracle("set", "x", "2")
        for number in range(3):
            self.touch(number, "paused")
            self.pods.stop(number)
            self.pods.start(number)
        members = ",".join(f"{number + 1}={self.pods.address(number)}" for number in range(3))
        for number in range(3):
            shutil.rmtree(os.path.join(self.pods.volume(number), "server"))
        self.pipe("restore", os.path.join(self.pods.volume(0), "server"), "--from", "-",
                  "--id", "1", "--members", members, given=backup)
        for number in range(3):
            os.remove(os.path.join(self.pods.volume(number), "paused"))
        self.pods.await_ready(0, 1, 2)
        self.assertEqual(self.pods.coracle("get", "x"), "1\n")

    def test_scaling(self):
        """More replicas join by themselves. Those that were removed need a new volume."""
        self.found_cluster(0, 1, 2)
        self.found_cluster(3, 4)
        self.pods.await_true(lambda: self.pods.members() == [0, 1, 2, 3, 4], "all five vote", 4)
        self.assertNotIn("awaits_members", self.pods.log(4))

        self.pods.coracle("remove", "5")
        self.assertEqual(self.pods.ended(4), 78, self.pods.log(4))
        self.pods.start(4)
        self.assertEqual(self.pods.ended(4), 78, self.pods.log(4))
        self.assertEqual(self.pods.members(), [0, 1, 2, 3])

        for number in (4, 2):  # one that was added, and one that founded the cluster
            if number in self.pods.processes:
                self.pods.coracle("remove", str(number + 1))
                self.assertEqual(self.pods.ended(number), 78, self.pods.log(number))
            self.lose_volume(number)
            self.pods.start(number)
            self.pods.await_ready(number)
            self.pods.await_true(lambda pod=number: pod in self.pods.members(), "it votes", number)
            self.assertIn("asks_to_join", self.pods.log(number))
        self.assertEqual(self.pods.members(), [0, 1, 2, 3, 4])


if __name__ == "__main__":
    JOBS = os.path.abspath(sys.argv.pop(2))
    PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
