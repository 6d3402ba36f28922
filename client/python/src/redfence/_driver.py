"""What the package needs from threads or from asyncio, and what it remembers about a client of redis-py."""

import inspect
import itertools
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import dataclass, field
from time import monotonic
from typing import Any, NamedTuple, Protocol
from weakref import WeakKeyDictionary, WeakValueDictionary, ref

Command = tuple[bytes | str | int, ...]
Address = tuple[str, int]

# All times are in seconds.
POLL = 0.1  # how often a wait checks whether it was cancelled
TIMEOUT = 7.0  # for a connection or a reply, unless the client allows more. It outlasts a name server's timeout of 5 s.
CONNECT_TIMEOUT_MAX = 30.0  # bounds the dials that are open at a time
# The failover delay is the silence after which another connection is tried: a part of the TTL or of the caller's time, within bounds.
DELAY_PART, DELAY_MIN, DELAY_MAX = 0.1, 0.2, 1.0
CLOSED_IDLE_MAX = 1.0  # for the connection after a client was closed, but not its pool. Other clients may share both.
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


@dataclass
class Shared:
    """Belongs to all Locks on one pool or Cluster client. It must not keep that alive."""

    since: float = field(default_factory=monotonic)
    members: list[Address] = field(default_factory=list)  # from the last CLUSTER SLOTS
    failures: dict[Address | None, float] = field(default_factory=dict)  # when each node last failed
    name_refused: bool = False  # the ACL forbids CLIENT SETNAME; each further attempt would be logged
    dispatchers: WeakValueDictionary[object, Any] = field(default_factory=WeakValueDictionary)
    inquiries: WeakValueDictionary[tuple[int, int], Any] = field(default_factory=WeakValueDictionary)  # by process and event loop


class Timeouts(NamedTuple):
    connect: float
    reply: float
    shortest: float  # of the client's own


_shared: WeakKeyDictionary[Any, Shared] = WeakKeyDictionary()


def shorten_idle_time(closed: Any, loop: object) -> list[Any]:
    """Tell the dispatchers of a client or pool that it was closed. Return the threads or tasks that end at once."""
    source = getattr(closed, "connection_pool", closed)
    found = [weak() for weak in _shared[source].dispatchers.valuerefs()] if source in _shared else []
    own = [dispatcher for dispatcher in found if dispatcher and dispatcher.pid == os.getpid() and dispatcher.loop is loop]
    return [runner for dispatcher in own if (runner := dispatcher.close_when_idle(0 if source is closed else CLOSED_IDLE_MAX))]


class Driver(ABC):
    """The coroutines of the driver for threads block, and never suspend."""

    def __init__(self, client: Any, cluster: bool) -> None:
        self.client, self.cluster = client, cluster
        self.encode: Callable[[Any], bytes] = lambda value: client.get_encoder().encode(value)
        _shared.setdefault(self.source, Shared())

    @property
    def source(self) -> Any:
        """The client's current pool, or the Cluster client."""
        return self.client if self.cluster else self.client.connection_pool

    @property
    def shared(self) -> Shared:
        return _shared.get(self.source) or _shared.setdefault(self.source, Shared())

    @property
    def timeouts(self) -> Timeouts:
        reply = settings(self.source).get("socket_timeout")
        connect = settings(self.source).get("socket_connect_timeout") or reply or CONNECT_TIMEOUT_MAX
        return Timeouts(min(max(connect, TIMEOUT), CONNECT_TIMEOUT_MAX), max(reply or 0, TIMEOUT), min(connect, reply or connect))

    def failover_delay(self, seconds: float) -> float:
        """Return the failover delay of a command that is useless after so many seconds."""
        return max(min(seconds * DELAY_PART, self.timeouts.shortest, DELAY_MAX), DELAY_MIN)

    @abstractmethod
    def watch_close(self) -> None:
        """Have the client and its current pool call shorten_idle_time. redis-py has no event for that."""

    @staticmethod
    @abstractmethod
    def loop() -> object:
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

    @abstractmethod
    def connection(self, source: Any, address: Address | None, changed: dict[str, Any]) -> Connection:
        """Return a closed connection with the settings of a pool or of the Cluster client, apart from the changed ones."""

    @staticmethod
    @abstractmethod
    def adapt(connection: Any, address: Address | None) -> Connection:
        """Wrap a connection of redis-py."""

    @staticmethod
    @abstractmethod
    def socket(connection: Any) -> object:
        """Return the socket of a connection of redis-py, or None if it is closed."""

    @staticmethod
    @abstractmethod
    def is_local(connection: Any) -> bool:
        """Report whether an open connection belongs to this process and event loop."""

    @staticmethod
    @abstractmethod
    def readable(connection: Any) -> bool:
        """Report whether the node may have closed an open connection, without reading from it."""

    @staticmethod
    @abstractmethod
    def native(function: Callable[..., Coroutine[Any, Any, Any]]) -> Callable[..., Any]:
        """Return the function in the form that the client's methods have."""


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


def wrap_method(target: Any, name: str, wrapper: Callable[..., Any]) -> None:
    """Route the calls of one object's method through wrapper(target, method, ...), once. It makes no reference cycle."""
    if (marker := f"_redfence_{name}") in vars(target) and name in vars(target):
        return
    own, weak, kind = vars(target).get(name), ref(target), type(target)

    def call(*args: Any, **kwargs: Any) -> Any:
        return None if (alive := weak()) is None else wrapper(alive, own or getattr(kind, name).__get__(alive), *args, **kwargs)

    async def call_async(*args: Any, **kwargs: Any) -> Any:
        return await resolved(call(*args, **kwargs))

    vars(target).update({marker: True, name: call_async if inspect.iscoroutinefunction(wrapper) else call})
    wrap_method(target, "__getstate__", _without_wrappers)


def _without_wrappers(target: Any, getstate: Callable[[], Any]) -> Any:
    """Return the state for copy and pickle. The wrappers of a copy would call the original."""
    if not isinstance(state := getstate(), dict):
        return state
    return {name: value for name, value in state.items() if not name.startswith("_redfence_") and f"_redfence_{name}" not in state}


async def resolved(value: Any) -> Any:
    """Return the result of a call of redis-py, for threads or for asyncio."""
    return await value if inspect.isawaitable(value) else value


def text(value: Any) -> Any:
    return value.decode(errors="replace") if isinstance(value, bytes) else value
