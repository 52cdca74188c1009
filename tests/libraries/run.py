"""run.py Postgres|Redis PROGRAM APPS: starts a real server, and runs the suites of PROGRAM that
need it. The server is restarted whenever it ends, so tests can end it.

The server comes from a Debian package: an installed one, or else one in build/packages.
"""

import glob
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

import tls_proxy

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
PASSWORD = "correct horse"
# PostgreSQL refuses to run as root.
AS_USER = (["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
           if os.geteuid() == 0 else [])


def find(pattern, package):
    """Returns the newest program that matches, and the folder that it was unpacked into."""
    for root in ("", None):
        if root is None:
            root = subprocess.run([os.path.join(ROOT, "cmake", "unpack"), package], check=True,
                                  stdout=subprocess.PIPE, text=True).stdout.strip()
        if found := sorted(glob.glob(root + pattern)):
            return found[-1], root
    sys.exit(f"run.py: {package} has no {pattern}")


class Server:
    """A server in a temporary folder that belongs to the user that runs it. END is the signal that
    ends it."""

    def __init__(self, pattern, package):
        self.folder = tempfile.mkdtemp(prefix="coracle-server-")
        self.program, unpacked = find(pattern, package)
        self.environment = dict(os.environ, LC_ALL="C")
        if unpacked:
            if AS_USER:  # that user may not be allowed to look into our folders
                copy = os.path.join(self.folder, "unpacked")
                unwanted = shutil.ignore_patterns("doc", "man", "locale")
                shutil.copytree(os.path.join(unpacked, "usr"), os.path.join(copy, "usr"),
                                symlinks=True, ignore=unwanted)
                self.program = copy + self.program[len(unpacked):]
                unpacked = copy
            self.environment["LD_LIBRARY_PATH"] = ":".join(
                glob.glob(os.path.join(unpacked, "usr", "lib", "*-linux-*")))
        if AS_USER:
            shutil.chown(self.folder, "nobody", "nogroup")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        self.log = tempfile.TemporaryFile()
        self.ending = threading.Event()
        self.process = None
        self.thread = None

    def call(self, *command):
        subprocess.run([*AS_USER, *command], check=True, cwd=self.folder, env=self.environment,
                       stdout=subprocess.DEVNULL)

    def start(self, *arguments):
        started = threading.Event()

        def keep_running():
            while not self.ending.is_set():
                # The server also ends with this process, whatever kills that.
                self.process = subprocess.Popen(
                    [*(AS_USER or ["setpriv"]), f"--pdeathsig={self.END}",
                     self.program, *arguments],
                    cwd=self.folder, env=self.environment, stdout=self.log, stderr=self.log)
                started.set()
                self.process.wait()
                self.ending.wait(0.05)

        self.thread = threading.Thread(target=keep_running)
        self.thread.start()
        started.wait()

    def close(self, show_log):
        self.ending.set()
        while self.thread is not None and self.thread.is_alive():
            self.process.send_signal(getattr(signal, f"SIG{self.END}"))
            self.thread.join(1)
        if show_log:
            self.log.seek(0)
            log = self.log.read().decode(errors="replace")
            print(f"the last lines of the server's log:\n{log[-4000:]}")
        shutil.rmtree(self.folder)


class Postgres(Server):
    END = "QUIT"  # at once

    def __init__(self):
        super().__init__("/usr/lib/postgresql/*/bin/postgres", "postgresql")
        self.standby = None

    def run(self):
        data = os.path.join(self.folder, "data")
        password = os.path.join(self.folder, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write(PASSWORD)
        self.call(os.path.join(os.path.dirname(self.program), "initdb"), "--pgdata", data,
                  "--username=tester", "--auth=scram-sha-256", f"--pwfile={password}",
                  "--encoding=UTF8", "--locale=C", "--no-sync")
        self.serve(data)
        self.standby = Postgres()
        self.standby.follow(self.port)
        return {"POSTGRES_FOLDER": self.folder, "POSTGRES_PORT": str(self.port),
                "POSTGRES_STANDBY_PORT": str(self.standby.port),
                "POSTGRES_TLS_PORT": str(tls_proxy.start(self.folder, self.port))}

    def follow(self, port):
        """Runs as a standby, for the test that promotes it."""
        folder = os.path.dirname(self.program)
        for _ in range(600):
            if subprocess.run([os.path.join(folder, "pg_isready"), "-qh127.0.0.1", f"-p{port}"],
                              env=self.environment, check=False).returncode == 0:
                break
            time.sleep(0.1)
        data = os.path.join(self.folder, "data")
        self.call(os.path.join(folder, "pg_basebackup"), "--pgdata", data, "--no-sync",
                  "--checkpoint=fast", "--write-recovery-conf", "--dbname",
                  f"host=127.0.0.1 port={port} user=tester password='{PASSWORD}'")
        self.serve(data)

    def serve(self, data):
        # PostgreSQL ignores a request to cancel while its JIT compiles, and loads LLVM from disk.
        self.start("-D", data, "-k", self.folder, "-p", str(self.port), "-c", "fsync=off",
                   "-c", "jit=off", "-c", "listen_addresses=127.0.0.1")

    def close(self, show_log):
        if self.standby is not None:
            self.standby.close(show_log=False)
        super().close(show_log)


class Redis(Server):
    END = "TERM"

    def __init__(self):
        super().__init__("/usr/bin/redis-server", "redis-server")

    def run(self):
        self.start("--port", str(self.port), "--bind", "127.0.0.1", "--save", "",
                   "--requirepass", PASSWORD)
        return {"REDIS_PORT": str(self.port)}


def main():
    name, program, apps = sys.argv[1:]
    server = {"Postgres": Postgres, "Redis": Redis}[name]()
    failed = True
    try:
        environment = dict(os.environ, APPS=apps, SERVER_PASSWORD=PASSWORD, **server.run())
        environment.setdefault("GTEST_FILTER", f"{name}*")
        failed = subprocess.run([program], env=environment, check=False).returncode != 0
    finally:
        server.close(show_log=failed)
    sys.exit(failed)


if __name__ == "__main__":
    main()
