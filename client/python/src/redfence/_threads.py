"""Locks for threads."""

import functools
import inspect
import os
import selectors
import socket
import sys
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import suppress
from typing import Any, cast

from redis import Redis, ResponseError, exceptions
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.retry import Retry

from ._clock import CLOCK_CHECK
from ._driver import POLL, SINGLE_CONNECTION, Address, Command, Connection, Driver, wrong_client
from ._errors import LockError
from ._grant import FORKED, RELEASED, Grant, Lease
from ._hold import BaseHold, completed, locked, uncovered
from ._locks import BaseLock, BaseLocks
from ._private import socket_of


class Hold(BaseHold):
    """A context manager for one block, or a decorator for a function or a generator."""

    def __init__(
        self, lock: BaseLock, wait: float | None, keep: bool, on_lost: Callable[[], object] | None, cancel: threading.Event | None
    ) -> None:
        super().__init__(lock, wait, keep)
        self._on_lost, self._cancel = on_lost, cancel

    def __enter__(self) -> Grant:
        lease = _run(self._acquire(self._cancel))
        try:
            if self._on_lost:
                threading.Thread(target=_watch, args=(lease, self._on_lost), name="redfence", daemon=True).start()
        except BaseException as error:
            _run(self._finish(error))
            raise
        return self.grant

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        _run(self._finish(error))

    def __call__[F: Callable[..., Any]](self, function: F) -> F:
        if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
            raise uncovered(function, "it is async, and needs a lock of redfence.asyncio")
        hold = functools.partial(Hold, self._lock, self._wait, self._keep, self._on_lost, self._cancel)

        def call(*args: Any, **kwargs: Any) -> Any:
            with hold():
                return completed(function, function(*args, **kwargs))

        def generate(*args: Any, **kwargs: Any) -> Any:
            with hold():
                return (yield from function(*args, **kwargs))

        return cast(F, functools.wraps(function)(generate if inspect.isgeneratorfunction(function) else call))


class Lock(BaseLock):
    """A lock that threads can share: each hold has its own owner. It is not re-entrant. "with lock" is "with lock.hold()"."""

    def hold(
        self,
        wait: float | None = None,
        *,
        on_lost: Callable[[], object] | None = None,
        cancel: threading.Event | None = None,
        keep: bool = False,
    ) -> Hold:
        """Acquire the lock, renew it during the block, and release it. Leaving after a loss raises LockLost.

        wait: seconds until LockHeld is raised; None waits forever.
        on_lost: called without arguments in another thread when the lock is lost, before its lease can expire in the cluster.
        cancel: setting it ends the wait with concurrent.futures.CancelledError.
        keep: don't release the lock, but let its lease expire.
        """
        return Hold(self, wait, keep, on_lost, cancel)

    def acquire(
        self, *, wait: float | None = None, on_lost: Callable[[], object] | None = None, cancel: threading.Event | None = None
    ) -> Grant:
        """Acquire the lock, and renew it until release is called. The arguments and errors are those of hold."""
        return self._enter(self.hold(wait, on_lost=on_lost, cancel=cancel), None)

    def release(self, grant: Grant | None = None) -> None:
        """Release a grant of acquire, by default this thread's last one. Raise LockLost if it was lost."""
        self._pop_acquired(grant, self.driver.caller()).__exit__(None, None, None)

    def locked(self) -> bool:
        """Ask the cluster whether any client holds the lock, in any mode."""
        return _run(locked(self))

    def __enter__(self) -> Grant:
        return self._enter(self.hold(), sys._getframe(1))

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._pop_entered(sys._getframe(1)).__exit__(kind, error, traceback)

    def _enter(self, hold: Hold, frame: object) -> Grant:
        grant = hold.__enter__()
        self._open[hold] = self.driver.caller(), frame
        return grant


class Locks(BaseLocks[Lock]):
    """Makes locks on a client of redis-py: Redis, Sentinel.master_for() or RedisCluster. It needs no closing."""

    def __init__(self, client: Redis | RedisCluster, *, db: int | None = None) -> None:
        """db: the database of the locks. By default they follow the client."""
        if not isinstance(client, (Redis, RedisCluster)):
            wanted = f"want redis.Redis, Sentinel.master_for() or RedisCluster, not {type(client)}; redfence.asyncio is for tasks"
            raise wrong_client(client, wanted)
        if isinstance(client, Redis) and client.connection:
            raise ValueError(SINGLE_CONNECTION)
        super().__init__(_Driver(client, isinstance(client, RedisCluster), db), Lock)

    def close(self) -> None:
        """End the idle connection and its thread early. Held locks are still renewed, and a later acquire connects again."""
        _run(self._close())


