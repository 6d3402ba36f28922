"""What the package needs from threads or from asyncio, and what it remembers about a client of redis-py."""

import inspect
import itertools
import logging
import os
from abc import ABC, abstractmethod
from asyncio import AbstractEventLoop
from collections.abc import Callable, Coroutine, Iterator
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Protocol
from weakref import WeakKeyDictionary, WeakSet, WeakValueDictionary

from ._clock import monotonic

Command = tuple[bytes | str | int, ...]
Address = tuple[str, int]

OLD_CLUSTER = (
    "RedisCluster needs redis-py 7.0 or later: an older one forgets the listed nodes, so a stray one could grant a lock twice. "
    "Upgrade redis-py, or use a proxy or Sentinel mode"
)

# All times are in seconds.
POLL = 0.1  # how often a wait checks whether it was cancelled
TIMEOUT = 7.0  # for a connection or a reply, unless the client allows more. It outlasts a name server's timeout of 5 s.
CONNECT_TIMEOUT_MAX = 30.0  # bounds the dials that are open at a time
# The failover delay is the silence after which another connection is tried: a part of the TTL or of the caller's time, within bounds.
DELAY_PART, DELAY_MIN, DELAY_MAX = 0.1, 0.2, 1.0
SINGLE_CONNECTION = "single_connection_client is not supported: locks need their own connections, which would lack its SELECT or AUTH"


class Signal(Protocol):
    """Wakes one receiver, which then checks its condition."""

    def set(self) -> None: ...
    async def wait_for(self, seconds: float) -> None: ...


class Connection(Protocol):
    """Has the settings of the user's client. It never retries. A function waiting is called every POLL, and replaces the timeout."""

    named: bool  # whether these settings have a client_name

    async def open(self, waiting: Callable[[], bool] | None) -> None: ...
    async def close(self) -> None: ...
    async def send(self, commands: list[Command]) -> None: ...

    async def read(self, waiting: Callable[[], bool] | None) -> Any:
        """Return the next reply, or raise it. Don't call it after wait."""

    async def ask(self, command: Command, waiting: Callable[[], bool] | None = None) -> Any:
        await self.send([command])
        return await self.read(waiting)

    def replies(self) -> Iterator[Any]:
        """Yield the replies that have arrived, errors included. Raise the error of a broken connection."""

    async def wait(self, signal: Any, seconds: float) -> None:
        """Like signal.wait_for, but a new reply also ends it."""

    def pause(self) -> None:
        """Stop reading until the next wait."""


@dataclass
class Shared:
    """Belongs to all Locks on one pool or Cluster client. It must not keep that alive."""

    since: float = field(default_factory=monotonic)
    clusters: dict[object, str] = field(default_factory=dict)  # by endpoint. A choice never changes.
    members: list[Address] = field(default_factory=list)  # from the last CLUSTER SLOTS
    failures: dict[Address | None, float] = field(default_factory=dict)  # when each node last failed
    name_refused: bool = False  # the ACL forbids CLIENT SETNAME; each further attempt would be logged
    dispatchers: WeakValueDictionary[object, Any] = field(default_factory=WeakValueDictionary)
    inquiries: WeakValueDictionary[tuple[int, int], Any] = field(default_factory=WeakValueDictionary)  # by process and event loop
    known: bool = False  # the database needs no inquiry
    moved: bool = False  # a SELECT has chosen an unknown one
    selected: dict[int, int] = field(default_factory=dict)  # the last choice, by the configured database. A new setting overrides it.
    selected_by: int = 0  # its process
    homes: WeakKeyDictionary[Any, int | None] = field(default_factory=WeakKeyDictionary)  # by socket: its SELECT, or None if unknown
    login: Callable[[], str | None] = lambda: None  # returns the user of the last AUTH
    passwords: dict[str, tuple[Any, Any]] = field(default_factory=dict, repr=False)  # by user: of its AUTH, and of the settings then
    used: bool | None = None  # the client was connected before it had the callbacks
    other_user: bool | None = None  # whether it has logged in unseen, once its connection has shown that
    extras: WeakSet[Any] = field(default_factory=WeakSet)  # the connections that the pool has opened during a loan
    warnings: set[str] = field(default_factory=set)

    @staticmethod
    def of(source: Any) -> Shared:
        return _shared.get(source) or _shared.setdefault(source, Shared())

    def select(self, source: Any, db: int, socket: object = None) -> None:
        self.selected_by = os.getpid()
        with suppress(TypeError):  # there is no socket
            self.homes[socket] = db
        self.selected, self.moved, self.known = {int(settings(source).get("db") or 0): db}, False, True

    def warn(self, message: str, detail: object) -> None:
        """Log a message once."""
        if message not in self.warnings:
            self.warnings.add(message)
            logging.getLogger("redfence").warning(message, detail)


