"""What the clients make of each answer, from mock servers.

usage: rules_test.py [Python] [Node] [Chromium]
"""
import collections
import concurrent.futures
import datetime
import email.utils
import http.server
import json
import os
import socket
import threading
import time
import unittest
import unittest.mock
import urllib.parse

import bridge
from bridge import coracle

Asked = collections.namedtuple("Asked", "path headers body time port")
HANG, CUT, HALF = "hang", "cut", "half"


def reply(value=1, position="7-1-0", kind="Write-Position", **headers):
    return 200, {kind: position, **headers}, json.dumps(value)


def error(status, code, outcome=None, retry_after=None):
    headers = {"Outcome": outcome, "Retry-After": retry_after}
    return (status, {name: value for name, value in headers.items() if value},
            json.dumps({"error": code, "message": "why"}))


def events(*ids, end="\n", rest="", hangs=False):
    """A negative number stands for the event `position`."""
    text = "".join(f"event: position\nid: 7-{-id}-0\ndata: {{}}\n\n" if id < 0 else
                   f': ping\n\nid: 7-{id}-0\ndata: {{"key":"ü","value":{id}}}\n\n' for id in ids)
    headers = {"Content-Type": "text/event-stream", "Connection": "close"}
    return 200, headers | ({HANG: "1"} if hangs else {}), (text + rest).replace("\n", end)


NO_LEADER = error(503, "no_leader", "not-applied")
UNAVAILABLE = events(rest="event: unavailable\ndata: {}\n\n")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def begin(self, status, headers):
        self.send_response(status)
        for name in ("Allow-Origin", "Allow-Methods", "Expose-Headers"):
            self.send_header(f"Access-Control-{name}", "*")
        for name, value in headers.items():
            self.send_header(name, str(value))
        self.end_headers()

    def do_OPTIONS(self):
        self.begin(204, {"Access-Control-Allow-Headers": "*, Authorization", "Connection": "close"})

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        mock = self.server
        mock.asked.append(Asked(self.path, self.headers, body, time.monotonic(),
                                self.client_address[1]))
        answer = mock.answers.pop(0) if len(mock.answers) > 1 else mock.answers[0]
        answer = answer() if callable(answer) else answer
        self.close_connection = answer in (HANG, CUT, HALF)
        if isinstance(answer, bytes):
            self.close_connection = True
            return self.wfile.write(answer)
        if answer == HALF:
            self.begin(200, {"Write-Position": "7-1-0", "Content-Length": 3})
            self.wfile.write(b"12")
        elif not self.close_connection:
            status, headers, text = answer
            length = {} if "Connection" in headers else {"Content-Length": len(text.encode())}
            self.begin(status, headers | length)
            self.wfile.write(text.encode())
        if answer == HANG or HANG in answer[1]:
            mock.ended.wait()

    do_GET = do_POST


class Mock(http.server.ThreadingHTTPServer):
    """Gives its answers in order, and then repeats the last one."""

    def __init__(self, answers, place=("127.0.0.1", 0)):
        super().__init__(place, Handler)
        self.answers, self.asked, self.ended = list(answers), [], threading.Event()
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.01,)).start()

    def handle_error(self, *_):  # a client has left
        pass

    def __exit__(self, *_):
        self.ended.set()
        self.shutdown()
        self.server_close()


