"""The caller's side of an acquisition, for threads and asyncio alike."""

import asyncio
import inspect
import math
import os
import sys
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import CancelledError
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import Any

from ._clock import monotonic
from ._driver import POLL, Driver
from ._errors import LockError, LockLost, Unavailable
from ._grant import RELEASED, TAKEN, Grant, Lease, lost
from ._identity import Identity, watch
from ._inquiry import Inquiry, database
from ._locks import BaseLock
from ._request import Query, Request

# All times are in seconds.
REPLY_TIMEOUT = 8.0  # added to the wait, for a failover
CLEANUP_TIMEOUT = 3.0  # how long a caller that has an error waits for the release
SLEEP_MAX = 86400.0


class BaseHold:
    grant: Grant

    def __init__(self, lock: BaseLock, wait: float | None, keep: bool) -> None:
        if wait is not None and not (isinstance(wait, int | float) and wait >= 0):
            raise ValueError(f"wait must be None or at least 0 seconds, not {wait!r}")
        self._lock, self._wait, self._keep = lock, math.inf if wait is None else wait, keep
        self._used = threading.Lock()
        self._lease: Lease | None = None  # set when the caller gets the grant

    async def _acquire(self, cancel: threading.Event | None = None) -> Lease:
        if not self._used.acquire(blocking=False):
            raise RuntimeError("the result of hold() can be entered only once: call hold() for each block")
        deadline, driver = monotonic() + self._wait, self._lock.driver.current()
        try:
            self._request = Request(self._lock, driver, deadline, await _identity(self._lock, driver, self, deadline, cancel))
        except BaseException:
            self._lock._pin.leave(self)
            raise
        try:
            tokens, lease = await _result(self._request, cancel)
            while self._request.reject_stale():
                tokens, lease = await _result(self._request, cancel, start=False)
            lease.limit = monotonic() + (self._lock.at_most or math.inf)
            self.grant = Grant(self._lock.name, max(tokens), lease, driver.loop())
            self.grant.tokens, self._lease = dict(zip(self._lock.names, tokens, strict=True)), lease
        except BaseException as error:
            await self._finish(error)
            raise
        return self.grant._lease

    async def _finish(self, error: BaseException | None) -> None:
        """Release the lock. Raise LockLost if it was lost, unless error is an interrupt."""
        request, lease, driver = self._request, self._lease, self._lock.driver
        self._lock._pin.leave(self)
        # A forked child's parent still holds the lock. While the interpreter exits, daemon threads and child processes may still work.
        if sys.is_finalizing() or os.getpid() != request.dispatcher.pid:
            return
        if driver.loop() is not request.dispatcher.loop:
            if isinstance(error, GeneratorExit):  # the garbage collector closes a task of a closed loop
                return
            raise LockError(f"lock {self._lock.name!r} must be released in the event loop that acquired it")
        left = lease.left() if lease else 0
        if lease:
            lease.end(RELEASED)
        request.keep = self._keep and lease is not None
        request.stopped = True
        request.dispatcher.wake(request.job)
        # The garbage collector can close a generator in the dispatcher's own thread.
        if not request.may_hold or isinstance(error, Unavailable) and not lease or driver.caller() is request.dispatcher.runner:
            return
        try:
            await self._until_finished(max(CLEANUP_TIMEOUT, left if error is None else 0))
        except asyncio.CancelledError:  # the event loop may close as soon as this task ends
            await self._until_finished(CLEANUP_TIMEOUT)
            raise
        if not lease or not isinstance(error, Exception | None):
            return
        if lease.reason != RELEASED or request.confirmed is False:
            reason = TAKEN if lease.reason == RELEASED else lease.reason
            raise lost(self._lock.name, reason) from request.failure if error is None else error
        if request.confirmed is None and error is None:
            raise LockLost(f"lock {self._lock.name!r} may be lost: no node confirmed the release") from request.failure

    async def _until_finished(self, seconds: float) -> None:
        until = monotonic() + seconds
        while not self._request.finished and (left := until - monotonic()) > 0:
            await self._request.changed.wait_for(min(left, SLEEP_MAX))


async def locked(lock: BaseLock) -> bool:
    driver, now, call = lock.driver.current(), monotonic(), object()
    identity = await _identity(lock, driver, call, now, None)
    lock._pin.leave(call)
    query = Query(lock, driver, now, identity)
    try:
        return bool(await _result(query))
    finally:
        query.stopped = True


async def _identity(lock: BaseLock, driver: Driver, hold: object, deadline: float, cancel: threading.Event | None) -> Identity:
    """Return the database and the user for a hold, and add it to the lock's pin."""
    watch(driver)
    if driver.db is None and (inquiry := Inquiry.needed(lock, driver)):
        if not inquiry.done:
            inquiry.waiters.append(signal := driver.signal())
        while not inquiry.done and monotonic() < deadline + REPLY_TIMEOUT:
            if cancel and cancel.is_set():
                raise CancelledError
            await signal.wait_for(POLL)
        if not inquiry.done:
            raise Unavailable(f"lock {lock.name!r}: no node served the request in time: no reply on the client's connection")
        if inquiry.error:
            raise inquiry.error
    db = database(lock, driver) if driver.db is None else driver.db
    return Identity(lock._pin.enter(hold, db, driver.shared), Identity.chosen(driver).user)


async def _result(query: Query, cancel: threading.Event | None = None, start: bool = True) -> Any:
    cancelled = cancel.is_set if cancel else bool
    if start and not cancelled():
        query.start(query.driver.failover_delay(min(query.lock.ttl, query.deadline + REPLY_TIMEOUT - monotonic())))
    while not cancelled() and query.result is None:
        if (patience := query.deadline + REPLY_TIMEOUT - monotonic()) <= 0:
            why = "; ".join(filter(None, dict.fromkeys([str(query.failure or "no reply"), query.dispatcher.nodes.rejection])))
            raise Unavailable(f"lock {query.lock.name!r}: no node served the request in time: {why}") from query.failure
        await query.changed.wait_for(min(patience, POLL if cancel else SLEEP_MAX))
    if cancelled():
        raise CancelledError
    if isinstance(query.result, Exception):
        raise query.result
    return query.result


def completed[T](function: Callable[..., object], result: T, awaited: bool = False) -> T:
    """Return the result of a decorated function. Raise TypeError if its body would run later, as under another decorator."""
    inner = inspect.unwrap(function)
    lazy = inspect.iscoroutinefunction(inner) and not awaited or inspect.isgeneratorfunction(inner) or inspect.isasyncgenfunction(inner)
    if inspect.iscoroutine(result) or inspect.isgenerator(result) and result.__name__ != "<genexpr>":
        result.close()
    elif not inspect.isasyncgen(result) and not (lazy and isinstance(result, _DEFERRED)):
        return result
    raise uncovered(function, f"it returned a {type(result).__name__}, which would run after the release")


_DEFERRED = (Awaitable, Iterator, AsyncIterator, AbstractContextManager, AbstractAsyncContextManager)


def uncovered(function: object, why: str) -> TypeError:
    return TypeError(f"hold() can't decorate {getattr(function, '__qualname__', function)}: {why}. Take the lock inside its body")
