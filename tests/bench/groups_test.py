"""How the benchmark of many Raft groups counts leaders."""
import pathlib
import tempfile
import unittest

from bench.groups import measure


class Leaders(unittest.TestCase):
    def test_only_groups_that_still_have_a_leader_count(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            logs = [pathlib.Path(folder, name) for name in "ab"]
            logs[0].write_text("leads 1\nleads 2\nresigns 2\nleads 3\nan error\n")
            logs[1].write_text("leads 1\nresigns 1\nleads 3\nleads 4")  # an unfinished line
            leaders = measure.Leaders(logs)
            self.assertEqual((leaders.groups, leaders.elections), (2, 5))
            self.assertIsNotNone(measure.await_leaders(logs, 2, seconds_max=30))
            self.assertIsNone(measure.await_leaders(logs, 3, seconds_max=0.01))


if __name__ == "__main__":
    unittest.main()
