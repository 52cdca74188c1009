"""Commands and queries."""

from __future__ import annotations

import copy
import datetime
import json
import math
import os
import pathlib
import re
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Mapping
from email.message import Message
from typing import Any, NamedTuple

from ._cluster import Cluster, Operation, Rejection
from ._errors import Refused
from ._lock import Lock, Terms
from ._server import Request, Server, context_for
from ._watch import Watch

METHOD_NAME = re.compile(r"[A-Za-z0-9_-]+")

Fields = Mapping[str, Any] | None


class Reading(NamedTuple):
    value: Any
    position: str  # to watch from the state that was read
    age: float | None  # of a local read, if it is known


class Position:
    """The latest position that a client has seen. Threads can share it."""

    _lock = threading.RLock()  # a signal's handler may use a client, too

    def __init__(self) -> None:
        self.text = ""

    @classmethod
    def after_fork(cls) -> None:
        cls._lock = threading.RLock()

    def advance(self, text: str) -> None:
        with self._lock:
            old, new = ([int(each) for each in re.findall(r"\d+", it)] for it in (self.text, text))
            if old[:1] != new[:1] or old < new:  # the first number is the cluster's id
                self.text = text

    def forget(self, text: str) -> None:
        with self._lock:
            if self.text == text:
                self.text = ""


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=Position.after_fork)


def as_json(value: object) -> str:
    if isinstance(value, datetime.date):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return f"{value // datetime.timedelta(microseconds=1)}us"
    raise TypeError(f"JSON has no {type(value).__name__}")


ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"),
                           default=as_json)


def age_in(text: str) -> float | None:
    return int(text[:-2]) / 1000 if text.endswith("ms") else None


