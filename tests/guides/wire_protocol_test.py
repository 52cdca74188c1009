"""Checks docs/reference/wire-protocol.md: runs its Python against three real servers, tries the
sessions and errors that it describes, and compares its tables with the sources.

usage: wire_protocol_test.py CORACLE [TEST...]
"""

import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import warnings

import msgpack

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/releases"))

from cluster import PATIENCE, Cluster  # noqa: E402
from surface import Client  # noqa: E402

PAGE = (ROOT / "docs/reference/wire-protocol.md").read_text("utf-8")
SERVERS = (1, 2, 3)
HOUR = 3600 * 10**9
ELECTION = {"not_leader", "outcome_unknown"}  # a busy machine can cause one at any time


def blocks(mark):
    return re.findall(rf"^```{mark}\n(.*?)^```$", PAGE, re.M | re.S)


def rows(heading):
    """Returns the cells of each row, by its first cell, of the tables that begin with `heading`."""
    found = {}
    for table in re.findall(rf"^\| {heading} \|.*\n\|[-|]+\n((?:\|.*\n)+)", PAGE, re.M):
        for line in table.splitlines():
            name, *cells = [cell.strip() for cell in line.strip("|").split("|")]
            found[name.strip("`")] = cells
    return found


def in_sources(pattern, *globs):
    """Returns all matches in the files, in order; there must be some."""
    found = [match for glob in globs for path in sorted(ROOT.glob(glob))
             for match in re.findall(pattern, path.read_text("utf-8"), re.S)]
    assert found, f"nothing in {globs} matches {pattern}"
    return found


def fields_of(struct):
    pattern = rf"\nstruct {struct} {{.*?std::tie\((.*?)\);"
    fields, = in_sources(pattern, "raft/**/*.h")
    return "`[" + ", ".join(re.findall(r"self\.(\w+)", fields)) + "]`"


def python_of_the_page():
    """Returns what its blocks define."""
    names = {"__name__": "store"}
    for block in blocks("python"):
        exec(block, names)
    return names


class Tables(unittest.TestCase):
    def test_methods(self):
        reserved = in_sources(r'(?:\badd\(|\.name = )"(\w+)"', "raft/client/client_service.cc",
                              "raft/client/operator_methods.cc")
        store = in_sources(r'\.handle\(\s*"(\w+)"', "raft/store/*.cc")
        store += in_sources(r'\.name = "(\w+)"', "raft/service/server/run_server.cc")
        self.assertEqual(set(rows("method")), {f"coracle.{name}" for name in reserved} | set(store))

    def test_internal_methods_are_named(self):
        for name in in_sources(r'\.handle\(\s*"(\w+)"', "raft/service/observer/server_observer.cc"):
            self.assertTrue(f"`{name}`" in PAGE, name)

    def test_notifications(self):
        names = in_sources(r'Notification = "([\w.]+)"', "net/rpc/*.h")
        self.assertEqual(set(rows("notification")), set(names))

    def test_error_codes(self):
        codes = in_sources(r'string_view k\w+ =\s+"(\w+)"', "net/rpc_fault.h",
                           "raft/client_service.h")
        self.assertEqual(set(rows("code")), set(codes))

    def test_kinds_of_commands(self):
        kinds, = in_sources(r"kKinds = {(.*?)}", "raft/store/map_messages.cc")
        self.assertEqual(set(rows("kind")), set(re.findall(r'"(\w+)"', kinds)))

    def test_fields_of_structs(self):
        self.assertIn("ServerStatus", rows("struct"))
        for struct, (elements, _) in rows("struct").items():
            self.assertEqual(elements, fields_of(struct))
        methods = rows("method")
        self.assertEqual(methods["command"][1], fields_of("MapAnswer"))
        self.assertEqual(methods["dump"][1], fields_of("MapPage"))
        self.assertIn(fields_of("SessionCommand"), methods["command"][2])

    def test_bytes_of_a_request(self):
        request = msgpack.packb([0, 1, "read", ["k"]]).hex(" ")
        self.assertTrue(f"`{request}`" in PAGE, request)

    def test_client_knows_which_outcomes_are_unknown(self):
        unknown = {code for code, cells in rows("code").items() if cells[0] == "unknown"}
        self.assertEqual(python_of_the_page()["UNKNOWN"], unknown - {"too_large"})  # never retried


class WithCluster(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)  # Cluster does not close its sockets
        self.folder = pathlib.Path(self.enterContext(
            tempfile.TemporaryDirectory(prefix="coracle-wire-")))
        self.cluster = self.enterContext(Cluster(CORACLE, self.folder, SERVERS))
        self.addresses = [self.cluster.address(server) for server in SERVERS]

    def start(self):
        self.cluster.start(*SERVERS)
        for server in SERVERS:
            self.cluster.await_answer(server, "coracle.read_barrier")


