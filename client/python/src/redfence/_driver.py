"""What a request needs from threads or from asyncio, and the connections that it waits on."""

import os
from abc import ABC, abstractmethod
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any, Protocol

Command = tuple[str | int, ...]
IDLE_MAX = 1.0  # seconds for which a connection is kept for the next wait
CALLS_MAX = 16  # at a time, without renewals: a crowd of waiters must not use up the client's pool
SINGLE_CONNECTION = "single_connection_client is not supported: waits need more connections, which would lack its SELECT or AUTH"


class Event(Protocol):
    def set(self) -> None: ...
    def is_set(self) -> bool: ...
    async def wait_for(self, seconds: float) -> bool: ...


class Connection(Protocol):
    """Has the settings of the user's client, but is outside its pool and has no read timeout."""

    async def send(self, command: Command) -> None: ...
    async def replied(self, seconds: float) -> bool: ...
    async def read(self) -> Any: ...
    async def close(self) -> None: ...


class Driver(ABC):
    """Runs requests on the user's client. The coroutines of the driver for threads block, and never suspend."""

    def __init__(self) -> None:
        self._idle: dict[int, list[Connection]] = {}  # by process: a forked child must not use its parent's

    @abstractmethod
    def spawn(self, job: Coroutine[Any, Any, None]) -> None: ...
    @abstractmethod
    def event(self) -> Event: ...
    @abstractmethod
    async def call(self, *command: str | int) -> Any: ...
    @abstractmethod
    async def call_in_turn(self, *command: str | int) -> Any: ...
    @abstractmethod
    def new_connection(self, name: str) -> Connection: ...

    async def sleep(self, seconds: float) -> None:
        await self.event().wait_for(seconds)

    def borrow(self, name: str) -> Connection:
        with suppress(KeyError, IndexError):
            return self._idle[os.getpid()].pop()
        return self.new_connection(name)

    def give_back(self, connection: Connection) -> None:
        """Keep a connection for a moment. One for each wait would use up the local ports under contention."""
        first = [connection]
        idle = self._idle.setdefault(os.getpid(), first)
        if idle is first:
            self.spawn(self._close_idle())
        else:
            idle.append(connection)

    async def _close_idle(self) -> None:
        try:
            await self.sleep(IDLE_MAX)
        finally:
            idle = self._idle.pop(os.getpid())
            with suppress(IndexError):
                while True:
                    await idle.pop().close()
