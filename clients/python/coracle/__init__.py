"""Calls any Coracle service over its HTTP API. All times are in seconds.

    jobs = coracle.Client("a:8101,b:8101,c:8101")
    job = jobs.call("submit", {"id": "a"})
"""

from ._client import Client, Reading
from ._errors import (Error, LockLost, LockTaken, OutcomeUnknown, Refused, ReplyLost, Unavailable,
                      WatchExpired)
from ._lock import Lease, Lock
from ._watch import Event, Watch

__all__ = ["Client", "Error", "Event", "Lease", "Lock", "LockLost", "LockTaken", "OutcomeUnknown",
           "Reading", "Refused", "ReplyLost", "Unavailable", "Watch", "WatchExpired"]