class Client:
    """A client of one service. Threads can share it, and it survives a fork.

    `servers` are the addresses of `--api`, as a list or with commas between them: HOST:PORT, or the
    URL of a proxy. By default, they are those in the environment variable CORACLE_API.

    `tls` is a folder with ca.crt, and with tls.crt and tls.key unless there is a token; by default,
    that in CORACLE_TLS. It may also be an SSLContext, or False to ignore the variable.

    `token` is a bearer token, or a function that returns the current token.

    `timeout` is the time for a call with all its attempts. After `attempt_timeout` of silence, the
    next server is asked, with twice the patience.
    """

    def __init__(self, servers: str | Iterable[str] | None = None, *,
                 tls: str | os.PathLike[str] | ssl.SSLContext | bool | None = None,
                 token: str | Callable[[], str] | None = None, timeout: float = 10,
                 attempt_timeout: float = 1) -> None:
        listed = os.environ.get("CORACLE_API", "") if servers is None else servers
        addresses = (listed if isinstance(listed, str) else " ".join(listed)).replace(",", " ")
        if not addresses.split():
            raise ValueError("name the servers' --api addresses, or set CORACLE_API")
        if not (timeout > 0 and attempt_timeout > 0):
            raise ValueError("a timeout must be above 0")
        trust = trust_in(os.environ.get("CORACLE_TLS") if tls is None else tls)
        self._cluster = Cluster([Server(each, trust, token is not None)
                                 for each in addresses.split()],
                                (lambda: str(token)) if isinstance(token, str) else token)
        self._timeout = timeout
        self._attempt_timeout = attempt_timeout
        self._position = Position()

    @property
    def position(self) -> str:
        """Includes all that this client has written and read; for another one's `min_position`."""
        return self._position.text

    def call(self, command: str, fields: Fields = None, *, key: str | None = None,
             repeatable: bool = False, timeout: float | None = None) -> Any:
        """Has a command applied exactly once, and returns its reply.

        `key` replaces the random idempotency key, so that a later call can repeat this one. A
        `repeatable` command goes without a key, and may be applied several times.

        Raises Refused, Unavailable, OutcomeUnknown or ReplyLost.
        """
        if repeatable and key is not None:
            raise ValueError("a repeatable command has no key")
        key = uuid.uuid4().hex if key is None else key
        headers = {} if repeatable else {"Idempotency-Key": key}
        return self._ask(command, fields, headers, self._deadline(timeout), is_command=True)[0]

    def query(self, query: str, fields: Fields = None, *, local: bool = False,
              max_age: float | None = None, min_position: str | None = None,
              timeout: float | None = None) -> Any:
        """Returns the reply to a query. See read()."""
        return self.read(query, fields, local=local, max_age=max_age, min_position=min_position,
                         timeout=timeout).value

    def read(self, query: str, fields: Fields = None, *, local: bool = False,
             max_age: float | None = None, min_position: str | None = None,
             timeout: float | None = None) -> Reading:
        """Returns the reply to a query, with its position and its age.

        The query is linearizable, unless it is `local` or has a bound. A local read includes
        `min_position`: by default this client's position, and with "" none.

        Raises Refused or Unavailable.
        """
        deadline = self._deadline(timeout)
        headers = {"Read-Only": "true"}
        if local or max_age is not None or min_position is not None:
            headers["Read-Consistency"] = "local"
            headers["Read-Min-Position"] = self.position if min_position is None else min_position
        if max_age is not None:
            headers["Read-Max-Age"] = f"{max_age:.9f}s"
        try:
            value, got = self._ask(query, fields, headers, deadline)
        except Refused as refused:
            if refused.code != "foreign_position" or min_position is not None:
                raise
            self._position.forget(headers.get("Read-Min-Position", ""))  # after a restore
            value, got = self._ask(query, fields, headers | {"Read-Min-Position": self.position},
                                   deadline)
        return Reading(value, got.get("Watch-Position", ""), age_in(got.get("Read-Age", "")))

    def watch(self, prefix: str = "", *, after: str = "") -> Watch:
        """Follows the events whose keys begin with `prefix`: after a position, or from now on.

        Raises Refused, Unavailable or WatchExpired.
        """
        return Watch(self._cluster, prefix, after, self._timeout, self._attempt_timeout,
                     self._position.advance)

    def lock(self, name: str, *, ttl: float = 10, stop_time: float | None = None,
             wait: float = math.inf, hold_at_least: float = 0,
             holder: str | None = None) -> Lock:
        """Holds a lock of the key-value store during a `with` block. A thread renews it.

        The lock expires `ttl` after its last renewal. Lease.must_stop() tells the block `stop_time`
        before the holder's deadline: by default a quarter of `ttl`. The last attempt is made after
        `wait`. Nobody else gets the lock for `hold_at_least`. Others see `holder`, or HOST:PID.

        Entering raises LockTaken, Unavailable or Refused. Leaving raises LockLost if the block had
        to stop.
        """
        terms = Terms(name, holder or f"{socket.gethostname()}:{os.getpid()}", ttl,
                      ttl / 4 if stop_time is None else stop_time, hold_at_least)
        store = copy.copy(self)  # with the same connections
        store._attempt_timeout = min(self._attempt_timeout, ttl / 8)
        return Lock(store, terms, wait)

    def close(self) -> None:
        """Closes the idle connections."""
        for server in self._cluster.servers:
            server.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _deadline(self, timeout: float | None) -> float:
        return time.monotonic() + (self._timeout if timeout is None else timeout)

    def _ask(self, name: str, fields: Fields, headers: dict[str, str], deadline: float,
             is_command: bool = False) -> tuple[Any, Message]:
        if not METHOD_NAME.fullmatch(name):
            raise ValueError(f"{name!r} is not the name of a command or query")
        request = Request(f"/{name}", headers | {"Content-Type": "application/json"},
                          ENCODER.encode(dict(fields or {})).encode())
        operation = Operation(name, request, deadline, self._attempt_timeout, is_command)

        def attempt(server: Server, request: Request) -> tuple[Any, Message]:
            response, body = server.exchange(request, operation.patience, deadline)
            position = response.headers["Write-Position"] or response.headers["Watch-Position"]
            if position:
                self._position.advance(position)
            if response.status != 200 or not position:
                raise Rejection(response, body)
            try:
                return json.loads(body), response.headers
            except ValueError as error:
                raise ConnectionError(f"the reply is cut off: {error}") from None

        return self._cluster.persist(operation, attempt)


def trust_in(tls: str | os.PathLike[str] | ssl.SSLContext | bool | None,
             ) -> pathlib.Path | ssl.SSLContext | None:
    if isinstance(tls, ssl.SSLContext):
        return tls
    if not tls:
        return None
    if tls is True:
        return ssl.create_default_context()
    folder = pathlib.Path(tls).absolute()
    context_for(folder)  # so that a mistake shows at once
    return folder
