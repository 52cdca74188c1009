"""One server: its address, its certificates, and the connections to it."""

from __future__ import annotations

import contextlib
import http.client
import io
import os
import pathlib
import re
import selectors
import socket
import ssl
import time
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import NamedTuple, cast

MEMBER_NAME = "member.coracle"  # each server's certificate has it
CHUNK_BYTES = 1 << 16

BROKEN = (OSError, http.client.HTTPException)

# Unlike select(), poll() takes descriptors beyond 1,024. Windows has no such limit, and no poll().
Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


class NotSent(OSError):
    """The request has not reached the server. Its cause says why."""


class Request(NamedTuple):
    path: str
    headers: Mapping[str, str]
    body: bytes | None = None  # None for a GET

    def with_header(self, name: str, value: str) -> Request:
        return self._replace(headers={**self.headers, name: value})


def refuse_passphrase() -> str:
    """OpenSSL would wait for it at the terminal."""
    raise OSError("tls.key is encrypted with a passphrase")


def context_for(folder: pathlib.Path) -> ssl.SSLContext:
    """A client with a token needs only ca.crt."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(folder / "ca.crt")
        if (folder / "tls.crt").exists():
            context.load_cert_chain(folder / "tls.crt", folder / "tls.key", refuse_passphrase)
    except OSError as error:
        raise OSError(f"cannot use the certificates in {folder}: {error}") from error
    if context.cert_store_stats()["crl"] > 0:
        context.verify_flags |= ssl.VERIFY_CRL_CHECK_LEAF
    return context


def is_about_certificates(error: BaseException) -> bool:
    """In TLS 1.3, a client hears of its refusal only after it has sent its request."""
    cause = error.__cause__ or error
    reason = str(getattr(cause, "reason", ""))
    return isinstance(cause, ssl.SSLError) and ("CERTIFICATE" in reason or "UNKNOWN_CA" in reason)


class WholeLines:
    def __init__(self, file: io.BufferedReader) -> None:
        self.file = file
        self.close = file.close

    def readline(self, limit: int) -> bytes:
        line = self.file.readline(limit)
        if not line.endswith(b"\n"):
            raise ConnectionError("the connection has ended without a whole answer")
        return line


class Response(http.client.HTTPResponse):
    def begin(self) -> None:
        """http.client would take the end of the connection for that of the headers."""
        file = self.fp
        self.fp = cast(io.BufferedReader, WholeLines(file))
        try:
            super().begin()
        finally:
            self.fp = self.fp and file


class Connection:
    def __init__(self, host: str, port: int, path: str, stream: socket.socket) -> None:
        self.path = path
        self.socket = stream
        self.http = http.client.HTTPConnection(host, port)
        self.http.default_port = 443 if isinstance(stream, ssl.SSLSocket) else 80
        self.http.sock = stream
        self.http.response_class = Response
        self.process = os.getpid()

    def is_usable(self) -> bool:
        """An idle connection is readable once the server has closed it."""
        with Selector() as selector:
            selector.register(self.socket, selectors.EVENT_READ)
            return self.process == os.getpid() and not selector.select(0)

    def wait_at_most(self, patience: float, deadline: float) -> None:
        self.socket.settimeout(time_left(patience, deadline))

    def send(self, request: Request) -> http.client.HTTPResponse:
        # A server may refuse a request before it has read all of it.
        with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
            self.http.request("GET" if request.body is None else "POST", self.path + request.path,
                              request.body, dict(request.headers))
        return self.http.getresponse()

    def chunks(self, response: http.client.HTTPResponse, patience: float,
               deadline: float) -> Iterator[bytes]:
        while not response.isclosed():
            self.wait_at_most(patience, deadline)
            yield response.read(CHUNK_BYTES)
        if response.length:
            raise http.client.IncompleteRead(b"", response.length)

    def close(self) -> None:
        self.http.close()


def time_left(patience: float, deadline: float) -> float:
    left = min(patience, deadline - time.monotonic(), 1e6)
    if left <= 0:
        raise TimeoutError("timed out")
    return left


class Server:
    """Threads can share it."""

    def __init__(self, address: str, tls: pathlib.Path | ssl.SSLContext | None,
                 has_token: bool) -> None:
        is_url = "://" in address
        scheme = "https" if tls or has_token else "http"
        url = urllib.parse.urlsplit(address if is_url else f"{scheme}://{address}")
        is_plain = not (url.query or url.fragment or "@" in url.netloc or "=" in url.netloc)
        if not (is_plain and url.hostname and url.scheme in ("http", "https")
                and (is_url or url.port)):
            shown = re.sub(r"^.*@|(?<=[?#]).*", "...", address)  # those parts may be secret
            raise ValueError(f"{shown!r} is neither HOST:PORT nor a URL")
        self.address = address
        self._host = url.hostname
        self._port = url.port or (443 if url.scheme == "https" else 80)
        self._path = url.path.rstrip("/")
        self._tls = (tls or ssl.create_default_context()) if url.scheme == "https" else None
        self._name = MEMBER_NAME if isinstance(tls, pathlib.Path) and not is_url else self._host
        self._idle: list[Connection] = []
        self._turn = 0  # among the addresses of its name
        self._has_several = False

    def exchange(self, request: Request, patience: float,
                 deadline: float) -> tuple[http.client.HTTPResponse, bytes]:
        with self.connected(patience, deadline) as connection:
            response = connection.send(request)
            body = b"".join(connection.chunks(response, patience, deadline))
        if not response.will_close:
            self._idle.append(connection)
        return response, body

    @contextlib.contextmanager
    def connected(self, patience: float, deadline: float) -> Iterator[Connection]:
        """Closes the connection if the block fails."""
        try:
            connection = self._reuse() or self._connect(patience, deadline)
        except OSError as error:
            raise NotSent(str(error)) from error
        try:
            connection.wait_at_most(patience, deadline)
            yield connection
        except BaseException:
            connection.close()
            raise

    def has_failed(self, has_answered: bool) -> None:
        """Its other connections may be dead, too, and its name may stand for further servers."""
        self._turn += 1
        if self._has_several or not has_answered:
            self.close()

    def close(self) -> None:
        while connection := self._take_idle():
            connection.close()

    def _take_idle(self) -> Connection | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _reuse(self) -> Connection | None:
        while (connection := self._take_idle()) and not connection.is_usable():
            connection.close()
        return connection

    def _connect(self, patience: float, deadline: float) -> Connection:
        """Reads the folder each time, because certificates are renewed."""
        context = context_for(self._tls) if isinstance(self._tls, pathlib.Path) else self._tls
        stream = self._dial(patience, deadline)
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
        if context:
            stream = context.wrap_socket(stream, server_hostname=self._name)
        return Connection(self._host, self._port, self._path, stream)

    def _dial(self, patience: float, deadline: float) -> socket.socket:
        found = socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM)
        hosts = sorted({str(each[4][0]) for each in found}, key=lambda host: (":" in host, host))
        self._has_several = len(hosts) > 1
        first = self._turn % len(hosts)
        for host in hosts[first:] + hosts[:first]:
            try:
                return socket.create_connection((host, self._port), time_left(patience, deadline))
            except TimeoutError:
                raise
            except OSError as error:
                failure = error
        raise failure
