"""Waiters that have no place in a queue. They poll, or block a connection each after a missed reservation."""

import logging
import math
from collections import deque
from collections.abc import Callable
from typing import Any

from ._clock import monotonic
from ._driver import Command, Connection, Driver
from ._nodes import Nodes

CONNECTIONS_MAX = 16
IDLE_MAX = 1.0  # seconds for which a connection is kept. One for each wait would use up the local ports under contention.


class Fallback:
    """Only the dispatcher and its jobs call it."""

    def __init__(self, driver: Driver, nodes: Nodes, wake: Callable[[Any], None]) -> None:
        self.jobs: set[object] = set()  # those that poll or block
        self._driver, self._nodes, self._wake = driver, nodes, wake
        self._blocking: set[object] = set()
        self._idle: deque[tuple[float, Connection]] = deque()
        self._warned = False

    def warn(self, reason: str) -> None:
        """Log the first reason for polling."""
        if not self._warned:
            self._warned = True
            logging.getLogger("redfence").warning("lock waits fall back to polling: %s", reason)

    def enter(self, job: object, wants_to_block: bool) -> bool:
        """Add a job unless it is there, and report whether it may block a connection."""
        self.jobs.add(job)
        self._blocking.discard(job)
        if wants_to_block and self._nodes.connection and not self._nodes.borrowed and len(self._blocking) < CONNECTIONS_MAX:
            self._blocking.add(job)
        return job in self._blocking

    def leave(self, job: object) -> None:
        self.jobs.discard(job)
        self._blocking.discard(job)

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