class Rules:
    def serve(self, *scripts, **options):
        self.mocks = [self.enterContext(Mock(script)) for script in scripts]
        options = {"timeout": 60, "attempt_timeout": 30} | options
        return self.connect([mock.address for mock in self.mocks], **options)

    def asked(self):
        return sorted((each for mock in self.mocks for each in mock.asked), key=lambda it: it.time)

    def dead_address(self):
        bound = self.enterContext(socket.socket())
        bound.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{bound.getsockname()[1]}"

    def fails(self, kind, code, call, *arguments, **options):
        with self.assertRaises(coracle.Error) as caught:
            call(*arguments, **options)
        self.assertEqual((type(caught.exception), caught.exception.code), (kind, code),
                         caught.exception)
        return caught.exception

    def test_repeats_the_same_request_until_an_answer_is_final(self):
        portal = 200, {}, "<html>"
        proxy = 502, {}, "<html>"
        for trouble in (CUT, HALF, HANG, NO_LEADER, portal, proxy, error(404, "not_found"),
                        error(504, "outcome_unknown", "unknown"), (429, {}, "")):
            with self.subTest(trouble):
                client = self.serve([trouble], [reply(123)], attempt_timeout=0.3)
                self.assertEqual(client.call("add", {"n": 1}), 123)
                sent = {(each.headers["Idempotency-Key"], each.body) for each in self.asked()}
                self.assertEqual([body for _, body in sent], [b'{"n":1}'])
                before = len(self.mocks[0].asked)
                client.call("add", {"n": 1})
                self.assertNotIn((self.asked()[-1].headers["Idempotency-Key"], b'{"n":1}'), sent)
                if trouble != HANG:
                    self.assertEqual(len(self.mocks[0].asked), before, "it stays with the second")

    def test_an_answer_that_is_cut_off_anywhere_is_none(self):
        whole = (b"HTTP/1.1 200 OK\r\nAccess-Control-Allow-Origin: *\r\nOutcome: applied;final\r\n"
                 b"Access-Control-Expose-Headers: *\r\nContent-Length: 2\r\n"
                 b"Write-Position: 9-99-0\r\n\r\n12")
        client = self.serve([], [])
        for length in range(0, len(whole), 7 if self.is_browser else 1):
            self.mocks[0].answers = self.mocks[1].answers = [whole[:length], reply(5)]
            self.assertEqual((client.call("add"), client.position), (5, "7-1-0"), whole[:length])

    def test_a_retry_tells_its_age(self):
        def later():
            time.sleep(0.3)
            return HALF
        self.serve([NO_LEADER, later, reply()]).call("add")
        first, second, age = (each.headers["Idempotency-Key-Age"] for each in self.asked())
        self.assertEqual((first, second), (None, None))
        self.assertGreaterEqual(float(age.strip("ms")) / (1000 if "ms" in age else 1), 0.3)

    def test_waits_a_moment_for_a_server_that_may_know_better(self):
        self.assertEqual(self.serve([error(404, "not_found")], [NO_LEADER, reply()]).call("add"), 1)
        self.assertEqual(self.serve([(500, {}, "a proxy"), reply()]).call("add"), 1)
        client = self.serve([error(410, "watch_expired")], [HALF, events(2, hangs=True)])
        with client.watch(after="7-1-0") as watch:
            self.assertEqual(next(watch).value, 2)

    def test_says_whether_a_command_was_applied(self):
        forbidden = error(403, "forbidden", "not-applied")
        own = error(503, "own", "not-applied;final")
        for kind, code, scripts in (
                (coracle.Refused, "forbidden", ([forbidden], [reply()])),
                (coracle.Refused, "own", ([own], [reply()])),
                (coracle.Refused, "own", ([CUT], [own])),
                (coracle.Refused, "old", ([error(409, "old")], [reply()])),
                (coracle.Refused, "not_found", ([error(404, "not_found")], [NO_LEADER])),
                (coracle.Refused, "disk_full", ([error(507, "disk_full", "not-applied")],)),
                (coracle.OutcomeUnknown, "forbidden", ([CUT, forbidden], [forbidden])),
                (coracle.OutcomeUnknown, "old", ([HALF, error(409, "old")],)),
                (coracle.OutcomeUnknown, "bug", ([error(500, "bug", "unknown;final")], [reply()])),
                (coracle.OutcomeUnknown, "new", ([error(409, "new", "a-later-word")],)),
                (coracle.OutcomeUnknown, "", ([(200, {}, "<html>")],)),
                (coracle.ReplyLost, "gone", ([CUT], [error(410, "gone", "applied; final")]))):
            if self.is_browser and scripts[0] == [CUT, forbidden]:
                continue  # which may repeat a request by itself
            with self.subTest(scripts):
                self.fails(kind, code, self.serve(*scripts).call, "add")

    def test_says_so_at_its_deadline(self):
        for kind, script, method in ((coracle.Unavailable, [NO_LEADER], "call"),
                                     (coracle.OutcomeUnknown, [(503, {}, "a proxy")], "call"),
                                     (coracle.OutcomeUnknown, [HALF, NO_LEADER], "call"),
                                     (coracle.OutcomeUnknown, [HANG], "call"),
                                     (coracle.Unavailable, [HANG], "query")):
            with self.subTest(script):
                client, began = self.serve(script), time.monotonic()
                self.assertRaises(kind, getattr(client, method), "add", timeout=0.8)
                self.assertTrue(0.8 <= time.monotonic() - began < 20)
                self.assertLess(len(self.asked()), 10, "its pauses grow")

    def test_a_server_that_is_down_leaves_no_doubt(self):
        kind = coracle.OutcomeUnknown if self.is_browser else coracle.Unavailable
        address = self.dead_address()
        self.assertIn(address, str(self.fails(kind, "", self.connect(address).call, "add",
                                              timeout=0.3)))

    def test_is_more_patient_with_a_slow_call(self):
        def slowly():
            time.sleep(0.5)
            return reply()
        self.assertEqual(self.serve([slowly], attempt_timeout=0.1).call("add"), 1)

    def test_waits_as_long_as_a_server_asks_but_tries_the_others(self):
        def until_a_date():
            return error(503, "x", None, email.utils.formatdate(time.time() + 2, usegmt=True))
        for busy in (error(503, "try_again", "not-applied", "1"), until_a_date):
            self.serve([busy, reply()]).call("add")
            self.assertGreaterEqual(self.asked()[1].time - self.asked()[0].time, 1)
        self.assertEqual(self.serve([error(503, "x", None, "3600")], [reply()]).call("add"), 1)
        self.assertEqual(self.serve([error(503, "x", None, "soon"), reply()]).call("add"), 1)

    def test_keys(self):
        client = self.serve([reply(), reply(), HALF, error(409, "own", "not-applied;final")])
        client.call("add", key="mine")
        client.call("add", repeatable=True)
        self.assertEqual([each.headers["Idempotency-Key"] for each in self.asked()], ["mine", None])
        self.fails(coracle.OutcomeUnknown, "own", client.call, "add", repeatable=True)

    def test_local_reads_include_the_latest_position_until_a_restore(self):
        def read(position, age="5ms"):
            return reply(1, position, "Watch-Position", **{"Read-Age": age})
        foreign = error(410, "foreign_position")
        client = self.serve([reply(1, "7-10-0"), read("7-9-0"), read("7-11-0", "unknown"), foreign,
                             read("8-2-0"), read("8-2-0"), foreign])
        client.call("add")
        self.assertEqual(client.read("get", min_position=""), (1, "7-9-0", 0.005))
        self.assertEqual(client.read("get", local=True), (1, "7-11-0", None))
        client.query("get", max_age=2)
        client.query("get")
        self.assertEqual([each.headers["Read-Min-Position"] for each in self.asked()],
                         [None, "", "7-10-0", "7-11-0", "", None])
        self.assertRegex(self.asked()[4].headers["Read-Max-Age"], r"^(2\.0*s|2000\.0*ms)$")
        self.assertEqual(client.position, "8-2-0")
        self.fails(coracle.Refused, "foreign_position", client.query, "get", min_position="7-1-0")

    def test_events_resume_after_the_last_whole_one(self):
        half = 'id: 7-3-0\ndata: {"key":"ü","value":3}\n'
        client = self.serve([events(-1, 2, rest=half), events(5, -6, hangs=True), UNAVAILABLE],
                            [events(3, 4, end="\r\n"), (502, {}, ""), events(7, hangs=True)],
                            attempt_timeout=0.5)
        with client.watch("a &ü") as watch:
            self.assertEqual(watch.position, "7-1-0")
            self.assertEqual([next(watch) for _ in range(5)],
                             [("ü", id, f"7-{id}-0") for id in (2, 3, 4, 5, 7)])
        self.assertEqual(list(watch), [])
        asked = [urllib.parse.parse_qs(each.path.partition("?")[2]) for each in self.asked()]
        self.assertEqual({each["prefix"][0] for each in asked}, {"a &ü"})
        self.assertEqual([each.get("after", [""])[0] for each in asked[:6]],
                         ["", "7-2-0", "7-4-0", "7-6-0", "7-6-0", "7-6-0"])
        self.assertEqual(client.position, "7-7-0")

    def test_events_expire_only_if_no_server_has_them(self):
        gone = error(410, "watch_expired")
        with self.serve([gone], [events(2), gone]).watch(after="7-1-0") as watch:
            self.assertEqual(next(watch).value, 2)
            self.fails(coracle.WatchExpired, "watch_expired", next, watch)
        with self.serve([events(-1), error(401, "invalid_token")]).watch() as watch:
            self.fails(coracle.Refused, "invalid_token", next, watch)
        self.fails(coracle.Unavailable, "", self.serve([UNAVAILABLE], timeout=0.3).watch)

    def test_events_outlast_the_timeout_and_end_when_closed(self):
        client = self.serve([events(-1), *[UNAVAILABLE] * 8, events(2, hangs=True)], timeout=0.5)
        watch = client.watch()
        self.assertEqual(next(watch).value, 2)
        threading.Timer(0.2, watch.close).start()
        began = time.monotonic()
        self.assertEqual(list(watch), [])
        self.assertLess(time.monotonic() - began, 20)

    def test_events_end_when_closed_while_no_server_answers(self):
        for trouble in (HANG, error(503, "x", None, "60")):
            watch = self.serve([events(-1), trouble]).watch()
            threading.Timer(0.3, watch.close).start()
            began = time.monotonic()
            self.assertEqual(list(watch), [])
            self.assertLess(time.monotonic() - began, 20)

    def test_a_lease_counts_from_the_sending(self):
        def slowly():
            time.sleep(0.4)
            return reply({"done": True, "previous": None, "token": 5})
        client = self.serve([slowly, NO_LEADER])
        with self.assertRaises(coracle.LockLost), client.lock("a", ttl=4, stop_time=2) as lease:
            self.assertTrue(lease.wait_for_stop(60))
            sent = self.asked()[0].time
            time.sleep(max(0, sent + 3.6 - time.monotonic()))
            self.assertFalse(lease.holds())
            self.mocks[0].answers = [reply({"done": True})]
        # A renewal that was under way may come later.
        self.assertIn("/compare_and_delete", [each.path for each in self.asked()])

    def test_a_lock_finds_its_own_value_after_an_unknown_outcome(self):
        def own():
            return reply({"done": False, "previous": json.loads(self.asked()[0].body)["value"]})
        client = self.serve([error(500, "x", "unknown;final"), own,
                             reply({"done": True, "token": 2**63})])
        with client.lock("a", holder="me") as lease:
            self.assertEqual(lease.token, 2**63)
            self.assertRegex(lease.value, "^me/[0-9a-f]{16}$")
        self.assertEqual([json.loads(each.body)["expected"] for each in self.asked()[:3]],
                         [None, None, lease.value])
        self.assertFalse(lease.holds())

    def test_takes_lists_as_people_write_them(self):
        self.serve([reply()])
        dead, alive = self.dead_address(), self.mocks[0].address
        for servers, path in ((f" {dead} ,\r\n{alive},\n", "/add"), (f"HTTP://{alive}/", "/add"),
                              (f"localhost:{self.mocks[0].server_port}", "/add"),
                              ([f"http://{alive}/api/v1/"], "/api/v1/add")):
            self.connect(servers).call("add")
            self.assertEqual(self.asked()[-1].path, path)
        for servers in ("", "host", "1=a:1", "a:b", "ftp://a:1", "http://:secret@a:1", "a:99999",
                        "http://a:1/?token=secret"):
            with self.subTest(servers), self.assertRaises(ValueError) as caught:
                self.connect(servers)
            self.assertNotIn("secret", str(caught.exception))

    def test_sends_a_token_only_as_a_header_and_by_default_only_with_tls(self):
        self.serve([reply()])
        address = self.mocks[0].address
        self.assertRaises(coracle.Error, self.connect(address, token="a").call, "add", timeout=0.3)
        self.assertEqual(self.asked(), [])
        self.connect(f"http://{address}", token="secret\r\n").call("add")
        self.assertEqual(self.asked()[0].headers["Authorization"], "Bearer secret")
        with self.assertRaises(ValueError) as caught:
            self.connect(f"http://{address}", token="secret\nX: y").call("add")
        self.assertNotIn("secret", str(caught.exception))
        client = self.connect(address)
        self.assertRaises(ValueError, client.call, "../add")
        self.assertRaises(ValueError, client.call, "add", key="a\r\nX: y")
        self.assertEqual(len(self.asked()), 1)

    def test_keeps_its_connection(self):
        client = self.serve([reply(), NO_LEADER, reply()])
        for _ in range(3):
            client.call("add")
        if not self.is_browser:
            self.assertEqual(len({each.port for each in self.asked()}), 1)


