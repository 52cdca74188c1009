"""Clusters of `coracle serve` of any release since 0.2, on loopback, and a client of their map.

The client waits until a server leads, and repeats in a session what had no answer, so a call fails
only when the cluster refuses it, or does not work for a minute.
"""

from __future__ import annotations

import hashlib
import pathlib
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

from surface import Client

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from bench.servers import free_ports  # noqa: E402

PATIENCE = 60.0  # seconds
LONGEST_TEXT = 200
MUST_NOT_RUN = 78  # the exit status of a server that refuses its data

# Another server, or another attempt, may succeed.
TEMPORARY = {"not_leader", "outcome_unknown", "busy", "failed"}


class Refused(Exception):
    """A final answer: the command was not applied."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(f"{code}: {text}")
        self.code = code


def described(text: str) -> str:
    """The text, or what identifies it if it is long."""
    if len(text) <= LONGEST_TEXT:
        return text
    data = text.encode("utf-8")
    return f"{len(data)} bytes with the SHA-256 {hashlib.sha256(data).hexdigest()}"


def described_answer(answer: Any) -> Any:
    """The answer to a command, with long texts as above."""
    return answer if isinstance(answer, str) else [
        each if each is None or isinstance(each, bool) else described(each) for each in answer]


class Cluster:
    """Servers with these ids, each in a folder of its own named after its id."""

    status_method = "status"
    read_call: tuple[str, ...] = ("read", "any key")  # answered once a server has caught up

    def __init__(self, program: str, directory: pathlib.Path, ids: Sequence[int]) -> None:
        self.program = program
        self.directory = directory
        self.ports = dict(zip(ids, free_ports(len(ids))))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill(*self.processes)

    def address(self, server: int) -> str:
        return f"127.0.0.1:{self.ports[server]}"

    def members(self) -> dict[str, str]:
        return {str(server): self.address(server) for server in self.ports}

    def members_flag(self) -> str:
        return ",".join(f"{server}={address}" for server, address in self.members().items())

    def arguments(self, server: int) -> list[str]:
        return ["serve", "--id", str(server), "--members", self.members_flag(),
                "--data", str(self.directory / str(server))]

    def start(self, *servers: int, program: str | None = None, flags: Sequence[str] = ()) -> None:
        for server in servers:
            with self.log_of(server).open("ab") as log:
                self.processes[server] = subprocess.Popen(
                    [program or self.program, *self.arguments(server), *flags],
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log_of(self, server: int) -> pathlib.Path:
        return self.directory / f"{server}.log"

    def kill(self, *servers: int) -> None:
        """As `kill -9` does, all at once."""
        for server in servers:
            self.processes[server].kill()
        for server in servers:
            self.processes[server].wait()

    def stop(self, *servers: int) -> None:
        for server in servers:
            self.processes[server].send_signal(signal.SIGTERM)
        for server in servers:
            status = self.processes[server].wait(timeout=PATIENCE)
            if status != 0:
                raise RuntimeError(f"server {server} ended with status {status}:\n{self.logs()}")

    def logs(self) -> str:
        """The last lines of each server."""
        texts = []
        for server in self.ports:
            if self.log_of(server).exists():
                lines = self.log_of(server).read_text("utf-8", "replace").splitlines()[-8:]
                texts.append("\n".join([f"server {server}:", *lines]))
        return "\n".join(texts)

    def until(self, holds: Callable[[], Any]) -> Any:
        """Waits for a true result, and returns it."""
        deadline = time.monotonic() + PATIENCE
        while not (result := holds()):
            assert time.monotonic() < deadline, self.logs()
            time.sleep(0.02)
        return result

    def status(self, server: int) -> list[Any]:
        """Its id, role, term, leader, vote, commit, last and applied index, ..."""
        error, status = Client(self.ports[server]).call(self.status_method, [])
        if error is not None:
            raise ConnectionError(str(error))
        return list(status)

    def leader(self) -> int:
        """Waits until there is one."""
        ends = time.monotonic() + PATIENCE
        while time.monotonic() < ends and 2 * len(self.running()) > len(self.ports):
            for server in self.running():
                try:
                    if self.status(server)[1] == "leader":
                        return server
                except OSError:
                    continue
            time.sleep(0.02)
        raise RuntimeError(f"no leader was elected:\n{self.logs()}")

    def await_answer(self, server: int, method: str, *parameters: Any) -> None:
        """Waits until a server that has just started answers this call without an error."""
        ends = time.monotonic() + PATIENCE
        said = "it does not run"
        while time.monotonic() < ends and server in self.running():
            try:
                error, _ = Client(self.ports[server]).call(method, list(parameters))
            except OSError as failure:
                error = failure
            if error is None:
                return
            said = str(error)
            time.sleep(0.01)
        raise RuntimeError(f"server {server} does not answer `{method}`: {said}\n{self.logs()}")

    def running(self) -> list[int]:
        return [server for server, process in self.processes.items() if process.poll() is None]


class MapClient:
    """A client of the map. Commands need a session to be repeated."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.connections: dict[int, Client] = {}
        self.server = 0  # the one that answered last

    def call(self, method: str, parameters: list[Any]) -> Any:
        """Returns what the first server that can says.

        Raises Refused when that is no use, and TimeoutError.
        """
        ends = time.monotonic() + PATIENCE
        said = "no server runs"
        while time.monotonic() < ends:
            running = self.cluster.running()
            for server in sorted(running, key=lambda each: each != self.server):
                try:
                    result = self.call_server(server, method, parameters)
                except Refused as refused:
                    if refused.code not in TEMPORARY:
                        raise
                    said = str(refused)
                except OSError as error:
                    said = repr(error)
                else:
                    self.server = server
                    return result
            time.sleep(0.01)
        raise TimeoutError(f"{method}: {said}\n{self.cluster.logs()}")

    def command(self, parameters: list[Any]) -> Any:
        """Returns what the map answers: `done` and the earlier value, or the code of an error."""
        try:
            return self.call("command", parameters)
        except Refused as refused:
            return refused.code

    def call_server(self, server: int, method: str, parameters: list[Any]) -> Any:
        """Asks only this server, once."""
        try:
            if server not in self.connections:
                self.connections[server] = Client(self.cluster.ports[server])
            error, result = self.connections[server].call(method, parameters)
        except OSError:
            self.connections.pop(server, None)
            raise
        if error is not None:
            raise Refused(*error)
        return result

    def pairs(self, server: int) -> dict[str, str]:
        """All pairs of a server, which first catches up with the others."""
        ends = time.monotonic() + PATIENCE
        pairs: dict[str, str] = {}
        after = None
        while True:
            try:
                page, more, _ = self.call_server(server, "dump", [after, False])
            except (Refused, OSError) as error:
                if time.monotonic() > ends:
                    raise TimeoutError(f"server {server}: {error}") from error
                time.sleep(0.02)
                continue
            pairs |= page
            if not more:
                return pairs
            after = max(page, key=lambda key: key.encode("utf-8"))
