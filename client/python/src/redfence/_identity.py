"""The database and the user of a connection. redis-py records neither select() nor auth()."""

import io
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import redis

from ._driver import Connection, settings, text

_CHANGE = re.compile(rb"\*\d\r\n\$\d\r\n(?i:select|auth|hello|reset)\r\n")


class Identity(NamedTuple):
    db: int
    user: str

    @classmethod
    def configured(cls, source: Any) -> "Identity":
        """Return that of the settings of a pool or a Cluster client."""
        return cls(int(settings(source).get("db") or 0), text(settings(source).get("username") or "default"))

    @classmethod
    async def of(cls, connection: Connection, waiting: Callable[[], bool]) -> "Identity | None":
        """Ask the node. Return None if the user may not ask."""
        try:
            info = text(await connection.ask(("CLIENT", "INFO"), waiting))
        except (redis.ResponseError, redis.AuthenticationError):
            return None
        fields = dict(word.partition("=")[::2] for word in info.strip().split(" "))
        return cls(int(fields["db"]), fields["user"])


@dataclass
class State:
    """What is known about one socket of the application."""

    socket: object
    db: int | None  # None if it has left that of its settings for one that the package can't follow
    user: str | None = None  # None is that of its settings
    verified: bool = True  # false if it was open before the package saw it, or after a change that the node may have refused
    awaited: bool = False  # an acquire has waited in vain for it to be idle
    passwords: dict[str, bytes] = field(default_factory=dict, repr=False)  # that it has sent for other users

    def __post_init__(self) -> None:
        self.former_db = self.db  # before the last SELECT

    def differs(self, raw: Any) -> bool:
        """Report whether it differs from the settings of its connection."""
        return bool(self.user) or self.db != int(raw.db or 0)

    def set_user(self, raw: Any, user: str) -> None:
        self.user = None if raw.credential_provider or user == text(raw.username or "default") else user

    def note(self, raw: Any, command: list[bytes]) -> None:
        """Apply a command that the connection raw has sent."""
        before = self.db, self.user
        match command[0].upper(), *command[1:]:
            case b"SELECT", db if db.isdigit():
                self.former_db, self.db = self.db, int(db)
            case (b"RESET",):
                self.db = 0
                self.set_user(raw, "default")
            case b"AUTH", password:
                self.note(raw, [b"AUTH", b"default", password])
            case b"AUTH", user, password:
                self.set_user(raw, text(user))
                if self.user:
                    self.passwords[text(user)] = password
            case b"HELLO", _, option, *rest if option.upper() == b"AUTH":
                self.note(raw, [option, *rest[:2]])
        if (self.db, self.user) != before:
            self.verified = self.awaited = False


def changes(packed: Any) -> list[list[bytes]]:
    """Return the commands in the argument of send_packed_command, or none unless one of them may change an identity."""
    chunks = packed if isinstance(packed, list | tuple) else [packed]
    if not any(isinstance(chunk, bytes) and _CHANGE.search(chunk) for chunk in chunks):
        return []
    stream, commands = io.BytesIO(b"".join(chunks)), []
    while (head := stream.readline()).startswith(b"*"):
        commands.append([stream.read(int(stream.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))])
    return commands
