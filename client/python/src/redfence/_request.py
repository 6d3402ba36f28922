"""One acquisition, from its first command to its release, for threads and asyncio alike.

Background jobs send the commands, and the caller only waits for events. So a hung node can't block
the caller, and an interrupt can't separate a command from its reply.
"""

import asyncio
import logging
import math
import os
import secrets
import threading
from concurrent.futures import CancelledError
from time import monotonic
from typing import Any

from ._driver import Command, Connection, Event
from ._errors import LockHeld, LockLost, Unavailable, transient
from ._grant import RELEASED, TAKEN, Grant, Lease
from ._locks import BaseLock

# All times are in seconds.
REPLY_TIMEOUT = 8.0  # added to the wait, for a failover
CLEANUP_TIMEOUT = 3.0  # how long a caller that has an error waits for the release
RETRY_PAUSE = 0.1
POLL = 0.1  # how often a wait checks whether it was cancelled
QUEUE_CHECK = 5.0  # how often a wait checks that the cluster still has it
WAIT_MAX = 86400.0  # of one command; a longer wait joins the queue again

log = logging.getLogger("redfence")


class Request:
    """Has one owner for all its commands, which makes their retries idempotent."""

    def __init__(self, lock: BaseLock, wait: float | None) -> None:
        if wait is not None and not (isinstance(wait, int | float) and wait >= 0):
            raise ValueError(f"wait must be None or at least 0 seconds, not {wait!r}")
        self.lease: Lease | None = None  # set when the caller gets the grant
        self._driver, self._name, self._ttl = lock.driver, lock.name, lock.ttl
        self._owner, self._millis = secrets.token_hex(16), math.ceil(lock.ttl * 1000)
        self._acquire: Command = ("LOCK.ACQUIRE", self._name, self._owner, self._millis, *lock.options)
        self._deadline = math.inf if wait is None else monotonic() + wait
        self._stop, self._settled = lock.driver.event(), lock.driver.event()
        self._result: tuple[int, Lease] | Exception = CancelledError()
        self._failure: Exception | None = None  # the last error of the driver
        self._may_hold, self._pid = False, os.getpid()
        self._confirmed: bool | None = None  # whether the cluster still had the lock at the release

    async def acquire(self, cancel: threading.Event | None = None) -> Grant:
        """Return the grant. The caller must call finish, also after an error."""
        cancelled = cancel.is_set if cancel else bool
        if not cancelled():
            self._driver.spawn(self._work())
        while not cancelled() and not await self._settled.wait_for(POLL if cancel else min(self._patience(), WAIT_MAX)):
            if self._patience() <= 0:
                why = self._failure or "no reply"
                raise Unavailable(f"lock {self._name!r}: no node served the request in time: {why}") from self._failure
        if cancelled():
            raise CancelledError
        if isinstance(self._result, Exception):
            raise self._result
        token, self.lease = self._result
        return Grant(self._name, token, self.lease)

    async def finish(self, error: BaseException | None, keep: bool) -> None:
        """Release the lock. Raise LockLost if it was lost, unless error is an interrupt."""
        if os.getpid() != self._pid:  # a forked child leaves the block, and its parent still holds the lock
            return
        lease, left = self.lease, self.lease.left() if self.lease else 0
        if lease:
            lease.end(RELEASED)
        self._stop.set()
        if not self._may_hold:
            return
        patience = max(CLEANUP_TIMEOUT, left if error is None else 0)
        try:
            await self._release_within(0 if isinstance(error, Unavailable) and not lease else patience, keep)
        except asyncio.CancelledError:  # the end of asyncio.run cancels the release, too
            await self._release_within(CLEANUP_TIMEOUT, keep)
            raise
        if not lease or not isinstance(error, Exception | None):
            return
        if lease.reason != RELEASED or self._confirmed is False:
            reason = TAKEN if lease.reason == RELEASED else lease.reason
            raise LockLost(f"lock {self._name!r} is lost: {reason}") from self._failure if error is None else error
        if self._confirmed is None and error is None:
            raise LockLost(f"lock {self._name!r} may be lost: no node confirmed the release") from self._failure

    async def _release_within(self, seconds: float, keep: bool) -> None:
        done = self._driver.event()
        self._driver.spawn(self._release(keep and self.lease is not None, done))
        await done.wait_for(seconds)

    def _patience(self) -> float:
        return self._deadline + REPLY_TIMEOUT - monotonic()

    def _failed(self, error: Exception) -> None:
        if self._failure is None:
            log.warning("lock %r: %s: %s", self._name, type(error).__name__, error)
        self._failure = error

    async def _work(self) -> None:
        try:
            self._result = await self._obtain()
        except Exception as error:  # noqa: BLE001 - acquire raises it
            self._result = error
        finally:
            self._settled.set()
        if isinstance(self._result, tuple):
            await self._renew(*self._result)

    async def _obtain(self) -> tuple[int, Lease]:
        while True:
            may_hold, self._may_hold = self._may_hold, True
            if self._stop.is_set():  # in this order finish either sees _may_hold, or prevents the request
                raise CancelledError
            try:
                lease = Lease(self._ttl, monotonic())
                reply = await self._driver.call_in_turn(*self._acquire)
                self._failure = None
                if reply is not None and lease.left():
                    return int(reply[0]), lease
                if reply is None and monotonic() >= self._deadline:
                    self._may_hold = may_hold
                    raise LockHeld(f"lock {self._name!r} is held")
                if reply is None and not self._stop.is_set():
                    await self._wait()  # the next request returns the token, and a lease whose start is known
            except Exception as error:
                if not transient(error):
                    raise
                self._failed(error)
                await self._stop.wait_for(RETRY_PAUSE)

    async def _wait(self) -> None:
        """Wait in the lock's queue, on a connection that renewals don't need."""
        connection = self._driver.borrow(self._name)
        try:
            seconds = min(max(self._deadline - monotonic(), 0), WAIT_MAX)
            await connection.send((*self._acquire, "WAIT", math.ceil(seconds * 1000)))
            await self._until_reply(connection)
            await connection.read()
        except BaseException:
            await connection.close()
            raise
        self._driver.give_back(connection)

    async def _until_reply(self, connection: Connection) -> None:
        checked, queued = monotonic(), True
        while not await connection.replied(POLL):
            if not queued:
                raise TimeoutError("the node with the wait doesn't reply")
            if self._stop.is_set():  # repeated, since it can overtake the wait
                await self._driver.call_in_turn("LOCK.CANCEL", self._name, self._owner)
            if monotonic() - checked >= QUEUE_CHECK:
                checked, queued = monotonic(), await self._queued()

    async def _queued(self) -> bool:
        """Return False if the cluster has dropped the wait, as it does when the node hangs."""
        try:
            info = _fields(await self._driver.call_in_turn("LOCK.INFO", self._name))
        except Exception as error:  # noqa: BLE001 - the wait's own node may be well
            self._failed(error)
            return True
        owners = [_text(_fields(waiter)["owner"]) for waiter in info.get("waiters", [])]
        return self._owner in owners or info.get("waiting", 0) > len(owners)

    async def _renew(self, token: int, lease: Lease) -> None:
        while not await self._stop.wait_for(max(lease.sent + self._ttl / 3 - monotonic(), 0)) and lease.left():
            sent = monotonic()
            try:
                # LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
                extended = await self._driver.call("LOCK.EXTEND", self._name, self._owner, self._millis)
                if extended and await self._driver.call("LOCK.CHECK", self._name, token):
                    self._failure = None
                    lease.renewed(sent)
                else:
                    lease.end(TAKEN)
            except Exception as error:  # noqa: BLE001 - retried while the lease lasts
                self._failed(error)
                await self._stop.wait_for(min(RETRY_PAUSE, self._ttl / 10))

    async def _release(self, keep: bool, done: Event) -> None:
        while not await self._settled.wait_for(WAIT_MAX):  # a release must not overtake the request
            pass
        command: Command = ("LOCK.RELEASE", self._name, self._owner)
        if keep and isinstance(self._result, tuple):
            command = ("LOCK.CHECK", self._name, self._result[0])
        until = monotonic() + max(self._ttl, CLEANUP_TIMEOUT)
        while self._confirmed is None and monotonic() < until:
            try:
                self._confirmed = bool(await self._driver.call(*command))
            except Exception as error:  # noqa: BLE001 - finish reports it
                self._failure = error
                if not transient(error):
                    break
                await self._driver.sleep(RETRY_PAUSE)
        done.set()


def _text(value: Any) -> Any:
    return value.decode(errors="replace") if isinstance(value, bytes) else value


def _fields(reply: Any) -> dict[str, Any]:
    """Return a map of RESP3, a flat list of RESP2, or null as a dict."""
    pairs = zip(reply[::2], reply[1::2], strict=True) if isinstance(reply, list) else (reply or {}).items()
    return {_text(key): value for key, value in pairs}
