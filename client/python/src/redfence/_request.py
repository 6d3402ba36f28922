"""The commands of one acquisition, from the first to the release, as a job of the dispatcher."""

import logging
import math
import secrets
from collections import OrderedDict
from concurrent.futures import CancelledError
from typing import Any

from redis.exceptions import NoPermissionError

from ._clock import monotonic
from ._dispatcher import RETRY_PAUSE, Dispatcher, Job, Priority, Steps
from ._driver import Command, Driver, text
from ._errors import LockHeld, transient
from ._grant import EXPIRED, TAKEN, Lease
from ._identity import Identity
from ._locks import BaseLock
from ._private import is_connected, is_idle

# All times are in seconds.
POLL_FIRST, POLL_LAST = 0.05, 0.8  # the pause between two polls doubles
POLL_RATE = 500  # polls a second of all waiters that have no place in a queue
BLOCKING_CHECK = 5.0  # how often a blocking wait checks its node and its lock
WAIT_MAX = 365 * 86400.0  # a longer wait is repeated
LAST_RESORT = 0.25  # the part of the TTL that is left when a renewal that gets NOPERM tries a client that should have the same user
RELEASE_MIN = 3.0  # a release is retried for the TTL, and at least so long

log = logging.getLogger("redfence")


class Query:
    """Sends one command, by default to ask whether a lock is held. The caller sets stopped, and reads the other public fields."""

    def __init__(self, lock: BaseLock, driver: Driver, deadline: float, identity: Identity, command: Command = ()) -> None:
        self.lock, self.driver, self.deadline, self._identity = lock, driver, deadline, identity
        self.dispatcher, self.changed = Dispatcher.of(driver, identity), driver.signal()
        self.stopped = False
        self.result: Any = None  # or an exception
        self.failure: Exception | None = None  # the last error of the driver
        self._names = lock._encoded_names(driver)
        self._command = command or ("EXISTS", *self._names)
        self.job = self._run()

    def start(self, failover_delay: float) -> None:
        self.dispatcher.start(self.job, failover_delay, self._names[0])

    def _run(self) -> Job:
        while self.result is None and not self.stopped:
            try:
                self.result = any((yield from _send(Priority.OTHER, self._command)))
            except Exception as error:  # noqa: BLE001 - the caller raises it
                if transient(error):
                    self._failed(error)
                    yield _next(RETRY_PAUSE)
                elif not (yield from self._borrow(error)):
                    self.result = error
        self.changed.set()

    def _borrow(self, error: Exception) -> Steps[bool]:
        """After NOPERM, move to the application's client, which may have another user, and return True. After NOPERM there, move back."""
        if not isinstance(error, NoPermissionError):
            return False
        # Waiting for a busy client would delay an error that is most likely final.
        others = Dispatcher.of(self.driver, self._identity._replace(borrows=True)).has_jobs()
        usable = is_connected if self.driver.shared.other_user or others else is_idle
        borrows = not self._identity.borrows and usable(self.driver.source, self.driver.loop())
        if borrows != self._identity.borrows:
            yield self._move(borrows)
        return borrows

    def _move(self, borrows: bool) -> Dispatcher:
        """Return the dispatcher at which the job must continue."""
        self._identity = self._identity._replace(borrows=borrows)
        self.dispatcher = Dispatcher.of(self.driver, self._identity)
        return self.dispatcher

    def _failed(self, error: Exception) -> None:
        if self.failure is None and not vars(error).get("logged"):  # all waiters of a connection get the same error
            vars(error)["logged"] = True
            log.warning("lock %r: %s: %s", self.lock.name, type(error).__name__, error)
        self.failure = error


