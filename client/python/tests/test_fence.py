"""The fence on SQLite. tests/fence has PostgreSQL."""

import asyncio
import sqlite3

import aiosqlite
import pytest

from redfence import OldToken
from redfence.fence import AsyncRow, Row

SCHEMA = """CREATE TABLE account (id int, balance int, token bigint, "the fence" bigint);
INSERT INTO account VALUES (1, 100, NULL, NULL), (2, 0, NULL, NULL)"""


@pytest.fixture
def db():
    db = sqlite3.connect(":memory:", isolation_level=None)
    db.executescript(SCHEMA)
    yield db
    db.close()


@pytest.mark.parametrize("column", ["token", '"the fence"'])
def test_a_read_shuts_out_the_previous_holder(db, column):
    old, new = (Row(db, "main.account", 1, token, token_column=column) for token in (7, 8))
    assert old.read("balance") == (100,) and new.read("id", "balance") == (1, 100)
    for access in (lambda: old.write(balance=110), lambda: old.read("balance"), Row(db, "account", 3, 9).read):
        with pytest.raises(OldToken):
            access()
    new.write(balance=110)
    new.write(balance=120)
    assert db.execute(f"SELECT balance, {column} FROM account").fetchall() == [(120, 8), (0, None)]
    assert not db.in_transaction


def test_a_write_cannot_lower_the_fence(db):
    Row(db, "account", 1, 8).write(token=1)
    with pytest.raises(OldToken):
        Row(db, "account", 1, 7).write(balance=0)


@pytest.mark.parametrize("token", [None, 0, -1, True, 9.5, "9"])
def test_only_a_token_passes(db, token):
    with pytest.raises(ValueError, match="not a fencing token"):
        Row(db, "account", 1, token).write(balance=0)


@pytest.mark.parametrize("column", ["balance = 0 --", "", '"a"b"', "a\n", "a, b"])
def test_a_name_is_not_sql(db, column):
    with pytest.raises(ValueError, match="not an SQL identifier"):
        Row(db, "account", 1, 7).write(**{column: 0})


def test_async():
    async def main():
        async with aiosqlite.connect(":memory:", isolation_level=None) as db:
            await db.executescript(SCHEMA)
            old, new = AsyncRow(db, "account", 1, 7), AsyncRow(db, "account", 1, 8)
            await old.write(balance=110)
            assert await new.read("balance") == (110,)
            with pytest.raises(OldToken):
                await old.write(balance=120)

    asyncio.run(main())


@pytest.mark.parametrize(("begin", "rollback"), [("BEGIN", "ROLLBACK"), ("SAVEPOINT s", "ROLLBACK TO s")])
@pytest.mark.parametrize("columns", [("balance",), ()])
def test_a_write_needs_the_fence_of_its_read(db: sqlite3.Connection, begin: str, rollback: str, columns: tuple[str, ...]) -> None:
    old, new = Row(db, "account", 1, 7), Row(db, "account", 1, 8)
    db.execute(begin)
    new.read(*columns)
    new.write(balance=105)
    db.execute(rollback)
    old.write(balance=110)
    for _ in range(2):
        with pytest.raises(OldToken):
            new.write(balance=105)
        new.read("id")  # raises the fence again, but the balance is still stale
    new.read(*columns)
    new.write(balance=115)
    assert new.read("balance") == (115,)
    assert {new} == {Row(db, "account", 1, 8)}
