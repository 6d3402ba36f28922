"""Locks for asyncio."""

import asyncio
from collections.abc import AsyncIterator, Coroutine
from contextlib import asynccontextmanager, suppress
from time import monotonic
from typing import Any

from redis.asyncio import Redis, RedisCluster

from ._driver import CALLS_MAX, SINGLE_CONNECTION, Command, Driver
from ._grant import EXPIRED, Grant, Lease
from ._locks import BaseLock, BaseLocks
from ._request import Request

__all__ = ["Grant", "Lock", "Locks"]

TLS_AGE_MAX = 60.0  # seconds after which new connections read the certificate files again


class Lock(BaseLock):
    """A lock that tasks can share: each hold has its own owner. It is not re-entrant."""

    @asynccontextmanager
    async def hold(self, wait: float | None = None, *, keep: bool = False) -> AsyncIterator[Grant]:
        """Acquire the lock, renew it during the block, and release it.

        A loss cancels the block, as asyncio.timeout does, before the lease can expire in the cluster. It then raises LockLost.
        The task that enters the block must also run it.

        wait: seconds until LockHeld is raised; None waits until the task is cancelled.
        keep: don't release the lock, but let its lease expire.
        """
        request = Request(self, wait)
        try:
            grant = await request.acquire()
            assert request.lease
            async with _until_lost(request.lease):
                yield grant
        except BaseException as error:
            await request.finish(error, keep)
            raise
        await request.finish(None, keep)


class Locks(BaseLocks[Lock]):
    """Makes locks on a client of redis.asyncio: Redis, Sentinel.master_for() or RedisCluster. It needs no closing."""

    def __init__(self, client: Redis | RedisCluster) -> None:
        if not isinstance(client, (Redis, RedisCluster)):
            raise TypeError(f"want Redis, Sentinel.master_for() or RedisCluster of redis.asyncio, not {type(client)}")
        if isinstance(client, Redis) and client.single_connection_client:
            raise ValueError(SINGLE_CONNECTION)
        super().__init__(_Driver(client), Lock)


@asynccontextmanager
async def _until_lost(lease: Lease) -> AsyncIterator[None]:
    """Cancel the block when the lease ends."""
    loop, scope = asyncio.get_running_loop(), asyncio.timeout(lease.left())

    def reschedule() -> None:
        if lease.on_change and not scope.expired():
            scope.reschedule(loop.time() + lease.left())

    try:
        async with scope:
            lease.on_change = lambda: loop.call_soon_threadsafe(reschedule)  # any thread may read Grant.held
            yield
    except TimeoutError:
        if not scope.expired():
            raise
    finally:
        lease.on_change = None
        if scope.expired():
            lease.end(EXPIRED)


class _Event(asyncio.Event):
    async def wait_for(self, seconds: float) -> bool:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self.wait()
        return self.is_set()


class _Connection:
    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._timeout = self._connection.socket_timeout
        self._reply: asyncio.Task[Any] | None = None

    async def send(self, command: Command) -> None:
        self._connection.socket_timeout = self._timeout
        await self._connection.connect()  # send_command alone would not ask Sentinel
        await self._connection.send_command(*command)
        self._connection.socket_timeout = None
        self._reply = asyncio.create_task(self._connection.read_response())

    async def replied(self, seconds: float) -> bool:
        assert self._reply
        done, _ = await asyncio.wait([self._reply], timeout=seconds)
        return bool(done)

    async def read(self) -> Any:
        assert self._reply
        return await self._reply

    async def close(self) -> None:
        if self._reply:
            self._reply.cancel()
            await asyncio.gather(self._reply, return_exceptions=True)
        await self._connection.disconnect(nowait=True)


class _Driver(Driver):
    def __init__(self, client: Any) -> None:
        super().__init__()
        self._client = client
        self._tasks: set[asyncio.Task[None]] = set()  # the event loop has only weak references
        self._turns = asyncio.Semaphore(CALLS_MAX)
        self._tls: tuple[float, Any] | None = None  # an expiry and an SSL context

    def spawn(self, job: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(job, name="redfence")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def event(self) -> _Event:
        return _Event()

    async def call(self, *command: str | int) -> Any:
        return await self._client.execute_command(*command)

    async def call_in_turn(self, *command: str | int) -> Any:
        async with self._turns:
            return await self.call(*command)

    def new_connection(self, name: str) -> _Connection:
        pool = self._client.connection_pool if isinstance(self._client, Redis) else self._client.get_node_from_key(name)
        connection = pool.connection_class(**pool.connection_kwargs)
        if hasattr(connection, "ssl_context"):  # building one for each wait would block the event loop, and so the renewals
            if not self._tls or monotonic() > self._tls[0]:
                self._tls = monotonic() + TLS_AGE_MAX, connection.ssl_context
            connection.ssl_context = self._tls[1]
        return _Connection(connection)
