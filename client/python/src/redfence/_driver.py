"""What the package needs from threads or from asyncio, and what it remembers about a client of redis-py."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import dataclass, field
from time import monotonic
from typing import Any, Protocol
from weakref import WeakKeyDictionary, WeakValueDictionary

Command = tuple[bytes | str | int, ...]
Address = tuple[str, int]

NODE_TIMEOUT = 3.0  # seconds for a connection or a reply, after which another node is tried
SINGLE_CONNECTION = "single_connection_client is not supported: locks need their own connections, which would lack its SELECT or AUTH"


class Signal(Protocol):
    """Wakes one receiver, which then checks its condition."""

    def set(self) -> None: ...
    async def wait_for(self, seconds: float) -> None: ...


class Connection(Protocol):
    """Has the settings of the user's client, but is outside its pool. It never retries."""

    named: bool  # whether these settings have a client_name

    async def open(self) -> None: ...
    async def close(self) -> None: ...
    async def send(self, commands: list[Command]) -> None: ...

    async def ask(self, command: Command, waiting: Callable[[], bool] | None = None) -> Any:
        """Return the reply of a command, or raise it. While waiting() is true, there is no timeout. Don't call it after wait."""

    def replies(self) -> Iterator[Any]:
        """Yield the replies that have arrived, errors included. Raise the error of a broken connection."""

    async def wait(self, signal: Any, seconds: float) -> None:
        """Like signal.wait_for, but a new reply also ends it."""


@dataclass
class Shared:
    """Belongs to all Locks on one pool or Cluster client. It must not keep that alive."""

    since: float = field(default_factory=monotonic)
    members: list[Address] = field(default_factory=list)  # from the last CLUSTER SLOTS
    failures: dict[Address, float] = field(default_factory=dict)  # when each node last failed
    tls: dict[bool, tuple[float, Any]] = field(default_factory=dict)  # an expiry and an SSL context
    name_refused: bool = False  # the ACL forbids CLIENT SETNAME; each further attempt would be logged
    dispatchers: WeakValueDictionary[tuple[int, int], Any] = field(default_factory=WeakValueDictionary)  # by process and event loop


_shared: WeakKeyDictionary[Any, Shared] = WeakKeyDictionary()


class Driver(ABC):
    """The coroutines of the driver for threads block, and never suspend."""

    def __init__(self, client: Any, cluster: bool) -> None:
        self.client, self.pool = client, None if cluster else client.connection_pool
        self.shared = _shared.setdefault(client if cluster else self.pool, Shared())
        self.encode: Callable[[Any], bytes] = client.get_encoder().encode

    @abstractmethod
    def loop(self) -> object:
        """Return the running event loop, or None for threads."""

    @abstractmethod
    def caller(self) -> object:
        """Return the current thread or task."""

    @abstractmethod
    def spawn(self, job: Coroutine[Any, Any, None], then: Callable[[], None]) -> None:
        """Run job in the background, and call then however it ends."""

    @abstractmethod
    def signal(self) -> Signal: ...

    @abstractmethod
    def connection(self, pool: Any, address: Address | None) -> Connection:
        """Return a closed connection with the settings of a pool, or of the Cluster client if that is None."""
