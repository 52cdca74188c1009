"""The events of a service, from whichever server has them."""

from __future__ import annotations

import collections
import contextlib
import http.client
import json
import logging
import math
import os
import random
import socket
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Any, NamedTuple

from ._cluster import LONGEST_PAUSE, SHORTEST_PAUSE, Cluster, Operation, Rejection
from ._errors import Refused, Unavailable, WatchExpired
from ._server import BROKEN, CHUNK_BYTES, Connection, Request, Server

log = logging.getLogger("coracle")


class Event(NamedTuple):
    key: Any  # a str, or {"base64": ...} if it is not UTF-8
    value: Any
    position: str  # to continue after this event


class Closed(Exception):
    pass


class Stream:
    """One response with server-sent events."""

    def __init__(self, server: Server, connection: Connection,
                 response: http.client.HTTPResponse) -> None:
        self.server = server
        self.connection = connection
        self.messages: collections.deque[dict[bytes, bytes]] = collections.deque()  # with an id
        self._response = response
        self._line = bytearray()
        self._fields: dict[bytes, bytes] = {}

    def fill(self, patience: float, deadline: float) -> None:
        """Waits until there is a message. Raises one of BROKEN at the end."""
        while not self.messages:
            if self._response.isclosed():
                raise ConnectionError("the stream of events has ended: is there a leader?")
            self.connection.wait_at_most(patience, deadline)
            if not (chunk := self._response.read1(CHUNK_BYTES)):
                self._response.close()
            self._line += chunk
            if b"\n" in chunk:
                *lines, rest = bytes(self._line).split(b"\n")
                self._line[:] = rest
                for line in lines:
                    self._take(line.rstrip(b"\r"))

    def _take(self, line: bytes) -> None:
        name, _, value = line.partition(b":")
        if line:
            self._fields[name] = value.lstrip(b" ")
            return
        if b"id" in self._fields:
            self.messages.append(self._fields)
        self._fields = {}

    def close(self) -> None:
        self._response.close()
        self.connection.close()


class Watch:
    """An iterator of Event, and a context manager. One thread at a time may iterate.

    It waits through any outage. It raises WatchExpired if no server has the next events, and
    Refused if the servers no longer allow it.
    """

    position: str
    """After the last event that it has returned. It also advances while nothing matches."""

    def __init__(self, cluster: Cluster, prefix: str, after: str, timeout: float, patience: float,
                 on_event: Callable[[str], None]) -> None:
        self.position = after
        self._cluster = cluster
        self._prefix = prefix
        self._timeout = timeout
        self._patience = patience
        self._heartbeat = min(max(patience, 0.05), 10)  # the servers' limits
        self._on_event = on_event
        self._closed = threading.Event()
        self._reading = threading.RLock()  # a signal's handler may close it
        self._is_reading = False
        self._connection: Connection | None = None  # of the stream, or of the attempt to get one
        self._stream: Stream | None = self._connect()
        self.position = after or self._stream.messages[0][b"id"].decode()

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Event:
        with self._reading:
            self._is_reading = True
            try:
                return self._next_event()
            except Closed:
                raise StopIteration from None
            finally:
                self._is_reading = False
                if self._closed.is_set():
                    self._drop()

    def close(self) -> None:
        """Ends the iteration, also that of another thread: at once, unless that is connecting."""
        self._closed.set()
        if (connection := self._connection) and connection.process == os.getpid():
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connection.socket, socket.SHUT_RDWR)  # below TLS
        if self._reading.acquire(blocking=False):
            if not self._is_reading:
                self._drop()
            self._reading.release()

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _check_open(self) -> None:
        if self._closed.is_set():
            raise Closed

    def _sleep(self, span: float) -> None:
        self._closed.wait(min(span, threading.TIMEOUT_MAX))
        self._check_open()

    def _next_event(self) -> Event:
        while True:
            self._check_open()
            if not self._stream:
                self._reconnect()
            elif not self._stream.messages:
                self._read_from(self._stream)
            else:
                message = self._stream.messages.popleft()
                self.position = message[b"id"].decode()
                if b"event" not in message:
                    self._on_event(self.position)
                    fields = json.loads(message[b"data"])
                    return Event(fields["key"], fields["value"], self.position)

    def _read_from(self, stream: Stream) -> None:
        try:
            stream.fill(self._heartbeat + self._patience, math.inf)
        except BROKEN:
            self._check_open()
            self._cluster.leave(stream.server)
            self._drop()
            self._closed.wait(random.uniform(0, SHORTEST_PAUSE))

    def _reconnect(self) -> None:
        try:
            self._stream = self._connect()
        except Unavailable as outage:
            log.warning("%s; it keeps trying", outage)
            self._closed.wait(random.uniform(0, LONGEST_PAUSE))

    def _drop(self) -> None:
        if stream := self._stream:
            self._stream = self._connection = None
            stream.close()

    def _connect(self) -> Stream:
        query = urllib.parse.urlencode({"prefix": self._prefix, "after": self.position})
        request = Request(f"/events?{query}", {"Watch-Heartbeat": f"{self._heartbeat:.3f}s"})
        operation = Operation("watch", request, time.monotonic() + self._timeout, self._patience,
                              sleep=self._sleep)

        def attempt(server: Server, request: Request) -> Stream:
            self._check_open()
            limits = operation.patience, operation.deadline
            with server.connected(*limits) as connection:
                self._connection = connection
                self._check_open()
                response = connection.send(request)
                if response.headers.get_content_type() != "text/event-stream":
                    raise Rejection(response, b"".join(connection.chunks(response, *limits)))
                stream = Stream(server, connection, response)
                stream.fill(*limits)
                return stream

        try:
            return self._cluster.persist(operation, attempt)
        except Refused as refused:
            if refused.status != 410:
                raise
            raise WatchExpired(str(refused), refused.code, refused.status) from None
