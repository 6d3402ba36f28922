"""The kinds of lock and their options."""

from dataclasses import dataclass, field
from typing import Generic, TypeVar

from ._driver import Command, Driver

DEFAULT_TTL = 30.0
MIN_TTL = 0.1
MAX_TTL = 10 * 365 * 86400.0  # the server's limit


@dataclass(frozen=True)
class BaseLock:
    driver: Driver = field(repr=False)
    name: str
    ttl: float
    options: Command

    def __post_init__(self) -> None:
        if not isinstance(self.ttl, int | float) or not MIN_TTL <= self.ttl <= MAX_TTL:
            raise ValueError(f"ttl must be a number of seconds between {MIN_TTL} and ten years, not {self.ttl!r}")


L = TypeVar("L", bound=BaseLock)


@dataclass(frozen=True)
class RWLock(Generic[L]):
    """Any number of readers or one writer. Readers don't overtake a waiting writer."""

    read: L
    write: L


class BaseLocks(Generic[L]):
    def __init__(self, driver: Driver, kind: type[L]) -> None:
        self._driver, self._kind = driver, kind

    def mutex(self, name: str, *, ttl: float = DEFAULT_TTL, note: str = "") -> L:
        """Return an exclusive lock with a lease of ttl seconds. LOCK.INFO shows the holder's note."""
        return self._kind(self._driver, name, ttl, ("NOTE", note) if note else ())

    def rwlock(self, name: str, *, ttl: float = DEFAULT_TTL) -> RWLock[L]:
        """Return a read-write lock. A mutex of the same name is its write lock."""
        return RWLock(self._kind(self._driver, name, ttl, ("SHARED",)), self.mutex(name, ttl=ttl))

    def semaphore(self, name: str, permits: int, *, ttl: float = DEFAULT_TTL) -> L:
        """Return a lock for up to permits holders. All clients must name the same number."""
        return self._kind(self._driver, name, ttl, ("PERMITS", permits))
