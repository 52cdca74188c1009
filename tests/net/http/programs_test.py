"""HTTP with other people's programs: behind nginx with its defaults, with curl, Node.js, npm's
ws and Python's websockets.

Usage: python3 -m tests.net.http.programs_test HTTP_PARTNER
"""
import asyncio
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from bench import debian
from bench.servers import free_ports

PARTNER = sys.argv.pop(1)
CURL = ["curl", "--silent", "--no-buffer", "--noproxy", "*", "--max-time", "100"]
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
  uwsgi_temp_path .; scgi_temp_path .;
  server { listen %s; location / { proxy_pass %s; %s } }
}"""
FOR_WEBSOCKETS = """proxy_http_version 1.1; proxy_set_header Host $http_host;
  proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection;"""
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
    port = int(server.stdout.readline().removeprefix("port="))  # raises if the server has failed
    return f"http://127.0.0.1:{port}"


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

    def start_nginx(self, address, settings=""):
        place = debian.find(["nginx"], ["nginx"]) or self.skipTest("there is no nginx")
        (self.folder / "nginx.conf").write_text(NGINX % (address, self.url, settings))
        self.start(f"{place}/nginx", "-e", "stderr", "-p", self.folder, "-c", "nginx.conf")

    def direct_and_through_nginx(self):
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.start_nginx(address, FOR_WEBSOCKETS)
        self.await_handlers([*CURL, "--connect-to", f"::{address}"], 0)
        return [self.url.removeprefix("http://"), address]

    def node_with_ws(self):
        if not shutil.which("npm"):
            self.skipTest("there is no npm")
        folder = output_of("cmake/npm", "tests/net/websocket").strip()
        return ["env", f"NODE_PATH={folder}/node_modules", "node",
                "tests/net/websocket/with_ws.cjs"]

    def curl_through_nginx(self):
        socket = self.folder / "socket"
        self.start_nginx(f"unix:{socket}")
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

    def test_curl_sends_forms_and_cookies_and_reads_gzip(self):
        text = "line\n" * 50_000
        (self.folder / "ü.txt").write_text(text)
        for address in self.direct_and_through_nginx():
            jar = self.folder / address
            post = [*CURL, "--compressed", "-b", jar, "-c", jar, f"{address}/form"]
            self.assertEqual(output_of(*post, "--data-urlencode", "a=1; ü"), "|a=1; ü")
            coding = ["-w", "%header{content-encoding}"]
            self.assertTrue(output_of(*post, *coding, "-F", f"f=@{self.folder}/ü.txt")
                            == f"1; ü|fü.txt={text}gzip")
            self.assertTrue(output_of(*CURL, "--compressed", *coding, f"{address}/files/%C3%BC.txt")
                            == f"{text}gzip")

    def test_curl_shakes_hands(self):  # Debian 12's has no frames
        ask = [*CURL, "-D-", "-HUpgrade: websocket", "-HConnection: Upgrade",
               "-HSec-WebSocket-Version: 13", "-HSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="]
        for address in self.direct_and_through_nginx():
            self.assertIn(" 101 ", self.start(*ask, f"{address}/ws").stdout.readline())
            self.assertIn("a proxy must pass on", output_of(*CURL, f"{address}/ws"))

    def test_the_client_of_ws(self):
        for address in self.direct_and_through_nginx():
            self.assertEqual(output_of(*self.node_with_ws(), f"ws://{address}/ws"),
                             "4000,bye\n" * 2)

    def test_the_server_of_ws(self):
        server = self.start(*self.node_with_ws())
        subprocess.run([PARTNER, "talk", url_of(server).replace("http", "ws")], check=True)
        self.assertCountEqual([server.stdout.readline(), server.stdout.readline()],
                              ["1000 \n", "1000 permessage-deflate\n"])

    def test_python_websockets_until_the_server_stops(self):
        folder = output_of("cmake/unpack", "python3-websockets").strip()
        sys.path.append(f"{folder or self.skipTest('no websockets')}/usr/lib/python3/dist-packages")
        from websockets.legacy.client import connect

        async def talk():
            sockets = [await connect(f"ws://{address}/ws", origin=f"http://{address}")
                       for address in self.direct_and_through_nginx()]
            for socket in sockets:
                self.assertEqual(len(socket.extensions), 1)
                for message in ("", "ü" * 100_000, os.urandom(100_000)):
                    await socket.send([message, message])
                    self.assertTrue(await socket.recv() == message * 2)
                await (await socket.ping())
            self.server.terminate()
            for socket in sockets:
                await socket.wait_closed()
                self.assertEqual(socket.close_code, 1001)
        asyncio.run(talk())
        self.assertEqual(self.server.wait(100), 0)

    def test_chromium(self):
        addresses = " ".join(self.direct_and_through_nginx())
        status = subprocess.run(["tests/page/browser/run", PARTNER, "websocket"], check=False,
                                env=os.environ | {"ADDRESSES": addresses}).returncode
        if status == 77:
            self.skipTest("there is no Chromium")
        self.assertEqual(status, 0)

    @unittest.skipUnless(shutil.which("node"), "there is no Node.js")
    def test_the_client_leaves_a_connection_before_node_does(self):
        url = url_of(self.start("node", "--eval", NODE))
        self.assertEqual(output_of(PARTNER, "post", url, "0", "1500"), "1\n2\n")


if __name__ == "__main__":
    unittest.main()
