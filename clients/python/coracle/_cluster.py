"""Asks one server after another, until there is a final answer or no time is left."""

from __future__ import annotations

import dataclasses
import datetime
import email.utils
import http.client
import json
import math
import random
import time
from collections.abc import Callable, Sequence
from typing import TypeVar

from ._errors import Error, OutcomeUnknown, Refused, ReplyLost, Unavailable
from ._server import BROKEN, NotSent, Request, Server, is_about_certificates

T = TypeVar("T")

TEMPORARY = (408, 429, 502, 503, 504)
OF_ONE_SERVER = (404, 410)  # another server may have a newer binary, or older events
SHORTEST_PAUSE = 0.02
LONGEST_PAUSE = 1.0
RETRIES_AFTER_REFUSAL = 2.0  # for so long, at the servers that may know better


class Rejection(Exception):
    """An answer other than the one that was asked for."""

    def __init__(self, response: http.client.HTTPResponse, body: bytes) -> None:
        self.status = response.status
        self.code, text = explanation_in(body)
        super().__init__(f"{self.status} {text}")
        outcome, *marks = (each.strip() for each in response.headers.get("Outcome", "").split(";"))
        self.outcome = outcome or ("not-applied" if 300 <= self.status < 500 else "unknown")
        self.is_final = "final" in marks
        self.is_temporary = not self.is_final and (self.status in TEMPORARY
                                                   or (self.status >= 500 and not outcome))
        self.retry_after = seconds_in(response.headers.get("Retry-After", "0"))


def explanation_in(body: bytes) -> tuple[str, str]:
    try:
        fields = json.loads(body)
        return str(fields["error"]), f"{fields['error']}: {fields['message']}"
    except (ValueError, LookupError, TypeError):
        return "", f"{body[:100]!r}, which is not from a Coracle service"


def seconds_in(retry_after: str) -> float:
    try:
        if retry_after.strip().isdigit():
            return float(retry_after)
        date = email.utils.parsedate_to_datetime(retry_after)
        return date.replace(tzinfo=date.tzinfo or datetime.timezone.utc).timestamp() - time.time()
    except ValueError:
        return 0


@dataclasses.dataclass
class Operation:
    """A call, and what its attempts have shown so far."""

    name: str
    request: Request
    deadline: float
    patience: float  # with a silent server
    is_command: bool = False
    sleep: Callable[[float], None] = time.sleep
    in_doubt: bool = False  # an attempt may have been applied
    began: tuple[float, float] = (0, 0)  # the first such attempt, by both clocks
    trouble: str = "no time was left"
    rejection: Rejection | None = None
    retries_until: float = math.inf  # unless it is in doubt; finite after a refusal

    @property
    def is_refused(self) -> bool:
        return self.retries_until < math.inf

    def next_request(self) -> Request:
        """A server refuses a retry whose key it may have forgotten."""
        now = time.monotonic(), time.time()  # the first stands still while the machine sleeps
        if not self.in_doubt:
            self.began = now
            return self.request
        age = max(now[0] - self.began[0], now[1] - self.began[1])
        return self.request.with_header("Idempotency-Key-Age", f"{age:.3f}s")

    def failure(self, kind: type[Error]) -> Error:
        code, status = (self.rejection.code, self.rejection.status) if self.rejection else ("", 0)
        if self.in_doubt:
            return OutcomeUnknown(f"{self.name} may have been applied: {self.trouble}", code,
                                  status)
        return kind(f"{self.name}: {self.trouble}", code, status)

    def rejected(self, server: Server, rejection: Rejection) -> bool:
        """Returns whether this server may yet answer otherwise, and raises if none will."""
        is_temporary = rejection.is_temporary
        if not (is_temporary and self.is_refused):
            self.trouble, self.rejection = f"{server.address} says {rejection}", rejection
        if rejection.is_final and "Idempotency-Key" in self.request.headers:
            self.in_doubt = False
        self.in_doubt |= self.is_command and rejection.outcome != "not-applied"
        if rejection.is_final and rejection.outcome == "applied":
            self.in_doubt = False
            raise self.failure(ReplyLost)
        is_wrong = 300 <= rejection.status < 500 and rejection.status not in OF_ONE_SERVER
        if rejection.is_final or (is_wrong and not is_temporary and not self.in_doubt):
            raise self.failure(Refused)
        if not is_temporary:
            self.retries_until = min(self.retries_until, time.monotonic() + RETRIES_AFTER_REFUSAL)
        return is_temporary

    def broke(self, server: Server, error: Exception, hint: str) -> bool:
        """Returns whether this server may yet answer."""
        is_distrust = is_about_certificates(error)
        was_sent = not isinstance(error, NotSent) and not is_distrust
        is_silent = isinstance(error.__cause__ or error, TimeoutError)
        self.in_doubt |= self.is_command and was_sent
        if is_silent:
            self.patience *= 2  # the call may be slow on all servers
        if not self.rejection:
            self.trouble = f"{server.address}: {error}{hint if was_sent else ''}"
        return not is_distrust


class Cluster:
    """Threads can share it."""

    def __init__(self, servers: Sequence[Server], token: Callable[[], str] | None) -> None:
        self.servers = servers
        self._token = token
        self._first = 0  # whom the next call asks first
        self._hint = " (is that the address of --api, and does it need TLS?)"

    def persist(self, operation: Operation, attempt: Callable[[Server, Request], T]) -> T:
        """`attempt` raises a Rejection, or one of BROKEN."""
        ready = dict.fromkeys(self.servers[self._first:], 0.0)  # when each may be asked
        ready |= dict.fromkeys(self.servers[:self._first], 0.0)
        pauses = dict.fromkeys(ready, SHORTEST_PAUSE)
        while ready:
            server = min(ready, key=ready.__getitem__)
            if (wait := min(ready.pop(server), operation.deadline) - time.monotonic()) > 0:
                operation.sleep(wait)
            if time.monotonic() >= operation.deadline:
                break
            request = self._request_of(operation)
            pause = random.uniform(pauses[server] / 2, pauses[server])
            pauses[server] = min(2 * pauses[server], LONGEST_PAUSE)
            try:
                result = attempt(server, request)
            except Rejection as rejection:
                self._hint = ""
                may_help = operation.rejected(server, rejection)
                pause += max(rejection.retry_after, 0)
                self.leave(server, has_answered=True)
            except BROKEN as error:
                may_help = operation.broke(server, error, self._hint)
                self.leave(server)
            else:
                self._first, self._hint = self.servers.index(server), ""
                return result
            again = time.monotonic() + pause
            if may_help and (operation.in_doubt or again <= operation.retries_until):
                ready[server] = again
        raise operation.failure(Refused if operation.is_refused else Unavailable)

    def leave(self, server: Server, has_answered: bool = False) -> None:
        server.has_failed(has_answered)
        if self.servers[self._first] is server:
            self._first = (self.servers.index(server) + 1) % len(self.servers)

    def _request_of(self, operation: Operation) -> Request:
        if not self._token:
            return operation.next_request()
        try:
            token = self._token().strip()
            if not (token.isascii() and token.isprintable()):
                raise ValueError("a token must be one line of ASCII")  # http.client would show it
        except Exception as error:
            if operation.in_doubt:
                raise operation.failure(OutcomeUnknown) from error
            raise
        return operation.next_request().with_header("Authorization", f"Bearer {token}")
