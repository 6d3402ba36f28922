"""The holder's view of a lock: its token, and a lease that ends before the cluster's."""

import math
import os
import threading
from asyncio import AbstractEventLoop
from collections.abc import Callable

from ._clock import monotonic
from ._errors import HeldTooLong, LockLost

# The part of the TTL that a holder relies on. A tenth allows for a clock that NTP slows down, and the rest is its time to stop.
SAFE_PART = 0.85
EXPIRED = "the lease was not renewed in time"
TAKEN = "it was broken, deleted or expired"
RELEASED = "it was released"
TOO_LONG = "it was held for longer than at_most"
FORKED = "it belongs to the parent of this process"
LOOP_STOPPED = "its event loop is not running"


def lost(name: str, reason: str | None) -> LockLost:
    """Return the error for a lease that has ended."""
    return (HeldTooLong if reason == TOO_LONG else LockLost)(f"lock {name!r} is lost: {reason}")


class Lease:
    """Counts a lease from when its request was sent. Once it has ended, no reply revives it."""

    def __init__(self, ttl: float, sent: float) -> None:
        self.ttl, self.sent = ttl, sent
        self.limit = math.inf  # when it ends despite renewals
        self.reason: str | None = None  # why it ended
        self.ended = threading.Event()
        self.on_change: Callable[[], object] | None = None
        self._mutex = threading.RLock()  # a signal handler may read Grant.held
        self._pid = os.getpid()

    def left(self) -> float:
        """Return the seconds that remain, or 0. It reads the clock, so it is right after a pause."""
        if os.getpid() != self._pid:  # end would notify the parent's event loop, and a thread may have held the mutex at the fork
            self.reason = self.reason or FORKED
            return 0
        left = min(self._safe_until(), self.limit) - monotonic()
        if left <= 0:
            self.expire()
        return 0 if self.reason else left

    def expire(self) -> None:
        """End the lease with the reason of its earlier deadline."""
        self.end(TOO_LONG if self.limit <= self._safe_until() else EXPIRED)

    def _safe_until(self) -> float:
        return self.sent + self.ttl * SAFE_PART

    def renewed(self, sent: float) -> None:
        if self.left():
            self.sent = sent
            self._changed()

    def end(self, reason: str) -> None:
        with self._mutex:
            if self.reason:
                return
            self.reason = reason
        self.ended.set()
        self._changed()

    def _changed(self) -> None:
        if self.on_change:
            self.on_change()


class Grant:
    """A held lock. It is safe to use from any thread."""

    def __init__(self, name: str, token: int, lease: Lease, loop: AbstractEventLoop | None = None) -> None:
        self.name = name
        self.token = token
        """The fencing token. Send it with every access to the resource, beginning with the first read."""
        self.tokens = {name: token}
        """The token of each name. With several names, name is the first one and token the highest."""
        self._lease = lease
        self._loop = loop  # it renews the lease; None stands for a thread

    @property
    def held(self) -> bool:
        """False once the lock is lost or released. It turns false before the lease can expire in the cluster.

        It is also false where nothing renews the lock: in a forked child, and while the grant's event loop is not running.
        """
        renewed = self._loop is None or self._loop.is_running()
        return self._lease.left() > 0 and renewed

    def check(self) -> None:
        """Raise LockLost unless the lock is held. It doesn't contact the cluster."""
        if not self.held:
            raise lost(self.name, self._lease.reason or LOOP_STOPPED)
