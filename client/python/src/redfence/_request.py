"""The commands of one acquisition, from the first to the release, as a job of the dispatcher."""

import logging
import math
import secrets
from concurrent.futures import CancelledError
from time import monotonic
from typing import Any

from ._dispatcher import Dispatcher, Job, Priority, Steps
from ._driver import Command
from ._errors import LockHeld, transient
from ._grant import TAKEN, Lease
from ._locks import BaseLock
from ._nodes import text
from ._waiting import Waiter

# All times are in seconds.
RETRY_PAUSE = 0.1
POLL_FIRST, POLL_LAST = 0.05, 0.8  # the pause between two polls doubles
QUEUE_CHECK = 5.0  # how often a wait checks that the cluster still has it
RELEASE_MIN = 3.0  # a release is retried for the TTL, and at least so long

log = logging.getLogger("redfence")


class Query:
    """Asks whether a lock is held. The caller sets stopped, and reads the other public fields."""

    def __init__(self, lock: BaseLock, wait: float = 0) -> None:
        self.lock, self.deadline = lock, monotonic() + wait
        self.dispatcher, self.changed = Dispatcher.of(lock.driver), lock.driver.signal()
        self.stopped = False
        self.result: Any = None  # or an exception
        self.failure: Exception | None = None  # the last error of the driver
        self._names = lock._encoded_names()
        self.job = self._run()

    def _run(self) -> Job:
        while self.result is None and not self.stopped:
            try:
                self.result = any((yield from _send(Priority.OTHER, ("EXISTS", *self._names))))
            except Exception as error:  # noqa: BLE001 - the caller raises it
                if transient(error):
                    self._failed(error)
                    yield _next(RETRY_PAUSE)
                else:
                    self.result = error
        self.changed.set()

    def _failed(self, error: Exception) -> None:
        if self.failure is None:
            log.warning("lock %r: %s: %s", self.lock.name, type(error).__name__, error)
        self.failure = error


