"""Finds a node and sends commands to it. redis-py's own failover waits for a hung node, by default for minutes or forever."""

import os
import re
import socket
from time import monotonic
from typing import Any

from redis.exceptions import NoPermissionError, ResponseError
from redis.sentinel import MasterNotFoundError

from ._driver import Address, Command, Connection, Driver
from ._errors import transient


class Nodes:
    """Has one connection for commands. Every node serves every command, so it stays on a node until that fails."""

    def __init__(self, driver: Driver) -> None:
        self.connection: Connection | None = None
        self.blocking = False  # whether it has refused ASYNC
        self._driver, self._shared = driver, driver.shared
        self._sentinel = getattr(driver.pool, "sentinel_manager", None)
        self._address: Address | None = None  # None is the pool's own
        self._seed: Address | None = None  # the node that named it

    def new_connection(self) -> Connection:
        """Return a closed connection to the current node."""
        return self._driver.connection(self._driver.pool, self._address)

    async def open(self, connection: Connection) -> None:
        """Open a result of new_connection, and name it. With client_name, redis-py would fail if the name is refused."""
        await connection.open()
        if connection.named or self._shared.name_refused:
            return
        host = re.sub("[^!-~]", "_", socket.gethostname()) or "unknown"
        try:
            await connection.ask(("CLIENT", "SETNAME", f"{host}:{os.getpid()}"))
        except ResponseError as error:
            if transient(error):
                raise
            self._shared.name_refused = isinstance(error, NoPermissionError)

    async def connect(self) -> Connection:
        if not self.connection:
            if self._sentinel or self._driver.pool is None:
                self._seed, self._address = await self._discover()
            self.connection = self.new_connection()
            await self.open(self.connection)
        return self.connection

    async def disconnect(self, failed: bool) -> None:
        connection, self.connection, self.blocking = self.connection, None, False
        if connection:
            if failed and self._seed and self._address:
                self._shared.failures[self._seed] = monotonic()
                self._shared.failures[self._address] = monotonic()
            await connection.close()

    async def _discover(self) -> tuple[Address, Address]:
        """Return a node and the leader that it names. Nodes that have failed are asked last."""
        seeds = self._seeds()
        failures = self._shared.failures = {seed: self._shared.failures.get(seed, 0) for seed in seeds}
        failure: Exception = MasterNotFoundError("the client knows no node")
        for seed in sorted(seeds, key=failures.__getitem__):
            connection = self._driver.connection(seeds[seed], seed)
            try:
                await connection.open()
                return seed, await (self._ask_sentinel(connection) if self._sentinel else self._ask_cluster(connection, seed))
            except Exception as error:  # noqa: BLE001 - raised if no other node replies
                failures[seed], failure = monotonic(), error if transient(failure) else failure
            finally:
                await connection.close()
        raise failure

    def _seeds(self) -> dict[Address, Any]:
        """Return the nodes to ask, each with the pool that has its settings."""
        if self._sentinel:
            pools = [sentinel.connection_pool for sentinel in self._sentinel.sentinels]
            return {(pool.connection_kwargs["host"], int(pool.connection_kwargs["port"])): pool for pool in pools}
        nodes = [*self._driver.client.nodes_manager.startup_nodes.values(), *self._driver.client.get_nodes()]
        return dict.fromkeys([*self._shared.members, *((node.host, int(node.port)) for node in nodes)])

    async def _ask_sentinel(self, connection: Connection) -> Address:
        host, port = await _ask(connection, ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self._driver.client.connection_pool.service_name))
        return getattr(self._sentinel, "_force_master_ip", None) or text(host), int(port)

    async def _ask_cluster(self, connection: Connection, seed: Address) -> Address:
        remap: Any = self._driver.client.nodes_manager.address_remap or tuple
        shards = await _ask(connection, ("CLUSTER", "SLOTS"))
        self._shared.members = [remap((text(node[0]) or seed[0], int(node[1]))) for node in shards[0][2:]]
        return self._shared.members[0]


async def _ask(connection: Connection, command: Command) -> Any:
    if not (reply := await connection.ask(command)):
        raise MasterNotFoundError(f"{' '.join(map(str, command))} names no master")
    return reply


def text(value: Any) -> Any:
    return value.decode(errors="replace") if isinstance(value, bytes) else value
