"""The pages of `coracle serve --http`, on clusters of real processes.

usage: status_pages_test.py CORACLE [TEST...]
"""

import concurrent.futures
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
PATIENCE_SECONDS = 120  # longer than anything here takes, even on a busy machine


class Cluster:
    """Three servers. Each has its own loopback address, so that the ports are free."""

    def __init__(self, program):
        self.program = program
        self.directory = tempfile.TemporaryDirectory(prefix="coracle-pages-")
        process = os.getpid()
        self.network = f"127.{192 + (process >> 8) % 60}.{process % 256}"
        self.processes = {}
        for number in (1, 2, 3):
            self.processes[number] = self.start(number)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.send_signal(signal.SIGKILL)
            process.wait()
        self.directory.cleanup()

    def address(self, number):
        return f"{self.network}.{number}:7101"

    def start(self, number):
        members = ",".join(f"{each}={self.address(each)}" for each in (1, 2, 3))
        with open(os.path.join(self.directory.name, f"{number}.log"), "ab") as log:
            return subprocess.Popen(
                [self.program, "serve", "--id", str(number), "--members", members, "--data",
                 os.path.join(self.directory.name, str(number)), "--http",
                 f"{self.network}.{number}:8080"], stdin=subprocess.DEVNULL, stderr=log)

    def run(self, *arguments):
        """Runs a command of `coracle`, which may ask any server."""
        servers = ",".join(self.address(each) for each in (1, 2, 3))
        return subprocess.run([self.program, *arguments, "--servers", servers], check=True,
                              capture_output=True, text=True).stdout

    def get(self, number, path):
        """Returns the status, the content type and the text of a page."""
        url = f"http://{self.network}.{number}:8080{path}"
        try:
            with urllib.request.urlopen(url, timeout=PATIENCE_SECONDS) as page:
                return page.status, page.headers["Content-Type"], page.read().decode()
        except urllib.error.HTTPError as page:
            return page.code, page.headers["Content-Type"], page.read().decode()

    def records(self, number):
        """Yields what the page in the browser gets."""
        url = f"http://{self.network}.{number}:8080/events"
        with urllib.request.urlopen(url, timeout=PATIENCE_SECONDS) as events:
            for line in events:
                if line.startswith(b"data: "):
                    yield json.loads(line[6:])

    def wait_until(self, holds):
        """Waits until `holds()`, which may fail while servers start."""
        for _ in range(PATIENCE_SECONDS * 20):
            with contextlib.suppress(OSError):
                if holds():
                    return
            time.sleep(0.05)
        logs = [os.path.join(self.directory.name, f"{number}.log") for number in (1, 2, 3)]
        texts = [open(log, encoding="utf-8").read() for log in logs]
        raise AssertionError("it takes too long:\n" + "\n".join(texts))

    def wait_until_ready(self, numbers=(1, 2, 3)):
        self.wait_until(lambda: all(self.get(each, "/readyz")[0] == 200 for each in numbers))

    def metrics(self, number):
        """Returns the values of all metrics, by name and labels as they are written."""
        lines = self.get(number, "/metrics")[2].splitlines()
        return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in lines
                if not line.startswith("#")}

    def leader(self, numbers=(1, 2, 3)):
        return next((each for each in numbers
                     if self.metrics(each)['coracle_raft_role{role="leader"}'] == 1), None)


def documented_metrics():
    """Returns the kind and the labels of each metric in the tables of docs/reference/metrics.md."""
    with open(os.path.join(ROOT, "docs", "reference", "metrics.md"), encoding="utf-8") as page:
        rows = re.findall(r"^\| `(\w+)` \| (\w+) \|([^|]*)\|", page.read(), re.MULTILINE)
    return {name: (kind, set(re.findall(r"`(\w+)`", labels))) for name, kind, labels in rows}


def printed_metrics(page):
    """Returns the same for a page of metrics."""
    kinds = dict(re.findall(r"^# TYPE (\w+) (\w+)$", page, re.MULTILINE))
    found = {}
    for name, labels in re.findall(r"^(\w+)(?:\{(.*)\})? \S+$", page, re.MULTILINE):
        family = name if name in kinds else re.sub("_(bucket|sum|count)$", "", name)
        keys = set(re.findall(r'(\w+)="', labels)) - {"le"}
        found[family] = (kinds[family], keys)
    return found


