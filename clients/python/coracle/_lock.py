"""A lock in the key-value store, by the rules of docs/guide/leader-election.md.

The store starts a lease after the holder has first sent its request. So a holder that counts from
the sending is never later than the store, however long replies take.
"""

from __future__ import annotations

import contextlib
import dataclasses
import logging
import math
import os
import random
import secrets
import threading
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from ._errors import (Error, LockLost, LockTaken, OutcomeUnknown, Refused, Unavailable,
                      WatchExpired)

if TYPE_CHECKING:
    from ._client import Client

log = logging.getLogger("coracle")

TRUSTED_PART = 0.9  # of a lease; the rest is for clocks whose rates differ
RENEWALS_PER_LEASE = 5
RELEASE_WITHIN = 2.0
PAUSE_AFTER_OUTAGE = 0.05
LARGEST_SPREAD = 0.016  # of the pause before a race for the free lock
DISK_FULL = 507


@dataclasses.dataclass(frozen=True)
class Terms:
    name: str
    holder: str
    ttl: float
    stop_time: float
    hold_at_least: float

    def __post_init__(self) -> None:
        year = 366 * 86_400
        if not self.name or len(self.holder.encode()) > 1000:
            raise ValueError("a lock needs a name, and a holder of at most 1,000 bytes")
        if not (0.01 <= self.ttl <= year and 0 <= self.hold_at_least <= year):
            raise ValueError("a lease must last from 0.01 s to a year")
        if not 0 <= self.stop_time <= self.ttl * 7 / 10:
            raise ValueError("stop_time must be at most seven tenths of ttl")


class Lease:
    """One acquisition of a lock. Any thread may use it, and it asks no server."""

    token: int
    """The fencing token: above that of each earlier holder. Send it with each effect."""
    value: str
    """The value of the lock's key."""

    def __init__(self, token: int, value: str, deadline: float, stop_time: float) -> None:
        self.token = token
        self.value = value
        self._deadline = deadline
        self._stop_time = stop_time
        self._stop = threading.Event()

    def holds(self) -> bool:
        """Whether nobody else can have the lock now."""
        return time.monotonic() < self._deadline

    def must_stop(self) -> bool:
        """Whether the work must end within `stop_time`. That never changes back."""
        if time.monotonic() >= self._deadline - self._stop_time:
            self._stop.set()
        return self._stop.is_set()

    def wait_for_stop(self, timeout: float = math.inf) -> bool:
        """Sleeps for `timeout`, or until the work must stop. Returns must_stop()."""
        end = time.monotonic() + timeout
        while not self.must_stop() and time.monotonic() < end:
            self._stop.wait(min(end, self._deadline - self._stop_time) - time.monotonic())
        return self._stop.is_set()

    def _move(self, deadline: float) -> None:
        self.must_stop()  # a renewal that comes too late does not take that back
        self._deadline = deadline
        self.must_stop()


class Lock:
    """A context manager for a lock. Each `with` is an acquisition of its own, on any thread."""

    def __init__(self, store: Client, terms: Terms, wait: float) -> None:
        self._store = store
        self._terms = terms
        self._wait = wait
        self._of_thread = threading.local()

    def __enter__(self) -> Lease:
        if getattr(self._of_thread, "holding", None):
            raise RuntimeError("a lock is not reentrant")
        holding = Contender(self._store, self._terms).holding(self._wait)
        lease = holding.__enter__()
        self._of_thread.holding = holding
        return lease

    def __exit__(self, *exception: Any) -> None:
        holding, self._of_thread.holding = self._of_thread.holding, None
        holding.__exit__(*exception)


