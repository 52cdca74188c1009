"""What the callers of real servers meet: TLS with tokens, a browser, TypeScript, odd keys.

usage: callers_test.py FOLDER_OF_THE_PROGRAMS [TEST...]
"""
import base64
import functools
import http.server
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import threading
import unittest

import services_test
from services_test import ROOT, WithService

EXAMPLE = ROOT / "apps/examples/feature_flags"


class WithFlags(WithService):
    name = "feature_flags"
    token = None

    def open(self, path, body=None, server=1, headers=None):
        bearer = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        return super().open(path, body, server, (headers or {}) | bearer)

    def begin(self, servers=3, flags=()):
        self.command("certificates", self.folder, "--server", "db", "--client", "red,blue")
        tokens = self.folder / "tokens"
        tokens.write_text(json.dumps({"secret-r": "red/ann", "secret-b": "blue/bob"}), "utf-8-sig")
        super().begin(servers, ["--tls", str(self.folder / "db"), "--tokens", str(tokens), *flags])
        self.be("secret-r")

    def be(self, token, certificate=None):
        self.token = token
        self.tls = ssl.create_default_context(cafile=self.folder / "ca.crt")
        if certificate:
            self.tls.load_cert_chain(*(self.folder / certificate / name
                                       for name in ("tls.crt", "tls.key")))


class Flags(WithFlags):
    def test_is_short(self):
        self.assertLessEqual(sum(each.read_bytes().count(b"\n") for each in EXAMPLE.iterdir()), 120)

    def test_each_way_in(self):
        self.begin(3, ["--log", "debug"])
        change = {"flag": "red/a", "on": True}
        websocket = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
                     "Sec-WebSocket-Key": "A" * 22 + "=="}
        callers = [(None, None, 401), ("secret-x", "red", 401), ("secret-b", None, 403),
                   (None, "blue", 403), (None, "red", 200), ("secret-r", None, 200)]
        for server in self.api:
            for token, certificate, status in callers:
                self.be(token, certificate)
                self.assertEqual(self.ask("/set", change, server)[0], status)
                self.assertEqual(self.ask("/audit?flag=red/a", None, server)[0], status)
                self.assertEqual(self.open("/events?prefix=red/", None, server).status, status)
                self.assertEqual(self.open("/events?prefix=red/", None, server, websocket).status,
                                 101 if status == 200 else status)
            blue = ["--servers", self.cluster.address(server), "--tls", self.folder / "blue"]
            for words in (["call", "set", json.dumps(change)], ["backup", self.folder / "backup"],
                          ["elections"], ["measure"]):
                self.assertIn("CN=blue may not", self.command(*words, *blue, status=1))
        self.assertEqual([each["by"] for each in self.ask("/audit?flag=red/a")[1]],
                         ["token:red/ann", "CN=red"] * 3)
        self.assertEqual(self.open("/events?prefix=red").status, 403, "it would include redis/")

        self.command("certificates", self.folder / "other", "--client", "red")
        self.be(None, "other/red")
        self.assertRaises(OSError, self.open, "/list")
        self.be("secret-r")
        self.api[1] = self.cluster.ports[1]
        self.assertRaises(OSError, self.open, "/list")
        self.until(lambda: "has no certificate" in self.cluster.log_of(1).read_text("utf-8"))
        self.cluster.stop(*self.api)
        self.assertIn('"caller":"token:red/ann"',
                      self.command("log", self.folder / "1", "--commands"))
        for server in self.api:
            self.assertNotIn("secret", self.cluster.log_of(server).read_text("utf-8"))

    def test_refuses_what_is_no_origin(self):
        for origin in ("*", "app.example", "https://*.example", "https://app.example/page", "null"):
            self.assertIn("is not of the form", self.command(
                "serve", "--id", 1, "--members", "1=127.0.0.1:1", "--data", self.folder / "data",
                "--tokens", "none", "--api-origin", origin, status=105))

    def test_simulate(self):
        self.assertEqual(self.command("simulate", "--seeds", 4, "--time", "20s"),
                         "4 passed, 0 failed\n")


