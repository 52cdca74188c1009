"""Who may do what with the page of `coracle demo`. tests/page/ opens it in a browser.

usage: demo_page_test.py CORACLE [TEST...]
"""

import concurrent.futures
import re
import subprocess
import sys
import unittest
import urllib.error
import urllib.request
from urllib.parse import urlsplit


class Demo:
    """A demo of one server, or more."""

    def __init__(self, program, servers=1):
        self.process = subprocess.Popen([program, "demo", "--nodes", str(servers)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        link = urlsplit(re.search(r"http://\S+", self.process.stdout.readline()).group())
        self.address = link.netloc
        self.port = link.port
        self.token = link.fragment.removeprefix("token=")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate("quit\n")

    def do(self, *commands):
        """Carries out these commands at the same time. Returns the first line of each answer."""
        def carry_out(command):
            return self.ask("command", command, Authorization=f"Bearer {self.token}")[1].strip()

        with concurrent.futures.ThreadPoolExecutor(len(commands)) as browsers:
            return list(browsers.map(carry_out, commands))

    def ask(self, path, body=None, **headers):
        """The status and the text of the response."""
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        request = urllib.request.Request(f"http://{self.address}/{path}", headers=named,
                                         data=None if body is None else body.encode())
        try:
            with urllib.request.urlopen(request, timeout=120) as response:
                return response.status, response.readline().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()


class DemoPage(unittest.TestCase):
    program = ""

    def test_only_the_link_gives_control(self):
        with Demo(self.program) as demo:
            bearer = f"Bearer {demo.token}"
            self.assertEqual(demo.ask("command", "get x", Authorization=bearer),
                             (200, "x is absent\n"))
            self.assertEqual(demo.ask("command", "get x")[0], 401)
            wrong = "Bearer " + "0" * len(demo.token)
            self.assertEqual(demo.ask("command", "get x", Authorization=wrong)[0], 401)
            self.assertEqual(demo.ask("command", Authorization=bearer)[0], 405)
            self.assertEqual(demo.ask("command", "quit", Authorization=bearer),
                             (200, "type quit in the terminal to stop the demo\n"))
            self.assertEqual(demo.ask("command", "x" * 100_000, Authorization=bearer)[0], 413)

    def test_other_sites_are_refused(self):
        with Demo(self.program) as demo:
            bearer = f"Bearer {demo.token}"
            foreign = {"Authorization": bearer, "Origin": "http://example.com"}
            self.assertEqual(demo.ask("command", "kill 1", **foreign)[0], 403)
            for path in ("", "events", "tasks/1"):
                with self.subTest(path=path):
                    self.assertEqual(demo.ask(path)[0], 200)
                    self.assertEqual(demo.ask(path, Host=f"example.com:{demo.port}")[0], 403)
            self.assertEqual(demo.ask("", Host=f"localhost:{demo.port}")[0], 200)

    def test_several_browsers_restart_and_add_servers_at_the_same_time(self):
        with Demo(self.program, 3) as demo:
            demo.do("wait-leader")
            answers = demo.do("timing 150-300ms", "timing 100-200ms", "add", "dump", "start 1")
            self.assertRegex(answers[0], "^restarted with ")
            self.assertRegex(answers[1], "^restarted with ")
            self.assertRegex(answers[2], "^node=4 ")
            self.assertRegex(demo.do("wait-leader")[0], "^leader=[1-4] ")

    def test_only_one_series_of_trials_runs(self):
        with Demo(self.program, 3) as demo:
            demo.do("wait-leader")
            answers = sorted(demo.do("trials 2", "trials 2"))
            self.assertEqual(answers[0], "trials are already running")
            self.assertRegex(answers[1], "^trials=2 ")

    def test_an_end_of_a_link_may_be_the_leader(self):
        with Demo(self.program, 2) as demo:
            leader = int(demo.do("wait-leader")[0].split()[0].removeprefix("leader="))
            other = 3 - leader
            self.assertEqual(demo.do(f"cut leader {other}"), [f"link={leader}-{other} state=cut"])

    def test_a_paused_server_learns_later_that_a_link_was_mended(self):
        with Demo(self.program, 2) as demo:
            demo.do("wait-leader")
            for command in ("cut 1 2", "pause 2", "heal 1 2", "resume 2", "wait-leader"):
                demo.do(command)
            self.assertEqual(demo.do("set x 1"), ["x=1 (was absent)"])


if __name__ == "__main__":
    DemoPage.program = sys.argv.pop(1)
    unittest.main()