class Contender:
    """One acquisition."""

    def __init__(self, store: Client, terms: Terms) -> None:
        self._store = store
        self._terms = terms
        self._value = self._new_value()
        self._may_own = False
        self._other_holder = ""
        self._sent = 0.0  # the last request that has started a lease
        self._held_until = 0.0  # at least
        self._ended = threading.Event()
        self._moving = threading.Lock()

    @contextlib.contextmanager
    def holding(self, wait: float) -> Iterator[Lease]:
        lease, process = None, os.getpid()
        try:
            lease = self._acquire(time.monotonic() + wait)
            threading.Thread(target=self._keep_renewing, args=(lease,), daemon=True,
                             name=f"lock {self._terms.name}").start()
            yield lease
            if lease.must_stop():
                raise LockLost(f"the lock {self._terms.name!r} could not be kept")
        finally:
            if os.getpid() == process:  # a forked child must not release its parent's lock
                self._end(lease)

    def _end(self, lease: Lease | None) -> None:
        with self._moving:
            self._ended.set()
            if lease:
                lease._move(-math.inf)
        self._release(self._held_until - time.monotonic() if lease else 0)

    def _new_value(self) -> str:
        """No delayed request can renew or delete the key of a later acquisition."""
        return f"{self._terms.holder}/{secrets.token_hex(8)}"

    def _acquire(self, end: float) -> Lease:
        is_reported = False
        spread = 0.0
        while True:
            try:
                if lease := self._take():
                    return lease
                if time.monotonic() >= end:
                    raise LockTaken(f"the lock {self._terms.name!r} is held by "
                                    f"{self._other_holder!r}")
                self._await_free(end, spread)
                spread = min(2 * spread + 0.002, LARGEST_SPREAD)
            except (Unavailable, OutcomeUnknown, Refused) as error:
                if isinstance(error, Refused) and error.status != DISK_FULL:
                    raise
                if time.monotonic() >= end:
                    raise Unavailable(f"lock {self._terms.name!r}: {error}", error.code,
                                      error.status) from None
                if not is_reported:
                    log.warning("lock %r: %s; it keeps trying", self._terms.name, error)
                is_reported = True
                time.sleep(PAUSE_AFTER_OUTAGE)

    def _take(self) -> Lease | None:
        """The key has this value already after an unknown outcome, or after a late reply."""
        terms = self._terms
        ttl = max(terms.ttl, terms.hold_at_least)
        expected, was_late = None, False
        while True:
            self._sent = time.monotonic()
            was_in_doubt, self._may_own = self._may_own, True
            try:
                written = self._store.call("compare_and_set", {
                    "key": terms.name, "value": self._value, "expected": expected,
                    "ttl_ms": math.ceil(1000 * ttl), "with_token": True})
            except Error as error:
                self._may_own = was_in_doubt or error.applied is not False
                raise
            if not written["done"]:
                expected = written["previous"]
                self._may_own = expected == self._value
                if expected is not None and not self._may_own:
                    self._other_holder = expected
                    return None
                continue
            now, deadline = time.monotonic(), self._sent + TRUSTED_PART * ttl
            if now + (now - self._sent) < deadline - terms.stop_time:  # there is time to renew
                self._held_until = now + terms.hold_at_least
                return Lease(written["token"], self._value, deadline, terms.stop_time)
            if was_late:
                self._release(0)
                raise Unavailable(f"a lease of {terms.ttl} s is too short for this cluster")
            expected, was_late = self._value, True

    def _await_free(self, end: float, spread: float) -> None:
        """Those who have lost races pause and read first, so that no crowd writes at once."""
        name = self._terms.name
        while time.monotonic() < end:
            holder = self._store.read("get", {"key": name})
            if holder.value in (None, self._value):
                return
            with contextlib.suppress(WatchExpired):
                self._await_removal(holder.position, end)
            if spread == 0:
                return
            time.sleep(random.uniform(0, spread))

    def _await_removal(self, after: str, end: float) -> None:
        with self._store.watch(self._terms.name, after=after) as events:
            timer = threading.Timer(end - time.monotonic(), events.close)
            if timer.interval < threading.TIMEOUT_MAX:
                timer.start()
            try:
                for event in events:
                    if event.key == self._terms.name and event.value["value"] is None:
                        return
            finally:
                timer.cancel()

    def _keep_renewing(self, lease: Lease) -> None:
        terms = self._terms
        interval = (TRUSTED_PART * terms.ttl - terms.stop_time) / RENEWALS_PER_LEASE
        due, is_reported = self._sent + interval, False
        while not self._ended.wait(due - time.monotonic()):
            sent = time.monotonic()
            ttl = max(terms.ttl, self._held_until - sent)
            try:
                is_ours = self._renew(ttl, timeout=terms.ttl / 4)
            except Exception as error:  # also of the function for tokens
                if not is_reported:
                    log.warning("lock %r: %s; it keeps trying", terms.name, error)
                due, is_reported = time.monotonic() + PAUSE_AFTER_OUTAGE, True
                continue
            with self._moving:
                if not self._ended.is_set():
                    lease._move(sent + TRUSTED_PART * ttl if is_ours else -math.inf)
            if not is_ours:
                return
            due, is_reported = sent + interval, False

    def _renew(self, ttl: float, timeout: float) -> bool:
        fields = {"key": self._terms.name, "expected": self._value, "ttl_ms": math.ceil(1000 * ttl)}
        return bool(self._store.call("renew", fields, repeatable=True, timeout=timeout)["done"])

    def _release(self, after: float) -> None:
        """If that fails, the key expires."""
        timeout = min(self._terms.ttl, RELEASE_WITHIN)
        with contextlib.suppress(Error):
            if self._may_own and after > 0:
                self._renew(after, timeout)
            elif self._may_own:
                self._store.call("compare_and_delete",
                                 {"key": self._terms.name, "expected": self._value},
                                 repeatable=True, timeout=timeout)
        self._may_own, self._value = False, self._new_value()
