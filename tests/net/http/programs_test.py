"""HTTP with other people's programs: behind nginx with its defaults, with curl, and to Node.js.

Usage: python3 -m tests.net.http.programs_test HTTP_PARTNER
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from bench import debian

PARTNER = sys.argv.pop(1)
CURL = ["curl", "--silent", "--no-buffer", "--noproxy", "*", "--max-time", "100"]
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
  uwsgi_temp_path .; scgi_temp_path .;
  server { listen unix:%s; location / { proxy_pass %s; } }
}"""
NODE = """
let connections = 0;
const server = require('http').createServer((request, response) => response.end(`${connections}`));
server.keepAliveTimeout = 2000;
server.on('connection', () => ++connections);
server.listen(0, '127.0.0.1', () => console.log(`port=${server.address().port}`));
"""


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout


def url_of(server):
    return "http://127.0.0.1:" + server.stdout.readline().strip().removeprefix("port=")


class Programs(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = self.start(PARTNER, "serve", self.folder)
        self.url = url_of(self.server)

    def start(self, *command):
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def await_handlers(self, curl, count):
        deadline = time.monotonic() + 50  # before nginx gives up by itself
        while output_of(*curl, self.url + "/waiting") != str(count):
            self.assertLess(time.monotonic(), deadline, f"{count} handlers should wait")
            time.sleep(0.05)

    def curl_through_nginx(self):
        place = debian.find(["nginx"], ["nginx"]) or self.skipTest("there is no nginx")
        socket = self.folder / "socket"
        (self.folder / "nginx.conf").write_text(NGINX % (socket, self.url))
        self.start(f"{place}/nginx", "-e", "stderr", "-p", self.folder, "-c", "nginx.conf")
        curl = [*CURL, "--unix-socket", socket]
        self.await_handlers(curl, 0)
        return curl

    def test_events_pass_nginx_and_hold_up_no_restart(self):
        client = self.start(*self.curl_through_nginx(), self.url + "/events")
        self.assertEqual(client.stdout.readline(), "data: hello\n")
        self.server.terminate()
        self.assertEqual(self.server.wait(100), 0)
        self.assertEqual(client.wait(100), 0)

    def test_a_client_that_leaves_nginx_ends_its_handler(self):
        client = self.start(*self.curl_through_nginx(), self.url + "/poll")
        self.await_handlers(CURL, 1)
        client.kill()
        self.await_handlers(CURL, 0)

    def test_curl_resumes_only_the_same_file(self):
        content = os.urandom(3_000_000)
        file, copy = self.folder / "file", self.folder / "copy"
        file.write_bytes(content)
        get = [*CURL, "--fail", "--output", copy, self.url + "/files/file"]
        tag = output_of(*get, "--range", "0-99999", "--write-out", "%header{etag}")
        resume = [*get, "--continue-at", "-", "--header", f"If-Match: {tag}", "-w", "%{http_code}"]
        self.assertEqual(output_of(*resume), "206")
        file.write_bytes(os.urandom(4_000_000))
        self.assertEqual(output_of(*resume), "412")
        self.assertTrue(copy.read_bytes() == content)

    @unittest.skipUnless(shutil.which("node"), "there is no Node.js")
    def test_the_client_leaves_a_connection_before_node_does(self):
        url = url_of(self.start("node", "--eval", NODE))
        self.assertEqual(output_of(PARTNER, "post", url, "0", "1500"), "1\n2\n")


if __name__ == "__main__":
    unittest.main()
