"""monitoring_test.py CORACLE: the files in apps/deploy/monitoring/, with a real Prometheus that
watches three real servers.
"""

import json
import os
import re
import subprocess
import sys
import time
import unittest
import urllib.parse
import urllib.request

import yaml

import pods

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")
MONITORING = os.path.join(ROOT, "apps", "deploy", "monitoring")
# What Grafana puts into the queries of the dashboard. The interval must have several scrapes.
VARIABLES = {"$job": "coracle", "$__rate_interval": "10s"}


def read(name):
    with open(os.path.join(MONITORING, name), encoding="utf-8") as file:
        return yaml.safe_load(file)  # JSON is YAML, too


def rules():
    return read("alerts.yaml")["groups"][0]["rules"]


class Prometheus:
    """Runs with prometheus.yaml, in which only the addresses and the intervals are changed."""

    def __init__(self, programs, cluster, numbers):
        config = read("prometheus.yaml")
        config["global"] = {"scrape_interval": "250ms", "evaluation_interval": "1s"}
        config["rule_files"] = [os.path.join(MONITORING, name) for name in config["rule_files"]]
        job = config["scrape_configs"][0]
        port = job["static_configs"][0]["targets"][0].split(":")[1]
        job["tls_config"]["ca_file"] = os.path.join(cluster.secret, "ca.crt")
        job["static_configs"][0]["targets"] = [f"{cluster.host(each)}:{port}" for each in numbers]
        file = os.path.join(cluster.directory.name, "prometheus.yaml")
        with open(file, "w", encoding="utf-8") as written:
            yaml.safe_dump(config, written)
        self.address = f"{cluster.network}.100:9090"
        with open(file + ".log", "wb") as log:
            self.process = subprocess.Popen(
                [os.path.join(programs, "prometheus"), f"--config.file={file}",
                 f"--storage.tsdb.path={file}.data", f"--web.listen-address={self.address}"],
                stdout=log, stderr=log)

    def close(self):
        self.process.terminate()
        self.process.wait()

    def ask(self, what, **parameters):
        url = f"http://{self.address}/api/v1/{what}?{urllib.parse.urlencode(parameters)}"
        with urllib.request.urlopen(url, timeout=pods.PATIENCE_SECONDS) as reply:
            return json.load(reply)["data"]

    def values(self, query):
        """Returns the numbers that a query finds now; NaN stands for a quotient without data."""
        found = self.ask("query", query=query)
        is_vector = found["resultType"] == "vector"
        samples = [each["value"] for each in found["result"]] if is_vector else [found["result"]]
        return [float(value) for _, value in samples if value != "NaN"]


class MonitoringTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        unpacked = subprocess.run([os.path.join(ROOT, "cmake", "unpack"), "prometheus"],
                                  stdout=subprocess.PIPE, encoding="utf-8", check=True)
        cls.programs = os.path.join(unpacked.stdout.strip(), "usr", "bin")

    def promtool(self, *arguments):
        ended = subprocess.run([os.path.join(self.programs, "promtool"), *arguments],
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                               check=False)
        self.assertEqual(ended.returncode, 0, ended.stdout)
        return ended.stdout

    def test_rules(self):
        """Each rule raises its alert, and no other rule does: see alerts_test.yaml."""
        self.promtool("check", "rules", os.path.join(MONITORING, "alerts.yaml"))
        tests = os.path.join(HERE, "alerts_test.yaml")
        self.promtool("test", "rules", tests)
        with open(tests, encoding="utf-8") as file:
            tested = set(re.findall('alertname="(.*?)"', file.read()))
        self.assertEqual(tested, {rule["alert"] for rule in rules()})

    def test_queries(self):
        """All queries of the dashboard, and all metrics of the rules, exist on real servers."""
        cluster = pods.Pods(PROGRAM)
        self.addCleanup(cluster.close)
        for number in range(3):
            cluster.start(number)
        cluster.await_ready(0, 1, 2)
        prometheus = Prometheus(self.programs, cluster, range(3))
        self.addCleanup(prometheus.close)

        queries = {query: panel["title"] for panel in read("dashboard.json")["panels"]
                   for query in self.queries_of(panel)}
        self.assertGreater(len(queries), 20)
        for rule in rules():
            for selector in re.findall(r"\b(?:coracle|process)_\w+(?:\{[^}]*\})?", rule["expr"]):
                queries[selector] = rule["alert"]
        # Only a service with migrations has it: see tickets_test.py.
        del queries["coracle_service_migration_failed"]
        deadline = time.monotonic() + pods.PATIENCE_SECONDS
        missing = queries
        while missing and time.monotonic() < deadline:
            cluster.coracle("set", "x", "1")
            cluster.coracle("get", "x")
            try:
                missing = {query: name for query, name in missing.items()
                           if not prometheus.values(query)}
            except urllib.error.URLError as error:  # 503, too: it is starting
                if isinstance(error, urllib.error.HTTPError) and error.code != 503:
                    raise AssertionError(error.read().decode()) from error
        self.assertEqual(missing, {}, "these find nothing")

        states = prometheus.ask("rules")["groups"][0]["rules"]
        self.assertEqual({rule["health"] for rule in states}, {"ok"})
        self.assertEqual([rule["name"] for rule in states if rule["state"] == "firing"], [])

    @staticmethod
    def queries_of(panel):
        for target in panel.get("targets", []):
            query = target["expr"]
            for name, value in VARIABLES.items():
                query = query.replace(name, value)
            yield query


if __name__ == "__main__":
    PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
