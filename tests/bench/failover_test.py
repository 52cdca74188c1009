"""What counts as the time without writes after a fault, and the order of the trials."""
import argparse
import unittest

from bench.failover.measure import longest_pause, turns


class LongestPause(unittest.TestCase):
    def test_begins_with_the_fault(self):
        self.assertEqual(longest_pause(100, [(90, True), (112, True), (113, True)]), (100, 112))

    def test_is_not_ended_by_an_acknowledgement_on_its_way(self):
        self.assertEqual(longest_pause(100, [(101, True), (112, True), (113, True)]), (101, 112))

    def test_is_not_ended_by_an_error(self):
        self.assertEqual(longest_pause(100, [(99, True), (105, False), (112, True)]), (100, 112))
        self.assertEqual(longest_pause(100, [(99, True), (105, False), (150, False)]), (100, 150))


class Turns(unittest.TestCase):
    def planned(self, faults, trials, etcd_trials):
        return list(turns(argparse.Namespace(systems=["coracle", "etcd"], servers=[3],
                                             faults=faults, trials=trials,
                                             etcd_trials=etcd_trials)))

    def test_systems_alternate_until_each_has_its_trials(self):
        self.assertEqual([(system, count) for system, _, _, count in self.planned(["none"], 5, 2)],
                         [("coracle", 3), ("etcd", 1), ("coracle", 2), ("etcd", 1)])

    def test_no_cluster_starts_without_a_trial(self):
        self.assertEqual(self.planned(["none", "stalled disk", "SIGTERM"], 1, 1),
                         [("coracle", 3, ["none", "SIGTERM"], 1),
                          ("etcd", 3, ["none", "SIGTERM"], 1),
                          ("coracle", 3, ["stalled disk"], 1), ("etcd", 3, ["stalled disk"], 1)])


if __name__ == "__main__":
    unittest.main()
