"""Sends lock commands through the application's client, while the package's own connection is refused."""

from collections import deque
from collections.abc import Iterator
from typing import Any

import redis

from ._driver import Command, Driver, Signal, resolved
from ._identity import Identity
from ._private import is_connected, is_idle

IDLE_POLL = 0.001  # seconds between two checks for an idle connection


class Borrowed:
    """Stands in for the package's connection, with one pipeline of the client at a time."""

    def __init__(self, driver: Driver, db: int, why: Exception) -> None:
        self.why = why  # the package has no connection of its own
        self._driver, self._db = driver, db
        self._unsent: list[Command] = []
        self._replies: deque[Any] = deque()
        self._running = False
        self._may_ask = not driver.cluster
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
        source, loop = self._driver.source, self._driver.loop()
        try:
            while not is_idle(source, loop):  # the pool would open a connection that is refused too, or lacks the application's AUTH
                if self._error or not is_connected(source, loop):
                    raise redis.ConnectionError("it is closed")
                await self._driver.signal().wait_for(IDLE_POLL)
            self._replies += await self._exchange(commands)
        except BaseException as error:  # noqa: BLE001 - replies raises it, also after a cancellation
            self._error = redis.ConnectionError(f"{self.why}, and the client's connection failed: {error}")

    async def _exchange(self, commands: list[Command]) -> list[Any]:
        driver = self._driver
        pipeline = driver.client.pipeline(transaction=False)
        options = {"target_nodes": driver.client.get_primaries()[0]} if driver.cluster else {}
        if not driver.cluster:
            pipeline.connection_pool = driver.source  # the client may have a new one, for other nodes
        db = await self._database(pipeline)
        # A retry of the pipeline begins in the configured database. As one string, a SELECT has no callback.
        moves = not db == self._db == Identity.configured(driver.source).db
        for command in [(f"SELECT {self._db}",), *commands, (f"SELECT {db}",)] if moves else commands:
            pipeline.execute_command(*command, **options)
        replies: list[Any] = await resolved(pipeline.execute(raise_on_error=False))
        if moves and isinstance(replies[0], Exception):
            return replies[:1] * len(commands)
        return replies[1:-1] if moves else replies

    async def _database(self, pipeline: Any) -> int:
        """Return the database of the connection, which the pipeline then keeps."""
        try:
            if self._may_ask:
                return Identity.parse(await resolved(pipeline.immediate_execute_command("CLIENT", "INFO"))).db
        except redis.ResponseError:
            self._may_ask = False
        except BaseException:
            await resolved(pipeline.reset())
            raise
        return Identity.chosen(self._driver).db

    def pause(self) -> None:
        pass

    async def close(self) -> None:
        self._error = redis.ConnectionError("the connection was closed")
