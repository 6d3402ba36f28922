"""The waiters of one client: a local queue for each name, whose first waiter gets one of a few connections, or polls."""

import math
from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass
from itertools import takewhile
from time import monotonic
from typing import Any

from ._driver import Command, Connection, Driver
from ._errors import full
from ._nodes import Nodes

# How many connections wait for how many seconds at a time. The short waits rotate: polling alone never gets a lock that others queue for.
CONNECTIONS = ((12, 86400.0), (4, 2.0))
IDLE_MAX = 1.0  # seconds for which a connection is kept. One for each wait would use up the local ports under contention.
DIAL_PAUSE = 1.0  # seconds without a new connection after one was refused
POLLS_MAX = 500  # waiters that poll at the full rate


@dataclass(eq=False)
class Waiter:
    job: Any
    names: frozenset[bytes]
    reader: bool
    may_try: bool = False  # once, though it is not first
    limit: float = 0  # the seconds for which it may use a connection
    turns: int = 0


@dataclass
class Wait:
    """A command that blocks in the cluster's queue."""

    wanted: bool = True
    done: bool = False
    error: Exception | None = None


class Waiting:
    """Only the dispatcher's jobs call it."""

    def __init__(self, driver: Driver, nodes: Nodes, wake: Callable[[Any], None]) -> None:
        self._driver, self._nodes, self._wake = driver, nodes, wake
        self._queues: dict[frozenset[bytes], OrderedDict[Waiter, None]] = {}
        self._polling: dict[Waiter, None] = {}
        self._free = [seconds for count, seconds in CONNECTIONS for _ in range(count)]
        self._idle: deque[tuple[float, Connection]] = deque()
        self._by_age = False  # whether the last connection went to the oldest waiter
        self._refused = self._evicted = -math.inf  # when a wait, and when a command, last found no room for its connection

    def behind(self, waiter: Waiter) -> bool:
        """Report whether an earlier waiter of this client wants the same lock."""
        return next(iter(self._queues.get(waiter.names, ())), waiter) is not waiter

    def join(self, waiter: Waiter) -> None:
        self._queues.setdefault(waiter.names, OrderedDict())[waiter] = None

    def leave(self, waiter: Waiter, granted: bool) -> None:
        self.give_back(waiter)
        if waiter not in (queue := self._queues.get(waiter.names, OrderedDict())):
            return
        first = not self.behind(waiter)
        del queue[waiter]
        if not queue:
            del self._queues[waiter.names]
        if first and granted and waiter.reader:
            for reader in takewhile(lambda other: other.reader and not other.may_try, queue):
                reader.may_try = True
                self._wake(reader.job)
        if first:
            self.wake_first(waiter.names)

    def wake_first(self, names: frozenset[bytes]) -> None:
        if queue := self._queues.get(names):
            self._wake(next(iter(queue)).job)

    def borrow(self, waiter: Waiter) -> bool:
        """Report whether the waiter may use a connection. If not, it polls, and is woken when one is passed to it."""
        if not waiter.limit and self._free:
            self._free.sort()
            waiter.limit = self._free.pop()
        if not waiter.limit:
            self._polling[waiter] = None
        return waiter.limit > 0 and bool(self._idle or monotonic() > self._refused + DIAL_PAUSE)

    def give_back(self, waiter: Waiter) -> None:
        self._polling.pop(waiter, None)
        limit, waiter.limit = waiter.limit, 0
        if limit and self._polling:
            self._by_age = not self._by_age  # by age none starves, and by turns a new waiter needn't wait for all standbys
            successor = next(iter(self._polling)) if self._by_age else min(self._polling, key=lambda other: other.turns)
            del self._polling[successor]
            successor.limit = limit
            self._wake(successor.job)
        elif limit:
            self._free.append(limit)

    def make_room(self) -> None:
        """End all waits, since renewals need their place in the quota."""
        self._refused = self._evicted = monotonic()

    def slowdown(self) -> int:
        """Return the factor for the longest pause between two polls."""
        return math.ceil(len(self._polling) / POLLS_MAX) or 1

    def send(self, waiter: Waiter, command: Command) -> Wait:
        """Send a blocking command in the background, and wake the waiter when it is done."""
        wait, fresh = Wait(), not self._idle
        connection = self._nodes.new_connection() if fresh else self._idle.pop()[1]
        waiter.turns += 1

        def done() -> None:
            wait.done = True
            self._wake(waiter.job)

        self._driver.spawn(self._block(connection, fresh, command, wait), done)
        return wait

    async def _block(self, connection: Connection, fresh: bool, command: Command, wait: Wait) -> None:
        evicted = self._evicted
        try:
            if fresh:
                await self._nodes.open(connection)
            (reply,) = await connection.exchange([command], lambda: wait.wanted and self._evicted == evicted)
            if isinstance(reply, Exception):
                raise reply
            self._idle.append((monotonic(), connection))
        except Exception as error:  # noqa: BLE001 - the waiter raises it
            wait.error = error
            if full(error):
                self._refused = monotonic()
            await connection.close()

    async def close_idle(self, seconds: float = IDLE_MAX) -> float:
        """Close the connections that have been idle for so long. Return when the next one will have been."""
        while self._idle and self._idle[0][0] + seconds <= monotonic():
            await self._idle.popleft()[1].close()
        return self._idle[0][0] + seconds if self._idle else math.inf
