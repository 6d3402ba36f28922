"""Locks for asyncio."""

import asyncio
import atexit
import contextvars
import functools
import inspect
import ipaddress
import os
import sys
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager, suppress
from types import TracebackType
from typing import Any, cast
from weakref import WeakKeyDictionary, finalize, ref

from redis import exceptions
from redis.asyncio import Redis, RedisCluster
from redis.asyncio.cluster import ClusterNode
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from ._clock import CLOCK_CHECK, monotonic
from ._driver import POLL, SINGLE_CONNECTION, TIMEOUT, Address, Command, Connection, Driver, countdown, wrong_client
from ._grant import Grant
from ._hold import BaseHold, completed, locked, uncovered
from ._locks import MAX_TTL, BaseLock, BaseLocks
from ._private import abandon, hide_task

__all__ = ["Grant", "Lock", "Locks"]

TLS_AGE_MAX = 60.0  # seconds after which new connections read the certificate files again

_tls: WeakKeyDictionary[Any, tuple[float, Any]] = WeakKeyDictionary()  # the expiry and the SSL context of each pool
_closers: set[Callable[[], None]] = set()  # of the open connections

# Unlike the handler of weakref.finalize, it runs after those of the program, which may still use locks.
atexit.register(lambda: [close() for close in _closers.copy()])


class Hold(BaseHold):
    """A context manager for one block, or a decorator for a coroutine function."""

    async def __aenter__(self) -> Grant:
        lease = await self._acquire()
        loop, self._scope = asyncio.get_running_loop(), asyncio.timeout(lease.left())

        def reschedule() -> None:
            if lease.on_change and not self._scope.expired():
                self._scope.reschedule(loop.time() + lease.left())

        def check_clock() -> None:
            self._clock_check = loop.call_later(CLOCK_CHECK, check_clock)
            reschedule()

        await self._scope.__aenter__()
        check_clock()
        lease.on_change = lambda: loop.is_closed() or loop.call_soon_threadsafe(reschedule)  # any thread may read Grant.held
        return self.grant

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        assert self._lease
        self._lease.on_change = None
        self._clock_check.cancel()
        try:
            await self._scope.__aexit__(kind, error, traceback)
        except TimeoutError:  # the loss has cancelled the block
            error = None
        if self._scope.expired():
            self._lease.expire()
        await self._finish(error)

    def __call__[F: Callable[..., Awaitable[Any]]](self, function: F) -> F:
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise uncovered(function, "it is a generator")

        @functools.wraps(function)
        async def call(*args: Any, **kwargs: Any) -> Any:
            async with Hold(self._lock, self._wait, self._keep):
                result: object = function(*args, **kwargs)
                return completed(function, await result, awaited=True) if inspect.isawaitable(result) else completed(function, result)

        return cast(F, call)


class Lock(BaseLock):
    """A lock that tasks can share: each hold has its own owner. It is not re-entrant. "async with lock" is "async with lock.hold()"."""

    def hold(self, wait: float | None = None, *, keep: bool = False) -> Hold:
        """Acquire the lock, renew it during the block, and release it.

        A loss cancels the block, as asyncio.timeout does, before the lease can expire in the cluster. It then raises LockLost.
        The task that enters the block must also run it.

        wait: seconds until LockHeld is raised; None waits until the task is cancelled.
        keep: don't release the lock, but let its lease expire.
        """
        return Hold(self, wait, keep)

    def acquire(self, *, wait: float | None = None) -> Coroutine[Any, Any, Grant]:
        """Acquire the lock, and renew it until release is called. A loss cancels nothing: call Grant.check before each step."""
        hold, caller = self.hold(wait), self.driver.caller()  # wait_for and shield run the coroutine in another task

        async def acquire() -> Grant:
            await hold._acquire()
            self._open[hold] = caller, None
            return hold.grant

        return acquire()

    def release(self, grant: Grant | None = None) -> Coroutine[Any, Any, None]:
        """Release a grant of acquire, by default this task's last one. Raise LockLost if it was lost."""
        caller = self.driver.caller()

        async def release() -> None:
            await self._pop_acquired(grant, caller)._finish(None)

        return release()

    async def locked(self) -> bool:
        """Ask the cluster whether any client holds the lock, in any mode."""
        return await locked(self)

    async def __aenter__(self) -> Grant:
        hold, frame = self.hold(), sys._getframe(1)
        grant = await hold.__aenter__()
        self._open[hold] = self.driver.caller(), frame
        return grant

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self._pop_entered(sys._getframe(1)).__aexit__(kind, error, traceback)


class Locks(BaseLocks[Lock]):
    """Makes locks on a client of redis.asyncio: Redis, Sentinel.master_for() or RedisCluster. It needs no closing."""

    def __init__(self, client: Redis | RedisCluster, *, db: int | None = None) -> None:
        """db: the database of the locks. By default they follow the client."""
        if not isinstance(client, (Redis, RedisCluster)):
            raise wrong_client(client, f"want Redis, Sentinel.master_for() or RedisCluster of redis.asyncio, not {type(client)}")
        if isinstance(client, Redis) and client.single_connection_client:
            raise ValueError(SINGLE_CONNECTION)
        super().__init__(_Driver(client, isinstance(client, RedisCluster), db), Lock)

    async def aclose(self) -> None:
        """End the idle connection early. Held locks are still renewed, and a later acquire connects again."""
        await self._close()


class _Signal(asyncio.Event):
    async def wait_for(self, seconds: float) -> None:
        timer = asyncio.get_running_loop().call_later(seconds, self.set)
        try:
            await self.wait()
        finally:
            timer.cancel()
        self.clear()


