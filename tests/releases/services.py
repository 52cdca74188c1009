"""Clusters of services of any release since 0.3, and requests to them as plain data, so that a
request can be recorded together with its answer."""

from __future__ import annotations

import contextlib
import functools
import http.client
import itertools
import json
import pathlib
import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from cluster import PATIENCE, TEMPORARY, Cluster, free_ports
from surface import Client

Request = Sequence[Any]  # the name of a method of ServiceCluster, and its arguments


class Unavailable(OSError):
    """Another attempt may succeed."""


UNANSWERED = (OSError, http.client.HTTPException)


def plain(value: Any) -> Any:
    """The value as it comes back from a JSON file."""
    return json.loads(json.dumps(value, default=bytes.hex))


def differences(recorded: Any, current: Any, place: str = "") -> list[str]:
    """What `current` lacks. It may have further fields."""
    if isinstance(recorded, dict) and isinstance(current, dict):
        return [each for name, value in recorded.items()
                for each in differences(value, current.get(name, "missing"), f"{place} {name}")]
    if isinstance(recorded, list) and isinstance(current, list) and len(recorded) == len(current):
        return [each for old, new in zip(recorded, current)
                for each in differences(old, new, place)]
    return [] if recorded == current else [f"{place.strip()} was {recorded!r}, now {current!r}"]


def body_of(response: http.client.HTTPResponse) -> Any:
    """Without the texts for people, which no release promises."""
    data = response.read()
    if response.headers.get_content_type() != "application/json":
        return None
    body = json.loads(data)
    return body | {"message": type(body["message"]).__name__} if response.status >= 400 else body


def events_in(response: http.client.HTTPResponse) -> Iterator[dict[str, Any]]:
    """The fields of each server-sent event."""
    fields: dict[str, Any] = {}
    for line in response:
        name, _, value = line.decode().rstrip("\n").partition(": ")
        if name:
            fields[name] = value
        elif "data" in fields:
            yield fields | {"data": json.loads(fields["data"])}
            fields = {}


