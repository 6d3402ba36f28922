"""Waits on a node that refuses ASYNC, or after a missed reservation: the oldest ones block a connection each, and the others poll.

A poll never gets a lock that other clients queue for, so a name without a slot makes the last ones rotate.
The very last is for first turns, and the others go to the oldest poller.
"""

import itertools
import logging
import math
from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from ._borrowed import Borrowed
from ._clock import monotonic
from ._driver import Command, Connection, Driver
from ._nodes import Nodes

CONNECTIONS_MAX = 16
EXTRA_MAX = 4  # of those, for a name that has another, so that a crowd for one name doesn't starve the others
SHARED_MAX = 4  # of those, which give way
FIRST_TURN = 2.0  # seconds
TURN_GROWTH = 4  # each turn that a job has used up makes its next one longer, until it outlasts any queue
CUT_TURNS = 32  # a job waits for at most so many times its own turn, since those of standbys grow without end
IDLE_MAX = 1.0  # seconds for which a connection is kept. One for each wait would use up the local ports under contention.


@dataclass
class Turn:
    name: bytes
    owner: str
    length: float = FIRST_TURN
    since: float = 0.0  # when the job was admitted, or last asked to give way
    heir: object = None  # the job that has asked it to give way
    slot: int = 0

    def over_for(self, poller: Turn) -> bool:
        used = monotonic() - self.since
        if self.slot == CONNECTIONS_MAX - 1:
            return used >= poller.length == FIRST_TURN
        return self.slot >= CONNECTIONS_MAX - SHARED_MAX and used >= min(self.length, CUT_TURNS * poller.length)


class Fallback:
    """Only the dispatcher and its jobs call it."""

    def __init__(self, driver: Driver, nodes: Nodes, wake: Callable[[Any], None]) -> None:
        self.polling: OrderedDict[object, Turn] = OrderedDict()  # the jobs that have no place in a queue, oldest first
        self._driver, self._nodes, self._wake = driver, nodes, wake
        self._admitted: dict[object, Turn] = {}
        self._idle: deque[tuple[float, Connection]] = deque()
        self._warned = False

    def warn(self, reason: str) -> None:
        """Log the first reason for the fallback."""
        if not self._warned:
            self._warned = True
            logging.getLogger("redfence").warning("lock waits fall back to blocking and polling: %s", reason)

    def enter(self, job: object, name: bytes, owner: str) -> None:
        """Add a job unless it is there. One that was asked to give way does so."""
        if not (turn := self._admitted.get(job)):
            self.polling.setdefault(job, Turn(name, owner))
        elif turn.heir in self.polling:
            self.leave(job)
            self.polling[job] = Turn(name, owner, turn.length)

    def admit(self, job: object) -> bool:
        """Report whether the job may use a connection. If not, it is woken when it may."""
        if not self._nodes.connection or isinstance(self._nodes.connection, Borrowed):
            return False
        if job in self.polling and len(self._admitted) < CONNECTIONS_MAX and self.polling[job].name not in self._served():
            slot = min(set(range(CONNECTIONS_MAX)) - {turn.slot for turn in self._admitted.values()})
            self._admitted[job] = replace(self.polling.pop(job), since=monotonic(), slot=slot)
        return job in self._admitted

    def claim(self, job: object) -> Turn | None:
        """Return the turn that must give way to the job. The caller cancels its wait."""
        own, turns = self.polling.get(job), self._admitted.values()
        if own and len(turns) == CONNECTIONS_MAX and all(turn.name != own.name for turn in turns):
            for turn in sorted(turns, key=lambda turn: -turn.slot):
                if turn.over_for(own):
                    turn.length = max(turn.length, TURN_GROWTH * min(monotonic() - turn.since, turn.length))
                    turn.heir, turn.since = job, monotonic()
                    return turn
        return None

    def leave(self, job: object) -> None:
        """Pass the job's connection, if it has one, to its heir or to the oldest poller that may block."""
        self.polling.pop(job, None)
        if (turn := self._admitted.pop(job, None)) and self._nodes.blocking:
            served, jobs = self._served(), itertools.chain([turn.heir] if turn.slot == CONNECTIONS_MAX - 1 else [], self.polling)
            heir = next((other for other in jobs if other in self.polling and self.polling[other].name not in served), None)
            if heir and self.admit(heir):
                self._wake(heir)

    def _served(self) -> set[bytes]:
        """Return the names that get no further connection."""
        names = {turn.name for turn in self._admitted.values()}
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