class Timeouts(NamedTuple):
    connect: float
    reply: float
    shortest: float  # of the client's own


_shared: WeakKeyDictionary[Any, Shared] = WeakKeyDictionary()


class Driver(ABC):
    """A client with the pool that it had at one moment. The coroutines of the driver for threads block, and never suspend."""

    def __init__(self, client: Any, cluster: bool, db: int | None) -> None:
        self._proxy, self.client, self.cluster, self.db = client, _unwrapped(client), cluster, db
        if cluster and not hasattr(self.client, "startup_nodes"):
            raise ValueError(OLD_CLUSTER)
        self.source = source_of(self.client)
        self.shared = Shared.of(self.source)

    def latest(self, client: Any = None) -> Driver:
        """Return a driver with the client's present pool. A framework's proxy has a target only in the thread of a request."""
        with suppress(RuntimeError, LookupError, AttributeError):
            return type(self)(self.client if client is None else client, self.cluster, self.db)
        return copy(self)

    def current(self) -> Driver:
        """Return the driver for one acquire. Call it on that of Locks, in the application's thread."""
        if (now := self.latest(self._proxy)).client is self.client:
            if now.shared is not self.shared and (cluster := self.shared.clusters.get(endpoint(now.source))):
                now.shared.clusters.setdefault(endpoint(now.source), cluster)
            self.source, self.shared = now.source, now.shared  # a replaced pool must not stay open
        return now

    @property
    def timeouts(self) -> Timeouts:
        reply = settings(self.source).get("socket_timeout")
        connect = settings(self.source).get("socket_connect_timeout") or reply or CONNECT_TIMEOUT_MAX
        return Timeouts(min(max(connect, TIMEOUT), CONNECT_TIMEOUT_MAX), max(reply or 0, TIMEOUT), min(connect, reply or connect))

    def failover_delay(self, seconds: float) -> float:
        """Return the failover delay of a command that is useless after so many seconds."""
        return max(min(seconds * DELAY_PART, self.timeouts.shortest, DELAY_MAX), DELAY_MIN)

    @staticmethod
    @abstractmethod
    def loop() -> AbstractEventLoop | None:
        """Return the running event loop, or None for threads."""

    @staticmethod
    @abstractmethod
    def caller() -> object:
        """Return the current thread or task."""

    @abstractmethod
    def spawn(self, job: Coroutine[Any, Any, None], then: Callable[[], None]) -> None:
        """Run job in the background, and call then however it ends."""

    @staticmethod
    @abstractmethod
    def signal() -> Signal: ...

    @staticmethod
    @abstractmethod
    async def resolve(host: str) -> list[str]:
        """Return the IP addresses of a host."""

    @abstractmethod
    def connection(self, source: Any, address: Address | None, changed: dict[str, Any]) -> Connection:
        """Return a closed connection with the settings of a pool or of the Cluster client, apart from the changed ones."""


def _unwrapped(proxy: Any) -> Any:
    """Return the client or pool behind a proxy, which passes on its bound methods."""
    return getattr(getattr(proxy, "get_encoder", None), "__self__", proxy)


def source_of(client: Any, pool: Any = None) -> Any:
    """Return a Cluster client itself. Otherwise return the pool, by default the client's."""
    return client if hasattr(client, "nodes_manager") else _unwrapped(pool or client.connection_pool)


def wrong_client(client: object, wanted: str) -> TypeError:
    if any(kind.__module__.startswith("valkey.") for kind in client.__class__.__mro__):
        return TypeError("valkey-py is not supported: give Locks a client of redis-py with the same settings")
    return TypeError(wanted)


def settings(source: Any) -> dict[str, Any]:
    found: dict[str, Any] = getattr(source, "nodes_manager", source).connection_kwargs
    return found


def endpoint(source: Any) -> tuple[object, ...]:
    """Return the settings that choose the nodes."""
    return id(getattr(source, "sentinel_manager", None)), *map(settings(source).get, ("host", "port", "path"))


def countdown(seconds: float, wanted: Callable[[], bool] = lambda: True) -> Callable[[], bool]:
    """Return a function waiting for a timeout. It counts its calls: with a clock, a blocked event loop would look like a hung node."""
    calls = itertools.count(1)
    return lambda: wanted() and next(calls) * POLL < seconds


async def resolved(value: Any) -> Any:
    """Return the result of a call of redis-py, for threads or for asyncio."""
    return await value if inspect.isawaitable(value) else value


def text(value: Any) -> Any:
    return value.decode(errors="replace") if isinstance(value, bytes) else value