class Page(WithFlags):
    def test_in_chromium(self):
        files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=ROOT)
        site = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), files))
        threading.Thread(target=site.serve_forever).start()
        self.addCleanup(site.shutdown)
        origin = f"http://localhost:{site.server_port}"
        self.begin(1, ["--api-origin", origin])
        self.ask("/set", {"flag": "red/<b>ü"})
        urls = {"API": f"https://127.0.0.1:{self.api[1]}",
                "PAGE": f"{origin}/{EXAMPLE.relative_to(ROOT)}/"}
        status = subprocess.call([ROOT / "tests/page/browser/run", self.program, "flags"],
                                 env=os.environ | urls)
        if status == 77:
            self.skipTest("there is no browser")
        self.assertEqual(status, 0)


class TypeScript(WithService):
    name = "coracle"

    @unittest.skipUnless(shutil.which("npm"), "there is no npm")
    def test_a_generated_client_is_strict(self):
        self.begin(1)
        (self.folder / "api.json").write_text(json.dumps(self.ask("/openapi.json")[1]), "utf-8")
        packages = subprocess.check_output([ROOT / "cmake/npm", "tests/apps/typescript"], text=True)
        (self.folder / "node_modules").symlink_to(packages.strip() + "/node_modules")
        shutil.copy(ROOT / "tests/apps/typescript/client.ts", self.folder)
        for line in ("openapi-typescript api.json -o api.ts",
                     "tsc --strict --noEmit --target es2022 --moduleResolution bundler client.ts"):
            subprocess.run(f"node_modules/.bin/{line}".split(), cwd=self.folder, check=True)


class Store(WithService):
    name = "coracle"

    def test_pages_have_each_key_once(self):
        self.begin(1)
        keys = [b"", "café".encode(), b"caf\xe8", b"caf\xe9", b"caf\xe9/1", "zé".encode(), b"\xff"]
        for number, key in enumerate(keys):
            value = str(number) * (1 if key else 70_000)
            self.command("set", os.fsdecode(key), value, "--servers", self.servers)
        found, cursor = [], ""
        while cursor is not None:
            page = self.ask(f"/list?cursor={cursor}")[1]
            found += [pair if isinstance(pair, str) else pair[0] for pair in page["pairs"]]
            cursor = page["cursor"]
        self.assertEqual([key.encode() if isinstance(key, str) else base64.b64decode(key["base64"])
                          for key in found], keys)
        self.assertEqual(self.ask("/list?cursor=k1")[0], 400)
        self.command("set", "binary", os.fsdecode(b"\xff"), "--servers", self.servers)
        self.assertEqual(self.ask("/get?key=binary")[1], {"base64": "/w=="})

    def test_a_value_from_a_file(self):
        self.begin(1)
        text, file, servers = "ü\r\n\0" * 50_000, self.folder / "value", ["--servers", self.servers]
        file.write_bytes(text.encode())
        for key, words, value in (("a", ["--file", file], text), ("b", ["--file", "-"], text),
                                  ("c", ["-", "--ttl", "1d12h"], "-"), ("d", [""], "")):
            self.command("set", key, *words, *servers, text=text)
            self.assertEqual(self.ask(f"/get?key={key}")[1], value)
        self.command("set", *servers, "f,g", "after the flags")
        self.assertEqual(self.ask("/get?key=f,g")[1], "after the flags")
        for words, status in (([], 106), (["x", "--file", file], 108), (["--file", "-"], 105)):
            self.command("set", "e", *words, "--servers=" + self.servers, text=text * 5,
                         status=status)
        self.assertIn("none", self.command("set", "e", "--file", "none", *servers, status=1))
        self.assertEqual(self.ask("/get?key=e")[1], None)


if __name__ == "__main__":
    services_test.APPS = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
