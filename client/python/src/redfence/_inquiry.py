"""Asks the node about the database and the user of a connection of the application."""

import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from time import monotonic
from typing import Any

import redis

from ._driver import CONNECT_TIMEOUT_MAX, DELAY_MIN, POLL, Connection, Signal, countdown, settings
from ._errors import refused
from ._identity import Identity, State
from ._locks import BaseLock
from ._pool import Pool
from ._request import Query

BUSY_WAIT = 0.1  # seconds for which a connection that is in use is waited for, once


class Inquiry:
    """Runs in the background, also if its acquire is cancelled. All acquires wait for it."""

    def __init__(self, lock: BaseLock, pool: Pool, raw: Any) -> None:
        self.done = self._answered = False
        self.waiters: list[Signal] = []
        self._lock, self._driver, self._pool, self._raw, self._current = lock, lock.driver, pool, raw, pool.loans.current
        self._name = lock._encoded_names()[0]
        timeout = lock.driver.timeouts.reply if settings(lock.driver.source).get("socket_timeout") else CONNECT_TIMEOUT_MAX
        self._waiting = countdown(timeout, lambda: not self.done)

    @classmethod
    def needed(cls, lock: BaseLock, pool: Pool) -> "Inquiry | None":
        """Return the inquiry that an acquire must wait for. Start it if need be."""
        raw, current = pool.unverified(), pool.loans.current
        new = cls(lock, pool, raw) if raw else None
        inquiry: Inquiry | None = current.setdefault("inquiry", new) if new else current.get("inquiry")
        if new and inquiry is new:
            lock.driver.spawn(new._ask(), new._end)
            lock.driver.spawn(new._watch(), lambda: None)
        return inquiry

    def _end(self) -> None:
        if self._current.get("inquiry") is self:
            self._current.pop("inquiry", None)
        self.done = True
        for waiter in self.waiters:
            waiter.set()

    async def _watch(self) -> None:
        """Give a silent connection up, but only if the cluster serves another: closing it undoes the application's SELECT."""
        self.waiters.append(signal := self._driver.signal())
        probe, early, grace = None, countdown(DELAY_MIN), countdown(self._driver.failover_delay(self._lock.ttl))
        try:
            while not self.done and not self._answered:
                if probe and probe.result is not None and not grace():
                    return self._give_up()
                if not probe and not early():
                    (probe := Query(self._lock, 0, None)).start(DELAY_MIN)
                await signal.wait_for(POLL)
        finally:
            if probe:
                probe.stopped = True

    def _give_up(self) -> None:
        for raw, state in self._pool.states().items():
            state.verified = True  # the others are probably dead too, and must not each delay an acquire
            if raw is self._raw:
                state.db, state.user = int(raw.db or 0), None
        self._end()

    async def _ask(self) -> None:
        pool, state, until = self._pool, self._pool.state(self._raw), monotonic() + BUSY_WAIT
        with suppress(Exception):  # the connection is busy or closed then
            async with pool.borrow([self._raw], lambda: monotonic() < until) as (raw, connection):
                if state := pool.state(raw):
                    await self._verify(raw, state, connection)
        self._answered = True
        if state and state.differs(self._raw) and not pool.baseline and (self._raw.redis_connect_func or self._has_certificate()):
            with suppress(Exception):
                async with self._open({}) as own:
                    pool.baseline = await Identity.of(own, self._waiting)
            for raw, other in pool.states().items():
                pool.update(raw, other)
        if state:
            state.awaited = True

    def _has_certificate(self) -> bool:
        return any(settings(self._driver.source).get(name) for name in ("ssl_certfile", "ssl_context"))

    async def _verify(self, raw: Any, state: State, connection: Connection) -> None:
        found, self._answered = await Identity.of(connection, self._waiting), True
        if self.done:
            return await connection.close()
        if found:
            state.db = found.db
            state.set_user(raw, found.user)
        elif not state.user:
            state.db = await self._compare(state, connection)
        self._pool.update(raw, state)
        state.verified = True

    async def _compare(self, state: State, theirs: Connection) -> int | None:
        """Return the database of a connection that may not run CLIENT INFO. A new one must be refused too, and see the same locks."""
        lock, opened = (self._name + b":" + secrets.token_hex(8).encode(), "redfence-database-check"), False
        try:
            async with self._open({"db": state.db}) as own:
                opened = True
                if await Identity.of(own, self._waiting):
                    return None
                await own.ask(("LOCK.ACQUIRE", *lock, 60_000), self._waiting)
        except Exception as error:  # noqa: BLE001 - the acquire reports it, or borrows theirs
            select_failed = not opened and isinstance(error, redis.ResponseError) and not refused(error)
            return state.former_db if select_failed else state.db
        with suppress(redis.ResponseError):
            return state.db if await theirs.ask(("LOCK.RELEASE", *lock), self._waiting) else None
        return None

    @asynccontextmanager
    async def _open(self, changed: dict[str, Any]) -> AsyncIterator[Connection]:
        address = (self._raw.host, self._raw.port) if hasattr(self._raw, "port") else None
        own = self._driver.connection(self._driver.source, address, changed)
        try:
            await own.open(self._waiting)
            yield own
        finally:
            await own.close()