class Request(Query):
    """Has one owner for all its commands, which makes their retries idempotent. Its result is the tokens and the lease."""

    def __init__(self, lock: BaseLock, wait: float) -> None:
        super().__init__(lock, wait)
        self.keep = False  # the caller sets it before stopped
        self.may_hold = self.finished = False
        self.confirmed: bool | None = None  # whether the cluster still had the lock at the release
        self._owner, self._millis = secrets.token_hex(16), math.ceil(lock.ttl * 1000)
        self._acquire: Command = ("LOCK.ACQUIRE", self._names[0], self._owner, self._millis, *lock.options)
        if len(self._names) > 1:
            self._acquire = ("LOCK.ACQUIREALL", self._owner, self._millis, len(self._names), *self._names)
        self._waiting, self._waiter = self.dispatcher.waiting, Waiter(self.job, frozenset(self._names), lock.options == ("SHARED",))

    def _run(self) -> Job:
        try:
            self.result = yield from self._obtain()
        except Exception as error:  # noqa: BLE001 - the caller raises it
            self.result = error
        self.changed.set()
        self._waiting.leave(self._waiter, isinstance(self.result, tuple))
        if isinstance(self.result, tuple):
            yield from self._renew(*self.result)
        # After a loss the work may still run, and the cluster may still have the lock.
        while isinstance(self.result, tuple) and not self.stopped:
            yield math.inf
        if self.may_hold:
            yield from self._release()
            self._waiting.wake_first(self._waiter.names)
        self.finished = True
        self.changed.set()

    def _obtain(self) -> Steps[tuple[list[int], Lease]]:
        waiting, waiter, pause = self._waiting, self._waiter, POLL_FIRST
        while True:
            while waiting.behind(waiter) and not (waiter.may_try or self.stopped) and monotonic() < self.deadline:
                waiting.join(waiter)
                yield self.deadline
            try:
                if granted := (yield from self._try()):
                    self.failure = None
                    return granted
                if monotonic() >= self.deadline:
                    raise LockHeld(f"lock {self.lock.name!r} is held")
                waiting.join(waiter)
                waiter.may_try = False
                if waiting.behind(waiter) or waiting.borrow(waiter) and (yield from self._wait()):
                    continue  # after a wait, the next try returns the token, and a lease whose start is known
                if not self.stopped:
                    yield min(_next(pause), self.deadline)
                pause = min(pause * 2, POLL_LAST * waiting.slowdown())
            except Exception as error:
                if not transient(error):
                    raise
                self._failed(error)
                waiter.may_try = True  # it may have the lock that the first waiter waits for
                yield _next(RETRY_PAUSE)

    def _try(self) -> Steps[tuple[list[int], Lease] | None]:
        while True:
            may_hold = self._expose()
            (reply,) = yield Priority.OTHER, [self._acquire]
            sent = self.dispatcher.sent
            if reply is None or sent is None:
                self.may_hold = may_hold
            if isinstance(reply, Exception):
                raise reply.with_traceback(None)
            if reply is None or sent is None:
                return None
            if (lease := Lease(self.lock.ttl, sent)).left():
                lease.limit = monotonic() + (self.lock.at_most or math.inf)
                return reply[0] if isinstance(reply[0], list) else [reply[0]], lease

    def _expose(self) -> bool:
        """Set may_hold before a command that may acquire the lock, and return its former value."""
        may_hold, self.may_hold = self.may_hold, True
        if self.stopped:  # in this order the caller either sees may_hold, or prevents the command
            self.may_hold = may_hold
            raise CancelledError
        return may_hold

    def _wait(self) -> Steps[bool]:
        """Wait in the cluster's queue. Return False if the connection fails, as it does under a full quota."""
        self._expose()
        seconds = min(max(self.deadline - monotonic(), 0), self._waiter.limit)
        wait = self._waiting.send(self._waiter, (*self._acquire, "WAIT", math.ceil(seconds * 1000)))
        check = monotonic() + QUEUE_CHECK
        while not wait.done:
            if self.stopped:  # repeated, since it can overtake the wait
                (reply,) = yield Priority.RELEASE, [("LOCK.CANCEL", self._names[0], self._owner)]
                wait.wanted &= not isinstance(reply, Exception)
            if monotonic() >= check:
                wait.wanted, check = (yield from self._queued()), monotonic() + QUEUE_CHECK
            elif not wait.done:
                yield _next(RETRY_PAUSE) if self.stopped else check
        self._waiting.give_back(self._waiter)
        if wait.error and not transient(wait.error):
            raise wait.error
        if wait.error and not self.stopped:
            self._failed(wait.error)
        return not wait.error

    def _queued(self) -> Steps[bool]:
        """Return False if the cluster has dropped the wait, as it does when the node hangs."""
        while isinstance(reply := (yield Priority.OTHER, [("LOCK.INFO", self._names[0])])[0], Exception):
            self._failed(reply)
            if not transient(reply) or self.dispatcher.sent is None or self.stopped:
                return True  # the wait's own connection may be well
            yield _next(RETRY_PAUSE)
        info, self.failure = _fields(reply), None
        owners = [text(_fields(waiter)["owner"]) for waiter in info.get("waiters", [])]
        return self._owner in owners or info.get("waiting", 0) > len(owners)

    def _checks(self, tokens: list[int]) -> list[Command]:
        return [("LOCK.CHECK", name, token) for name, token in zip(self._names, tokens, strict=True)]

    def _renew(self, tokens: list[int], lease: Lease) -> Job:
        # LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        commands = [*(("LOCK.EXTEND", name, self._owner, self._millis) for name in self._names), *self._checks(tokens)]
        while not self.stopped and lease.left():
            if monotonic() < (due := lease.sent + lease.ttl / 3):
                yield due
                continue
            try:
                if all((yield from _send(Priority.RENEW, *commands))):
                    self.failure = None
                    lease.renewed(self.dispatcher.sent or due)
                else:
                    lease.end(TAKEN)
            except Exception as error:  # noqa: BLE001 - retried while the lease lasts
                self._failed(error)
                yield _next(min(RETRY_PAUSE, lease.ttl / 10))

    def _release(self) -> Job:
        commands: list[Command] = [("LOCK.RELEASE", name, self._owner) for name in self._names]
        if self.keep:
            commands = self._checks(self.result[0])
        until, pause = monotonic() + max(self.lock.ttl, RELEASE_MIN), POLL_FIRST
        while self.confirmed is None and monotonic() < until:
            try:
                self.confirmed = all((yield from _send(Priority.RELEASE, *commands)))
            except Exception as error:  # noqa: BLE001 - the caller reports it
                self.failure = error
                if not transient(error):
                    return
                yield _next(pause := min(pause * 2, POLL_LAST))


def _send(priority: Priority, *commands: Command) -> Steps[list[Any]]:
    replies = yield priority, list(commands)
    for reply in replies:
        if isinstance(reply, Exception):
            raise reply.with_traceback(None)  # all jobs of a pipeline may raise it
    return replies


def _next(interval: float) -> float:
    """Return the next multiple of interval on the clock, so that the retries of many jobs share a pipeline."""
    return (monotonic() // interval + 1) * interval


def _fields(reply: Any) -> dict[str, Any]:
    """Return a map of RESP3, a flat list of RESP2, or null as a dict."""
    pairs = zip(reply[::2], reply[1::2], strict=True) if isinstance(reply, list) else (reply or {}).items()
    return {text(key): value for key, value in pairs}
