"""Fences for a row of an SQL table, in PostgreSQL (psycopg) and SQLite 3.35 or later (sqlite3, aiosqlite).

The row keeps its highest token in a bigint column, where NULL means none. A fence suits only an exclusive lock.
No method commits. In autocommit mode a paused client blocks no other client.

A rollback undoes the fence of a read. Writes then raise OldToken until the object has repeated all its reads. Use one
object at a time for a row: it can't tell its own fence from one that another statement has raised to the same token.
"""

import re
from contextlib import closing, suppress
from dataclasses import KW_ONLY, dataclass, field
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
    # The columns that were read, and whether the fence of each read may still stand.
    _reads: dict[str, bool] = field(default_factory=dict, init=False, repr=False, compare=False)

    def _update(self, values: dict[str, object], returning: tuple[str, ...]) -> tuple[str, list[object]]:
        if type(self.token) is not int or self.token < 1:
            raise ValueError(f"not a fencing token: {self.token!r}")
        for name in (self.table, self.key_column, self.token_column, *values, *returning):
            if not _IDENTIFIER.fullmatch(name):
                raise ValueError(f"not an SQL identifier: {name!r}")
        mark = "?" if any("sqlite" in kind.__module__ for kind in type(self.db).__mro__) else "%s"
        assignments = ", ".join(f"{column} = {mark}" for column in (*values, self.token_column))
        comparison = "=" if self._raised() else "<="
        condition = f"{self.key_column} = {mark} AND COALESCE({self.token_column}, 0) {comparison} {mark}"
        statement = f"UPDATE {self.table} SET {assignments} WHERE {condition} RETURNING {', '.join(returning) or 1}"
        return statement, [*values.values(), self.token, self.key, self.token]

    def _only(self, rows: list[Any]) -> Any:
        if not rows:
            self._reads.update(dict.fromkeys(self._reads, False))
            raise OldToken(f"token {self.token} is old, its read was rolled back, or {self.table} has no row {self.key!r}")
        return rows[0]

    def _raised(self) -> bool:
        return any(self._reads.values())

    def _record(self, columns: tuple[str, ...], row: Any) -> Any:
        self._reads.update(dict.fromkeys(columns or ("",), True))
        return row

    def _check_reads(self) -> None:
        if not all(self._reads.values()):
            raise OldToken(f"token {self.token} is old, or a read of {self.table} was rolled back and not repeated")


class Row(_Row):
    """Fenced access to the row of table whose primary key is key. db is a DB-API connection."""

    def read(self, *columns: str) -> Any:
        """Raise the fence to the token, and return the columns as the driver's row. Raises OldToken."""
        if self._raised():
            with suppress(OldToken):  # the earlier reads are stale now, but the token may be valid
                return self._record(columns, self._execute({}, columns))
        return self._record(columns, self._execute({}, columns))

    def write(self, /, **values: object) -> None:
        """Set the columns. After a read this requires that read's fence; otherwise it raises the fence.

        Raises OldToken. After an error of the driver the outcome is unknown.
        """
        self._check_reads()
        self._execute(values, ())

    def _execute(self, values: dict[str, object], returning: tuple[str, ...]) -> Any:
        with closing(self.db.cursor()) as cursor:
            cursor.execute(*self._update(values, returning))
            return self._only(cursor.fetchall())


class AsyncRow(_Row):
    """Like Row, for an asynchronous connection. After a cancelled write the outcome is unknown."""

    async def read(self, *columns: str) -> Any:
        if self._raised():
            with suppress(OldToken):
                return self._record(columns, await self._execute({}, columns))
        return self._record(columns, await self._execute({}, columns))

    async def write(self, /, **values: object) -> None:
        self._check_reads()
        await self._execute(values, ())

    async def _execute(self, values: dict[str, object], returning: tuple[str, ...]) -> Any:
        async with self.db.cursor() as cursor:
            await cursor.execute(*self._update(values, returning))
            return self._only(await cursor.fetchall())
