"""Gives the client for JavaScript the interface of that for Python, so that a test checks both."""
import concurrent.futures
import contextlib
import functools
import http.server
import itertools
import json
import logging
import os
import pathlib
import shutil
import subprocess
import sys
import threading
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "clients/python"))

import coracle  # noqa: E402

PATIENCE = 120
TIMES = {"timeout", "attempt_timeout", "max_age", "ttl", "stop_time", "wait", "hold_at_least"}


def as_options(options):
    def camel(name):
        first, *others = name.split("_")
        return first + "".join(map(str.title, others))
    return {camel(name): 1000 * value if name in TIMES else value
            for name, value in options.items() if value is not None}


class Bridge:
    def __init__(self, *arguments, env):
        self.process = subprocess.Popen(["node", ROOT / "tests/clients/bridge_main.js", *arguments],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        encoding="utf-8", env=os.environ | env)
        assert self.process.stdout.readline() == "ready\n"
        self.ids, self.pending, self.writing = itertools.count(), {}, threading.Lock()
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for answer in map(json.loads, self.process.stdout):
            self.pending.pop(answer["id"]).set_result(answer)

    def __call__(self, *words):
        with self.writing:
            id = next(self.ids)
            self.pending[id] = future = concurrent.futures.Future()
            print(json.dumps([id, *words], default=str), file=self.process.stdin, flush=True)
        answer = future.result(PATIENCE)
        if not (error := answer.get("error")):
            return answer.get("result")
        if error["name"] == "Error" or not (kind := getattr(coracle, error["name"], None)):
            kinds = {"TypeError": ValueError, "RangeError": ValueError, "Error": OSError}
            raise kinds[error["name"]](error["message"])
        assert kind.applied == error.get("applied"), error
        raise kind(error["message"], error["code"], error["status"])

    def close(self):
        self.process.stdin.close()
        self.reader.join()
        with self.process:
            assert self.process.wait() == 0


class Remote:
    def __init__(self, bridge, id):
        self.bridge, self.id = bridge, id

    def __getattr__(self, name):
        return self.bridge("get", self.id, name)

    def invoke(self, *words):
        return self.bridge("invoke", self.id, *words)

    def close(self):
        self.invoke("close")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Watch(Remote):
    def __init__(self, bridge, id, iterator):
        super().__init__(bridge, id)
        self.iterator = Remote(bridge, iterator)

    def __iter__(self):
        return self

    def __next__(self):
        if (next := self.iterator.invoke("next"))["done"]:
            raise StopIteration
        return coracle.Event(**next["value"])


class Lease(Remote):
    def holds(self):
        return self.invoke("holds")

    def must_stop(self):
        return self.invoke("mustStop")

    def wait_for_stop(self, timeout):
        return self.bridge("waitForStop", self.id, 1000 * timeout)


class Client(Remote):
    def __init__(self, bridge, servers=None, **options):
        super().__init__(bridge, bridge("client", servers, as_options(options)))

    def call(self, name, fields=None, **options):
        return self.invoke("call", name, fields, as_options(options))

    def query(self, name, fields=None, **options):
        return self.invoke("query", name, fields, as_options(options))

    def read(self, name, fields=None, **options):
        got = self.invoke("read", name, fields, as_options(options))
        return coracle.Reading(got["value"], got["position"],
                               got["age"] / 1000 if "age" in got else None)

    def watch(self, prefix="", after=""):
        return Watch(self.bridge, *self.bridge("watch", self.id, dict(prefix=prefix, after=after)))

    @contextlib.contextmanager
    def lock(self, name, **options):
        lease, work = self.bridge("lock", self.id, name, as_options(options))
        try:
            yield Lease(self.bridge, lease)
        finally:
            self.bridge("invoke", work, "leave")


class InPython:
    """This and the next two classes give a test case `connect()`."""

    is_browser = False
    origin = "http://localhost"

    def connect(self, servers=None, **options):
        logging.getLogger("coracle").setLevel(logging.ERROR)
        return self.enterContext(coracle.Client(servers, **options))


class InNode(InPython):
    @classmethod
    def setUpClass(cls):
        cls.open_bridge()

    @classmethod
    def open_bridge(cls, *arguments, **env):
        demand("node")
        cls.bridge = Bridge(*arguments, env=env)
        cls.addClassCleanup(cls.bridge.close)

    def connect(self, servers=None, **options):
        return self.enterContext(Client(self.bridge, servers, **options))


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class InChromium(InNode):
    is_browser = True

    @classmethod
    def setUpClass(cls):
        demand("chromium", "npm")
        site = cls.enterClassContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(QuietFiles, directory=ROOT)))
        threading.Thread(target=site.serve_forever).start()
        cls.addClassCleanup(site.shutdown)
        cls.origin = f"http://localhost:{site.server_port}"
        folder = subprocess.check_output([ROOT / "cmake/npm", "tests/page/browser"], text=True)
        cls.open_bridge(cls.origin, NODE_PATH=folder.strip() + "/node_modules")


def demand(*programs):
    for program in programs:
        if not shutil.which(program):
            raise unittest.SkipTest(f"there is no {program}")


def main():
    """Exits with 77 if no test could run."""
    for name in ("CORACLE_API", "CORACLE_SERVERS", "CORACLE_TLS"):
        os.environ.pop(name, None)
    result = unittest.main(exit=False).result
    sys.exit(1 if not result.wasSuccessful() else 0 if result.testsRun else 77)
