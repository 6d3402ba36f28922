"""Sends lock commands on the application's connections, while the package can't open its own."""

from collections import deque
from collections.abc import Iterator
from typing import Any

import redis

from ._driver import Command, Driver, Signal, countdown
from ._identity import Identity
from ._pool import Pool


class Borrowed:
    """Stands in for the package's connection. Each pipeline takes a connection of the application for one round trip."""

    def __init__(self, driver: Driver, source: Any, identity: Identity, why: Exception) -> None:
        self.why = why  # the package has no connection of its own
        self._driver, self._source, self._identity = driver, source, identity
        self._unsent: list[Command] = []
        self._replies: deque[Any] = deque()
        self._running = False
        self._error: Exception | None = None

    async def send(self, commands: list[Command]) -> None:
        self._unsent += commands

    def replies(self) -> Iterator[Any]:
        while self._replies:
            yield self._replies.popleft()
        if self._error:
            raise self._error

    async def wait(self, signal: Signal, seconds: float) -> None:
        def done() -> None:
            self._running = False
            signal.set()

        if self._unsent and not self._running and not self._error:
            commands, self._unsent, self._running = self._unsent, [], True
            self._driver.spawn(self._run(commands), done)
        await signal.wait_for(seconds)

    async def _run(self, commands: list[Command]) -> None:
        try:
            self._replies += await self._exchange(commands)
        except BaseException as error:  # noqa: BLE001 - replies raises it, also after a cancellation
            self._error = redis.ConnectionError(f"{self.why}, and the client's connection failed: {error}")

    async def _exchange(self, commands: list[Command]) -> list[Any]:
        pool, waiting, replies = Pool.of(self._driver, self._source), countdown(self._driver.timeouts.reply), []
        states = pool.of_user(self._identity.user, configured := Identity.configured(self._source))
        async with pool.borrow([*states], lambda: bool(states) and not self._error) as (raw, connection):
            if not (state := pool.state(raw)) or state.db is None or (state.user or configured.user) != self._identity.user:
                return [redis.ConnectionError("the client's user has changed")] * len(commands)
            moved, verified = state.db != self._identity.db, state.verified
            await connection.send([("SELECT", self._identity.db), *commands, ("SELECT", state.db)] if moved else commands)
            state.verified = verified
            for _ in range(len(commands) + 2 * moved):
                try:
                    replies.append(await connection.read(waiting))
                except redis.ResponseError as error:
                    replies.append(error)
        return replies[1:-1] if moved else replies

    async def close(self) -> None:
        self._error = redis.ConnectionError("the connection was closed")
