"""gRPC and HTTP/2 with other people's programs, without and with TLS.

Usage: python3 -m tests.net.grpc.programs_test BUILD
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from bench import debian
from bench.echo.server import start_silent
from bench.servers import free_ports

BUILD = sys.argv.pop(1)
PARTNER, STOCK = f"{BUILD}/tests/net/grpc_partner", f"{BUILD}/apps/grpc_stock"
CURL = ["curl", "--silent", "--noproxy", "*", "--max-time", "100", "--http2-prior-knowledge"]
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
  uwsgi_temp_path .; scgi_temp_path .;
  server { listen 127.0.0.1:%d http2; location / { grpc_pass %s; } }
}"""


def said_by(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False).stdout


class Programs(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tls = [f"{self.folder}/crt", f"{self.folder}/key"]
        said_by(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a "
                "-addext subjectAltName=IP:127.0.0.1".split(), "-out", self.tls[0],
                "-keyout", self.tls[1])

    def start(self, *command, ready=r"(?:port=|address=127.0.0.1:)(\d+)"):
        process = self.enterContext(subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(process.kill)
        said = ""
        for line in process.stdout:
            said += line
            if found := re.search(ready, line):
                return "127.0.0.1:" + found.group(1)
        self.fail(said)

    def python(self):
        packages = subprocess.check_output(["cmake/unpack", "python3-grpcio", "python3-six"],
                                           text=True).strip()
        said_by("protoc", "-Itests/net/grpc", f"--python_out={self.folder}", "interop.proto")
        return ["env", f"PYTHONPATH={self.folder}:{packages}/usr/lib/python3/dist-packages",
                "LD_LIBRARY_PATH=" + ":".join(map(str, pathlib.Path(packages).glob("usr/lib/*-*"))),
                sys.executable, "-B", "tests/net/grpc/with_grpcio.py"]

    def grpcurl(self):  # Debian has none
        folder = os.path.abspath("build/packages/grpcurl")
        path = f"{os.environ['PATH']}:{folder}/bin"
        if not shutil.which("grpcurl", path=path) and shutil.which("micromamba"):
            said_by("micromamba", "create", "-y", "-p", folder, "-c", "conda-forge", "grpcurl")
        return shutil.which("grpcurl", path=path) or self.skipTest("there is no grpcurl")

    def greeter_with_tls(self):
        return "https://" + self.start(f"{BUILD}/apps/http_server", "127.0.0.1:0",
                                       "--certificate", self.tls[0], "--key", self.tls[1])

    def expect_python_to_pass(self, *where):
        self.assertRegex(said_by(*self.python(), "call", *where), r"Ran 15 tests .*\n\nOK\n")

    def test_python_calls_our_server(self):
        for tls in ([], self.tls):
            self.expect_python_to_pass(self.start(PARTNER, "serve", "-", *tls), *tls)

    def test_we_call_the_server_of_python(self):
        for tls in ([], self.tls):
            address = self.start(*self.python(), "serve", "-", *tls)
            self.assertEqual(said_by(PARTNER, "call", address, *tls), "15 passed")

    def test_calls_pass_nginx(self):
        place = debian.find(["nginx"], ["nginx"]) or self.skipTest("there is no nginx")
        [port] = free_ports(1)
        (self.folder / "nginx.conf").write_text(NGINX % (port, self.start(PARTNER, "serve", "-")))
        with start_silent(port, f"{place}/nginx", "-e", "stderr", "-p", str(self.folder),
                          "-c", "nginx.conf"):
            self.expect_python_to_pass(f"127.0.0.1:{port}")
            self.assertEqual(said_by(PARTNER, "call", f"127.0.0.1:{port}"), "15 passed")

    def test_grpcurl_needs_no_proto_file(self):
        ask = [self.grpcurl(), "-plaintext", self.start(PARTNER, "serve", "-")]
        self.assertEqual(said_by(*ask, "list"), "grpc.health.v1.Health\ngrpc.testing.TestService\n")
        self.assertIn("rpc FullDuplexCall ( stream", said_by(*ask, "describe"))
        self.assertIn('"SERVING"', said_by(*ask, "grpc.health.v1.Health/Check"))
        self.assertIn("not found", said_by(*ask, "describe", "none"))

    def test_a_replicated_service_with_certificates(self):
        ask = [self.grpcurl(), f"-cacert={self.folder}/ca.crt", "-authority=localhost",
               f"-cert={self.folder}/ann/tls.crt", f"-key={self.folder}/ann/tls.key"]
        ports = free_ports(6)
        members = ",".join(f"{at + 1}=127.0.0.1:{ports[at]}" for at in range(3))
        said_by(STOCK, "certificates", self.folder, "--server=db", "--client=ann")
        servers = [self.start(STOCK, "serve", f"--id={at}", f"--members={members}",
                              f"--data={self.folder}/{at}", f"--tls={self.folder}/db",
                              f"--api=127.0.0.1:{ports[at + 2]}",
                              ready=r"serves_api address=.*:(\d+)") for at in (1, 2, 3)]

        def call(server, method, **fields):
            for _ in range(100):
                said = said_by(*ask, "-d", json.dumps(fields), server, f"shop.Stock/{method}")
                if not re.search("Unavailable|DeadlineExceeded", said):
                    break
            return said
        for server in servers:
            self.assertIn('"5"', call(server, "Change", by=5, request_id="a"))
            self.assertRegex(call(server, "Change", by=-6), "FailedPrecondition\n.*sold_out")
            self.assertIn('"5"', call(server, "Count"))

    def test_curl_and_h2load(self):
        body = self.folder / "body"
        body.write_bytes(bytes(1_000_000))
        h2load = debian.find(["h2load"], ["nghttp2-client"]) + "/h2load"
        for url in ("http://" + self.start(f"{BUILD}/apps/http_server", "127.0.0.1:0"),
                    self.greeter_with_tls()):
            post = [*CURL, "--cacert", self.tls[0], url, "--data-binary", f"@{body}"]
            self.assertEqual(said_by(*post, "-HExpect: 100-continue", "--expect100-timeout", "200"),
                             "Hello over HTTP/2! You have sent 1000000 bytes.\n")
            self.assertIn("HTTP/1.1!", said_by(*post, "--http1.1"))
            self.assertIn("at most", said_by(*post, "--data-binary", f"@{body}"))
            self.assertIn(" 20000 succeeded", said_by(h2load, "-n20000", "-c4", "-m200", url))
            self.assertIn(" 200 succeeded", said_by(h2load, "-n200", "-m100", f"-d{body}", url))

    def test_we_ask_nghttpd(self):
        nghttpd = debian.find(["nghttpd"], ["nghttp2-server"]) + "/nghttpd"
        (self.folder / "index.html").write_bytes(bytes(5_000_000))
        for scheme, more in (("http", ["--no-tls"]), ("https", self.tls[::-1])):
            [port] = free_ports(1)
            with start_silent(port, nghttpd, "-a127.0.0.1", "-b9", f"-d{self.folder}", str(port),
                              *more):
                self.assertEqual(said_by(PARTNER, "get", f"{scheme}://127.0.0.1:{port}/",
                                         *self.tls), "5000000")

    def test_chromium(self):
        status = subprocess.run(["tests/page/browser/run", PARTNER, "http2"], check=False,
                                env=os.environ | {"URL": self.greeter_with_tls()}).returncode
        if status == 77:
            self.skipTest("there is no Chromium")
        self.assertEqual(status, 0)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
