"""Waits on a node that refuses ASYNC, or after a missed reservation: the oldest ones block a connection each, and the others poll."""

import math
from collections import OrderedDict, deque
from collections.abc import Callable
from time import monotonic
from typing import Any

from ._borrowed import Borrowed
from ._driver import Command, Connection, Driver
from ._nodes import Nodes

CONNECTIONS_MAX = 16
EXTRA_MAX = 4  # of those, for a name that has another, so that a crowd for one name doesn't starve the others
IDLE_MAX = 1.0  # seconds for which a connection is kept. One for each wait would use up the local ports under contention.


class Fallback:
    """Only the dispatcher and its jobs call it."""

    def __init__(self, driver: Driver, nodes: Nodes, wake: Callable[[Any], None]) -> None:
        self.polling: OrderedDict[object, bytes] = OrderedDict()  # the jobs that have no place in a queue and their names, oldest first
        self._driver, self._nodes, self._wake = driver, nodes, wake
        self._admitted: dict[object, bytes] = {}
        self._idle: deque[tuple[float, Connection]] = deque()

    def admit(self, job: object) -> bool:
        """Report whether the job may use a connection. If not, it is woken when it may."""
        if not self._nodes.connection or isinstance(self._nodes.connection, Borrowed):
            return False
        if job in self._admitted or len(self._admitted) < CONNECTIONS_MAX and self.polling[job] not in self._served():
            self._admitted[job] = self.polling.pop(job)
        return job in self._admitted

    def leave(self, job: object) -> None:
        self.polling.pop(job, None)
        if self._admitted.pop(job, None) is not None and self._nodes.blocking:
            served = self._served()
            oldest = next((other for other, name in self.polling.items() if name not in served), None)
            if oldest and self.admit(oldest):
                self._wake(oldest)

    def _served(self) -> set[bytes]:
        """Return the names that get no further connection."""
        names = set(self._admitted.values())
        return names if len(self._admitted) - len(names) >= EXTRA_MAX else set()

    def send(self, job: object, command: Command, wanted: Callable[[], bool]) -> list[Exception | None]:
        """Send a blocking command in the background. At its end, the returned list begins with its error or None, and the job wakes."""
        outcome: list[Exception | None] = []
        main, fresh = self._nodes.connection, not self._idle
        connection = self._nodes.new_connection() if fresh else self._idle.pop()[1]

        async def block() -> None:
            try:
                if fresh:
                    await self._nodes.open(connection)
                # The wait ends with the main connection: the node may hang, and renewals need a place in the quota.
                await connection.ask(command, lambda: wanted() and self._nodes.connection is main)
                self._idle.append((monotonic(), connection))
            except Exception as error:  # noqa: BLE001 - the job decides about a retry
                await connection.close()
                outcome.append(error)

        def done() -> None:
            outcome.append(None)
            self._wake(job)

        self._driver.spawn(block(), done)
        return outcome

    async def close_idle(self, seconds: float = IDLE_MAX) -> float:
        """Close the connections that have been idle for so long. Return when the next one will have been."""
        while self._idle and self._idle[0][0] + seconds <= monotonic():
            await self._idle.popleft()[1].close()
        return self._idle[0][0] + seconds if self._idle else math.inf
