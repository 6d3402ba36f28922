"""One background thread or task that runs all requests of a client, and sends their commands in pipelines.

Callers only set flags and wait for signals. So a hung node can't block a caller, and an interrupt can't separate a command from its reply.
"""

import asyncio
import math
import os
import threading
from collections import deque
from collections.abc import Generator
from enum import IntEnum
from time import monotonic
from typing import Any, TypeVar

from ._driver import Command, Driver
from ._errors import full, transient
from ._nodes import Nodes
from ._waiting import Waiting

PIPELINE_MAX = 1024  # commands, which is all that a renewal can find ahead of it
IDLE_MAX = 10.0  # seconds for which the connection is kept without a request
TICK = 0.01  # seconds between two searches for jobs that are due


class Priority(IntEnum):
    RENEW = 0
    RELEASE = 1
    OTHER = 2


T = TypeVar("T")
Steps = Generator[float | tuple[Priority, list[Command]], list[Any], T]
"""Yields commands and receives their replies, errors included. Or yields a time and sleeps, until then or until it is woken."""
Job = Steps[None]


class Dispatcher:
    """Any thread may call start and wake. The rest belongs to the background job, which ends when it is idle."""

    def __init__(self, driver: Driver) -> None:
        self.pid, self.loop = os.getpid(), driver.loop()
        self.runner: object = None  # its thread or task
        self.sent: float | None = None  # when the last pipeline was sent, or None if there was no connection for it
        self._driver, self._nodes = driver, Nodes(driver)
        self.waiting = Waiting(driver, self._nodes, self.wake)
        self._running, self._signal = threading.Lock(), driver.signal()
        self._inbox: deque[tuple[Job, bool]] = deque()  # with True if the job is new
        self._sleeping: dict[Job, float] = {}
        self._due = math.inf  # no sleeping job is due before
        self._outbox: list[deque[tuple[Job, list[Command]]]] = [deque() for _ in Priority]
        self._linger = self._active = 0.0

    @classmethod
    def of(cls, driver: Driver) -> "Dispatcher":
        """Return the client's dispatcher in this process and event loop."""
        key, known = (os.getpid(), id(driver.loop())), driver.shared.dispatchers
        dispatcher: Dispatcher = known.get(key) or known.setdefault(key, cls(driver))
        return dispatcher

    def start(self, job: Job) -> None:
        # A program that makes a client for each request must not collect idle connections.
        self._linger = min(monotonic() - self._driver.shared.since, IDLE_MAX)
        self.wake(job, new=True)

    def wake(self, job: Job, new: bool = False) -> None:
        self._inbox.append((job, new))
        self._signal.set()
        self._resume()

    def _busy(self) -> bool:
        return bool(self._inbox or self._sleeping or any(self._outbox))

    def _resume(self) -> None:
        """Start the background job if there is work. That includes after a cancellation: blocks that are exiting still need renewals."""
        if not self._running.locked() and self._busy() and os.getpid() == self.pid:
            self._driver.spawn(self._run(), self._resume)

    async def _run(self) -> None:
        if not self._running.acquire(blocking=False):
            return
        try:
            self.runner = self._driver.caller()
            try:
                while os.getpid() == self.pid and await self._turn():
                    pass
            except asyncio.CancelledError:  # the event loop is about to close
                self._linger = 0
            if os.getpid() == self.pid:
                await self._disconnect(failed=False)
        finally:
            self.runner = None
            self._running.release()

    async def _turn(self) -> bool:
        """Run the jobs that are ready, then send one pipeline or sleep. Return False after the idle time."""
        if (now := monotonic()) >= self._due:
            for job in [job for job, due in self._sleeping.items() if due <= now]:
                self._step(job)
            self._due = max(min(self._sleeping.values(), default=math.inf), now + TICK)
        for _ in range(len(self._inbox)):
            job, new = self._inbox.popleft()
            if new or job in self._sleeping:
                self._step(job)
        until = min(await self.waiting.close_idle(), self._due, now + IDLE_MAX if self._busy() else self._active + self._linger)
        if any(self._outbox):
            await self._send()
        elif self._busy() or self._nodes.connection and now < self._active + self._linger:
            await self._signal.wait_for(max(until - monotonic(), 0))
        else:
            return False
        return True

    def _step(self, job: Job, replies: Any = None) -> None:
        self._sleeping.pop(job, None)
        try:
            step = job.send(replies)
        except StopIteration:
            self._active = monotonic()
            return
        if isinstance(step, tuple):
            self._outbox[step[0]].append((job, step[1]))
        else:
            self._sleeping[job], self._due = step, min(self._due, step)

    async def _send(self) -> None:
        commands: list[Command] = []
        parts: list[tuple[Job, slice]] = []
        for queue in self._outbox:
            while queue and len(commands) < PIPELINE_MAX:
                job, more = queue.popleft()
                parts.append((job, slice(len(commands), len(commands) + len(more))))
                commands += more
        self.sent = None
        replies: list[Any]
        try:
            connection = await self._nodes.connect()
            self.sent = monotonic()
            replies = await connection.exchange(commands)
            failed = all(isinstance(reply, Exception) and transient(reply) for reply in replies)
        except Exception as error:  # noqa: BLE001 - each job decides about a retry
            replies, failed = [error] * len(commands), True
            if full(error):
                self.waiting.make_room()
        except asyncio.CancelledError:
            for job, part in parts:  # all commands are idempotent
                self._outbox[Priority.RENEW].append((job, commands[part]))
            raise
        for job, part in parts:
            self._step(job, replies[part])
        if failed:
            await self._disconnect(failed=True)

    async def _disconnect(self, failed: bool) -> None:
        await self._nodes.disconnect(failed)
        await self.waiting.close_idle(0)
