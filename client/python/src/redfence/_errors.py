"""The errors of this package, and the errors of redis-py that call for a retry."""

from redis import exceptions


class LockError(Exception):
    """The base of the errors of this package."""


class LockHeld(LockError):
    """Another client still held the lock at the end of the wait."""


class Unavailable(LockError):
    """No node replied in time. The cause is the driver's last error, if there was one."""


class LockLost(LockError):
    """The lock was lost, or may have been. The work may have overlapped with another holder's."""


class HeldTooLong(LockLost):
    """The lock was held for longer than its at_most, so its renewal has stopped."""


class OldToken(LockError):
    """A fence rejected the token, or the row doesn't exist. Nothing was read or written."""


_TRANSIENT = (
    OSError,
    exceptions.ConnectionError,
    exceptions.TimeoutError,
    exceptions.ClusterError,
    exceptions.TryAgainError,
    exceptions.AskError,
)
_TRANSIENT_REPLIES = (
    *("CLUSTERDOWN ", "TRYAGAIN ", "MASTERDOWN "),  # redis-py 5 has classes for these only in Cluster mode
    *("WAITLOST ", "UNBLOCKED force", "outcome unknown", "lease ended before the grant", "max number of clients"),  # without "ERR "
)


def transient(error: BaseException) -> bool:
    """Report whether a retry may succeed, on the same node or another."""
    if isinstance(error, (exceptions.AuthenticationError, exceptions.AuthorizationError)):
        return False
    reset = isinstance(error, RuntimeError) and "the handler is closed" in str(error)  # uvloop's, which redis-py 8.1 passes on
    return reset or isinstance(error, _TRANSIENT) or str(error).startswith(_TRANSIENT_REPLIES)


def busy(error: BaseException) -> bool:
    """Report whether a node that works has refused one command for now."""
    return isinstance(error, exceptions.TryAgainError) or str(error).startswith("TRYAGAIN ")


def refused(error: BaseException) -> bool:
    """Report whether a new connection is over a limit or can't log in, while open ones may still work."""
    reasons = "max number of clients", "Too many open files", "WRONGPASS"
    return isinstance(error, exceptions.AuthenticationError) or any(reason in str(error) for reason in reasons)