class PythonClient(WithCluster):
    def store(self, *arguments):
        store = python_of_the_page()["Store"](self.addresses, *arguments)
        self.addCleanup(lambda: store.socket and store.socket.close())
        return store

    def test_prints_what_the_page_shows(self):
        self.start()
        (self.folder / "store.py").write_text(blocks("python")[0], "utf-8")
        command, output = blocks("console")[0].split("\n", 1)
        self.assertRegex(command, r"^\$ python3 store\.py [\d.:,]+$")
        printed = subprocess.run([sys.executable, "store.py", ",".join(self.addresses)], check=True,
                                 cwd=self.folder, stdout=subprocess.PIPE, text=True).stdout
        self.assertEqual(printed, output)

    def test_applies_a_write_once_if_its_server_dies_before_the_response(self):
        self.start()
        store = self.store()
        store.command("put", "k", "a")
        call_once = store.call_once

        def lose_the_response(method, params):
            error, result = call_once(method, params)
            if error is not None:
                return error, result
            store.call_once = call_once
            port = store.socket.getpeername()[1]
            self.cluster.kill(*[each for each in SERVERS if self.cluster.ports[each] == port])
            raise ConnectionResetError()

        store.call_once = lose_the_response
        self.assertEqual(store.command("append", "k", "b"), [True, "a"])
        self.assertEqual(len(self.cluster.running()), 2)
        self.assertEqual(store.call("read", "k"), "ab")

    def test_replaces_an_expired_session_only_if_that_is_safe(self):
        self.start()
        store = self.store()
        store.command("put", "k", "a")
        call_once = store.call_once
        expired = (["session_expired", ""], None)
        answers = [expired]
        store.call_once = lambda *call: answers.pop(0) if answers else call_once(*call)
        first = store.session
        self.assertEqual(store.command("append", "k", "b"), [True, "a"])
        self.assertNotEqual(store.session, first)

        answers += [(["outcome_unknown", ""], None), expired]
        with self.assertRaisesRegex(Exception, "outcome_unknown"):
            store.command("append", "k", "c")
        self.assertEqual(store.call("read", "k"), "ab")

    def test_mutual_tls(self):
        folder = self.folder / "certificates"
        subprocess.run([CORACLE, "certificates", folder, "--server", "db", "--client", "app"],
                       check=True, stdout=subprocess.DEVNULL)
        self.cluster.start(*SERVERS, flags=["--tls", str(folder / "db")])
        store = self.store(python_of_the_page()["tls_context"](folder / "app"))
        self.assertEqual(store.command("put", "k", "v"), [True, None])
        self.assertEqual(store.call("read", "k"), "v")


