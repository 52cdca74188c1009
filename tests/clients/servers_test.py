"""The clients with real servers and TLS.

usage: servers_test.py [Python] [Node] [Chromium]
"""
import collections
import concurrent.futures
import shutil
import signal
import subprocess
import threading
import time

import bridge
from bridge import coracle
from services import PATIENCE, Relay, WithServers

WRITERS = ("a", "b", "c")


class Load:
    """Writers who read their own writes, and a watcher, on one client."""

    def __init__(self, client):
        self.client = client
        self.acknowledged = dict.fromkeys(WRITERS, 0)
        self.seen = collections.defaultdict(list)
        self.states = []  # that the watcher has read
        self.turns = {writer: threading.Lock() for writer in WRITERS}
        self.is_paused = self.has_ended = False
        self.pool = concurrent.futures.ThreadPoolExecutor()
        self.read_state()
        self.tasks = [self.pool.submit(self.follow)]
        self.tasks += [self.pool.submit(self.write, writer) for writer in WRITERS]

    def write(self, writer):
        while not self.has_ended:
            with self.turns[writer]:
                if not self.is_paused:
                    count = self.acknowledged[writer]
                    assert self.client.query("counts", local=True).get(writer, 0) == count
                    fields = {"writer": writer, "number": count + 1}
                    assert self.client.call("add", fields) == count + 1
                    self.acknowledged[writer] += 1
            time.sleep(0.002)

    def read_state(self):
        state = self.client.read("counts")
        self.watch = self.client.watch(after=state.position)
        self.states.append(state.value)

    def follow(self):
        while not self.has_ended:
            try:
                for event in self.watch:
                    self.seen[event.key].append(event.value["number"])
            except coracle.WatchExpired:
                self.read_state()

    def counts(self):
        """Those that were both acknowledged and seen."""
        for task in self.tasks:
            if task.done():
                task.result()
        return {each: min(self.acknowledged[each], len(self.seen[each])) for each in WRITERS}

    def pause(self):
        self.is_paused = True
        for turn in self.turns.values():
            with turn:
                pass

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.has_ended = True
        self.watch.close()
        self.pool.shutdown()