class Python(bridge.InPython, Rules, unittest.TestCase):
    def test_takes_its_servers_from_the_environment(self):
        self.serve([reply()])
        with unittest.mock.patch.dict(os.environ, CORACLE_API=self.mocks[0].address):
            self.assertEqual(self.connect().call("add"), 1)

    def test_encodes_times_and_refuses_what_json_lacks(self):
        client = self.serve([reply()])
        client.call("add", {"a": datetime.timedelta(minutes=1), "b": datetime.date(2027, 1, 8)})
        self.assertEqual(self.asked()[0].body, b'{"a":"60000000us","b":"2027-01-08"}')
        self.assertRaises(ValueError, client.call, "add", {"a": float("nan")})
        self.assertRaises(TypeError, client.call, "add", {"a": b"bytes"})

    def test_a_failure_to_get_a_token_hides_no_doubt(self):
        self.serve([CUT])
        token = unittest.mock.Mock(side_effect=["a", coracle.Refused("no login"), KeyError])
        client = self.connect(f"http://{self.mocks[0].address}", token=token)
        self.assertRaises(coracle.OutcomeUnknown, client.call, "add")
        self.assertRaises(KeyError, client.call, "add")

    def test_a_child_process_has_connections_of_its_own(self):
        client = self.serve([reply()])
        client.call("add")
        if (child := os.fork()) == 0:
            os._exit(client.call("add"))
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 1)
        client.call("add")
        first, second, third = (each.port for each in self.asked())
        self.assertTrue(first == third != second)

    def test_a_child_process_leaves_the_lock_to_its_parent(self):
        client, child = self.serve([reply({"done": True, "token": 1})]), None
        with client.lock("a", ttl=3600):
            child = os.fork()
            if child:
                os.waitpid(child, 0)
                self.assertEqual([each.path for each in self.asked()], ["/compare_and_set"])
        if not child:
            os._exit(0)

    def test_each_use_of_a_lock_is_a_new_acquisition(self):
        lock = self.serve([reply({"done": True, "token": 1})]).lock("a")
        with lock as first:
            self.assertRaises(RuntimeError, lock.__enter__)
        with lock as second:
            self.assertNotEqual(first.value, second.value)
            self.assertEqual((first.holds(), second.holds()), (False, True))
        self.assertRaises(TypeError, lock, print)

    def test_a_handler_of_a_signal_may_call(self):
        client = self.serve([reply()])
        with coracle._client.Position._lock:  # as if it had interrupted a call
            self.assertEqual(client.call("add"), 1)

    def test_a_connection_that_the_server_has_closed_leaves_no_doubt(self):
        client = self.serve([reply(), error(403, "forbidden", "not-applied")])
        with unittest.mock.patch.object(Handler, "timeout", 0.2):
            client.call("add")
            time.sleep(1.5)
        self.fails(coracle.Refused, "forbidden", client.call, "add")

    def test_tries_each_address_of_a_name(self):
        hung = self.enterContext(Mock([HANG]))
        self.enterContext(Mock([reply()], ("127.0.0.2", hung.server_port)))
        resolve = socket.getaddrinfo

        def both(host, *others, **options):
            hosts = ["127.0.0.1", "127.0.0.2"] if host == "db" else [host]
            return [found for each in hosts for found in resolve(each, *others, **options)]
        with unittest.mock.patch("socket.getaddrinfo", both):
            self.assertEqual(self.connect(f"db:{hung.server_port}", attempt_timeout=0.3, timeout=60)
                             .call("add"), 1)


class Node(bridge.InNode, Rules, unittest.TestCase):
    def test_a_signal_ends_a_call(self):
        self.assertTrue(self.bridge("abortCall", self.serve([HANG]).id, "add"))

    def test_calls_beyond_the_concurrency_wait_but_a_lock_does_not(self):
        arrived, release = threading.Event(), threading.Event()

        def held():
            arrived.set()
            release.wait()
            return reply()
        client = self.serve([held, reply({"done": True, "token": 1})], concurrency=1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = [pool.submit(client.call, "add") for _ in range(5)]
            try:
                self.assertTrue(arrived.wait(60))
                self.fails(coracle.Unavailable, "", client.call, "add", timeout=0.2)
                with client.lock("a"):
                    self.assertEqual([each.path for each in self.asked()].count("/add"), 1)
            finally:
                release.set()
        self.assertTrue(all(call.result() for call in calls))


class Chromium(bridge.InChromium, Node):
    pass


if __name__ == "__main__":
    bridge.main()
