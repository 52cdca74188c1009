"""The example for etcd's API, with etcdctl and as JSON. tests/etcd/ has the longer checks.

usage: etcd_test.py FOLDER_OF_THE_PROGRAMS [TEST...]
"""
import base64
import http.client
import json
import pathlib
import re
import subprocess
import sys
import unittest

import services_test
from services_test import PATIENCE, ROOT, WithService, free_ports


def coded(text):
    return base64.b64encode(text.encode()).decode()


def span(key, end="", **more):
    return {"key": coded(key), "range_end": coded(end), **more}


def put(key, value="", **more):
    return {"request_put": {"key": coded(key), "value": coded(value), **more}}


def keys_in(pairs):
    return [base64.b64decode(each.get("kv", each)["key"]).decode() for each in pairs]


class WithEtcd(WithService):
    name = "etcd_server"

    def begin(self, servers=3, flags=()):
        super().begin(servers, flags)
        for server in self.api:
            self.until(lambda: str(self.v3("cluster/member/list", {}, server)).count("clientURLs")
                       == servers)

    def v3(self, method, body, server=1):
        return self.ask("/v3/" + method, body, server)[1]

    def txn(self, *operations):
        return self.v3("kv/txn", {"success": operations})

    def watch(self, wish, server=1, headers=None):
        lines = map(json.loads, self.open("/v3/watch", {"create_request": wish}, server, headers))
        self.assertTrue(next(lines)["result"]["created"])
        return (line.get("result", line) for line in lines)


class Cluster(WithEtcd):
    def etcdctl(self, *words, servers=(1, 2, 3)):
        folder = subprocess.check_output([ROOT / "cmake/unpack", "--alone", "etcd-client"],
                                         text=True).strip()
        endpoints = ",".join(f"127.0.0.1:{self.api[each]}" for each in servers)
        return subprocess.run([folder + "/usr/bin/etcdctl", "--endpoints", endpoints,
                               "--command-timeout=1m", "--dial-timeout=1m", *words], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=5 * PATIENCE).stdout

    def test_etcdctl_across_a_failover(self):
        # No slow machine causes an election, in which a write could fail.
        self.begin(3, ["--election-timeout", "2s-3s"])
        self.assertEqual(self.etcdctl("put", "a", "1"), "OK\n")
        self.assertEqual(self.etcdctl("endpoint", "health", "--cluster").count("is healthy"), 3)
        lease = self.etcdctl("lease", "grant", "600").split()[1]
        self.etcdctl("put", "b", "2", "--lease", lease)
        self.assertIn("Unimplemented", self.etcdctl("auth", "enable"))
        self.assertTrue(self.etcdctl("--user", "root:secret", "get", "a").endswith("a\n1\n"))
        leader = int(self.v3("maintenance/status", {})["leader"])
        others = set(self.api) - {leader}
        for count in range(1, 31):  # a follower shows its own writes
            self.v3("kv/put", span("own"), min(others))
            found = self.v3("kv/range", span("own", serializable=True), min(others))
            self.assertEqual(found["kvs"][0]["version"], str(count))
        self.assertIn("not leader", self.v3("maintenance/transfer-leadership",
                                            {"targetID": leader}, min(others))["error"])
        watch = self.watch(span("a", "c"), min(others))
        self.cluster.kill(leader)
        self.assertEqual(self.etcdctl("get", "a", "c", servers=others), "a\n1\nb\n2\n")
        self.assertIn("TTL(600)",
                      self.etcdctl("lease", "keep-alive", "--once", lease, servers=others))
        self.assertIn("revoked", self.etcdctl("lease", "revoke", lease, servers=others))
        self.assertEqual(next(watch)["events"],
                         [{"type": "DELETE", "kv": {"key": coded("b"), "mod_revision": "34"}}])
        self.assertEqual(self.etcdctl("lock", "l", "echo", "mine", servers=others), "mine\n")
        self.start(leader, ["--election-timeout", "2s-3s"])
        self.ask("/health", None, leader)
        self.command("verify", "--servers", self.servers)
        self.assertEqual(len({self.v3("maintenance/hashkv", {"revision": 3}, each)["hash"]
                              for each in self.api}), 1)

    def test_without_a_leader(self):
        self.begin(2, ["--election-timeout", "1s-1100ms"])
        self.txn(put("a"))
        wish = {"Grpc-Metadata-hasleader": "true"}
        strict, patient = self.watch(span("a"), 1, wish), self.watch(span("a"))
        self.cluster.kill(2)
        self.assertEqual(next(strict)["error"]["message"], "etcdserver: no leader")
        self.assertEqual(json.load(self.open("/v3/kv/put", span("a"), 1, wish))["code"], 14)
        self.assertEqual(self.v3("kv/range", span("a", serializable=True))["count"], "1")
        self.assertEqual(json.load(self.open("/v3/kv/put", span("")))["code"], 3)
        self.cluster.stop(1)
        self.assertEqual(next(patient)["error"],
                         {"grpc_code": 14, "http_code": 503, "http_status": "Service Unavailable",
                          "message": "etcdserver: server stopped"})
        self.start(1)  # it may not know yet that its last write is committed
        self.ask("/livez")
        early = self.open("/v3/kv/range", span("a", serializable=True))
        self.assertEqual((early.status, json.load(early)["message"]),
                         (503, "there is no connection available"))

    def test_clients_get_past_a_server_that_cannot_catch_up(self):
        self.begin(1)
        self.cluster.ports[2], self.api[2] = free_ports(2)
        self.start(2, ["--join"])  # and nobody adds it
        self.ask("/livez", None, 2)
        for _ in range(6):
            self.assertEqual(self.etcdctl("put", "a", "1", servers=(1, 2)).splitlines()[-1], "OK")
        self.assertEqual(self.v3("kv/range", span("a"))["kvs"][0]["version"], "6")


