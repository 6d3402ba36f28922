"""The kinds of lock and their options."""

import os
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any

from ._driver import Command, Driver
from ._errors import LockError
from ._grant import Grant
from ._identity import Pin, watch

DEFAULT_TTL = 30.0
MIN_TTL = 0.1
MAX_TTL = 10 * 365 * 86400.0  # the server's limit
MAX_NAMES = 1024  # the server's limit
MAX_BYTES = 8 << 20  # of names and note. The server closes the connection after a larger command, and other locks share that.


@dataclass(frozen=True)
class BaseLock:
    driver: Driver = field(repr=False)
    name: str
    ttl: float
    options: Command
    _more_names: tuple[str, ...] = field(default=(), repr=False)
    at_most: float | None = field(default=None, kw_only=True)
    _pin: Pin = field(default_factory=Pin, kw_only=True, repr=False, compare=False)
    # The holds of acquire() and of "with lock", each with its thread or task, and with the frame of its with statement.
    _open: dict[Any, tuple[object, object]] = field(default_factory=dict, init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        if not isinstance(self.ttl, int | float) or not MIN_TTL <= self.ttl <= MAX_TTL:
            raise ValueError(f"ttl must be a number of seconds between {MIN_TTL} and ten years, not {self.ttl!r}")
        if (most := self.at_most) is not None and (isinstance(most, bool) or not (isinstance(most, int | float) and most > 0)):
            raise ValueError(f"at_most must be None or a number of seconds above 0, not {most!r}")

    @property
    def names(self) -> tuple[str, ...]:
        return self.name, *self._more_names

    def _encoded_names(self, driver: Driver) -> list[bytes]:
        """Return the names as they are sent. Bad input fails here, and not in a pipeline with other locks' commands."""
        encoder = driver.source.get_encoder()
        words = [bytes(encoder.encode(word)) for word in (*self.names, *self.options)]
        if sum(map(len, words)) > MAX_BYTES:
            raise ValueError(f"the names and the note of a lock must have at most {MAX_BYTES >> 20} MiB")
        return words[: len(self.names)]

    def _pop_acquired(self, grant: Grant | None, caller: object) -> Any:
        """Return the hold of a grant of acquire(), by default the caller's last one."""
        for hold, (owner, frame) in reversed(self._open.copy().items()):
            if frame is None and (hold.grant is grant if grant else owner is caller) and self._open.pop(hold, None) is not None:
                return hold
        whose = "this grant is not from its acquire()" if grant else "this thread or task has not acquired this object"
        raise LockError(f"can't release lock {self.name!r}: {whose}, or it is already released")

    def _pop_entered(self, frame: object) -> Any:
        """Return the hold of a with statement. A generator may leave it in another thread, and an ExitStack in another frame."""
        blocks, caller = {hold: at for hold, at in self._open.copy().items() if at[1] is not None}, self.driver.caller()
        found = [hold for hold, at in blocks.items() if at[1] is frame] or [hold for hold, at in blocks.items() if at[0] is caller]
        if not found and len(blocks) != 1:
            raise LockError(f"can't tell which block of lock {self.name!r} ends in this thread or task: use hold()")
        del self._open[hold := (found or list(blocks))[-1]]
        return hold


@dataclass(frozen=True)
class RWLock[L: BaseLock]:
    """Any number of readers or one writer. Readers don't overtake a waiting writer."""

    read: L
    write: L


class BaseLocks[L: BaseLock]:
    def __init__(self, driver: Driver, kind: type[L]) -> None:
        if driver.db is not None and (isinstance(driver.db, bool) or not isinstance(driver.db, int) or driver.db < 0):
            raise ValueError(f"db must be None or the number of a database, not {driver.db!r}")
        self._driver, self._kind = driver, kind
        watch(driver)

    async def _close(self) -> None:
        for weak in self._driver.current().shared.dispatchers.valuerefs():
            if (dispatcher := weak()) and dispatcher.pid == os.getpid() and dispatcher.loop is self._driver.loop():
                await dispatcher.close()

    def mutex(self, name: str, *, ttl: float = DEFAULT_TTL, note: str = "", at_most: float | None = None) -> L:
        """Return an exclusive lock with a lease of ttl seconds. LOCK.INFO shows the holder's note.

        at_most: seconds after the grant at which renewal stops and the lock counts as lost, with HeldTooLong. None sets no limit.
        """
        return self._kind(self._driver, name, ttl, ("NOTE", note) if note else (), at_most=at_most)

    def multi(self, names: Iterable[str], *, ttl: float = DEFAULT_TTL, at_most: float | None = None) -> L:
        """Return an exclusive lock on several names. It takes all or none, without deadlocks, and is lost if one of them is."""
        if isinstance(names, str | bytes):
            raise TypeError("names must be a list of names, not a string")
        if not 1 <= len(unique := tuple(dict.fromkeys(names))) <= MAX_NAMES:
            raise ValueError(f"a lock must have between 1 and {MAX_NAMES} names, not {len(unique)}")
        return self._kind(self._driver, unique[0], ttl, (), unique[1:], at_most=at_most)

    def rwlock(self, name: str, *, ttl: float = DEFAULT_TTL, at_most: float | None = None) -> RWLock[L]:
        """Return a read-write lock. A mutex of the same name is its write lock."""
        write = self.mutex(name, ttl=ttl, at_most=at_most)
        return RWLock(replace(write, options=("SHARED",)), write)

    def semaphore(self, name: str, permits: int, *, ttl: float = DEFAULT_TTL, at_most: float | None = None) -> L:
        """Return a lock for up to permits holders. All clients must name the same number."""
        return self._kind(self._driver, name, ttl, ("PERMITS", permits), at_most=at_most)
