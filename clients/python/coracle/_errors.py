"""How a call can fail."""


class Error(Exception):
    """`code` and `status` are those of the answer that explains it, or "" and 0 without one."""

    applied: bool | None = False
    """Whether the command was applied; None if it may have been."""

    def __init__(self, message: str, code: str = "", status: int = 0) -> None:
        super().__init__(message)
        self.code = code
        self.status = status


class Refused(Error):
    """The service or a server has said no. The command was not applied."""


class Unavailable(Error):
    """No server could do it in time. The command was not applied, and never will be."""


class OutcomeUnknown(Error):
    """The command may have been applied, wholly or in part, or may still be."""

    applied = None


class ReplyLost(Error):
    """The command was applied, but its reply is too large, or is no longer kept."""

    applied = True


class WatchExpired(Error):
    """The next events are gone, as after a restore: read the state again, and watch from there."""


class LockTaken(Error):
    """Somebody else still had the lock when the wait ended."""


class LockLost(Error):
    """The work had to stop, because its lease was in danger or lost."""

    applied = None
