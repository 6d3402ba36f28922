"""Fences for a row of an SQL table, in PostgreSQL (psycopg) and SQLite 3.35 or later (sqlite3, aiosqlite).

The row keeps its highest token in a bigint column, where NULL means none. A fence suits only an exclusive lock.
Each method executes one statement and doesn't commit. In autocommit mode a paused client blocks no other client.
"""

import re
from contextlib import closing
from dataclasses import KW_ONLY, dataclass
from typing import Any

from ._errors import OldToken

__all__ = ["AsyncRow", "Row"]

_PART = r'(?:[^\W\d]\w*|"[^"%\x00]+")'
_IDENTIFIER = re.compile(rf"{_PART}(?:\.{_PART})*")


@dataclass(frozen=True)
class _Row:
    db: Any
    table: str
    key: object
    token: int
    _: KW_ONLY
    key_column: str = "id"
    token_column: str = "token"

    def _update(self, values: dict[str, object], returning: tuple[str, ...]) -> tuple[str, list[object]]:
        if type(self.token) is not int or self.token < 1:
            raise ValueError(f"not a fencing token: {self.token!r}")
        for name in (self.table, self.key_column, self.token_column, *values, *returning):
            if not _IDENTIFIER.fullmatch(name):
                raise ValueError(f"not an SQL identifier: {name!r}")
        mark = "?" if any("sqlite" in kind.__module__ for kind in type(self.db).__mro__) else "%s"
        assignments = ", ".join(f"{column} = {mark}" for column in (*values, self.token_column))
        condition = f"{self.key_column} = {mark} AND COALESCE({self.token_column}, 0) <= {mark}"
        statement = f"UPDATE {self.table} SET {assignments} WHERE {condition} RETURNING {', '.join(returning) or 1}"
        return statement, [*values.values(), self.token, self.key, self.token]

    def _only(self, rows: list[Any]) -> Any:
        if not rows:
            raise OldToken(f"token {self.token} is old, or {self.table} has no row {self.key!r}")
        return rows[0]


class Row(_Row):
    """Fenced access to the row of table whose primary key is key. db is a DB-API connection."""

    def read(self, *columns: str) -> Any:
        """Raise the fence to the token, and return the columns as the driver's row. Raises OldToken."""
        return self._execute({}, columns)

    def write(self, /, **values: object) -> None:
        """Raise the fence and set the columns. Raises OldToken; after an error of the driver the outcome is unknown."""
        self._execute(values, ())

    def _execute(self, values: dict[str, object], returning: tuple[str, ...]) -> Any:
        with closing(self.db.cursor()) as cursor:
            cursor.execute(*self._update(values, returning))
            return self._only(cursor.fetchall())


class AsyncRow(_Row):
    """Like Row, for an asynchronous connection. After a cancelled write the outcome is unknown."""

    async def read(self, *columns: str) -> Any:
        return await self._execute({}, columns)

    async def write(self, /, **values: object) -> None:
        await self._execute(values, ())

    async def _execute(self, values: dict[str, object], returning: tuple[str, ...]) -> Any:
        async with self.db.cursor() as cursor:
            await cursor.execute(*self._update(values, returning))
            return self._only(await cursor.fetchall())