class _Connection(Connection):
    def __init__(self, connection: Any, address: Address | None) -> None:
        self._connection, self._address = connection, address
        self.named = bool(connection.client_name)
        self._reader: asyncio.Task[Exception] | None = None
        self._replies: deque[Any] = deque()
        self._guard: AsyncGenerator[None] | None = None

    async def open(self, waiting: Callable[[], bool] | None) -> None:
        async with self._timeout(waiting):
            sentinel = hasattr(self._connection, "connect_to")  # connect would ask the Sentinels again
            await (self._connection.connect_to(self._address) if sentinel else self._connection.connect())
        self._guard = _close_with_loop(self._connection)
        await anext(self._guard)

    async def send(self, commands: list[Command]) -> None:
        async with self._timeout():
            await self._connection.send_packed_command(self._connection.pack_commands(commands), check_health=False)

    async def read(self, waiting: Callable[[], bool] | None) -> Any:
        async with self._timeout(waiting):
            return await self._connection.read_response(disconnect_on_error=False)

    def replies(self) -> Iterator[Any]:
        while self._replies:
            yield self._replies.popleft()
        if self._reader and self._reader.done():
            raise self._reader.result()

    async def wait(self, signal: _Signal, seconds: float) -> None:
        self._reader = self._reader or _start(self._read(signal))
        await signal.wait_for(seconds)

    async def _read(self, signal: _Signal) -> Exception:
        while True:
            try:
                self._replies.append(await self._connection.read_response(disconnect_on_error=False))
            except exceptions.ResponseError as error:
                self._replies.append(error)
            except asyncio.CancelledError:  # a shutdown that gathers all tasks would raise it
                return exceptions.ConnectionError("the connection's task was cancelled")
            except Exception as error:  # noqa: BLE001 - replies raises it
                signal.set()
                return error
            signal.set()

    @asynccontextmanager
    async def _timeout(self, waiting: Callable[[], bool] | None = None) -> AsyncIterator[None]:
        loop, scope, in_time = asyncio.get_running_loop(), asyncio.timeout(None), waiting or countdown(TIMEOUT)
        timer: asyncio.TimerHandle

        def check() -> None:
            nonlocal timer
            if in_time():
                timer = loop.call_later(POLL, check)
            else:
                scope.reschedule(loop.time() + POLL)  # if the loop was blocked, the reply may have arrived

        timer = loop.call_later(POLL, check)
        try:
            async with scope:
                yield
        except TimeoutError:
            node = getattr(self._connection, "path", None) or f"{self._connection.host}:{self._connection.port}"
            raise exceptions.TimeoutError(f"Timeout waiting for {node}") from None
        except asyncio.CancelledError:
            await self.close()
            raise
        finally:
            timer.cancel()

    def pause(self) -> None:
        if self._reader and self._reader.cancel():
            self._reader = None

    async def close(self) -> None:
        self.pause()
        await self._connection.disconnect(nowait=True)
        if self._guard:
            await self._guard.aclose()


async def _close_with_loop(connection: Any) -> AsyncGenerator[None]:
    """Close a connection with its event loop. That has no event, but asyncio.run closes its generators, and loop.close drops its timers."""
    weak, loop, pid = ref(connection), ref(asyncio.get_running_loop()), os.getpid()

    def marker() -> None:
        pass

    def close() -> None:
        _closers.discard(close)
        if os.getpid() == pid and (stopped := loop()) and not stopped.is_running():
            abandon(weak(), running=False)

    _closers.add(close)
    finalize(marker, close).atexit = False
    timer = ref(asyncio.get_running_loop().call_later(MAX_TTL, marker, context=contextvars.Context()))
    del marker  # only the loop may keep it alive
    try:
        yield
    finally:
        if pending := timer():
            pending.cancel()
        if os.getpid() == pid:
            abandon(connection, running=True)


def _start(job: Coroutine[Any, Any, Any]) -> Any:
    """Return a new task, which doesn't keep its first caller's context variables. The loop's task factory might start it eagerly."""
    task: Any = asyncio.Task(job, name="redfence", context=contextvars.Context())
    hide_task(task)  # a program may close its loop while it holds a lock
    return task


class _Driver(Driver):
    @staticmethod
    def loop() -> asyncio.AbstractEventLoop | None:
        with suppress(RuntimeError):
            return asyncio.get_running_loop()
        return None

    @staticmethod
    def caller() -> object:
        return _Driver.loop() and asyncio.current_task()

    def spawn(self, job: Coroutine[Any, Any, None], then: Callable[[], None]) -> None:
        _start(job).add_done_callback(lambda _: then(), context=contextvars.Context())  # its timer keeps the task alive

    @staticmethod
    def signal() -> _Signal:
        return _Signal()

    @staticmethod
    async def resolve(host: str) -> list[str]:
        with suppress(ValueError):  # it needs no thread of the loop's executor
            return [str(ipaddress.ip_address(host))]
        return [str(info[4][0]) for info in await asyncio.get_running_loop().getaddrinfo(host, None)]

    def connection(self, source: Any, address: Address | None, changed: dict[str, Any]) -> _Connection:
        pool = cast(Any, ClusterNode)(*address or (), **source.connection_kwargs) if self.cluster else source
        # With a socket_timeout, redis-py on Python 3.11 can swallow a cancellation, and asyncio.run would never return.
        own = {"socket_timeout": None, "socket_connect_timeout": None, "retry": Retry(NoBackoff(), 0)}
        connection = pool.connection_class(**pool.connection_kwargs | own | changed)
        if hasattr(connection, "ssl_context"):  # building one for each wait would block the event loop, and so the renewals
            if source not in _tls or monotonic() > _tls[source][0]:
                _tls[source] = monotonic() + TLS_AGE_MAX, connection.ssl_context
            connection.ssl_context = _tls[source][1]
        return _Connection(connection, address)
