"""systemd_test.py CORACLE: the unit in apps/deploy/systemd/, under a systemd of its own.

It boots in a container that shares only /usr with this machine, read-only, and has no network. All
three servers run there. Exits with 77, for "skipped", without root or systemd.
"""

import functools
import os
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

ROOT = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
SKIPPED = 77
PATIENCE_SECONDS = 60
# Runs this file, and then ends the container with its exit status.
SERVICE = """[Unit]
Requires=basic.target
After=basic.target
SuccessAction=exit
FailureAction=exit

[Service]
Type=oneshot
ExecStart=/usr/bin/python3 -B /source/tests/deploy/systemd_test.py inside
StandardOutput=file:/shared/output
StandardError=inherit
"""


# ---- On this machine ----
def unpacked(package):
    return subprocess.run([os.path.join(ROOT, "cmake", "unpack"), package], stdout=subprocess.PIPE,
                          encoding="utf-8", check=True).stdout.strip()


@functools.cache
def find_nspawn():
    return shutil.which("systemd-nspawn") or os.path.join(unpacked("systemd-container"),
                                                          "usr/bin/systemd-nspawn")


def boot(program):
    """Boots the container, and returns the exit status of the tests in it."""
    with tempfile.TemporaryDirectory(prefix="coracle-systemd-") as shared:
        with open(os.path.join(shared, "trial.service"), "w", encoding="ascii") as file:
            file.write(SERVICE)
        booted = subprocess.run(
            [find_nspawn(), "--directory=/", "--volatile=yes", "--private-network", "--boot",
             "--register=no", "--keep-unit", f"--machine=coracle-{os.getpid()}",
             f"--bind={shared}:/shared", f"--bind-ro={ROOT}:/source",
             "--tmpfs=/usr/local/bin", f"--bind-ro={program}:/usr/local/bin/coracle",
             f"--bind-ro={shared}/trial.service:/run/systemd/system/trial.service",
             "systemd.unit=trial.service", "systemd.firstboot=no"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        output = os.path.join(shared, "output")
        if not os.path.exists(output):
            print("skipped: systemd does not boot here:\n" + booted.stdout.decode()[-2000:])
            return SKIPPED
        with open(output, encoding="utf-8") as file:
            print(file.read())
        return booted.returncode


# ---- In the container ----
def run(*command):
    ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                           encoding="utf-8")
    if ended.returncode != 0:
        raise AssertionError(f"{' '.join(command)}: {ended.stdout}")
    return ended.stdout


def property_of(server, name):
    return run("systemctl", "show", "--value", "--property", name, f"coracle@{server}").strip()


def await_true(condition, what):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"not true in time: {what}\n" + run("journalctl", "--no-pager"))
        time.sleep(0.05)


def is_ready(server):
    check = ["coracle", "status", "--check", f"db{server}.example:7101"]
    return subprocess.run(check, stderr=subprocess.DEVNULL, check=False).returncode == 0


def await_ready(*servers):
    for server in servers:
        await_true(lambda each=server: is_ready(each), f"server {server} is ready")


def set_options(text):
    """The servers share a machine here, so each listens only on its own address."""
    with open("/source/apps/deploy/systemd/coracle.env", encoding="utf-8") as source:
        settings = re.sub("(?m)^CORACLE_OPTIONS=.*$", f"CORACLE_OPTIONS={text}", source.read())
    with open("/etc/coracle/coracle.env", "w", encoding="utf-8") as target:
        target.write(settings)


class SystemdTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with open("/etc/hosts", "w", encoding="ascii") as hosts:
            hosts.write("".join(f"127.0.0.{each} db{each}.example\n" for each in (1, 2, 3)))
            hosts.write("127.0.0.1 localhost\n")
        with open("/etc/nsswitch.conf", "w", encoding="ascii") as sources:
            sources.write("hosts: files\n")
        run("useradd", "--system", "coracle")
        os.makedirs("/etc/coracle")
        set_options("")
        shutil.copy("/source/apps/deploy/systemd/coracle@.service", "/etc/systemd/system")
        run("coracle", "certificates", "certificates", "--server", "db", "--client", "admin")
        shutil.copytree("certificates/db", "/etc/coracle/tls")
        run("chown", "--recursive", "coracle:", "/etc/coracle/tls")
        os.environ["CORACLE_TLS"] = "certificates/admin"
        os.environ["CORACLE_SERVERS"] = "db1.example:7101,db2.example:7101,db3.example:7101"
        run("systemctl", "daemon-reload")
        run("systemctl", "enable", "--now", "coracle@1", "coracle@2", "coracle@3")
        await_ready(1, 2, 3)

    def test_crash(self):
        """A server that crashes is started again, and has its data."""
        run("coracle", "set", "x", "1")
        run("systemctl", "kill", "--signal=KILL", "coracle@1")
        await_true(lambda: property_of(1, "NRestarts") == "1", "server 1 was restarted")
        await_ready(1)
        self.assertEqual(run("coracle", "get", "x"), "1\n")

    def test_metrics(self):
        """The restrictions of the unit hide nothing that the metrics need."""
        set_options("--http 127.0.0.1:7180")
        run("systemctl", "restart", "coracle@1")
        await_ready(1)
        trusted = ssl.create_default_context(cafile="certificates/ca.crt")
        with urllib.request.urlopen("https://localhost:7180/metrics", context=trusted) as page:
            metrics = dict(re.findall(r"(?m)^(process_\w+) (\S+)$", page.read().decode()))
        self.assertEqual(len(metrics), 6)
        self.assertNotIn(0, map(float, metrics.values()), metrics)
        set_options("")

    def test_stop(self):
        """A server that is told to stop ends without an error."""
        run("systemctl", "stop", "coracle@3")
        self.assertEqual(property_of(3, "Result"), "success")
        run("systemctl", "start", "coracle@3")
        await_ready(3)

    def test_lost_disk(self):
        """A server without its data is not started again and again. Then it is replaced."""
        run("systemctl", "stop", "coracle@2")
        shutil.rmtree("/var/lib/coracle/2")
        run("systemctl", "start", "--no-block", "coracle@2")
        await_true(lambda: property_of(2, "ActiveState") == "failed", "server 2 refuses to run")
        self.assertEqual(property_of(2, "ExecMainStatus"), "78")
        set_options("--join")
        run("systemctl", "restart", "coracle@2")
        log = ["journalctl", "--unit", "coracle@2"]
        await_true(lambda: "awaits_addition" in run(*log), "server 2 waits")
        run("coracle", "replace", "2")
        await_ready(2)
        set_options("")

    def test_wrong_option(self):
        """A typing mistake does not cause endless restarts."""
        for mistake in ("--nonsense", "--log loud", "--keep-release", "--data /twice"):
            set_options(mistake)
            with self.assertRaises(AssertionError):
                run("systemctl", "restart", "coracle@1")
            await_true(lambda: property_of(1, "ActiveState") == "failed", f"{mistake} is refused")
        set_options("")
        run("systemctl", "start", "coracle@1")
        await_ready(1)


if __name__ == "__main__":
    if sys.argv[1] == "inside":
        unittest.main(argv=sys.argv[:1], verbosity=2)
    if os.geteuid() != 0 or not os.path.isdir("/run/systemd") or shutil.which("systemctl") is None:
        print("skipped: needs root and systemd")
        sys.exit(SKIPPED)
    sys.exit(boot(*map(os.path.abspath, sys.argv[1:])))