class Alone(WithEtcd):
    def test_a_refused_transaction_changes_nothing(self):
        self.begin(1)
        for operation, error in [(put("b", lease=7), "lease not found"),
                                 (put("b", ignore_value=True), "key not found"),
                                 (put(""), "key is not provided"),
                                 (put("b", "x" * 1_600_000), "too large"),
                                 ({"request_range": span("a", revision=2)}, "future revision"),
                                 ({"request_delete_range": span("\0", "\0")}, "duplicate key"),
                                 ({"request_txn": {"failure": [put("a")]}}, "duplicate key"),
                                 ({"request_txn": {"failure": [put("b")] * 127}}, "too many")]:
            self.assertIn(error, self.txn(put("a"), operation)["error"])
        self.assertEqual(self.v3("kv/deleterange", span("a"))["header"]["revision"], "1")
        self.assertEqual(self.v3("kv/put", {"key": "not base64!"})["code"], 3)
        page = {"Origin": "http://other.example", "Content-Type": "text/plain"}
        self.assertEqual(self.open("/v3/kv/put", span("a"), 1, page).status, 415)

    def test_a_small_request_cannot_ask_for_gigabytes(self):
        self.begin(1)
        reads = [{"request_txn": {"success": [{"request_range": span("a")}] * 60}}] * 60
        large = put("a", "x" * 1_000_000)
        self.assertIn("too much data", self.txn(large, *reads)["error"])
        self.assertEqual(self.txn(large, reads[0]["request_txn"]["success"][0])["header"]
                         ["revision"], "2")
        self.assertIn("too much data", self.txn(*reads)["error"])

    def test_a_slow_watcher_gets_responses_that_any_client_accepts(self):
        self.begin(1)
        watch = self.watch(span("a"))
        for _ in range(100):
            self.txn(put("a", "x" * 200_000))
        versions = []
        while len(versions) < 100:
            response = next(watch)
            events = response["events"]
            self.assertLess(len(events), 20)
            self.assertEqual(response["header"]["revision"], events[-1]["kv"]["mod_revision"])
            versions += (int(each["kv"]["version"]) for each in events)
        self.assertEqual(versions, list(range(1, 101)))

    def test_only_grpc_methods_may_be_called_by_any_name(self):
        self.begin(1)

        def status(version, path):
            return subprocess.check_output(
                ["curl", "-si", "--noproxy", "*", version, "-H", "Host: etcd.example",
                 "-H", "Content-Type: application/grpc", "--data-binary", "@-",
                 f"http://127.0.0.1:{self.api[1]}{path}"], input=bytes(5)).decode("latin-1")

        http2, method = "--http2-prior-knowledge", "/etcdserverpb.Maintenance/Status"
        self.assertIn("grpc-status: 0", status(http2, method))
        self.assertIn("grpc-status: 12", status(http2, "/other.Service/Method"))
        self.assertIn("grpc-status: 7", status(http2, "/v3/kv/range"))
        self.assertIn("HTTP/1.1 403", status("--http1.1", method))

    def test_compaction_makes_room(self):
        self.begin(1, ["--quota", "1MB"])
        while "error" not in (reply := self.txn(put("a", "x" * 90_000))):
            revision = int(reply["header"]["revision"])
        self.assertIn("database space exceeded", reply["error"])
        self.assertEqual(len(next(self.watch(span("a", start_revision=1)))["events"]), revision - 1)
        self.v3("kv/deleterange", span("a"))
        self.v3("kv/compaction", {"revision": revision + 1, "physical": True})
        self.assertNotIn("error", self.txn(put("b", "x" * 800_000)))
        self.assertEqual(self.v3("kv/range", span("a", revision=revision))["code"], 11)
        self.assertEqual(next(self.watch(span("a", start_revision=revision)))["compact_revision"],
                         str(revision + 1))
        event, = next(self.watch(span("a", start_revision=revision + 1, prev_kv=True)))["events"]
        self.assertEqual((event["type"], event["prev_kv"]["mod_revision"]),
                         ("DELETE", str(revision)))

    def test_long_lists(self):
        self.begin(1)
        for first in range(0, 3000, 100):
            self.txn(*(put(f"{first + each:04}", "x" * 100) for each in range(100)))
        self.assertEqual(self.v3("kv/deleterange", span("1", "2"))["deleted"], "1000")
        self.assertEqual(len(self.v3("kv/range", span("0", "\0", revision=31))["kvs"]), 3000)
        page = self.v3("kv/range", span("0", "\0", limit=2, sort_order="DESCEND"))
        self.assertEqual((keys_in(page["kvs"]), page["count"], page["more"]),
                         (["2999", "2998"], "2000", True))
        page = self.v3("kv/range",
                       span("0", "\0", limit=2, sort_order="DESCEND", sort_target="MOD"))
        self.assertEqual(keys_in(page["kvs"]), ["2900", "2901"], "ties are in the order of keys")

    def test_progress_is_honest(self):
        def responses(*requests):
            connection = http.client.HTTPConnection("127.0.0.1", self.api[1], timeout=PATIENCE)
            connection.request("POST", "/v3/watch", "\r\n".join(map(json.dumps, requests)))
            return (json.loads(line)["result"] for line in connection.getresponse())
        self.begin(1)
        for _ in range(300):  # the watcher needs several turns for these
            self.txn(*(put(str(each)) for each in range(128)))
        self.txn(put("last"))
        progress = {"progress_request": {}}
        behind = responses({"create_request": span("last", start_revision=1)}, progress)
        events = []
        while (response := next(behind)).get("watch_id") != "-1":
            events += response.get("events", [])
        self.assertEqual((len(events), response["header"]["revision"]), (1, "302"))
        ahead = responses({"create_request": span("7", start_revision=400)}, progress,
                          {"cancel_request": {}})
        self.assertIn("created", next(ahead))
        self.assertIn("canceled", next(ahead))

    def test_each_range_gets_its_own_events(self):
        self.begin(1)
        keys = ["a", "a\0", "a/", "a/x", "a0", "ab", "abc", "b", "b/x"]
        watches = {(key, end): self.watch(span(key, end))
                   for key in keys for end in ["", "\0", *(each for each in keys if each > key)]}
        for changed in keys:
            self.txn(put(changed))
            for (key, end), watch in watches.items():
                if changed == key or key < changed and (end == "\0" or changed < end):
                    self.assertEqual(keys_in(next(watch)["events"]), [changed])

    def test_a_lease_expires_in_one_revision(self):
        self.begin(1)
        watch = self.watch(span("a", "z", filters=["NOPUT"]))

        def attach():
            lease = self.v3("lease/grant", {"TTL": 1})["ID"]
            return "error" not in self.txn(put("a", lease=lease), put("b", lease=lease)) and lease
        lease = self.until(attach)
        self.assertEqual([each["kv"]["mod_revision"] for each in next(watch)["events"]], ["3", "3"])
        self.assertEqual(self.v3("lease/timetolive", {"ID": lease})["TTL"], "-1")
        self.assertNotIn("TTL", self.v3("lease/keepalive", {"ID": lease})["result"])

    def test_leases_count_against_the_quota_and_are_listed_by_expiry(self):
        self.begin(1, ["--quota", "2KB"])
        replies = [self.v3("lease/grant", {"TTL": 9000 - 600 * each}) for each in range(9)]
        self.assertIn("database space exceeded", replies[-1]["error"])
        self.assertEqual(self.v3("lease/leases", {})["leases"],
                         [{"ID": each["ID"]} for each in reversed(replies) if "ID" in each])

    def test_simulation(self):
        self.assertIn("6 passed", self.command("simulate", "--seed", 1, "--seeds", 6))

    def test_uses_only_public_headers(self):
        for source in (ROOT / "apps/examples/etcd").iterdir():
            self.assertEqual(re.findall(r"coracle/\w+/\w+/|_detail", source.read_text("utf-8")), [])


if __name__ == "__main__":
    services_test.APPS = pathlib.Path(sys.argv.pop(1))
    unittest.main()
