"""The networks that connect the servers and their clients."""
import contextlib
import os
import subprocess


class Loopback:
    """This machine's own loopback."""

    outside: list[str] = []

    def inside(self, _):
        return []

    def address(self, _):
        return "127.0.0.1"


class Switch:
    """A switch with a cable to each server. The clients run on the switch itself.

    Each server has a network namespace of its own, and so does the switch. Nothing touches the
    network of this machine.
    """

    def __init__(self, names):
        self.names = names
        self.outside = ["ip", "netns", "exec", names[0]]  # what a client's command begins with

    def inside(self, i):
        """What the command of a server begins with."""
        return ["ip", "netns", "exec", self.names[i + 1]]

    def address(self, i):
        return f"10.0.0.{i + 1}"

    def cut(self, i):
        self.set_port(i, "down")

    def mend(self, i):
        self.set_port(i, "up")

    def set_port(self, i, state):
        run("ip", "-n", self.names[0], "link", "set", f"port{i}", state)


def run(*command):
    subprocess.run(command, check=True, capture_output=True, text=True)


@contextlib.contextmanager
def make_switch(servers):
    """Makes a Switch with a cable to each of `servers` servers, and removes it at the end."""
    names = [f"coracle-{os.getpid()}-{i}" for i in range(servers + 1)]
    hub = names[0]
    with contextlib.ExitStack() as cleanup:
        for name in names:
            run("ip", "netns", "add", name)
            cleanup.callback(run, "ip", "netns", "delete", name)
            run("ip", "-n", name, "link", "set", "lo", "up")
        run("ip", "-n", hub, "link", "add", "bridge", "type", "bridge")
        run("ip", "-n", hub, "address", "add", "10.0.0.254/24", "dev", "bridge")
        run("ip", "-n", hub, "link", "set", "bridge", "up")
        made = Switch(names)
        for i, name in enumerate(names[1:]):
            run("ip", "-n", hub, "link", "add", f"port{i}", "type", "veth",
                "peer", "name", "cable", "netns", name)
            run("ip", "-n", hub, "link", "set", f"port{i}", "master", "bridge")
            run("ip", "-n", name, "address", "add", f"{made.address(i)}/24", "dev", "cable")
            run("ip", "-n", name, "link", "set", "cable", "up")
            made.mend(i)
        yield made


def why_no_switch():
    """Returns None if this process may make namespaces."""
    if os.geteuid() != 0:
        return "this needs root"
    try:
        with make_switch(1):
            return None
    except FileNotFoundError:
        return "this needs the Debian package iproute2"
    except subprocess.CalledProcessError as error:
        return error.stderr.strip()
