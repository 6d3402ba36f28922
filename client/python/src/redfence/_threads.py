"""Locks for threads."""

import os
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

from redis import Redis
from redis.cluster import RedisCluster

from ._driver import CALLS_MAX, SINGLE_CONNECTION, Command, Driver
from ._grant import RELEASED, Grant, Lease
from ._locks import BaseLock, BaseLocks
from ._request import Request

T = TypeVar("T")


class Lock(BaseLock):
    """A lock that threads can share: each hold has its own owner. It is not re-entrant."""

    @contextmanager
    def hold(
        self,
        wait: float | None = None,
        *,
        on_lost: Callable[[], object] | None = None,
        cancel: threading.Event | None = None,
        keep: bool = False,
    ) -> Iterator[Grant]:
        """Acquire the lock, renew it during the block, and release it. Leaving after a loss raises LockLost.

        wait: seconds until LockHeld is raised; None waits forever.
        on_lost: called without arguments in another thread when the lock is lost, before its lease can expire in the cluster.
        cancel: setting it ends the wait with concurrent.futures.CancelledError.
        keep: don't release the lock, but let its lease expire.
        """
        request = Request(self, wait)
        try:
            grant = _run(request.acquire(cancel))
            if on_lost:
                threading.Thread(target=_watch, args=(request.lease, on_lost), name="redfence", daemon=True).start()
            yield grant
        except BaseException as error:
            _run(request.finish(error, keep))
            raise
        _run(request.finish(None, keep))


class Locks(BaseLocks[Lock]):
    """Makes locks on a client of redis-py: Redis, Sentinel.master_for() or RedisCluster. It needs no closing."""

    def __init__(self, client: Redis | RedisCluster) -> None:
        if not isinstance(client, (Redis, RedisCluster)):
            raise TypeError(f"want redis.Redis, Sentinel.master_for() or RedisCluster, not {type(client)}; redfence.asyncio is for tasks")
        if isinstance(client, Redis) and client.connection:
            raise ValueError(SINGLE_CONNECTION)
        super().__init__(_Driver(client), Lock)


def _watch(lease: Lease, on_lost: Callable[[], object]) -> None:
    while left := lease.left():
        lease.ended.wait(left)
    if lease.reason != RELEASED:
        on_lost()


def _run(job: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never suspends."""
    try:
        job.send(None)
    except StopIteration as done:
        result: T = done.value
        return result
    raise AssertionError("the coroutine suspended")


class _Event(threading.Event):
    async def wait_for(self, seconds: float) -> bool:
        return self.wait(seconds)


class _Connection:
    def __init__(self, pool: Any) -> None:
        self._connection = pool.connection_class(**pool.connection_kwargs)

    async def send(self, command: Command) -> None:
        self._connection.connect()  # send_command alone would not ask Sentinel
        self._connection.send_command(*command)

    async def replied(self, seconds: float) -> bool:
        return bool(self._connection.can_read(seconds))

    async def read(self) -> Any:
        return self._connection.read_response()

    async def close(self) -> None:
        self._connection.disconnect()


class _Driver(Driver):
    def __init__(self, client: Any) -> None:
        super().__init__()
        self._client = client
        self._turns: dict[int, threading.Semaphore] = {}  # by process: a forked child lacks the threads that would release them

    def spawn(self, job: Coroutine[Any, Any, None]) -> None:
        threading.Thread(target=_run, args=(job,), name="redfence", daemon=True).start()

    def event(self) -> _Event:
        return _Event()

    async def call(self, *command: str | int) -> Any:
        return self._client.execute_command(*command)

    async def call_in_turn(self, *command: str | int) -> Any:
        with self._turns.setdefault(os.getpid(), threading.Semaphore(CALLS_MAX)):
            return await self.call(*command)

    def new_connection(self, name: str) -> _Connection:
        client = self._client
        if not isinstance(client, Redis):
            client = client.get_redis_connection(client.get_node_from_key(name))
        return _Connection(client.connection_pool)
