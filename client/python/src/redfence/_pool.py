"""Takes a connection from the application's pool by its public methods, and leaves the connections open and in order."""

import asyncio
from typing import Any, Self

import redis

from ._driver import CONNECT_TIMEOUT_MAX, Command, Driver, resolved
from ._private import in_use, open_connections

IDLE_POLL = 0.001  # seconds between two checks for an idle connection


class Loan:
    """Unlike the client's own calls, it doesn't reconnect after a short socket_timeout, which would undo a SELECT or an AUTH."""

    raw: Any

    def __init__(self, driver: Driver) -> None:
        self._driver, self._timeout = driver, max(driver.timeouts.reply, CONNECT_TIMEOUT_MAX)
        self._known = {*open_connections(driver.source, driver.loop())} - {*driver.shared.extras} | in_use(driver.source)
        self._polls = 0

    async def __aenter__(self) -> Self:
        self.raw = await resolved(self._driver.source.get_connection(*["CLIENT"] * (redis.VERSION < (5, 3))))
        return self

    async def __aexit__(self, *error: object) -> None:
        await resolved(self._driver.source.release(self.raw))

    async def exchange(self, commands: list[Command]) -> list[Any]:
        """Return the replies, errors included."""
        try:
            await resolved(self.raw.send_packed_command(self.raw.pack_commands(commands), check_health=False))
            return [await self._read() for _ in commands]
        except BaseException:
            await resolved(self.raw.disconnect())  # a late reply would answer the application's next command
            raise

    async def _read(self) -> Any:
        try:
            if self._driver.loop():
                async with asyncio.timeout(self._timeout):
                    return await self.raw.read_response(timeout=2 * self._timeout)
            if self.raw.can_read(self._timeout):
                return self.raw.read_response()
        except redis.ResponseError as error:
            return error
        raise redis.TimeoutError("Timeout waiting for the node's reply")

    async def lasts(self) -> bool:
        """Pause and return True while it is too early to give the connection back.

        A command of the application has then opened another, which may be refused, or lack its SELECT and AUTH. If the pool got that one
        back last, it would use it for all later commands.
        """
        new = in_use(self._driver.source) - self._known - {self.raw}
        self._driver.shared.extras |= (new | {*open_connections(self._driver.source, self._driver.loop())}) - self._known - {self.raw}
        self._polls += 1
        if lasts := bool(new) and self._polls * IDLE_POLL < CONNECT_TIMEOUT_MAX:
            await self._driver.signal().wait_for(IDLE_POLL)
        return lasts
