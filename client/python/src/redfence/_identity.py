"""The database and the user of locks: what the application has chosen for its client, and what a lock object keeps."""

import os
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NamedTuple
from weakref import ref

from ._driver import Driver, Shared, settings, source_of, text
from ._private import Call, current_call, is_connected, open_connections, socket_of


class Identity(NamedTuple):
    db: int
    user: str
    borrows: bool = False  # the user got NOPERM, so the commands go through the application's client

    @classmethod
    def configured(cls, source: Any) -> Identity:
        """Return that of the settings of a pool or a Cluster client."""
        return cls(int(settings(source).get("db") or 0), text(settings(source).get("username") or "default"))

    @classmethod
    def parse(cls, info: Any) -> Identity:
        """Parse a reply to CLIENT INFO. Raise it if it is an error."""
        if isinstance(info, Exception):
            raise info
        fields = dict(word.partition("=")[::2] for word in text(info).strip().split(" "))
        return cls(int(fields["db"]), fields["user"])

    @classmethod
    def chosen(cls, driver: Driver) -> Identity:
        """Return that of the client's last SELECT, and of its last AUTH while that connection is open."""
        configured, shared = cls.configured(driver.source), driver.shared
        return cls(shared.selected.get(configured.db, configured.db), shared.login() or configured.user)


def credentials(source: Any, user: str) -> dict[str, Any]:
    """Return the settings that log in like the user's last AUTH, unless the client's own are newer."""
    if not (known := Shared.of(source).passwords.get(user)):
        return {}
    outdated = user == Identity.configured(source).user and known[1] != settings(source).get("password")
    return {} if outdated else {"username": user if known[0] else None, "password": known[0]}


def watch(driver: Driver) -> None:
    """Add the response callbacks to the client, unless it has them."""
    client, shared = driver.client, driver.shared
    callbacks = getattr(client, "cluster_response_callbacks", None) or getattr(client, "response_callbacks", {})
    for command in "SELECT", "AUTH", "HELLO", "RESET":
        if not isinstance(previous := callbacks.get(command), _Callback):
            client.set_response_callback(command, _Callback(command, previous, ref(client), driver.loop))
    if shared.used is None:
        shared.used = is_connected(driver.source, driver.loop())
        for raw in open_connections(driver.source, driver.loop()):
            with suppress(TypeError):  # it was closed meanwhile
                shared.homes.setdefault(socket_of(raw, driver.loop()), None)


@dataclass
class _Callback:
    """Takes note of a command that has succeeded. It must not keep the client alive."""

    command: str
    previous: Callable[..., Any] | None
    client: Callable[[], Any]
    loop: Callable[[], object]

    def __call__(self, reply: Any, **options: Any) -> Any:
        call = None if text(reply) == "QUEUED" else current_call(self.command)
        if (client := self.client()) is not None:
            # A copy of a client shares its callbacks, but may have another pool.
            self._note(source_of(client, call and call.pool), call)
        return self.previous(reply, **options) if self.previous else reply

    def _note(self, source: Any, call: Call | None) -> None:
        shared, socket = Shared.of(source), socket_of(call and call.raw, self.loop())
        match self.command, call and call.args:
            case "SELECT", (db,) if str(text(db)).isdecimal():
                shared.select(source, int(db), socket)
            case "SELECT", _:
                shared.known, shared.moved = False, True
            case "RESET", _:
                shared.select(source, 0, socket)
                self._log_in(source, call, "default", None)
            case "AUTH", (password,):
                self._log_in(source, call, "default", password)
            case "AUTH", (user, password):
                self._log_in(source, call, text(user), password)
            case "HELLO", (_, option, user, password, *_) if str(text(option)).upper() == "AUTH":
                self._log_in(source, call, text(user), password)

    def _log_in(self, source: Any, call: Call | None, user: str, password: Any) -> None:
        if call and call.raw and not settings(source).get("credential_provider"):
            shared, loop, raw = Shared.of(source), self.loop, ref(call.raw)
            socket = socket_of(call.raw, loop())
            shared.passwords[user] = password, settings(source).get("password")
            shared.login = lambda: user if socket_of(raw(), loop()) is socket else None


_mutexes: dict[int, Any] = {}  # by process, since a fork may happen while one is locked


class Pin:
    """Keeps a lock object in one database while it is held or awaited."""

    def __init__(self) -> None:
        self._holds: dict[object, int] = {}  # each with its process
        self._db, self._pid = 0, os.getpid()

    def enter(self, hold: object, db: int, shared: Shared) -> int:
        """Add a hold, and return its database: that of the others, if there are any."""
        with _mutexes.setdefault(os.getpid(), threading.RLock()):
            if self._pid != os.getpid() and shared.selected_by == os.getpid():  # a child never learns when its parent's holds end
                self._pid, self._holds = os.getpid(), {own: pid for own, pid in self._holds.copy().items() if pid == os.getpid()}
            if not self._holds:
                self._db = db
            self._holds[hold] = os.getpid()
            return self._db

    def leave(self, hold: object) -> None:
        self._holds.pop(hold, None)
