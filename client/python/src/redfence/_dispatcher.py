"""One background thread or task that runs all requests of a client, and sends their commands in pipelines.

Callers only set flags and wait for signals. So a hung node can't block a caller, and an interrupt can't separate a command from its reply.
"""

import asyncio
import contextvars
import heapq
import itertools
import math
import os
import threading
from collections import OrderedDict, deque
from collections.abc import Generator
from enum import IntEnum
from typing import Any

from redis import exceptions

from ._borrowed import Borrowed
from ._clock import CLOCK_CHECK, monotonic
from ._driver import DELAY_MAX, DELAY_MIN, Command, Connection, Driver, endpoint, text
from ._errors import busy, transient
from ._fallback import Fallback
from ._identity import Identity
from ._nodes import SLOTS, Nodes

PIPELINE_MAX = 256  # commands without a reply, which is all that a renewal can find ahead of it, apart from other renewals
RENEWALS_MAX = 1024  # likewise, up to which renewals are sent
IDLE_MAX = 10.0  # seconds for which the connection is kept without a request
PARK = 0.02  # seconds without a request after which a task leaves the connection to a timer, since a shutdown may await all tasks
TICK = 0.01  # seconds to which timers are rounded up, so that their commands share a pipeline
HEARTBEAT = 1.0  # seconds for which LOCK.POLL blocks, unless a notice or another command arrives
CHECK = 0.05  # seconds between two checks of the silence, while a reply is due
PAUSE_MIN = 0.2  # seconds by which a sleep may last longer, before the rest counts as a pause of this process
BORROW_MAX = 5.0  # seconds after which a borrowed connection is returned, and an own one is tried again
FULL_DELAYS = 3  # failover delays after which a silent connection makes room in a full quota
RETRY_PAUSE = 0.1  # seconds after a failure
RETRY_RATE = 10_000  # acquires a second that are retried during an outage


class Priority(IntEnum):
    RENEW = 0
    RELEASE = 1
    RESERVED = 2  # the acquire after READY
    OTHER = 3


type Steps[T] = Generator[float | tuple[Priority, list[Command]] | Dispatcher, Any, T]
"""Yields commands and receives their replies, errors included. Or yields a time and sleeps, until then or until it is woken.

Or yields another dispatcher, and continues there.
"""
Job = Steps[None]
Part = tuple[Job, list[Command]]


