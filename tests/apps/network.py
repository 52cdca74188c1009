"""Real servers with TLS, each in a network namespace of its own. Needs root."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

PATIENCE = 60
PORT = 7000


def run(*command):
    return subprocess.run([*map(str, command)], check=True, text=True, capture_output=True,
                          timeout=PATIENCE).stdout


def until(holds, what):
    ends = time.monotonic() + PATIENCE
    while not (found := holds()):
        if time.monotonic() > ends:
            raise TimeoutError(what)
        time.sleep(0.05)
    return found


def enter_own_network():
    """Runs this program again in new namespaces. Raises an error if the kernel lacks something."""
    if "OWN_NETWORK" not in os.environ:
        for kind in ("veth", "bridge"):
            run("unshare", "--mount", "--net", "ip", "link", "add", "type", kind)
        os.execvpe("unshare", ["unshare", "--mount", "--net", sys.executable, "-B", *sys.argv],
                   {**os.environ, "OWN_NETWORK": "1"})


class Network:
    """Namespaces on one bridge."""

    def __init__(self, program, cleanup, count, flags=()):
        self.program = program
        self.ids, self.flags, self.processes, self.holders = range(1, count + 1), flags, {}, {}
        self.folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        run(program, "certificates", self.folder / "tls", "--server", "all", "--client", "operator")
        self.tls = self.folder / "tls/operator"
        run("ip", "link", "add", "bridge0", "type", "bridge")
        cleanup.callback(run, "ip", "link", "delete", "bridge0")
        run("ip", "address", "add", "10.0.0.254/24", "dev", "bridge0")
        run("ip", "link", "set", "bridge0", "up")
        cleanup.callback(self.end)
        for server in self.ids:
            self.add_machine(cleanup, server)

    def add_machine(self, cleanup, server):
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep 3600"],
                                  stdout=subprocess.PIPE)
        self.holders[server] = holder
        with holder.stdout:
            holder.stdout.readline()
        run("ip", "link", "add", f"cable{server}", "type", "veth", "peer", "eth0", "netns",
            holder.pid)
        cleanup.callback(run, "ip", "link", "delete", f"cable{server}")
        run("ip", "link", "set", f"cable{server}", "master", "bridge0", "up")
        run(*self.on(server), "ip", "address", "add", f"10.0.0.{server}/24", "dev", "eth0")
        for device in ("eth0", "lo"):
            run(*self.on(server), "ip", "link", "set", device, "up")

    def end(self):
        self.kill_servers()
        for holder in self.holders.values():
            holder.kill()
            holder.wait()

    def kill_servers(self):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def on(self, server):
        return ["nsenter", "--net", "--target", str(self.holders[server].pid)]

    def start(self, server, *flags, listed=None, certificate="all"):
        members = ",".join(f"{each}=10.0.0.{each}:{PORT}" for each in listed or self.ids)
        security = ["--tls", self.folder / "tls" / certificate] if certificate else ["--insecure"]
        with (self.folder / f"{server}.log").open("ab") as log:
            self.processes[server] = subprocess.Popen(
                [*self.on(server), self.program, "serve", "--id", str(server), "--members", members,
                 "--data", self.folder / str(server) / "data", *security, *self.flags, *flags],
                stdout=log, stderr=log)

    def end_with(self, server, number):
        self.processes[server].send_signal(number)
        self.processes[server].wait(PATIENCE)

    def command(self, *arguments, servers=None):
        listed = ",".join(f"10.0.0.{each}:{PORT}" for each in servers or self.ids)
        security = ["--tls", str(self.tls)] if self.tls else []
        return [self.program, *map(str, arguments), "--servers", listed, *security]

    def leaders(self, servers=None):
        """The leader and the term that each of these servers names."""
        ended = subprocess.run(self.command("status", servers=servers), text=True,
                               capture_output=True)
        return [(int(leader), int(term))
                for term, leader in re.findall(r"term=(\d+) leader=(\d+)", ended.stdout)]

    def settled(self, servers=None, after=0):
        def agreed():
            found = self.leaders(servers)
            is_agreed = len(found) == len(servers or self.ids) and len(set(found)) == 1
            return found[0] if is_agreed and found[0][1] > after else None
        return until(agreed, "no leader that all follow")
