"""Two holders access the account of docs/fencing.md. tests/fence runs this with PostgreSQL, and reads the balance."""

import asyncio

import psycopg
import pytest

from redfence import OldToken
from redfence.fence import AsyncRow


async def main():
    async with await psycopg.AsyncConnection.connect(autocommit=True) as db:
        old, new = AsyncRow(db, "account", 1, 2**52), AsyncRow(db, "public.account", 1, 2**52 + 1)
        async with db.transaction(force_rollback=True):
            assert await new.read("balance") == (100,)
        await old.write(balance=110)
        for _ in range(2):
            with pytest.raises(OldToken):
                await new.write(balance=110)
            await new.read("id")  # raises the fence again, but the balance is still stale
        assert await new.read("balance") == (110,)
        await new.write(balance=120)
        with pytest.raises(OldToken):
            await old.write(balance=110)


asyncio.run(main())
