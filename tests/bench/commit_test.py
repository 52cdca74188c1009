"""How the commit benchmark loads its peers, and compares them with Coracle."""
import unittest

from bench.commit import peers
from bench.commit.measure import compare, compare_typed


def rounds(*speeds):
    return [{"per_second": speed} for speed in speeds]


class Peers(unittest.TestCase):
    def test_figures_come_from_latencies_in_any_order(self):
        self.assertEqual(peers.figures_of(list(range(1999, -1, -1)), 0.5),
                         {"per_second": 4000, "p50_us": 1000, "p99_us": 1980, "p999_us": 1998,
                          "entries_per_sync": None})

    def test_no_commit_is_no_result(self):
        with self.assertRaisesRegex(RuntimeError, "committed nothing"):
            peers.figures_of([], 1)

    def test_a_put_has_a_key_and_a_value(self):
        self.assertEqual(peers.put_request(b"k", b"xy"), b"\0\0\0\0\x07\x0a\x01k\x12\x02xy")

    def test_connections_share_the_calls_equally(self):
        self.assertEqual([peers.connections_for(calls) for calls in (1, 32, 33, 37, 256)],
                         [1, 1, 3, 37, 8])


class Comparison(unittest.TestCase):
    def test_divides_the_figures_of_the_same_round_and_the_same_clients(self):
        figures = {("libraft", "own", 16): rounds(10, 40, 20), ("etcd", "rpc", 16): rounds(1, 1, 1),
                   ("disk", "own", 16): rounds(30, 40, 80), ("disk", "rpc", 16): rounds(5, 6, 7),
                   ("memory", "own", 16): rounds(900, 900, 900)}
        self.assertEqual(list(compare(figures)), [["libraft", "own", 16, 20, 40, 3, 1, 4, 1.5],
                                                  ["etcd", "rpc", 16, 1, 6, 6, 5, 7, None]])

    def test_divides_the_typed_form_by_the_others(self):
        figures = {("by-hand", "own", 1): rounds(10, 20, 40), ("disk", "rpc", 1): rounds(1, 1, 1),
                   ("typed", "own", 1): rounds(5, 20, 30)}
        self.assertEqual(list(compare_typed(figures)), [["by-hand", "own", 1, 0.75, 0.5, 1, 0.95]])


if __name__ == "__main__":
    unittest.main()