def _watch(lease: Lease, on_lost: Callable[[], object]) -> None:
    while left := lease.left():
        lease.ended.wait(min(left, CLOCK_CHECK))
    if lease.reason not in (RELEASED, FORKED):  # a greenlet survives a fork
        on_lost()


def _run[T](job: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never suspends."""
    try:
        job.send(None)
    except StopIteration as done:
        result: T = done.value
        return result
    raise AssertionError("the coroutine suspended")


def _selector() -> Any:
    # select fails for descriptors above 1023, except on Windows, which has no poll.
    return getattr(selectors, "PollSelector", selectors.SelectSelector)()


class _Pipe:
    """Wakes a selector. It closes with its last reference, so that no thread writes to a descriptor that has been reused."""

    def __init__(self) -> None:
        self.reader, self.writer = ends = socket.socketpair()
        for end in ends:
            end.setblocking(False)

    def __del__(self) -> None:
        for end in vars(self).values():
            end.close()


class _Signal:
    """Unlike threading.Event, it can be set in a signal handler or a finalizer. SimpleQueue.get can miss a short timeout."""

    def __init__(self) -> None:
        self.unset = threading.Lock()
        self.unset.acquire()
        self.pipe: _Pipe | None = None  # set while the receiver also waits for a socket

    def set(self) -> None:
        with suppress(RuntimeError):  # it is already set
            self.unset.release()
            if pipe := self.pipe:
                pipe.writer.send(b"!")

    async def wait_for(self, seconds: float) -> None:
        self.unset.acquire(timeout=seconds)


class _Connection(Connection):
    def __init__(self, connection: Any, address: Address | None) -> None:
        self._connection, self._address = connection, address
        self.named = bool(connection.client_name)
        self._pipe: _Pipe | None = None

    async def open(self, waiting: Callable[[], bool] | None) -> None:
        if hasattr(self._connection, "connect_to"):  # connect would ask the Sentinels again
            self._connection.connect_to(self._address)
        else:
            self._connection.connect()

    async def send(self, commands: list[Command]) -> None:
        self._connection.send_packed_command(self._connection.pack_commands(commands), check_health=False)

    async def read(self, waiting: Callable[[], bool] | None) -> Any:
        while waiting and not self._connection.can_read(POLL):
            if not waiting():
                raise exceptions.TimeoutError("Timeout waiting for the node's reply")
        return self._connection.read_response()

    def replies(self) -> Iterator[Any]:
        while self._connection.can_read(0):
            try:
                yield self._connection.read_response()
            except ResponseError as error:
                yield error

    async def wait(self, signal: _Signal, seconds: float) -> None:
        if not (own := socket_of(self._connection, None)):
            raise LockError(f"can't find the socket of a {type(self._connection).__name__}: this version of redis-py is not supported")
        signal.pipe = self._pipe = self._pipe or _Pipe()
        with _selector() as selector:
            selector.register(own, selectors.EVENT_READ)
            woken = selector.register(self._pipe.reader, selectors.EVENT_READ)
            events = selector.select(seconds) if signal.unset.locked() else []
        signal.pipe = None
        if woken in dict(events) and os.getpid() == self._connection.pid:  # a greenlet survives a fork
            self._pipe.reader.recv(4096)
        await signal.wait_for(0)

    def pause(self) -> None:
        pass

    async def close(self) -> None:
        self._pipe = None
        self._connection.disconnect()


class _Driver(Driver):
    @staticmethod
    def loop() -> None:
        return None

    @staticmethod
    def caller() -> object:
        return threading.current_thread()

    def spawn(self, job: Coroutine[Any, Any, None], then: Callable[[], None]) -> None:
        def run() -> None:
            try:
                _run(job)
            finally:
                then()

        threading.Thread(target=run, name="redfence", daemon=True).start()

    @staticmethod
    def signal() -> _Signal:
        return _Signal()

    @staticmethod
    async def resolve(host: str) -> list[str]:
        return [str(info[4][0]) for info in socket.getaddrinfo(host, None)]

    def connection(self, source: Any, address: Address | None, changed: dict[str, Any]) -> _Connection:
        if self.cluster:
            source = source.get_redis_connection(cast(Any, ClusterNode)(*address or ())).connection_pool
        own = {"socket_timeout": self.timeouts.connect, "socket_connect_timeout": self.timeouts.connect, "retry": Retry(NoBackoff(), 0)}
        return _Connection(source.connection_class(**source.connection_kwargs | own | changed), address)