class StatusPages(unittest.TestCase):
    program = None

    def test_each_server_has_all_pages(self):
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            for number in (1, 2, 3):
                index = cluster.get(number, "/")
                self.assertEqual(index[:2], (200, "text/html; charset=utf-8"))
                records = cluster.records(number)
                start = next(records)
                self.assertNotIn("script", start)
                self.assertEqual((start["live"], start["controls"]), (True, False))
                paths = ["/" + link["path"] for link in start["links"]]
                self.assertEqual(paths, ["/metrics", "/status", "/tasks", "/healthz", "/readyz"])
                for path in [*paths, "/tasks/1"]:
                    self.assertEqual(cluster.get(number, path)[0], 200, path)
                self.assertEqual(cluster.get(number, "/command")[0], 404)
                shown = set()
                while shown != {1, 2, 3}:  # it asks the others
                    record = next(records)
                    if record["is"] == "server" and record.get("state") == "up":
                        shown.add(record["id"])
                records.close()
                self.assertIn("\n  roles", cluster.get(number, "/tasks")[2])
            leader = cluster.leader()
            status = json.loads(cluster.get(leader, "/status")[2])
            self.assertEqual((status["id"], status["role"], status["leader"]),
                             (leader, "leader", leader))
            self.assertEqual({member["id"] for member in status["members"]}, {1, 2, 3} - {leader})

    def test_tasks_hide_clients_and_other_hosts_are_refused(self):
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            for path in ("/tasks", "/tasks/2"):
                tasks = cluster.get(1, path)[2]
                self.assertIn("ADDRESS (", tasks)
                self.assertNotRegex(tasks, r"127(\.\d+){3}")
            rebound = urllib.request.Request(f"http://{cluster.network}.1:8080/status",
                                             headers={"Host": "rebound.test"})
            with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
                urllib.request.urlopen(rebound, timeout=PATIENCE_SECONDS)

    def test_a_crowd_cannot_ask_for_tasks_without_limit(self):
        with Cluster(self.program) as cluster, concurrent.futures.ThreadPoolExecutor(60) as crowd:
            cluster.wait_until_ready()
            began = time.monotonic()
            asked = ["/tasks", "/tasks/2"] * 30
            statuses = list(crowd.map(lambda path: cluster.get(1, path)[0], asked))
            self.assertLessEqual(set(statuses), {200, 503})
            self.assertLessEqual(statuses.count(200), 1 + 20 * (time.monotonic() - began))
            self.assertEqual(cluster.get(1, "/tasks")[0], 200)

    def test_metrics_are_those_of_the_documentation(self):
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            printed = {}
            for number in (1, 2, 3):  # only the leader has some of them
                printed |= printed_metrics(cluster.get(number, "/metrics")[2])
        self.maxDiff = None
        self.assertEqual(printed, {name: form for name, form in documented_metrics().items()
                                   if "_migrat" not in name})  # tickets_test.py reads these

    def test_prometheus_accepts_the_metrics(self):
        unpacked = subprocess.run([os.path.join(ROOT, "cmake", "unpack"), "prometheus"],
                                  capture_output=True, text=True, check=False)
        if unpacked.returncode != 0:
            self.skipTest("promtool: " + unpacked.stderr)
        promtool = os.path.join(unpacked.stdout.strip(), "usr", "bin", "promtool")
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            for number in (1, 2, 3):
                status, kind, page = cluster.get(number, "/metrics")
                self.assertEqual((status, kind), (200, "text/plain; version=0.0.4; charset=utf-8"))
                checked = subprocess.run([promtool, "check", "metrics"], input=page, text=True,
                                         capture_output=True, check=False)
                self.assertEqual((checked.returncode, checked.stderr), (0, ""))

    def test_numbers_follow_what_happens(self):
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            before = {number: cluster.metrics(number) for number in (1, 2, 3)}
            for _ in range(5):
                cluster.run("set", "color", "red")
            cluster.wait_until_ready()
            leader = cluster.leader()
            for number in (1, 2, 3):
                after = cluster.metrics(number)
                applied = "coracle_raft_applied_entries_total"
                self.assertGreaterEqual(after[applied], before[number][applied] + 5)
                self.assertEqual(after["coracle_map_keys"], 1)
                self.assertGreater(after["coracle_file_sync_seconds_count"],
                                   before[number]["coracle_file_sync_seconds_count"])
                self.assertGreater(after["process_cpu_seconds_total"], 0)
            commits = "coracle_raft_commit_seconds_count"
            self.assertGreaterEqual(cluster.metrics(leader)[commits], 5)

            cluster.processes[leader].kill()
            cluster.processes[leader].wait()
            others = tuple({1, 2, 3} - {leader})
            before = {number: cluster.metrics(number) for number in others}
            cluster.wait_until_ready(others)
            self.assertNotIn(cluster.leader(others), (None, leader))
            for number in others:
                after = cluster.metrics(number)
                self.assertEqual(after["coracle_raft_leader_changes_total"], 2)
                self.assertEqual(after["coracle_raft_leaderless_seconds_count"], 2)
                self.assertEqual(after["coracle_raft_leader_id"], cluster.leader(others))

    def test_a_server_without_a_majority_is_alive_but_not_ready(self):
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            for number in (1, 2):
                cluster.processes[number].send_signal(signal.SIGSTOP)
            status, _, reason = cluster.get(3, "/readyz")
            self.assertEqual(status, 503)
            self.assertRegex(reason, "^not ready: .+\n$")
            self.assertEqual(cluster.get(3, "/healthz"), (200, "text/plain; charset=utf-8", "ok\n"))
            cluster.wait_until(lambda: cluster.metrics(3)["coracle_raft_has_leader"] == 0)
            for number in (1, 2):
                cluster.processes[number].send_signal(signal.SIGCONT)
            cluster.wait_until_ready()

    def test_a_removed_server_leaves_the_metrics(self):
        with Cluster(self.program) as cluster:
            cluster.wait_until_ready()
            leader = cluster.leader()
            removed = min({1, 2, 3} - {leader})
            silent = f'coracle_raft_follower_silent_seconds{{peer="{removed}"}}'
            self.assertIn(silent, cluster.metrics(leader))
            cluster.run("remove", str(removed))
            self.assertNotIn(silent, cluster.metrics(leader))
            self.assertEqual(cluster.metrics(leader)["coracle_raft_voters"], 2)

    def test_only_this_machine_may_read_the_pages(self):
        for address, advice in (("0.0.0.0:8080", "--tls"), ("8080", "127.0.0.1:8080"),
                                ("[::]:8080", "--tls")):
            refused = subprocess.run(
                [self.program, "serve", "--id", "1", "--members", "1=127.0.0.1:7101", "--data",
                 "/nowhere/data", "--http", address], capture_output=True, text=True, check=False)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(advice, refused.stderr)


if __name__ == "__main__":
    StatusPages.program = sys.argv.pop(1)
    unittest.main()