class Request(Query):
    """Has one owner for all its commands, which makes their retries idempotent. Its result is the tokens and the lease."""

    def __init__(self, lock: BaseLock, driver: Driver, deadline: float, identity: Identity) -> None:
        super().__init__(lock, driver, deadline, identity)
        self.keep = False  # the caller sets it before stopped
        self.may_hold = self.finished = False
        self.confirmed: bool | None = None  # whether the cluster still had the lock at the release
        self._orphaned = False  # an acquire got no reply, so a hung node may still run it
        self._offered = False  # its acquire is on its way behind another command
        self._taken: tuple[list[int], Lease] | None = None  # by that acquire
        self._owner, self._millis = secrets.token_hex(16), math.ceil(lock.ttl * 1000)
        self._acquire: Command = ("LOCK.ACQUIRE", self._names[0], self._owner, self._millis, *lock.options)
        if len(self._names) > 1:
            self._acquire = ("LOCK.ACQUIREALL", self._owner, self._millis, len(self._names), *self._names)

    def reject_stale(self) -> bool:
        """Acquire again and return True if the grant has become too old before its caller resumed, as in a blocked event loop."""
        lease = self.result[1]
        if self.result is self._taken and monotonic() > lease.sent + lease.ttl / 3:
            self.deadline = max(self.deadline, monotonic())  # after a handover there is always time for another attempt
        elif lease.left():
            return False
        lease.end(EXPIRED)
        self.result = None
        self.dispatcher.wake(self.job)
        return True

    def _run(self) -> Job:
        while self.result is None:
            try:
                self.result = granted = yield from self._obtain()
            except Exception as error:  # noqa: BLE001 - the caller raises it
                self.result, granted = error, None
            self.changed.set()
            self.dispatcher.fallback.leave(self.job)
            if granted:
                yield from self._renew(*granted)
            # After a loss the work may still run, and the cluster may still have the lock.
            while isinstance(self.result, tuple) and not self.stopped:
                yield math.inf
        if self.may_hold:
            yield from self._release()
        self.finished = True
        self.changed.set()

    def _obtain(self) -> Steps[tuple[list[int], Lease]]:
        priority, pause = Priority.OTHER, POLL_FIRST
        while True:
            try:
                may_hold = self.may_hold
                reply = yield from self._try(priority)
                # A busy event loop that misses one reservation may miss them all. So it then blocks, and the node takes the lock for it.
                may_block, priority = priority == Priority.RESERVED, Priority.OTHER
                if text(reply) == "WAITING":
                    if (yield from self._wait(may_hold)) == "READY":
                        priority = Priority.RESERVED
                    if self._taken and self._taken[1].left():
                        return self._taken
                elif reply:
                    if granted := self._granted(reply):
                        return granted
                elif monotonic() >= self.deadline:
                    raise LockHeld(f"lock {self.lock.name!r} is held")
                elif not (yield from self._block(may_block)) and not self.stopped:
                    yield min(monotonic() + max(pause, len(self.dispatcher.fallback.jobs) / POLL_RATE), self.deadline)
                    pause = min(pause * 2, POLL_LAST)
            except Exception as error:
                if (yield from self._borrow(error)):
                    continue
                if not transient(error):
                    raise
                self._failed(error)
                yield self.dispatcher.retry if self.dispatcher.retry > monotonic() else _next(RETRY_PAUSE)

    def _granted(self, reply: list[Any]) -> tuple[list[int], Lease] | None:
        """Return the tokens and the lease in the reply that has just arrived, unless the lease has ended."""
        if not (lease := Lease(self.lock.ttl, self.dispatcher.sent or 0)).left():
            return None
        return reply[0] if isinstance(reply[0], list) else [reply[0]], lease

    def _acquire_behind(self, commands: list[Command]) -> Steps[list[Any]]:
        """Return the replies to commands and to this waiter's acquire, which takes a reservation without waiting for the notice."""
        self._offered = True
        replies: list[Any] = yield Priority.RELEASE, [*commands, self._acquire]
        if isinstance(reply := replies[-1], Exception):
            self._orphaned |= self.dispatcher.sent is not None and transient(reply)
        elif reply:
            self._taken = self._granted(reply)
            self.dispatcher.wake(self.job)
        self._offered = self._taken is not None
        return replies

    def _try(self, priority: Priority) -> Steps[Any]:
        """Send the acquire. Return a grant, WAITING, or None if the lock is held and the request is not in its queue."""
        may_hold, millis = self._expose(), 0 if self.dispatcher.nodes.borrowed or priority == Priority.RESERVED else self._millis_left()
        (reply,) = yield priority, [(*self._acquire, "WAIT", millis, "ASYNC", self._owner) if millis else self._acquire]
        error = str(reply) if isinstance(reply, Exception) else ""
        if error.startswith("WAITFULL"):
            self.dispatcher.fallback.warn(error)
            reply = None
        if reply is None or self.dispatcher.sent is None:
            self.may_hold = may_hold
        if isinstance(reply, Exception):
            self._orphaned |= self.dispatcher.sent is not None and transient(reply)
            raise reply.with_traceback(None)
        if reply:
            self.failure = None
        return reply

    def _millis_left(self) -> int:
        return math.ceil(min(max(self.deadline - monotonic(), 0), WAIT_MAX) * 1000)

    def _expose(self) -> bool:
        """Set may_hold before a command that may acquire the lock, and return its former value."""
        may_hold, self.may_hold = self.may_hold, True
        if self.stopped:  # in this order the caller either sees may_hold, or prevents the command
            self.may_hold = may_hold
            raise CancelledError
        return may_hold

    def _wait(self, may_hold: bool) -> Steps[str | None]:
        """Sleep in the cluster's queue, and return the notice if there is one. may_hold is as before the wait."""
        self.dispatcher.fallback.leave(self.job)
        self.dispatcher.waits[self._owner] = self.job
        queue = self.dispatcher.queues.setdefault(self._names[0], OrderedDict())
        queue[self], self._taken, self._offered = None, None, False
        notice: str | Exception | None = None
        while self._owner in self.dispatcher.waits and not self.stopped and not self._taken and monotonic() < self.deadline:
            notice = yield self.deadline
        del queue[self]
        if not queue:
            del self.dispatcher.queues[self._names[0]]
        if self._taken and self._taken[1].left() and self.dispatcher.waits.pop(self._owner, None):
            self.dispatcher.wake(self._leave(), new=True)
        if self.dispatcher.waits.pop(self._owner, None):
            # In overload each reservation goes to a waiter at its deadline.
            leave: list[Command] = [("LOCK.LEAVE", self._owner)]
            replies = (yield Priority.RELEASE, leave) if self.stopped else (yield from self._acquire_behind(leave))
            if replies in ([1], [1, None]):
                self.may_hold = may_hold
        if isinstance(notice, Exception):
            raise notice.with_traceback(None)
        return notice

    def _leave(self) -> Job:
        """End the wait after a handover, which may have used the owner's earlier place on a dead node."""
        yield Priority.RELEASE, [("LOCK.LEAVE", self._owner)]

    def _block(self, may_block: bool) -> Steps[bool]:
        """Wait on a connection of the fallback, or return False. The next acquire returns the token, and a lease whose start is known."""
        fallback, wanted, patience = self.dispatcher.fallback, True, math.inf
        if not fallback.enter(self.job, may_block):
            return False
        self._expose()
        outcome = fallback.send(self.job, (*self._acquire, "WAIT", self._millis_left()), lambda: wanted)
        while not outcome:
            yield _next(RETRY_PAUSE if self.stopped else BLOCKING_CHECK)
            if not outcome and self.stopped:  # repeated, since it can overtake the wait
                (reply,) = yield Priority.RELEASE, [("LOCK.CANCEL", self._names[0], self._owner)]
                patience = min(patience, monotonic() + BLOCKING_CHECK)
                wanted = not isinstance(reply, Exception) and monotonic() < patience
            elif not outcome:
                wanted = (yield Priority.OTHER, [self._acquire]) == [None] and monotonic() < self.deadline
        if outcome[0] and not transient(outcome[0]):
            raise outcome[0]
        self._orphaned |= bool(outcome[0])
        if outcome[0] and wanted:
            self._failed(outcome[0])
        return not outcome[0]

    def _checks(self, tokens: list[int]) -> list[Command]:
        return [("LOCK.CHECK", name, token) for name, token in zip(self._names, tokens, strict=True)]

    def _renew(self, tokens: list[int], lease: Lease) -> Job:
        # LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        commands = [*(("LOCK.EXTEND", name, self._owner, self._millis) for name in self._names), *self._checks(tokens)]
        # A NOPERM may be brief, and a later BLPOP would block the client. So renewals begin there only if the grant needed its user.
        shared = self.driver.shared
        borrows = self._identity.borrows and bool(shared.other_user)
        while not self.stopped and lease.left():
            if monotonic() < (due := lease.sent + lease.ttl / 3):
                yield due if self._identity.borrows == borrows else self._move(borrows)
                continue
            try:
                if all((yield from _send(Priority.RENEW, *commands))):
                    self.failure = None
                    lease.renewed(self.dispatcher.sent or due)
                else:
                    lease.end(TAKEN)
            except Exception as error:  # noqa: BLE001 - retried while the lease lasts
                may_differ = shared.used if shared.other_user is None else shared.other_user
                if (may_differ or self._identity.borrows or lease.left() < lease.ttl * LAST_RESORT) and (yield from self._borrow(error)):
                    self.failure = error
                    continue
                self._failed(error)
                yield _next(min(RETRY_PAUSE, lease.ttl / 10))

    def _release(self) -> Job:
        commands: list[Command] = [("LOCK.RELEASE", name, self._owner) for name in self._names]
        if self.keep:
            commands = self._checks(self.result[0])
        until, pause = monotonic() + max(self.lock.ttl, RELEASE_MIN), POLL_FIRST
        while self.confirmed is None and monotonic() < until:
            try:
                final = ("FINAL",) if self._orphaned and not self.keep else ()  # has the cluster refuse the owner from now on
                self.confirmed = all((yield from self._hand_over([(*command, *final) for command in commands])))
            except Exception as error:  # noqa: BLE001 - the caller reports it
                self.failure = error
                if not transient(error) and not (isinstance(self.result, tuple) and (yield from self._borrow(error))):
                    return
                yield _next(pause := min(pause * 2, POLL_LAST))

    def _hand_over(self, releases: list[Command]) -> Steps[list[Any]]:
        """Send the releases, and the acquire of the client's next waiter. If another client is next, that waiter keeps its place."""
        queue = () if self.keep or "SHARED" in self.lock.options else self.dispatcher.queues.get(self._names[0], ())
        if waiter := next((other for other in queue if not other._offered and not other.stopped), None):
            return _checked((yield from waiter._acquire_behind(releases))[:-1])
        return (yield from _send(Priority.RELEASE, *releases))


def _send(priority: Priority, *commands: Command) -> Steps[list[Any]]:
    return _checked((yield priority, list(commands)))


def _checked(replies: list[Any]) -> list[Any]:
    for reply in replies:
        if isinstance(reply, Exception):
            raise reply.with_traceback(None)  # all jobs of a pipeline may raise it
    return replies


def _next(interval: float) -> float:
    """Return the next multiple of interval on the clock, so that the retries of many jobs share a pipeline."""
    return (monotonic() // interval + 1) * interval