class ServiceCluster(Cluster):
    """Servers of a program of Coracle::service, with their HTTP API."""

    status_method = "coracle.status"
    read_call = ("coracle.read_barrier",)

    def __init__(self, program: str, directory: pathlib.Path, ids: Sequence[int]) -> None:
        super().__init__(program, directory, ids)
        ports = iter(free_ports(3 * len(ids)))
        self.ports, self.api, self.pages = (dict(zip(ids, ports)) for _ in range(3))

    def arguments(self, server: int) -> list[str]:
        return [*super().arguments(server), "--api", f"127.0.0.1:{self.api[server]}",
                "--http", f"127.0.0.1:{self.pages[server]}"]

    def ask(self, request: Request, *servers: int,
            until: Callable[[Any], bool] = lambda _: True) -> Any:
        """Tries the servers in turn, and returns the first answer that `until` accepts, or the
        last one when its patience ends."""
        ends = time.monotonic() + PATIENCE
        for server in itertools.cycle(servers or self.ports):
            is_late = time.monotonic() > ends or not self.running()
            try:
                answer = plain(getattr(self, request[0])(server, *request[1:]))
                if is_late or until(answer):
                    return answer
            except UNANSWERED as error:
                if is_late:
                    raise TimeoutError(f"{request}: {error!r}\n{self.logs()}") from error
            time.sleep(0.005)

    @contextlib.contextmanager
    def send(self, port: int, path: str, body: Any = None,
             headers: dict[str, str] | None = None) -> Iterator[http.client.HTTPResponse]:
        """GET, or POST if there is a body: a text as it is, and anything else as JSON."""
        data = body if body is None or isinstance(body, str) else json.dumps(body)
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request("GET" if body is None else "POST", path, data, headers or {})
            with connection.getresponse() as response:
                yield response

    def servers_flag(self) -> str:
        return ",".join(self.members().values())

    def run(self, *words: str) -> str:
        """The output of a command of the program, which must succeed."""
        return subprocess.run([self.program, *words], check=True, stdout=subprocess.PIPE,
                              encoding="utf-8", timeout=PATIENCE).stdout

    # ---- Requests. Recorded files have their names and arguments. ----

    def route(self, server: int, path: str, body: Any = None, key: str = "") -> list[Any]:
        """The status and the body."""
        return self.route_with(server, "", path, body, key)

    def route_with(self, server: int, token: str, path: str, body: Any = None,
                   key: str = "") -> list[Any]:
        headers = {"Idempotency-Key": key} if key else {}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        with self.send(self.api[server], path, body, headers) as r:
            if r.status in (503, 504):
                raise Unavailable(r.read())
            return [r.status, body_of(r)]

    def names(self, server: int, path: str, *fields: str) -> list[str]:
        """The keys of a map in a reply: to differences(), a further key would be a new field."""
        return sorted(functools.reduce(dict.__getitem__, fields, self.route(server, path)[1]))

    def position(self, server: int) -> str:
        return str(self.rpc(server, "coracle.watch")[1])

    def events(self, server: int, after: str, count: int) -> Any:
        """The next server-sent events, or the status of the refusal."""
        with self.send(self.api[server], "/events", None, {"Last-Event-ID": after}) as response:
            if response.status != 200:
                return response.status
            found = list(itertools.islice(
                (each for each in events_in(response) if "event" not in each), count))
        if len(found) < count:
            raise Unavailable("the stream has ended")
        return found

    def watch(self, server: int, after: str, count: int) -> Any:
        """The next events by RPC, or the code of the refusal."""
        batch = self.rpc(server, "coracle.watch", after)
        return batch if isinstance(batch, str) else batch[0][:count]

    def rpc(self, server: int, method: str, *parameters: Any) -> Any:
        """The result, or the code of the error."""
        client = Client(self.ports[server])
        with client.socket:
            error, result = client.call(method, list(parameters))
        if error is not None and error[0] in TEMPORARY:
            raise Unavailable(error)
        return result if error is None else error[0]

    def metric(self, server: int, name: str) -> list[float]:
        with self.send(self.pages[server], "/metrics") as response:
            text = response.read().decode()
        return [float(value) for value in re.findall(rf"^{name}\b.* (\S+)$", text, re.M)]

    def entries(self, server: int, first: int, last: int | None = None) -> list[dict[str, Any]]:
        """What `log --commands` prints of the server's directory."""
        try:
            said = self.run("log", str(self.directory / str(server)), "--commands")
        except subprocess.CalledProcessError as error:  # it may be getting a snapshot
            raise Unavailable(error) from error
        return [{name: value for name, value in entry.items() if name != "may_be_uncommitted"}
                for entry in map(json.loads, said.splitlines())
                if first <= entry["index"] <= (last or entry["index"])]

    def migration(self, server: int) -> dict[str, Any]:
        """How far the migrations have come, as /status shows it."""
        with self.send(self.pages[server], "/status") as response:
            return dict(json.load(response)["migration"])

    def verify(self, server: int) -> int:
        """The exit status."""
        return subprocess.run([self.program, "verify", "--servers", self.servers_flag()],
                              check=False, stdout=subprocess.DEVNULL, timeout=PATIENCE).returncode


class FlagsCluster(ServiceCluster):
    """Servers of feature_flags, with the tokens of two users of one team."""

    def arguments(self, server: int) -> list[str]:
        tokens = self.directory / "tokens.json"
        if not tokens.exists():
            tokens.write_text('{"ann": "red/ann", "bob": "red/bob"}', encoding="utf-8")
        return [*super().arguments(server), "--tokens", str(tokens)]

    def start(self, *servers: int, program: str | None = None, flags: Sequence[str] = ()) -> None:
        insecure = [] if "--tls" in flags else ["--insecure"]
        super().start(*servers, program=program, flags=[*flags, *insecure])

    def position(self, server: int) -> str:
        with self.send(self.api[server], "/list", None, {"Authorization": "Bearer ann"}) as answer:
            if answer.status != 200:
                raise Unavailable(answer.read())
            return answer.headers["Watch-Position"]


class DocumentsCluster(ServiceCluster):
    """Servers of sqlite_documents, which has only RPC."""

    def arguments(self, server: int) -> list[str]:
        return ["--id", str(server), "--data", str(self.directory / str(server)),
                *self.members().values()]
