"""Starts the echo servers and the load generator, and counts what a server does per request."""
import os
import re
import socket
import subprocess
import tempfile
import time

from bench import processes


def pin(cpu):
    """For preexec_fn: keeps the child on one core if there are several; None: on any."""
    if cpu is not None and len(os.sched_getaffinity(0)) > 1:
        return lambda: os.sched_setaffinity(0, {sorted(os.sched_getaffinity(0))[cpu]})
    return None


class Server:
    """One echo server process, listening on a port that it prints as `port=N`."""

    def __init__(self, binary, preload=None, arguments=(), cpu=1):
        environment = dict(os.environ)
        if preload:
            environment["LD_PRELOAD"] = preload
        self.log = tempfile.NamedTemporaryFile()
        self.process = processes.start([binary, *arguments], self.log.name, stdout=subprocess.PIPE,
                                       env=environment, preexec_fn=pin(cpu))
        first = self.process.stdout.readline()
        found = re.search(r"port=(\d+)", first)
        if not found:
            processes.stop([self.process])
            raise RuntimeError(f"{binary} did not start: {first}"
                               f"{processes.last_lines(self.log.name)}")
        self.port = int(found.group(1))

    def stop(self):
        """Ends the server; returns its output on standard error."""
        processes.stop([self.process])
        return self.log.read().decode()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.stop()


def start_silent(port: int, *command: str) -> Server:
    """Starts a server that does not print its port, and waits until it listens."""
    server = Server("sh", arguments=["-c", 'echo "port=$0"; exec "$@"', str(port), *command])
    for _ in range(1000):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return server
        time.sleep(0.01)
    raise RuntimeError(f"{command[0]} did not start: {server.stop()}")


def cpu_ns(pid):
    """The CPU time that all threads of a process have used."""
    return time.clock_gettime_ns(~pid << 3 | 2)  # its clock, as clock_getcpuclockid() returns it


def load(binary, port, arguments=(), cpu=0, **options):
    """Runs the load generator to its end; returns its figures as a dictionary."""
    command = [binary, "--port", str(port), *arguments]
    for name, value in options.items():
        command += [f"--{name.replace('_', '-')}", str(value)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120,
                          preexec_fn=pin(cpu))
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: status {done.returncode}: {done.stderr}")
    return {key: float(value) for key, value in re.findall(r"(\w+)=(\S+)", done.stdout)}


def _allocations(binary, preload, load_binary, requests, connections, size, tls):
    with Server(binary, preload, tls) as server:
        load(load_binary, server.port, tls, connections=connections, bytes=size,
             requests=requests)
        return int(re.search(r"allocations=(\d+)", server.stop()).group(1))


def _wait_for_tracer(pid):
    for _ in range(500):
        with open(f"/proc/{pid}/status", encoding="ascii") as status:
            if "TracerPid:\t0" not in status.read():
                return
        time.sleep(0.01)
    raise RuntimeError("strace did not attach")


def _system_calls(binary, load_binary, requests, connections, size, tls):
    with tempfile.TemporaryDirectory() as directory, Server(binary, arguments=tls) as server:
        summary = os.path.join(directory, "calls")
        tracer = subprocess.Popen(["strace", "-c", "-f", "-qq", "-o", summary,
                                   "-p", str(server.process.pid)])
        _wait_for_tracer(server.process.pid)
        load(load_binary, server.port, tls, connections=connections, bytes=size,
             requests=requests)
        server.stop()
        tracer.wait(timeout=20)
        with open(summary, encoding="ascii") as file:
            fields = [line.split() for line in file]
    return {field[-1]: int(field[3]) for field in fields
            if len(field) >= 5 and field[3].isdigit() and field[-1] != "total"}


def per_request(binary, preload, load_binary, connections, size, tls, runs):
    """System calls by name, and heap allocations, per request in steady state.

    `tls` lists the arguments of server and load generator that encrypt the connections.

    Two runs of different length are subtracted, so that starting, accepting and closing, which
    are the same in both, cancel out. `runs` are their numbers of requests.
    """
    few, many = runs
    arguments = (connections, size, tls)
    less = _system_calls(binary, load_binary, few, *arguments)
    more = _system_calls(binary, load_binary, many, *arguments)
    counted = {name: (more.get(name, 0) - less.get(name, 0)) / (many - few) for name in more}
    heap = (_allocations(binary, preload, load_binary, many, *arguments) -
            _allocations(binary, preload, load_binary, few, *arguments)) / (many - few)
    return counted, heap
