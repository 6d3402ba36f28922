"""Sends lock commands through the application's client, while the package's own connection is refused."""

from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from typing import Any

import redis

from ._cluster import HELLO
from ._driver import Command, Driver, Signal, resolved
from ._identity import Identity
from ._pool import IDLE_POLL, Loan
from ._private import is_connected, is_idle, socket_of


class Borrowed:
    """Stands in for the package's connection, with one pipeline at a time."""

    def __init__(self, driver: Driver, db: int, why: Exception, check: Callable[[Any], Awaitable[object]]) -> None:
        self.why = why  # the package has no connection of its own
        self._driver, self._db, self._check = driver, db, check
        self._unsent: deque[list[Command]] = deque()
        self._replies: deque[Any] = deque()
        self.running = False
        self._error: Exception | None = None

    async def send(self, commands: list[Command]) -> None:
        self._unsent.append(commands)

    def replies(self) -> Iterator[Any]:
        while self._replies:
            yield self._replies.popleft()
        if self._error:
            raise self._error

    async def wait(self, signal: Signal, seconds: float) -> None:
        def done() -> None:
            self.running = False
            signal.set()

        if self._unsent and not self.running and not self._error:
            self.running = True
            self._driver.spawn(self._run(signal), done)
        await signal.wait_for(seconds)

    async def _run(self, signal: Signal) -> None:
        source, loop = self._driver.source, self._driver.loop()
        try:
            # The pool would open a connection that is refused too, or lacks the application's AUTH.
            while not is_idle(source, loop, self._driver.shared.extras):
                if self._error or not is_connected(source, loop):
                    raise redis.ConnectionError("it is closed")
                await self._driver.signal().wait_for(IDLE_POLL)
            if self._driver.cluster:
                await self._check(*await self._through_cluster([HELLO]))
                self._replies += await self._flush(self._through_cluster, Identity.chosen(self._driver).db)
                return
            async with Loan(self._driver) as loan:
                await self._check(*await loan.exchange([HELLO]))
                db = await self._database(loan)
                replies = await self._flush(loan.exchange, db)
                while await loan.lasts():
                    self._replies += replies
                    signal.set()
                    replies = await self._flush(loan.exchange, db) if self._unsent and not self._error else []
            self._replies += replies  # the caller's next command must find the connection in the pool
        except BaseException as error:  # noqa: BLE001 - replies raises it, also after a cancellation
            self._error = redis.ConnectionError(f"{self.why}, and the client's connection failed: {error}")

    async def _flush(self, exchange: Callable[[list[Command]], Awaitable[list[Any]]], db: int) -> list[Any]:
        """Send the commands on a connection that is in db, and leave it there."""
        commands = [command for _ in range(len(self._unsent)) for command in self._unsent.popleft()]
        if db == self._db:
            replies = await exchange(commands)
        else:  # as one string, a SELECT has no callback
            moved, *replies, _ = await exchange([(f"SELECT {self._db}",), *commands, (f"SELECT {db}",)])
            replies = [moved] * len(commands) if isinstance(moved, Exception) else replies
        if isinstance(self.why, redis.exceptions.NoPermissionError) and not isinstance(replies[0], Exception):
            self._driver.shared.other_user = self._driver.shared.other_user is not False  # else the NOPERM was only brief
        return replies

    async def _through_cluster(self, commands: list[Command]) -> list[Any]:
        pipeline, node = self._driver.client.pipeline(), self._driver.client.get_primaries()[0]
        for command in commands:
            pipeline.execute_command(*command, target_nodes=node)
        return list(await resolved(pipeline.execute(raise_on_error=False)))

    async def _database(self, loan: Loan) -> int:
        try:
            found = Identity.parse(*await loan.exchange([("CLIENT", "INFO")]))
            self._driver.shared.other_user = self._driver.shared.other_user or found.user != Identity.chosen(self._driver).user
            return found.db
        except redis.ResponseError:
            driver, configured = self._driver, Identity.configured(self._driver.source).db
            # A new socket is in the configured database. With db=, the application may use a SELECT that no callback sees.
            if (home := driver.shared.homes.get(socket_of(loan.raw, driver.loop()), configured if driver.db is None else None)) is not None:
                return home
            if self._db == configured:
                return self._db
            raise  # a wrong guess would leave the application in another database

    def pause(self) -> None:
        pass

    async def close(self) -> None:
        self._error = redis.ConnectionError("the connection was closed")