class Servers:
    def connect_safely(self, addresses, **options):
        """A browser has a token, and the others a certificate."""
        proof = {"token": "secret"} if self.is_browser else {"tls": str(self.folder / "app")}
        return self.connect(addresses, **{"timeout": PATIENCE} | proof | options)

    def test_each_command_is_acknowledged_applied_and_seen_once(self):
        relays = [self.enterContext(Relay(address)) for address in self.begin("tally")]
        client = self.connect_safely([relay.address for relay in relays])
        load = self.enterContext(Load(client))

        def advance(steps=10):
            before = load.counts()
            self.until(lambda: all(now >= before[w] + steps for w, now in load.counts().items()))

        def agree():
            load.pause()
            self.until(lambda: load.counts() == load.acknowledged)
            self.assertEqual(client.query("counts"), load.acknowledged)
            self.assertEqual(load.seen, {writer: list(range(1, count + 1))
                                         for writer, count in load.acknowledged.items()})

        advance()
        for server in (self.leader(), *self.api):
            self.cluster.kill(server)
            advance()
            self.start(server)
            self.await_ready(server)
        for server in (self.leader(), *self.api):
            self.cluster.processes[server].send_signal(signal.SIGSTOP)
            advance()
            self.cluster.processes[server].send_signal(signal.SIGCONT)
            self.await_ready(server)

        for relay in relays:
            relay.cut_chance = 0.05
        self.until(lambda: load.counts() and sum(relay.cuts for relay in relays) >= 50)
        for relay in relays:
            relay.cut_chance = 0

        self.assertRaises(coracle.Refused, client.query, "total")
        for server in self.api:
            self.cluster.stop(server)
            self.start(server, TALLY_VERSION="2")
            self.await_ready(server)
            advance()
            self.assertEqual(client.query("total"), len(WRITERS))
        self.until(lambda: " behaviour=2" in self.status(1))
        agree()
        self.assertEqual(load.states, [{}])

        self.command("backup", self.folder / "backup")
        self.cluster.kill(*self.api)
        for server in self.api:
            shutil.rmtree(self.folder / str(server))
        self.command("restore", self.folder / "1", "--from", self.folder / "backup", "--id", 1,
                     TALLY_VERSION="2")
        self.start(*self.api, TALLY_VERSION="2")
        self.until(lambda: load.counts() and len(load.states) == 2)
        self.assertEqual(load.states[1], load.acknowledged)
        load.is_paused = False
        advance()
        agree()
        print(f"{sum(load.acknowledged.values())} commands, {sum(r.cuts for r in relays)} cuts")

    def test_forgets_its_position_after_a_restore(self):
        client = self.connect_safely(self.begin("tally", 1))
        client.call("add", {"writer": "a"})
        before = client.position
        self.cluster.stop(1)
        (self.folder / "1").rename(self.folder / "old")
        self.command("restore", self.folder / "1", "--from", self.folder / "old")
        self.start(1)
        self.assertEqual(client.query("counts", local=True), {"a": 1})
        self.assertRaises(coracle.Refused, client.query, "counts", min_position=before)
        self.assertRaises(coracle.WatchExpired, client.watch, after=before)

    def test_values_and_errors(self):
        client = self.connect_safely(self.begin("tally", 1))
        fields = {"large": 2**64 - 1, "small": 1 - 2**63, "quoted": "18446744073709551615",
                  "real": 0.1, "text": '"ü😀\n\u2028' * 20_000, "bytes": {"base64": "/w=="},
                  "pairs": {"a": 1}, "span": 90_000, "date": "2027-01-08T12:00:00Z"}
        with client.watch() as events:
            self.assertEqual(client.call("echo", fields | {"span": "1m30s"}), fields)
            self.assertEqual(next(events)[:2],
                             (fields["bytes"], {"writer": "echo", "number": 2**64 - 1}))
        self.assertIsInstance(client.read("counts", max_age=30).age, (int, float))
        for _ in range(2):
            self.assertEqual(client.call("add", {"writer": "a"}, key="k"), 1)
        for kind, code, method, name, fields, options in (
                (coracle.Refused, "no_writer", client.call, "add", {}, {}),
                (coracle.Refused, "idempotency_key_reused", client.call, "add", {}, {"key": "k"}),
                (coracle.Refused, "bad_request", client.call, "add", {"wirter": "a"}, {}),
                (coracle.Refused, "bad_request", client.query, "add", {"writer": "a"}, {}),
                (coracle.Refused, "not_found", client.call, "dad", {}, {}),
                (coracle.Refused, "content_too_large", client.call, "add",
                 {"writer": "a" * 20_000_000}, {}),
                (coracle.OutcomeUnknown, "internal_error", client.call, "add", {"writer": "bug"},
                 {})):
            with self.subTest(code), self.assertRaises(kind) as caught:
                method(name, fields, **options)
            self.assertEqual(caught.exception.code, code)
        self.assertEqual(client.query("counts"), {"a": 1})

    def test_local_reads_need_no_majority(self):
        client = self.connect_safely(self.begin("tally"))
        client.call("add", {"writer": "a"})
        for port in self.api.values():
            self.connect_safely(f"127.0.0.1:{port}").query("counts", min_position=client.position)
        self.cluster.kill(1, 2)
        self.assertEqual(client.query("counts", local=True), {"a": 1})
        self.assertRaises(coracle.Unavailable, client.query, "counts", timeout=1)
        self.assertRaises(coracle.Unavailable, client.query, "counts", max_age=0.5, timeout=1)

    def test_a_lock_has_one_holder_through_failovers(self):
        addresses = self.begin("coracle", tls=False)
        tenures, ended = [], threading.Event()

        def contend(client):
            while not ended.is_set():
                with client.lock("job") as lease:
                    began = time.monotonic()
                    time.sleep(0.01)
                    self.assertTrue(lease.holds())
                    tenures.append((began, time.monotonic(), lease.token))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            tasks = [pool.submit(contend, self.connect(addresses)) for _ in range(3)]
            try:
                for _ in range(3):
                    self.cluster.kill(server := self.leader())
                    enough = len(tenures) + 10
                    self.until(lambda: len(tenures) >= enough or any(t.done() for t in tasks))
                    self.start(server)
                    self.await_ready(server)
            finally:
                ended.set()
        for task in tasks:
            task.result()
        for earlier, later in zip(tenures, tenures[1:]):
            self.assertLess(earlier[1], later[0])
            self.assertLess(earlier[2], later[2])

    def test_a_lock_is_shared_with_the_command_and_tells_of_its_loss(self):
        store = self.connect(self.begin("coracle", 1, tls=False))
        with store.lock("job", ttl=4) as lease:
            self.assertFalse(lease.wait_for_stop(5), "it is renewed")
            self.assertIn(lease.value, self.command("lock", "job", "--no-wait", "--", "true",
                                                    status=75))
            for wait in (0, 0.3):
                with self.assertRaisesRegex(coracle.LockTaken, lease.value):
                    self.enterContext(store.lock("job", wait=wait))
        self.assertGreater(int(self.command("lock", "job", "--no-wait", "--", "printenv",
                                            "CORACLE_LOCK_TOKEN")), lease.token)
        with self.assertRaises(coracle.LockLost), store.lock("job") as lease:
            store.call("delete", {"key": "job"})
            self.assertTrue(lease.wait_for_stop(PATIENCE))
            self.assertFalse(lease.holds())
        with self.assertRaises(KeyError), store.lock("job", hold_at_least=600):
            raise KeyError
        self.command("lock", "job", "--no-wait", "--", "true", status=75)
        store.call("set", {"key": "dead", "value": "holder", "ttl_ms": "300ms"})
        with store.lock("dead"), self.assertRaises(ValueError):
            self.enterContext(store.lock("x", ttl=1, stop_time=0.8))