class Dispatcher:
    """Any thread may call start, wake and close. The rest belongs to the background job, which ends when it is idle."""

    def __init__(self, driver: Driver, identity: Identity) -> None:
        self.pid, self.loop = os.getpid(), driver.loop()
        self.runner: object = None  # its thread or task
        self.sent: float | None = None  # when the commands were sent whose replies a job receives, or None if they never were
        self.retry = 0.0  # when acquires are retried after a failure: all at once, which keeps their order
        self.waits: dict[str, Job] = {}  # the connection's open waits by id. Each job sleeps, and receives its notice or an error.
        self.queues: dict[bytes, OrderedDict[Any, None]] = {}  # their requests by first name, oldest first
        self._driver, self._shared, self.nodes = driver, driver.shared, Nodes(driver, identity, self._notify)
        self.fallback = Fallback(driver, self.nodes, self.wake)
        self._running, self._signal = threading.Lock(), driver.signal()
        self._inbox: deque[tuple[Job, bool]] = deque()  # with True if the job is new
        self._sleeping: dict[Job, tuple[float, int, Job]] = {}  # each with its timer
        self._timers: list[tuple[float, int, Job]] = []  # a heap, which also has stale timers
        self._order = itertools.count()
        self._outbox: list[deque[Part]] = [deque() for _ in Priority]
        self._flights: deque[tuple[float, int, list[Part]]] = deque()  # when each pipeline was sent, and its size. A poll has no parts.
        self._replies: list[Any] = []  # of the first one
        self._unanswered = 0  # commands in flight, without polls
        self._silence = 0.0  # seconds spent waiting for the next reply
        self._needs: dict[Job, tuple[float, bytes]] = {}  # each job's failover delay, and a name that it may write
        self._failovers = 0  # since the last reply. Each doubles the delay, in case a command is slow on every node.
        self._linger = self._active = 0.0
        self._parked: asyncio.TimerHandle | None = None

    @classmethod
    def of(cls, driver: Driver, identity: Identity | None = None) -> Dispatcher:
        """Return the client's dispatcher in this process and event loop, by default for the database and user of its settings."""
        identity = identity or Identity.configured(driver.source)
        key, known = (os.getpid(), id(driver.loop()), endpoint(driver.source), identity), driver.shared.dispatchers
        dispatcher: Dispatcher = known.get(key) or known.setdefault(key, cls(driver, identity))
        return dispatcher

    def start(self, job: Job, failover_delay: float, name: bytes) -> None:
        # A program that makes a client for each request must not collect idle connections.
        self._linger = min(monotonic() - self._shared.since, IDLE_MAX)
        self._needs[job] = failover_delay, name
        self.wake(job, new=True)

    def wake(self, job: Job, new: bool = False) -> None:
        self._inbox.append((job, new))
        self._notify()

    async def close(self) -> None:
        """Close the connection now, or after the last open job."""
        self._linger = 0
        self._signal.set()
        if self._parked:
            self._spawn()
        until = monotonic() + DELAY_MAX
        while (self.runner or self._parked) and not self._needs and monotonic() < until:
            await self._driver.signal().wait_for(TICK / 10)

    def has_jobs(self) -> bool:
        return bool(self._needs)

    def _notify(self) -> None:
        self._signal.set()
        self._resume()

    def _busy(self) -> bool:
        unclosed = any(dial.ended and not dial.wanted for dial in self.nodes.dials)
        return bool(self._inbox or self._sleeping or self._unanswered or any(self._outbox) or unclosed)

    def _resume(self) -> None:
        """Start the background job if there is work. That includes after a cancellation: blocks that are exiting still need renewals."""
        if not self._running.locked() and self._busy() and os.getpid() == self.pid:
            self._spawn()

    def _spawn(self) -> None:
        self._driver.spawn(self._run(), self._resume)

    async def _run(self) -> None:
        if not self._running.acquire(blocking=False):
            return
        try:
            if self._parked:
                self._parked.cancel()
            self.runner, self._parked = self._driver.caller(), None
            try:
                while os.getpid() == self.pid and await self._turn():
                    pass
            except asyncio.CancelledError:  # the event loop is about to close
                self._linger = 0
            if os.getpid() == self.pid and not self._parked:
                await self._disconnect(None)
                await self.nodes.stop_search()
        finally:
            self.runner = None
            self._running.release()

    async def _turn(self) -> bool:
        """Run the jobs that are ready, send their commands, and sleep. Return False after the idle time."""
        try:
            if self._flights and self.nodes.connection:
                self._receive(self.nodes.connection)
            self._step_ready()
            await self._choose_connection()
            if self.nodes.connection and (any(self._outbox) or self.waits):
                if self.nodes.lacks_members():
                    self._step(self._learn_members())
                await self._send(self.nodes.connection)
            return await self._sleep()
        except Exception as error:  # noqa: BLE001 - each job decides about a retry
            await self._disconnect(error)
            return True

    async def _choose_connection(self) -> None:
        """Search for a connection while commands have none, or theirs is silent."""
        nodes = self.nodes
        returnable = isinstance(nodes.connection, Borrowed) and not nodes.connection.running and not self._flights
        if returnable and monotonic() > nodes.since + BORROW_MAX:
            await nodes.disconnect()
        silence = self._silence if self._unanswered else self._silence - HEARTBEAT
        if silence >= DELAY_MIN if nodes.connection else any(self._outbox):
            delay, name = min(self._needs.copy().values(), default=(DELAY_MAX, b""))
            if nodes.connection:
                delay = (delay if self._unanswered else DELAY_MAX) * 2**self._failovers
            dial = nodes.search(delay, name) if silence >= delay or not nodes.connection else None
            if nodes.connection and (dial or nodes.full and silence >= FULL_DELAYS * delay):
                self._failovers += 1
                await self._disconnect(self._timeout())
            if dial:
                nodes.adopt(dial)
        if nodes.dials:
            await nodes.stop_search(keep_wanted=not nodes.connection or self._silence > 0)

    def _learn_members(self) -> Job:
        (shards,) = yield Priority.OTHER, [SLOTS]
        if shards and not isinstance(shards, Exception):
            self.nodes.learn(shards)

    async def _sleep(self) -> bool:
        now, connection = monotonic(), self.nodes.connection
        until = now + CLOCK_CHECK if self._busy() else self._active + self._linger if connection else now
        if until <= now:
            return False
        seconds = max(min(until, await self.fallback.close_idle(), self._timers[0][0] if self._timers else until) - now, 0)
        if self.loop and connection and not self._busy():
            if now >= self._active + PARK:
                connection.pause()
                self._parked = asyncio.get_running_loop().call_later(seconds, self._spawn, context=contextvars.Context())
                return False
            seconds = min(seconds, PARK)
        if self._flights and connection:
            seconds = min(seconds, CHECK if self._unanswered else max(HEARTBEAT + DELAY_MIN - self._silence, CHECK))
            await connection.wait(self._signal, seconds)
            self._silence += min(monotonic() - now, seconds + PAUSE_MIN)
        else:
            await self._signal.wait_for(min(seconds, CHECK) if any(self._outbox) else seconds)
        return True

    def _step_ready(self) -> None:
        if len(self._timers) > 2 * len(self._sleeping):
            self._timers = sorted(self._sleeping.values())
        now = monotonic()
        while self._timers and self._timers[0][0] <= now:
            if (timer := heapq.heappop(self._timers)) is self._sleeping.get(timer[2]):
                self._step(timer[2])
        for _ in range(len(self._inbox)):
            job, new = self._inbox.popleft()
            if new or job in self._sleeping:
                self._step(job)

    def _step(self, job: Job, replies: Any = None) -> None:
        self._sleeping.pop(job, None)
        try:
            step = job.send(replies)
        except StopIteration:
            self._active = monotonic()
            self._needs.pop(job, None)
            return
        if isinstance(step, tuple):
            self._outbox[step[0]].append((job, step[1]))
        elif isinstance(step, Dispatcher):
            self._active = monotonic()
            self.fallback.leave(job)
            step.start(job, *self._needs.pop(job))
        else:
            self._sleeping[job] = step + -step % TICK if math.isfinite(step) else step, next(self._order), job
            heapq.heappush(self._timers, self._sleeping[job])

    async def _send(self, connection: Connection | Borrowed) -> None:
        """Send a pipeline behind those in flight. While there are waits, the last command in flight is a poll."""
        commands: list[Command] = []
        parts: list[Part] = []
        for priority, queue in enumerate(self._outbox):
            while queue and self._unanswered + len(commands) < (RENEWALS_MAX if priority == Priority.RENEW else PIPELINE_MAX):
                parts.append(queue.popleft())
                commands += parts[-1][1]
        if parts:
            self._silence = self._silence if self._unanswered else 0
            self._unanswered += len(commands)
            self._flights.append((monotonic(), len(commands), parts))
        if self.waits and (not self._flights or self._flights[-1][2]):
            commands.append(("LOCK.POLL", math.ceil(HEARTBEAT * 1000)))
            self._flights.append((monotonic(), 1, []))
        if commands:
            await connection.send(commands)

    def _receive(self, connection: Connection | Borrowed) -> None:
        """Pass the replies that have arrived to their jobs. Raise an error if the node has failed."""
        for reply in connection.replies():
            self._replies.append(reply)
            self._silence = self._failovers = 0
            self.sent, size, parts = self._flights[0]
            if len(self._replies) < size:
                continue
            replies, self._replies = deque(self._replies), []
            if not parts and isinstance(reply, Exception):
                raise exceptions.ConnectionError(f"LOCK.POLL failed: {reply}")
            if all(isinstance(one, Exception) and transient(one) for one in replies) and not (self.waits and busy(reply)):
                raise reply
            self._flights.popleft()
            for job, commands in parts:
                self._unanswered -= len(commands)
                self._step(job, [replies.popleft() for _ in commands])
            for wait, status in () if parts else zip(reply[::2], reply[1::2], strict=True):
                if waiter := self.waits.pop(text(wait), None):
                    self._step(waiter, text(status))
            if not self._flights:
                return
        if self._silence > DELAY_MAX and self._silence >= self._driver.timeouts.reply:
            raise self._timeout()

    def _timeout(self) -> Exception:
        if isinstance(self.nodes.connection, Borrowed):
            return exceptions.TimeoutError(f"Timeout waiting for a connection of the client, after: {self.nodes.connection.why}")
        return exceptions.TimeoutError("Timeout waiting for the node's reply")

    async def _disconnect(self, error: Exception | None) -> None:
        """End the waits and commands with the error, oldest first. Without one they are sent again: all commands are idempotent."""
        waits, pending = self.waits, [*self._flights, (None, 0, [part for queue in self._outbox for part in queue])]
        self.retry = monotonic() + max((len(waits) + sum(len(parts) for _, _, parts in pending)) / RETRY_RATE, RETRY_PAUSE)
        self.waits, self._outbox = {}, [deque() for _ in Priority]
        self._flights, self._replies, self._unanswered, self._silence = deque(), [], 0, 0
        for job in waits.values():
            self._step(job, error)
        for self.sent, _, parts in pending:
            for job, commands in parts:
                if error:
                    self._step(job, [error] * len(commands))
                else:
                    self._outbox[Priority.RENEW].append((job, commands))
        await self.nodes.disconnect(error)
        await self.fallback.close_idle(0)