class Protocol(WithCluster):
    def setUp(self):
        super().setUp()
        self.start()

    def connect(self, server):
        client = Client(self.cluster.ports[server])
        self.addCleanup(client.socket.close)
        return client

    def ask(self, method, *params, server=1):
        """Returns the error and the result of the first attempt that no election disturbs."""
        client = self.connect(server)
        deadline = time.monotonic() + PATIENCE
        while True:
            error, result = client.call(method, list(params))
            if error is None or error[0] not in ELECTION or time.monotonic() > deadline:
                return error, result

    def result(self, *call, server=1):
        error, result = self.ask(*call, server=server)
        self.assertIsNone(error)
        return result

    def assert_fails(self, code, *call):
        """Returns the text of the error."""
        error, result = self.ask(*call)
        self.assertIsNotNone(error)
        self.assertEqual((error[0], result), (code, None))
        return error[1]

    def test_every_server_accepts_sessions_writes_and_reads(self):
        for server in SERVERS:
            once = [self.result("coracle.open_session", HOUR, server=server), 1, 1]
            self.assertLess(once[0], 2**53)
            self.result("command", "append", "k", str(server), None, once, server=server)
        for server in SERVERS:
            self.assertEqual(self.result("read", "k", server=server), "123")

    def test_a_follower_names_the_leader_for_what_it_does_not_forward(self):
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:  # until no election comes between
            _, term, leader, address, *_ = self.result("coracle.await_leader", 0)
            client = self.connect(leader % 3 + 1)
            error, _ = client.call("coracle.transfer_leadership", [leader])
            if leader != 0 and error == ["not_leader", address]:
                return self.assertEqual(address, self.cluster.address(leader))
        self.fail(f"in term {term}, server {leader} leads, and a follower says {error}")

    def test_a_duplicate_returns_the_first_result(self):
        session = self.result("coracle.open_session", HOUR)
        for server in SERVERS:
            answer = self.result("command", "append", "k", str(server), None, [session, 1, 1],
                                 server=server)
            self.assertEqual(answer, [True, None])
        self.assertEqual(self.result("read", "k"), "1")

    def test_without_a_session_each_attempt_is_applied(self):
        for _ in range(2):
            self.result("command", "append", "k", "x")
        self.assertRegex(self.result("read", "k"), "^xx+$")

    def test_window_and_end_of_a_session(self):
        window = int(*in_sources(r"kWindow = (\d+);", "raft/**/*.h"))
        session = self.result("coracle.open_session", HOUR)
        put = ("command", "put", "k", "v", None)
        self.result(*put, [session, 2, 2])
        self.assert_fails("session_expired", *put, [session, 1, 1])
        self.result(*put, [session, 2 + window - 1, 2])
        self.assert_fails("session_expired", *put, [session, 2 + window, 2])
        self.ask("coracle.close_session", session)  # a retry would find it closed
        self.assert_fails("session_expired", *put, [session, 3, 3])
        self.assert_fails("session_expired", "coracle.close_session", session)

    def test_an_idle_session_expires(self):
        session = self.result("coracle.open_session", 1)
        self.assert_fails("session_expired", "command", "put", "k", "v", None, [session, 1, 1])
        self.assertIsNone(self.result("read", "k"))

    def test_a_write_without_a_majority_is_applied_once_after_a_retry(self):
        write = ["append", "k", "x", None, [self.result("coracle.open_session", HOUR), 1, 1]]
        leader = self.cluster.leader()
        others = [server for server in SERVERS if server != leader]
        client = self.connect(leader)
        self.cluster.kill(*others)
        self.assertIn(client.call("command", write)[0][0], ELECTION)
        self.assertEqual(client.call("read", ["k"])[0][0], "not_leader")
        self.assertEqual(client.call("dump", [None, True])[1][:2], [{}, False])
        self.cluster.start(*others)
        self.assertEqual(self.result("command", *write, server=leader), [True, None])
        self.assertEqual(self.result("read", "k", server=leader), "x")

    def test_errors(self):
        self.assert_fails("unknown_method", "write")
        for params in ([], [1], ["k", "extra"]):
            self.assert_fails("bad_params", "read", *params)
        self.assert_fails("bad_params", "command", "remove", "k", None)
        self.assert_fails("bad_params", "coracle.close_session", -1)
        self.assert_fails("bad_command", "command", "increment", "k", "v")
        self.assert_fails("bad_command", "coracle.open_session", 0)
        self.assert_fails("failed", "coracle.read_backup", 1, 0)
        text = self.assert_fails("bad_command", "command", "put", "k" * 100_000, "v")
        self.assertRegex(text, "^value_too_large")
        text = self.assert_fails("bad_command", "command", "put", "k", "v" * 2_000_000)
        self.assertNotRegex(text, "^value_too_large")
        self.assertEqual(self.result("dump")[:2], [{}, False])

    def test_a_malformed_request_ends_the_connection(self):
        client = self.connect(1)
        self.assertEqual(client.call("read", "not an array")[0][0], "bad_message")
        self.assertEqual(client.socket.recv(1), b"")

    def test_pipelined_calls_are_answered_after_a_half_close(self):
        client = self.connect(1)
        messages = [[0, 2**32 - 1, "coracle.cluster", []], [2, "coracle.status", []],
                    [0, 0, "coracle.status", None]]
        client.socket.sendall(b"".join(map(msgpack.packb, messages)))
        client.socket.shutdown(socket.SHUT_WR)
        while data := client.socket.recv(65536):
            client.unpacker.feed(data)
        self.assertCountEqual([response[:3] for response in client.unpacker],
                              [[1, 2**32 - 1, None], [1, 0, None]])

    def test_goodbye_cancels_requests(self):
        client = self.connect(1)
        messages = [[0, 1, "coracle.await_leader", [2**60]], [2, "coracle.goodbye", []]]
        client.socket.sendall(b"".join(map(msgpack.packb, messages)))
        self.assertEqual(client.socket.recv(1), b"")

    def test_types_of_other_languages(self):
        once = [float(self.result("coracle.open_session", float(HOUR))), 1.0, 1.0]
        undefined = msgpack.ExtType(0, b"\0")
        answer = self.result("command", "compare_and_set", b"k", b"v", undefined, once)
        self.assertEqual(answer, [True, None])
        self.assertEqual(self.result("command", "get", "k", ""), [True, "v"])
        self.assertEqual(self.result("command", "remove", "missing", ""), [True, None])

    def test_dump_has_pages(self):
        pairs = {key: key * 40_000 for key in "abcde"}
        for key, value in pairs.items():
            self.result("command", "put", key, value)
        pages, more = [], True
        while more:
            page, more, _ = self.result("dump", max(pages[-1]) if pages else None)
            pages.append(page)
        self.assertGreater(len(pages), 1)
        self.assertEqual([pair for page in pages for pair in page.items()], list(pairs.items()))

    def test_results_of_reserved_methods(self):
        members = [[server, self.cluster.address(server), "voter"] for server in SERVERS]
        self.assertEqual([each[:3] for each in self.result("coracle.members")], members)
        self.assert_fails("unknown_method", "members")
        self.assertEqual(self.result("coracle.cluster", server=2)[2], 2)
        snapshot, _, size = self.result("coracle.take_backup")
        self.assertEqual(len(self.result("coracle.read_backup", snapshot, 0)), size)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    CORACLE = sys.argv.pop(1)
    unittest.main()
