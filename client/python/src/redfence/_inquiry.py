"""Asks for the database of a client that may have run a SELECT which no callback has seen."""

import os
import secrets
from contextlib import suppress
from typing import Any

from redis.exceptions import NoPermissionError

from ._driver import DELAY_MAX, DELAY_MIN, POLL, Driver, Signal, countdown, resolved
from ._errors import LockError, Unavailable
from ._identity import Identity
from ._locks import BaseLock
from ._pool import Loan
from ._private import is_connected, is_idle, open_connections
from ._request import Query

ASK_TIMEOUT = 6.0  # seconds, after a SELECT of an unknown database
PROBE_MILLIS = 60_000
UNKNOWN = "can't tell the client's database: %s. Pass db= to Locks"


class Inquiry:
    """Runs in the background, since redis-py closes the connection of a cancelled call. All acquires wait for it."""

    def __init__(self, lock: BaseLock, driver: Driver) -> None:
        self.done = False
        self.error: LockError | None = None
        self.waiters: list[Signal] = []
        self._lock, self._driver, self._key = lock, driver, (os.getpid(), id(driver.loop()))
        self._name = lock._encoded_names(driver)[0]

    @classmethod
    def needed(cls, lock: BaseLock, driver: Driver) -> Inquiry | None:
        """Return the inquiry that an acquire must wait for. Start it if need be."""
        if (shared := driver.shared).known and not shared.inquiries:
            return None
        new = cls(lock, driver)
        # Only a rare form of SELECT escapes the callbacks. That is not worth taking a connection which the application can't replace.
        size = getattr(driver.source, "max_connections", 0)
        precious = not shared.used and (shared.passwords or size == 1)
        if not shared.moved and (driver.cluster or precious or not is_connected(driver.source, driver.loop())):
            shared.known = True
        elif not shared.moved and not shared.known and 1 < size <= len(open_connections(driver.source, driver.loop())):
            shared.known = True  # the application may need them all, and its pool would refuse a further command
            shared.warn(UNKNOWN, "all connections of its pool are open")
        elif not shared.known and is_idle(driver.source, driver.loop()) and shared.inquiries.setdefault(new._key, new) == new:
            driver.spawn(new._ask(), new._forget)
            driver.spawn(new._time_out(), new._end)
            return new
        running: Inquiry | None = shared.inquiries.get(new._key)
        return running

    def _forget(self) -> None:
        self._driver.shared.inquiries.pop(self._key, None)
        self._end()

    def _end(self) -> None:
        self.done = True
        for waiter in self.waiters:
            waiter.set()

    async def _time_out(self) -> None:
        """Give up on a silent connection, but only after the cluster has served another."""
        driver, shared = self._driver, self._driver.shared
        self.waiters.append(signal := driver.signal())
        probe, early, grace = None, countdown(DELAY_MIN), countdown(ASK_TIMEOUT if shared.moved else driver.failover_delay(self._lock.ttl))
        while not self.done and (not probe or probe.result is None or grace()):
            if not probe and not early():
                (probe := Query(self._lock, driver, 0, Identity.chosen(driver))).start(DELAY_MIN)
            await signal.wait_for(POLL)
        if probe:
            probe.stopped = True
        if not self.done and not shared.known:
            shared.warn(UNKNOWN, "no reply to CLIENT INFO")

    async def _ask(self) -> None:
        driver, shared, configured = self._driver, self._driver.shared, Identity.configured(self._driver.source)
        info: Any = None
        with suppress(Exception):  # the package's own connection may still work
            async with Loan(driver) as loan:
                (info,) = await loan.exchange([("CLIENT", "INFO")])
                found = Identity.parse(info)
                shared.other_user = found.user != Identity.chosen(driver).user
                if not shared.known and (shared.moved or found.db != configured.db):
                    shared.select(driver.source, found.db)
                while found != configured and await loan.lasts():
                    pass
        if isinstance(info, NoPermissionError) and await self._has_left(configured):
            self.error = LockError("the client has selected another database, and its user lacks CLIENT INFO: pass db= to Locks")
        elif not shared.moved:
            shared.known = True

    async def _has_left(self, configured: Identity) -> bool:
        """Report whether a lock that the client takes is missing in its configured database."""
        probe = self._name + b":" + secrets.token_hex(8).encode(), "redfence-database-check"
        query = Query(self._lock, self._driver, 0, configured, ("LOCK.RELEASE", *probe))
        with suppress(Exception):
            await resolved(self._driver.client.execute_command("LOCK.ACQUIRE", *probe, PROBE_MILLIS))
            query.start(DELAY_MAX)
            while query.result is None and not self.done:
                await query.changed.wait_for(POLL)
        query.stopped = True
        return query.result is False


def database(lock: BaseLock, driver: Driver) -> int:
    """Return the database that the client has last selected, after the inquiry."""
    if driver.shared.moved:
        raise Unavailable(f"lock {lock.name!r}: the client has run SELECT, and can't tell its database by CLIENT INFO: pass db= to Locks")
    db = Identity.chosen(driver).db
    if driver.shared.selected:
        driver.shared.warn("locks follow the client's SELECT, now to database %s. That is fragile: pass db= to Locks", db)
    return db
