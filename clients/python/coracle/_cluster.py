"""Asks one server after another, until there is a final answer or no time is left."""

from __future__ import annotations

import dataclasses
import datetime
import email.utils
import http.client
import json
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


class Rejection(Exception):
    """An answer other than the one that was asked for."""

    def __init__(self, response: http.client.HTTPResponse, body: bytes) -> None:
        self.status = response.status
        self.code, text = explanation_in(body)
        super().__init__(f"{self.status} {text}")
        outcome, *marks = (each.strip() for each in response.headers.get("Outcome", "").split(";"))
        self.outcome = outcome or ("not-applied" if 300 <= self.status < 500 else "unknown")
        self.is_final = "final" in marks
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
    in_doubt: bool = False  # an attempt may have been applied
    trouble: str = "no time was left"
    rejection: Rejection | None = None
    is_refused: bool = False

    def failure(self, kind: type[Error]) -> Error:
        code, status = (self.rejection.code, self.rejection.status) if self.rejection else ("", 0)
        if self.in_doubt:
            return OutcomeUnknown(f"{self.name} may have been applied: {self.trouble}", code,
                                  status)
        return kind(f"{self.name}: {self.trouble}", code, status)

    def rejected(self, server: Server, rejection: Rejection) -> bool:
        """Returns whether this server may yet answer otherwise, and raises if none will."""
        is_temporary = rejection.status in TEMPORARY and not rejection.is_final
        if not (is_temporary and self.is_refused):
            self.trouble, self.rejection = f"{server.address} says {rejection}", rejection
        if rejection.is_final and "Idempotency-Key" in self.request.headers:
            self.in_doubt = False
        self.in_doubt |= self.is_command and rejection.outcome == "unknown"
        if rejection.is_final and rejection.outcome == "applied":
            self.in_doubt = False
            raise self.failure(ReplyLost)
        is_wrong = 300 <= rejection.status < 500 and rejection.status not in OF_ONE_SERVER
        if rejection.is_final or (is_wrong and not is_temporary and not self.in_doubt):
            raise self.failure(Refused)
        self.is_refused |= not is_temporary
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
                time.sleep(wait)
            if time.monotonic() >= operation.deadline:
                break
            request = self._authorized(operation.request)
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
            # After a refusal, each other server gets one turn.
            if may_help and (operation.in_doubt or not operation.is_refused):
                ready[server] = time.monotonic() + pause
        raise operation.failure(Refused if operation.is_refused else Unavailable)

    def leave(self, server: Server, has_answered: bool = False) -> None:
        server.has_failed(has_answered)
        if self.servers[self._first] is server:
            self._first = (self.servers.index(server) + 1) % len(self.servers)

    def _authorized(self, request: Request) -> Request:
        if not self._token:
            return request
        token = self._token().strip()
        if not (token.isascii() and token.isprintable()):
            raise ValueError("a token must be one line of ASCII")  # http.client would show it
        return request._replace(headers={**request.headers, "Authorization": f"Bearer {token}"})