class WithCertificates(Servers):
    def test_certificates_and_tokens(self):
        address, = self.begin("tally", 1)
        self.command("certificates", self.folder / "other", "--client", "app")
        for name, parts in (("token", ()), ("foreign", ("other/app/tls.crt", "other/app/tls.key"))):
            (self.folder / name).mkdir()
            for part in ("ca.crt", *parts):
                shutil.copy(self.folder / part, self.folder / name)

        def add(folder, servers=address, **options):
            client = self.connect(servers, tls=folder and str(self.folder / folder), **options)
            return client.call("add", {"writer": "a"})

        self.assertEqual(add("token", token="secret"), 1)
        self.assertEqual(add("app", f"https://localhost:{self.api[1]}"), 2)
        self.assertRaisesRegex(coracle.Refused, "no_token", add, "token")
        self.assertRaisesRegex(coracle.Refused, "invalid_token", add, "token", token="wrong")
        self.assertRaisesRegex(coracle.Unavailable, "certificate", add, "other/app", timeout=600)
        self.assertRaisesRegex(coracle.Error, "unknown ca|TLS", add, "foreign", timeout=1)
        self.assertRaisesRegex(coracle.Error, "need TLS", add, False, timeout=0.5)
        self.assertRaisesRegex(OSError, "missing", add, "missing")
        for name, words in (("der", "x509 -in ca.crt -outform der -out der/ca.crt"),
                            ("locked", "pkey -in app/tls.key -aes256 -passout pass:word "
                                       "-out locked/tls.key")):
            shutil.copytree(self.folder / "app", self.folder / name)
            subprocess.run(["openssl", *words.split()], cwd=self.folder, check=True)
        self.assertRaisesRegex(OSError, "cannot use the certificates", add, "der")
        self.assertRaisesRegex(OSError, "encrypted with a passphrase", add, "locked")

        client = self.connect(address, tls=str(self.folder / "foreign"))
        shutil.copytree(self.folder / "app", self.folder / "foreign", dirs_exist_ok=True)
        self.assertEqual(client.call("add", {"writer": "a"}), 3, "it reads renewed files")

        (self.folder / "index").touch()
        (self.folder / "ca.cnf").write_text(
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\ndefault_crl_days=1\n")
        for words, kind in (("-gencrl", None), ("-revoke db/tls.crt", None),
                            ("-gencrl", coracle.Unavailable)):
            made = subprocess.run(f"openssl ca -config ca.cnf -keyfile ca.key -cert ca.crt {words}"
                                  .split(), cwd=self.folder, check=True, capture_output=True).stdout
            (self.folder / "app/ca.crt").write_bytes((self.folder / "ca.crt").read_bytes() + made)
            self.assertRaisesRegex(kind, "revoked", add, "app") if kind else add("app")


class Python(bridge.InPython, WithCertificates, WithServers):
    pass


class Node(bridge.InNode, WithCertificates, WithServers):
    pass


class Chromium(bridge.InChromium, Servers, WithServers):
    pass


if __name__ == "__main__":
    bridge.main()
