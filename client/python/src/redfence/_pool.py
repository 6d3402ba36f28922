"""Watches the connections of the application's pool, and lends them. redis-py has neither a public list of them nor events."""

import inspect
import os
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager, suppress
from time import monotonic
from typing import Any, cast
from weakref import WeakKeyDictionary, ref

import redis

from ._driver import CONNECT_TIMEOUT_MAX, Connection, Driver, resolved, wrap_method
from ._errors import LockError
from ._identity import Identity, State, changes

IDLE_POLL = 0.001  # seconds between two checks for an idle connection


class Loans:
    """The loans of one process and event loop."""

    def __init__(self, kind: type[Driver]) -> None:
        self.owner = os.getpid(), id(kind.loop())
        self.wanted: dict[object, Callable[[], Any]] = {}  # each borrower's thread or task, with the function that finds its connection
        self.current: dict[str, Any] = {}  # the "borrower" and the "inquiry". setdefault is atomic, and needs no mutex.
        self.getting: set[object] = set()  # the application's open calls of get_connection


class Pool:
    """It must not keep the pool or its client alive. A connection of redis-py is called raw."""

    def __init__(self, kind: type[Driver], pool: Any) -> None:
        self.baseline: Identity | None = None  # of a new connection, if a certificate or a connect function may change that
        self._kind, self._loans = kind, Loans(kind)
        self._pool: Callable[[], Any] = ref(pool) if hasattr(pool, "get_connection") else lambda: pool
        self._lifo = not hasattr(pool, "_free")  # a ClusterNode of asyncio is its own pool, with no way to wrap its methods
        self._states: WeakKeyDictionary[Any, State] = WeakKeyDictionary()
        self._changed: WeakKeyDictionary[Any, None] = WeakKeyDictionary()  # the connections that may differ from their settings
        for raw in (opened := [raw for raw in self._all() if kind.socket(raw)]):
            self._states[raw] = State(kind.socket(raw), int(raw.db or 0), verified=False)
        if len(opened) == 1:
            self._changed[opened[0]] = None

    @classmethod
    def of(cls, driver: Driver, source: Any) -> "Pool":
        """Return the watcher of a pool, or of that for a Cluster client's primary."""
        pool = source
        if driver.cluster:
            node = next(iter(source.get_primaries()), None)
            pool = getattr(getattr(node, "redis_connection", None), "connection_pool", node)
        wraps = hasattr(pool, "get_connection")
        home = vars(pool if wraps else source)
        known: Pool | None = home.get("_redfence_watcher")
        if not known or known._pool() is not pool:
            if known:
                home.pop("_redfence_watcher", None)
            known = cast(Pool, home.setdefault("_redfence_watcher", cls(type(driver), pool)))
            for raw in known._all():
                known._watch(raw)
        if wraps:
            wrap_method(pool, "get_connection", driver.native(known._get))
        return known

    @property
    def loans(self) -> Loans:
        if self._loans.owner != (os.getpid(), id(self._kind.loop())):
            self._loans = Loans(self._kind)
        return self._loans

    @property
    def _idle(self) -> Any:
        queue = getattr(getattr(self._pool(), "pool", None), "queue", None)  # of a BlockingConnectionPool for threads
        return getattr(self._pool(), "_available_connections" if self._lifo else "_free", []) if queue is None else queue

    def _all(self) -> list[Any]:
        groups = self._idle, getattr(self._pool(), "_in_use_connections", None), getattr(self._pool(), "_connections", None)
        return [*dict.fromkeys(raw for group in groups if isinstance(group, Iterable) for raw in [*group] if raw)]

    def _next(self) -> Any:
        """Return the connection that the application's next command gets, or None for a new one."""
        with suppress(IndexError):
            return self._idle[-1 if self._lifo else 0]

    async def _get(self, pool: Any, get: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        """Wait for a loan. Otherwise the application would open another connection, without its SELECT or AUTH, or beyond its limit."""
        loans, call, began = self.loans, object(), monotonic()
        try:
            loans.getting.add(call)
            while loans.wanted and self._kind.caller() not in loans.wanted:
                lent = "borrower" in loans.current or any(find() for find in [*loans.wanted.values()])
                if not lent or monotonic() > began + (pool.connection_kwargs.get("socket_timeout") or CONNECT_TIMEOUT_MAX):
                    break
                loans.getting.discard(call)
                await self._kind.signal().wait_for(IDLE_POLL)
                loans.getting.add(call)
            self._watch(raw := await resolved(get(*args, **kwargs)))
            return raw
        finally:
            loans.getting.discard(call)

    def _watch(self, raw: Any) -> None:
        wrap_method(raw, "send_packed_command", self._send)

    def _send(self, raw: Any, send: Callable[..., Any], command: Any, *args: Any, **kwargs: Any) -> Any:
        commands, sending = changes(command), send(command, *args, **kwargs)

        def note() -> None:  # after the call, which may reconnect
            if state := self.state(raw):
                for one in commands:
                    state.note(raw, one)
                self.update(raw, state)

        async def note_later() -> None:
            await sending
            note()

        return sending if not commands else note_later() if inspect.isawaitable(sending) else note()

    def state(self, raw: Any) -> State | None:
        """Return the state of a connection, or None unless it is open in this process and event loop."""
        if not raw or not (socket := self._kind.socket(raw)) or not self._kind.is_local(raw):
            return None
        if not (state := self._states.get(raw)) or state.socket is not socket:
            state = self._states[raw] = State(socket, int(raw.db or 0), verified=self._lifo or state is not None)
            self._watch(raw)
        return state

    def update(self, raw: Any, state: State) -> None:
        """Take note of a change to a state."""
        if self.baseline and state.user == self.baseline.user:
            state.user = None
        if self.baseline and (db := int(raw.db or 0)) not in (state.db, self.baseline.db):
            state.db = db if state.db == self.baseline.db else None
        if state.differs(raw):
            self._changed[raw] = None
        else:
            self._changed.pop(raw, None)

    def states(self, changed_only: bool = False) -> dict[Any, State]:
        every = [weak() for weak in self._changed.keyrefs()] if changed_only else self._all()
        return {raw: state for raw in every if (state := self.state(raw))}

    def unverified(self) -> Any:
        """Return a connection that the node should be asked about before an acquire, or None."""
        if (state := self.state(raw := self._next())) and (not state.verified or raw in self._changed and self._kind.readable(raw)):
            return raw  # an idle one is readable when the node has closed it
        return next((raw for raw, state in self.states(True).items() if not state.verified and not state.awaited), None)

    def identity(self, configured: Identity) -> Identity:
        """Return the identity of the application's commands. Raise LockError if it is ambiguous or unknown."""
        changed = [state for raw, state in self.states(True).items() if state.differs(raw)]
        if raw := self._next():
            current = self.state(raw) or State(None, int(getattr(raw, "db", configured.db) or 0))
        else:  # a connection that was never seen idle after its change may be set apart, as by client()
            only = getattr(self._pool(), "max_connections", 0) == 1
            current = next((state for state in changed if state.verified or only), State(None, configured.db))
        if current.db is None:
            raise LockError("can't follow the client's SELECT or AUTH: its user lacks CLIENT INFO, or redis_connect_func overrides it")
        if others := {state.db for state in changed} - {current.db}:
            raise LockError(f"the client's connections are in the databases {current.db} and {others.pop()}: use db= instead of select()")
        return Identity(current.db, current.user or configured.user)

    def of_user(self, user: str, configured: Identity) -> dict[Any, State]:
        return {raw: state for raw, state in self.states().items() if (state.user or configured.user) == user}

    @asynccontextmanager
    async def borrow(self, candidates: list[Any], wanted: Callable[[], bool]) -> AsyncIterator[tuple[Any, Connection]]:
        """Take one of the connections out of the pool, when it is idle. An error closes it, since a reply may follow."""
        pool, loans, caller = self._pool(), self.loans, self._kind.caller()
        find = loans.wanted[caller] = lambda: next((raw for raw in reversed(candidates) if raw in self._idle), None)
        try:
            while not (find() and loans.current.setdefault("borrower", caller) is caller and not loans.getting and (raw := find())):
                if loans.current.get("borrower") is caller:
                    del loans.current["borrower"]
                if not wanted():
                    raise redis.ConnectionError("the client has no idle connection")
                await self._kind.signal().wait_for(IDLE_POLL)
            raw = await self._take(pool, raw)
            connection = self._kind.adapt(raw, None)
            try:
                yield raw, connection
            except BaseException:
                await connection.close()
                raise
            finally:
                await resolved(pool.release(raw) if hasattr(pool, "release") else self._idle.append(raw))
        finally:
            del loans.wanted[caller]
            if loans.current.get("borrower") is caller:
                del loans.current["borrower"]

    async def _take(self, pool: Any, raw: Any) -> Any:
        if self._next() is not raw:
            self._idle.remove(raw)
            self._idle.insert(len(self._idle) if self._lifo else 0, raw)
        return await resolved(pool.get_connection(*["CLIENT"] * (redis.VERSION < (5, 3)))) if self._lifo else pool.acquire_connection()
