"""Three servers of a store on loopback, and the processes that a judge starts beside them."""

import collections
import contextlib
import http.client
import json
import pathlib
import signal
import socket
import subprocess
import tempfile
import time
import urllib.request

Store = collections.namedtuple("Store", "name program logs")
Member = collections.namedtuple("Member", "api process")
HTTP_ERRORS = (OSError, http.client.HTTPException)


@contextlib.contextmanager
def running(store, *flags):
    with Cluster(store) as cluster:
        cluster.start_members(flags)
        yield cluster


class Cluster(contextlib.ExitStack):
    def __init__(self, store):
        super().__init__()
        self.store = store
        self.members = []

    def start_members(self, flags):
        peers = {str(number): self.new_address() for number in (1, 2, 3)}
        for number, peer in peers.items():
            api = self.new_address()
            self.members.append(Member(api, self.start(f"member{number}", [
                self.store.program, "serve", "--id", number, "--listen", peer, "--api", api,
                "--members", ",".join(map("=".join, peers.items())),
                "--client-url", f"http://{api}", "--data", self.new_folder() / "data", *flags])))
        self.leader()

    def leader(self):
        def agreed():
            seen = {member: status(member) for member in self.members}
            return next((member for member in seen if all(
                each.get("leader") == seen[member]["header"]["member_id"]
                for each in seen.values())), None)
        return wait_for("a leader", agreed)

    def term(self):
        return max(int(status(member)["raftTerm"]) for member in self.members)

    def kill_leader(self):
        leader = self.leader()
        leader.process.kill()
        self.members.remove(leader)

    def start(self, name, command, end=signal.SIGKILL, **options):
        """Starts a process that gets the signal `end` when the cluster or this program ends."""
        with (self.store.logs / f"{name}.log").open("a") as log:
            process = subprocess.Popen(["setpriv", f"--pdeathsig={end.name}", *command],
                                       **{"stdout": log, "stderr": log} | options)
        self.callback(stop, process, end)
        return process

    def output_of(self, program, *arguments):
        process = self.start("client", [program, *arguments], stdout=subprocess.PIPE)
        output = process.communicate(timeout=180)[0]
        if process.returncode != 0:
            raise RuntimeError(f"the client has ended with status {process.returncode}")
        return output

    def new_folder(self):
        return pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="coracle-etcd-")))

    def new_address(self):
        """The socket stays bound, so that the kernel gives its port to nobody else."""
        reserved = self.enter_context(socket.socket())
        reserved.bind(("127.0.0.1", 0))
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return f"127.0.0.1:{reserved.getsockname()[1]}"


def stop(process, end):
    process.send_signal(end)
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(30)
    process.kill()
    process.wait()


def status(member):
    return json.load(request(f"http://{member.api}/v3/maintenance/status", {}))


def request(url, body=None, headers=(), tls=None, timeout=15):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                         urllib.request.HTTPSHandler(context=tls))
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json", **dict(headers)}
    return opener.open(urllib.request.Request(url, data, headers), timeout=timeout)


def wait_for(what, attempt, seconds=60):
    deadline = time.monotonic() + seconds
    while True:
        try:
            if outcome := attempt():
                return outcome
        except (*HTTP_ERRORS, subprocess.SubprocessError) as error:
            outcome = error
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {seconds} s for {what}; last result: {outcome}")
        time.sleep(0.25)
