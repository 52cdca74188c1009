"""Services with real processes: the examples jobs, bank and outbox, and the store's HTTP API.

usage: services_test.py FOLDER_OF_THE_PROGRAMS [TEST...]
"""
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import pathlib
import re
import select
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import unittest.mock
import uuid
import warnings

import msgpack

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/releases"))

from cluster import PATIENCE, Cluster, free_ports  # noqa: E402

SIMULATION_SECONDS_MAX = 1200  # with sanitizers, the longest simulation takes over 300 s


class WithService(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.program = str(APPS / self.name)
        self.tls = None

    def begin(self, servers=3, flags=()):
        ids = range(1, servers + 1)
        self.cluster = self.enterContext(Cluster(self.program, self.folder, ids))
        ports = free_ports(2 * servers)
        self.cluster.ports, self.api = dict(zip(ids, ports)), dict(zip(ids, ports[servers:]))
        self.servers = ",".join(map(self.cluster.address, ids))
        for server in ids:
            self.start(server, flags)

    def start(self, server, flags=()):
        self.cluster.start(server, flags=["--api", f"127.0.0.1:{self.api[server]}", *flags])

    def until(self, holds):
        return self.cluster.until(holds)

    def open(self, path, body=None, server=1, headers=None, timeout=PATIENCE):
        kind = http.client.HTTPSConnection if self.tls else http.client.HTTPConnection
        extra = {"context": self.tls} if self.tls else {}
        connection = kind("127.0.0.1", self.api[server], timeout=timeout, **extra)
        data = None if body is None else json.dumps(body)
        connection.request("GET" if body is None else "POST", path, data, headers or {})
        return connection.getresponse()

    def ask(self, path, body=None, server=1, key=None):
        """Returns the status and the body of the first answer that no election disturbs."""
        headers = {"Idempotency-Key": key or str(uuid.uuid4())}

        def attempt():
            try:
                response = self.open(path, body, server, headers)
            except OSError:
                return None
            return response.status not in (503, 504) and response
        self.last = response = self.until(attempt)
        is_json = response.headers["Content-Type"] == "application/json"
        return response.status, json.load(response) if is_json else response.read().decode()

    def command(self, *arguments, status=0, text=None):
        limit = SIMULATION_SECONDS_MAX if "simulate" in arguments else 5 * PATIENCE
        ended = subprocess.run([self.program, *map(str, arguments)], input=text, text=True,
                               capture_output=True, timeout=limit)
        self.assertEqual(ended.returncode, status, ended.stdout + ended.stderr)
        return ended.stdout + ended.stderr


class Jobs(WithService):
    name = "jobs"

    def leader(self):
        said = self.command("status", "--timeout", "1m", "--servers", self.servers)
        found = re.search(r"node=(\d) role=leader", said)
        return found and int(found[1])

    def follow(self, position, events, stop):
        server = 1
        while not stop.is_set():
            try:
                fields = {}
                for line in self.open("/events", None, server, {"Last-Event-ID": position}, 1):
                    if line != b"\n":
                        name, _, fields[name] = line.decode().rstrip().partition(": ")
                        continue
                    position = fields.get("id", position)
                    if "event" not in fields and "data" in fields:
                        events.append(json.loads(fields["data"])["value"])
                    fields = {}
                    if stop.is_set():
                        return
            except (OSError, http.client.HTTPException):
                pass
            server = server % 3 + 1

    def test_is_short(self):
        source = (ROOT / "apps/examples/jobs/jobs.cc").read_text("utf-8").splitlines()
        self.assertLessEqual(len(source), 110)

    def test_loses_no_job_and_accepts_no_stale_token(self):
        self.begin()
        self.assertEqual(self.ask("/list"), (200, {}))
        events, stop = [], threading.Event()
        watcher = threading.Thread(target=self.follow,
                                   args=(self.last.headers["Watch-Position"], events, stop))
        watcher.start()
        self.addCleanup(watcher.join)
        self.addCleanup(stop.set)
        submitted = []

        def submit(server):
            for _ in range(20):
                submitted.append(f"job{len(submitted)}")
                body = {"id": submitted[-1], "payload": submitted[-1]}
                self.assertEqual(self.ask("/submit", body, server)[0], 200)

        def done():
            return [event["id"] for event in events if event["state"] == "done"]

        submit(1)
        stale = self.ask("/take", {"worker": "asleep"})[1]
        self.until(lambda: self.ask("/list")[1][stale["id"]]["state"] == "ready")
        fresh = self.ask("/take", {"worker": "gone"})[1]
        self.assertEqual(fresh["id"], stale["id"])
        late = {"id": stale["id"], "token": stale["token"], "result": "stale"}
        self.assertEqual(self.ask("/finish", late, 2)[1]["error"], "lease_lost")

        urls = [f"http://127.0.0.1:{port}" for port in self.api.values()]
        workers = []
        for name in "abc":
            workers.append(self.enterContext(subprocess.Popen(
                [sys.executable, "-S", ROOT / "apps/examples/jobs/worker.py", name, *urls],
                stdout=subprocess.DEVNULL,
                env={"PYTHONPATH": ROOT / "clients/python", "PYTHONDONTWRITEBYTECODE": "1"})))
            self.addCleanup(workers[-1].kill)
            urls.append(urls.pop(0))
        self.until(done)
        killed = self.until(self.leader)
        self.cluster.kill(killed)
        workers[0].kill()
        submit(killed % 3 + 1)
        self.start(killed)
        self.assertEqual(self.ask("/finish", late, killed)[0], 409)

        hung = self.until(self.leader)
        for process in (self.cluster.processes[hung], workers[1]):
            process.send_signal(signal.SIGSTOP)
        submit(hung % 3 + 1)
        self.until(lambda: len(done()) >= len(submitted))
        for process in (self.cluster.processes[hung], workers[1]):
            process.send_signal(signal.SIGCONT)
        submit(hung)
        self.until(lambda: len(done()) >= len(submitted))

        self.assertCountEqual(done(), submitted)
        for job in submitted:
            states = " ".join(event["state"] for event in events if event["id"] == job)
            self.assertRegex(states, "^(ready leased )+done$")
        tokens = [event["token"] for event in events if event["state"] == "leased"]
        self.assertEqual(tokens, sorted(set(tokens)))
        for server in self.api:
            results = {id: job["result"] for id, job in self.ask("/list", None, server)[1].items()}
            self.assertEqual(results, {job: job.upper() for job in submitted})

    def relay(self, listener, method, fault):
        """Stands in for server 1. Asked for `method`, it replies with `fault`, or goes down."""
        with listener:
            while True:
                near = listener.accept()[0]
                calls = msgpack.Unpacker()
                with near, socket.create_connection(("127.0.0.1", self.cluster.ports[1])) as far:
                    while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                        if source is far:
                            near.sendall(data)
                            continue
                        calls.feed(data)
                        for call in calls:
                            if method not in call[2]:
                                far.sendall(msgpack.packb(call))
                            elif fault:
                                near.sendall(msgpack.packb([1, call[1], fault, None]))
                            else:
                                return

    def start_relay(self, method, fault=None):
        listener = socket.create_server(("127.0.0.1", 0))
        relay = threading.Thread(target=self.relay, args=(listener, method, fault), daemon=True)
        relay.start()
        return f"127.0.0.1:{listener.getsockname()[1]}", relay

    def test_backup_moves_on_if_its_server_goes_down_but_not_for_a_local_error(self):
        self.begin(1)
        self.ask("/submit", {"id": "a"})
        dying, relay = self.start_relay("read_backup")
        servers = ["--timeout", "1m", "--servers", dying, self.servers]
        said = self.command("backup", self.folder / "missing/backup", *servers, status=1)
        self.assertNotIn("skipping", said)
        said = self.command("backup", self.folder / "backup", *servers)
        self.assertRegex(said, f"(?s)with all entries.*skipping {dying}")
        relay.join(PATIENCE)
        self.assertFalse(relay.is_alive())

    def test_backup_moves_on_if_a_ready_server_cannot_make_an_image(self):
        self.begin(1)
        self.ask("/submit", {"id": "a"})
        damaged, _ = self.start_relay("_backup", ["failed", "the database is malformed"])
        said = self.command("backup", self.folder / "backup", "--timeout", "1m",
                            "--servers", damaged, self.servers)
        self.assertRegex(said, f"(?s)with all entries.*skipping {damaged}.*malformed")

    def test_the_id_for_transfer_may_follow_the_servers(self):
        self.begin(1)
        transfer = ["transfer", "--timeout", "1m", "--servers", self.servers, self.servers]
        self.assertIn("leader=1", self.command(*transfer, 1))
        self.assertIn("server 2 is not a voter", self.command(*transfer, 2, status=1))
        self.assertIn("HOST:PORT", self.command(*transfer, "2x", status=105))

    def test_call_backup_and_restore(self):
        self.begin(1)
        call = ["call", "--timeout", "1m", "--servers", self.servers]
        said = self.command(*call, "submit", '{"id": "a", "payload": "x, y"}')
        self.assertEqual(json.loads(said)["payload"], "x, y")
        self.command(*call, "submit", "-", text='\ufeff{"id": "b"}\r\n')
        self.assertIn("jobs: refused: lease_lost", self.command(*call, "renew", status=3))
        self.assertIn('field "id"', self.command(*call, "submit", '{"id": 1}', status=105))
        self.assertIn('take {"worker":""}', self.command(*call, "expire", status=105))
        first = self.ask("/take", {}, key="k")
        self.command("backup", self.folder / "backup", "--servers", self.servers)
        self.cluster.stop(1)
        (self.folder / "1").rename(self.folder / "old")
        (self.folder / "volume/lost+found").mkdir(parents=True)
        source = ["--from", self.folder / "backup", "--id", 1]
        self.assertIn("mount point",
                      self.command("restore", self.folder / "volume", *source, status=1))
        self.command("restore", self.folder / "1", *source)
        self.start(1)
        self.assertEqual(self.ask("/take", {}, key="k"), first)
        self.assertEqual(list(json.loads(self.command(*call, "list"))), ["a", "b"])
        self.program = str(APPS / "bank")
        self.assertIn("jobs", self.command("serve", "--id", 1, "--members",
                                           f"1=127.0.0.1:{free_ports(1)[0]}",
                                           "--data", self.folder / "old", "--insecure", status=78))

    def test_calls_itself_by_its_own_name(self):
        commands = re.findall(r"^  ([a-z]+) ", self.command("--help"), re.M)
        self.assertLessEqual({"demo", "serve", "call", "replace", "simulate"}, set(commands))
        for command in commands:
            self.assertNotIn("`coracle ", self.command(command, "--help"))

    def test_api_is_only_on_loopback_without_tls(self):
        said = self.command("serve", "--id", 1, "--members", "1=127.0.0.1:1", "--api", "0.0.0.0:1",
                            "--data", self.folder / "data", status=78)
        self.assertIn("`jobs certificates", said)

    def test_demo(self):
        said = self.command("demo", text='wait-leader 60s\ncall submit {"id": "a  b"}\ncall x\n')
        self.assertIn('{"id":"a  b","payload":"","state":"ready"', said)
        self.assertIn('there is no "x"', said)

    def test_simulate(self):
        self.assertEqual(self.command("simulate", "--seeds", 12, "--time", "20s"),
                         "12 passed, 0 failed\n")
        self.command("simulate", "--time", "10s", "--save-baseline", self.folder / "base")
        self.assertIn("do what", self.command("simulate", "--baseline", self.folder / "base"))


class Bank(WithService):
    name = "bank"

    def use_certificate(self, client):
        self.tls = ssl.create_default_context(cafile=self.folder / "ca.crt")
        if client:
            self.tls.load_cert_chain(*(self.folder / client / f for f in ("tls.crt", "tls.key")))

    def test_routes_flags_and_permissions(self):
        self.command("certificates", self.folder, "--server", "db", "--client", "admin,auditor")
        self.begin(3, ["--tls", str(self.folder / "db"), "--currency", "CHF"])
        deposit = {"account": "a", "cents": 105}
        self.use_certificate("admin")
        self.assertEqual(self.ask("/deposit", deposit, key="k"), (200, 105))
        self.assertEqual(self.ask("/statement/a", server=2), (200, "1.05 CHF\n"))
        self.assertEqual(self.last.headers["Server"], "bank")
        self.assertEqual(self.ask("/statement/b")[1]["error"], "no_account")
        self.use_certificate("db")
        self.assertEqual(self.ask("/deposit", deposit, key="k"), (200, 210), "its own keys")
        self.use_certificate("auditor")
        self.assertEqual(self.ask("/balance?account=a"), (200, 210))
        self.assertEqual(self.ask("/readyz")[0], 200)
        for path, body in (("/deposit", deposit), ("/%64eposit", deposit), ("/statement/a", None)):
            status, reply = self.ask(path, body)
            self.assertEqual((status, reply["error"]), (403, "forbidden"), path)
        auditor = ["--servers", self.servers, "--tls", self.folder / "auditor"]
        self.assertEqual(self.command("call", "balance", '{"account": "a"}', *auditor), "210\n")
        for command in (["call", "deposit"], ["remove", 3], ["backup", self.folder / "backup"]):
            self.assertIn("CN=auditor may not", self.command(*command, *auditor, status=1))
        self.use_certificate(None)
        self.assertRaises(OSError, self.open, "/balance?account=a")

    def test_refuses_the_names_of_other_sites(self):
        self.begin(1, ["--insecure", "--api-host", "bank.example"])
        self.ask("/readyz")
        for host, status in (("other.example", 403), ("Bank.Example:443", 200), ("[::1]:1", 200),
                             ("notlocalhost", 403), ("app.localhost", 200)):
            self.assertEqual(self.open("/openapi.json", headers={"Host": host}).status, status)

    def test_simulate(self):
        self.assertEqual(self.command("simulate", "--seeds", 4, "--time", "20s"),
                         "4 passed, 0 failed\n")

    def test_many_clients_on_every_server(self):
        self.begin(3, ["--insecure"])
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            answers = list(pool.map(
                lambda n: self.ask("/deposit", {"cents": 1}, n % 3 + 1, str(n // 2))[1],
                range(600)))
        self.assertEqual(answers[::2], answers[1::2])
        self.assertCountEqual(answers[::2], range(1, 301))


class Outbox(WithService):
    name = "outbox"

    def test_retries_until_the_webhook_accepts(self):
        received = []

        class Webhook(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                record = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                received.append((record["text"], self.headers["Fencing-Token"].isdigit()))
                self.send_response_only(500 if len(received) == 1 else 204)
                self.end_headers()

        webhook = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Webhook))
        threading.Thread(target=webhook.serve_forever).start()
        self.addCleanup(webhook.shutdown)
        self.begin(1, ["--webhook", f"http://127.0.0.1:{webhook.server_port}/"])
        for text in "ab":
            self.ask("/add", {"text": text})
        self.until(lambda: self.ask("/backlog") == (200, 0))
        self.assertEqual(received[:2] + received[-1:], [("a", True), ("a", True), ("b", True)])

    def test_simulate(self):
        self.assertEqual(self.command("simulate", "--seeds", 4, "--time", "20s"),
                         "4 passed, 0 failed\n")


class Careless(WithService):
    name = "../tests/apps/careless_service"

    def simulate(self, mistake, *flags, seeds=2, status=1):
        self.enterContext(unittest.mock.patch.dict("os.environ", MISTAKE=mistake))
        return self.command("simulate", "--seeds", seeds, "--time", "5s", *flags, status=status)

    def test_finds_what_is_the_same_within_one_process(self):
        for mistake in ("order", "seconds"):
            self.assertRegex(self.simulate(mistake), r"entry \d+ \(pick")
        self.assertIn("# seed 1: apply() is not deterministic", self.simulate("order"))

    def test_plays_each_seed_once(self):
        for seeds in (1, 3, 5):
            starts = self.folder / f"starts{seeds}"
            with unittest.mock.patch.dict("os.environ", STARTS=str(starts)):
                said = self.simulate("refusal", seeds=seeds, status=0)
            self.assertIn(f"{seeds} passed, 0 failed", said)
            self.assertEqual(starts.read_text("utf-8").split(), ["simulate"] + ["scenario"] * seeds)

    def test_names_the_command_that_ends_the_process(self):
        history = self.folder / "history"
        for mistake, ending in (("assertion", "has aborted: .*Assertion .kMistake"),
                                ("recursion", r"has crashed \(SIGSEGV"),
                                ("exit", "has called exit"), ("loop", "hangs")):
            self.enterContext(unittest.mock.patch.dict("os.environ", MISTAKE=mistake))
            said = self.command("simulate", "--seed", 3, "--history", history, status=1)
            *before, last = map(json.loads, history.read_text("utf-8").splitlines())
            history.unlink()
            self.assertEqual([each["reply"] for each in before], ["1", "2"])
            self.assertRegex(
                said, rf"--seed 3 .*# apply\(\) of entry {last['entry']} \(pick .*\) {ending}")
            self.assertIn(before[0]["command"] + ") -> 1", said)

    def test_says_if_the_history_of_a_crash_is_lost(self):
        for more in ([], ["--shrink"]):
            said = self.simulate("assertion", "--seed", 3, "--history", self.folder, *more, seeds=1)
            self.assertIn(f"cannot write the history to {self.folder}", said)

    def test_the_other_process_understands_all_flags(self):
        said = self.simulate("refusal", "--faults", "", "--seed", 2**64 - 2, status=0)
        self.assertIn("2 passed, 0 failed", said)

    def test_warns_of_a_command_that_never_succeeds(self):
        said = self.simulate("refusal", status=0)
        self.assertIn("`pick` has never succeeded", said)
        self.assertRegex(said, "over HTTP has never succeeded.*status 409")

    def test_writes_a_replay_and_a_shrunk_script(self):
        said = self.simulate("invariant", "--html", self.folder)
        self.assertRegex(said, r'picker simulate --seed 1 .*# the invariant "few picks"')
        self.assertIn("few picks", (self.folder / "seed-1.html").read_text("utf-8"))
        script, = self.folder.glob("*.txt")
        self.assertIn("fails with only 0 of", script.read_text("utf-8"))
        self.assertIn("few picks", self.command("scenario", script, status=1))
        self.assertIn("few picks", self.command("scenario", "-", status=1,
                                                text="cluster 3\nclients 2\nrun 3s\n"))

    def test_a_file_that_cannot_be_written_hides_no_failed_seed(self):
        (self.folder / "file").touch()
        for seeds, flag, path in ((2, "--html", self.folder / "file"), (1, "--html", self.folder),
                                  (1, "--trace", self.folder), (1, "--history", self.folder)):
            said = self.simulate("invariant", flag, path, seeds=seeds)
            self.assertRegex(said, r'(?s)# the invariant "few picks".*0 passed, [1-9] failed')
            self.assertIn(str(self.folder), said)

    def test_writes_the_files_of_a_seed_before_it_shrinks(self):
        trace = self.folder / "trace"
        said = self.simulate("invariant", "--shrink", "--trace", trace, "--html", self.folder,
                             seeds=1)
        self.assertRegex(said, r'(?s)fails:\n#   the invariant "few picks".*Is a directory')
        self.assertNotIn("fails with only", said)
        self.assertTrue(trace.read_text("utf-8"))

    def test_reports_a_missing_folder_before_it_records_a_baseline(self):
        said = self.simulate("invariant", "--save-baseline", self.folder / "no/baseline")
        self.assertIn("no/baseline: No such file", said)

    def test_a_single_seed_takes_a_folder_for_its_replay(self):
        self.simulate("invariant", "--html", f"{self.folder}/failed/", seeds=1)
        self.assertIn("few picks", (self.folder / "failed/seed-1.html").read_text("utf-8"))


class Store(WithService):
    name = "coracle"

    def test_api(self):
        pages = free_ports(1)[0]
        self.begin(1, ["--http", f"127.0.0.1:{pages}"])
        for key in ("", "a", "b", "b/1", "c"):
            self.assertEqual(self.ask("/set", {"key": key, "value": "1"}),
                             (200, {"done": True, "previous": None, "token": None}))
        self.ask("/append", {"key": "b", "value": "2"})
        swap = {"key": "b", "value": "3", "expected": None}
        self.assertEqual(self.ask("/compare_and_set", swap)[1],
                         {"done": False, "previous": "12", "token": None})
        self.assertEqual(self.ask("/list?prefix=b")[1]["pairs"], {"b": "12", "b/1": "1"})
        self.assertEqual(list(self.ask("/list?after=b/1")[1]["pairs"]), ["c"])
        position = self.last.headers["Watch-Position"]
        self.assertEqual(self.ask("/delete", {})[1]["message"], 'field "key" is missing')
        removal = {"key": "a", "expected": "1", "with_token": True}
        self.assertEqual(self.ask("/delete", removal)[0], 400)  # it ignores no condition
        self.assertEqual(self.ask("/renew", {"key": "a", "expected": "1", "ttl_ms": 0})[0], 400)
        self.assertGreater(self.ask("/compare_and_delete", removal)[1]["token"], 0)
        self.assertEqual(self.ask("/get?key=a"), (200, None))
        events = self.open(f"/events?after={position}")
        self.assertEqual([events.readline() for _ in range(2)][1],
                         b'data: {"key":"a","value":{"kind":"deleted","value":null}}\n')
        self.assertEqual(self.command("get", "b", "--servers", self.servers), "12\n")
        self.api[1] = pages
        self.assertEqual(self.ask("/get?key=b")[0], 404)

    def test_quota_admits_what_does_not_grow(self):
        self.begin(3, ["--quota", "10kb"])
        statuses = [self.ask("/set", {"key": str(n), "value": "x" * 2799}, 1 + n % 3, str(n))[0]
                    for n in range(6)]
        self.assertEqual(statuses, [200] * 3 + [507] * 3)
        more = {"key": "0", "value": "x" * 1000}
        self.assertEqual([self.ask("/append", more, key=key)[0] for key in "aab"], [200, 200, 507])
        self.assertIn("quota_fills_up", "".join(self.cluster.log_of(n).read_text("utf-8")
                                                for n in self.api))
        self.cluster.stop(*self.api)
        for server in self.api:
            self.start(server, ["--quota", "5kb"])
        self.ask("/get?key=0")
        self.assertEqual(self.ask("/set", {"key": "0", "value": "x" * 1799})[0], 200)
        self.assertIn("the store has 8000 bytes", self.ask("/set", {"key": "a", "value": ""})[1][
            "message"])
        for key in "12":
            self.assertEqual(self.ask("/delete", {"key": key})[0], 200)
        self.assertEqual(self.ask("/set", {"key": "a", "value": "x" * 2000})[0], 200)

    def limit(self, command, shell="/bin/sh"):
        limited = self.folder / "limited"
        limited.write_text(f'#!{shell}\n{command} && exec "{self.program}" "$@"\n', "utf-8")
        limited.chmod(0o700)
        self.program = str(limited)

    def test_warns_before_its_container_is_full(self):
        self.limit("mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && "
                   "echo 2097152 | tee memory.max >memory/memory.limit_in_bytes",
                   shell="/usr/bin/env -S unshare -rm /bin/sh")
        if subprocess.run([self.program, "--version"], capture_output=True).returncode != 0:
            self.skipTest("there are no mount namespaces")
        self.begin(1)
        self.until(lambda: re.search("memory_fills_up .* limit=2MiB", self.cluster.logs()))

    def test_a_refused_renewal_does_not_move_the_metric_for_expiry(self):
        for authority, days in (("old", 30), ("foreign", 900)):
            self.command("certificates", self.folder / authority, "--server", "db", "--days", days)
        pages = free_ports(1)[0]
        self.begin(1, ["--tls", str(self.folder / "old/db"), "--http", f"127.0.0.1:{pages}"])
        self.api[1], self.tls = pages, ssl.create_default_context()
        for authority in ("old", "foreign"):
            self.tls.load_verify_locations(self.folder / authority / "ca.crt")

        def days_left():
            with contextlib.suppress(ConnectionRefusedError):
                metrics = self.open("/metrics").read().decode()
                expiry = re.search(r"^coracle_certificate_expiry\S+ (\S+)", metrics, re.M)[1]
                return round((float(expiry) - time.time()) / 86400)

        self.assertEqual(self.until(days_left), 30)
        for name in ("tls.key", "tls.crt"):
            (self.folder / "foreign/db" / name).replace(self.folder / "old/db" / name)
        self.until(lambda: days_left() and "certificates_renewed" in self.cluster.logs())
        self.assertEqual(days_left(), 30)

    def test_says_that_a_list_has_taken_the_arguments(self):
        for status, words, flag in (
                (105, "replace --servers a:1 2 b:1", "--servers"),
                (106, "remove --servers=a:1 9 --timeout 3s", "--servers"),
                (106, "certificates --server db1 folder --days 5", "--server")):
            self.assertIn(f"the arguments before {flag},",
                          self.command(*words.split(), status=status))
        for status, words in ((106, "remove --servers a:1"), (105, "remove 1 --servers a:1 b"),
                              (105, "remove abc --servers a:1,b:1"),
                              (106, "remove --servers=a:1,b:1 --timeout 3s")):
            self.assertNotIn("the arguments before", self.command(*words.split(), status=status))

    def test_reports_a_missing_folder_before_it_simulates(self):
        for flags in ([], ["--shrink"]):
            said = self.command("simulate", "--time", "24h", "--html", self.folder / "no/page.html",
                                *flags, status=1)
            self.assertIn("no/page.html: No such file", said)

    def test_a_history_that_cannot_be_written_fails_no_seed(self):
        for flags, verdict in (([], "1 passed, 0 failed"), (["--shrink"], "nothing to shrink")):
            said = self.command("simulate", "--time", "2s", "--history", self.folder, *flags,
                                status=1)
            self.assertRegex(said, f"(?s){verdict}.*Is a directory")

    def test_api_leaves_descriptors_to_other_ports(self):
        self.limit("ulimit -n 128")
        self.begin(1)
        self.ask("/readyz")
        streams = [self.open("/events") for _ in range(120)]
        self.assertEqual({stream.status for stream in streams}, {200, 503})
        self.assertEqual(self.open("/healthz").status, 200)
        for _ in range(100):
            self.enterContext(socket.create_connection(("127.0.0.1", self.api[1])))
        self.command("set", "a", "1", "--servers", self.servers)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    APPS = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
