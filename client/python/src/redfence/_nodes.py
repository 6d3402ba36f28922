"""Finds a node that serves. redis-py's own failover waits for a hung node, by default for minutes or forever."""

import os
import re
import socket
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from redis.exceptions import NoPermissionError, ResponseError
from redis.sentinel import MasterNotFoundError

from ._borrowed import Borrowed
from ._clock import monotonic
from ._cluster import HELLO, Answer, WrongCluster, survey
from ._driver import POLL, Address, Command, Connection, Driver, countdown, endpoint, settings, text
from ._errors import LockError, refused, transient
from ._identity import Identity, credentials
from ._private import forced_host, is_connected

# All times are in seconds.
AVOID = 30.0  # for so long, a node that has failed is the last choice
DIAL_GAP_MAX = 2.0  # between two dials that get no reply
SLOTS = "CLUSTER", "SLOTS"


@dataclass(eq=False)
class Dial:
    """One attempt to get a connection. It runs in the background, and then has that or an error, unless it was cancelled."""

    began: float = field(default_factory=monotonic)
    ended: float | None = None
    wanted: bool = True
    address: Address | None = None  # the node that it waits for or has reached. None is the pool's own.
    connection: Connection | Borrowed | None = None
    error: Exception | None = None


class Nodes:
    """Has one connection for commands. Every node serves every command, so it stays on a node until that fails."""

    def __init__(self, driver: Driver, identity: Identity, wake: Callable[[], None]) -> None:
        self.connection: Connection | Borrowed | None = None
        self.borrowed = False  # whether it is the application's, which can't use ASYNC
        self.since = 0.0  # when it was opened
        self.full = False  # a quota has refused the last dial beside it
        self.rejection = ""  # why the check of the cluster has last refused a node, since a connection was adopted
        self.dials: list[Dial] = []
        self._driver, self._shared, self._identity, self._wake = driver, driver.shared, identity, wake
        self._sentinel = getattr(driver.source, "sentinel_manager", None)
        self._address: Address | None = None
        self._last_dial, self._slots_after = 0.0, POLL
        self._refused = False  # a full node lets an operator log in, and refuses only its commands

    @property
    def _source(self) -> Any:
        """The pool or the Cluster client. A new pool for the same nodes and user replaces it, since its password is newer."""
        first, now = self._driver.source, self._driver.latest().source
        return now if endpoint(now) == endpoint(first) and Identity.configured(now).user == self._identity.user else first

    def new_connection(self) -> Connection:
        """Return a closed connection to the current node."""
        return self._driver.connection(self._source, self._address, self._settings())

    def _settings(self) -> dict[str, Any]:
        return {"db": self._identity.db} | credentials(self._source, self._identity.user)

    async def open(self, connection: Connection, waiting: Callable[[], bool] | None = None) -> None:
        """Open a connection, check its cluster, and name it. With client_name, redis-py would fail if the name is refused."""
        await connection.open(waiting)
        host = re.sub("[^!-~]", "_", socket.gethostname()) or "unknown"
        naming: list[Command] = [] if connection.named or self._shared.name_refused else [("CLIENT", "SETNAME", f"{host}:{os.getpid()}")]
        await connection.send([HELLO, *naming])
        hello = await _read_or_denial(connection)
        if naming:
            self._shared.name_refused = isinstance(await _read_or_denial(connection), NoPermissionError)
        await self._check_cluster(hello, None, {})  # discovery has chosen, unless its server reports no cluster

    async def _check_cluster(self, hello: Any, address: Address | None, listed: dict[Address, Any]) -> bool:
        """Raise unless a reply to HELLO names the client's cluster, which is first chosen among listed. Report whether it names one."""
        if isinstance(hello, Exception) and transient(hello):
            raise hello
        if not (answer := Answer.parse(hello)):
            return False
        node, key = "{}:{}".format(*address) if address else "the node", endpoint(self._source)
        try:
            if not answer.cluster:
                raise WrongCluster(f"{node} has no cluster yet")
            own = self._shared.clusters.get(key) or self._shared.clusters.setdefault(key, await self._choose(answer, address, listed))
            if answer.cluster != own:
                advice = "if that was restored or replaced, restart the program"
                raise WrongCluster(f"{node} belongs to cluster {answer.cluster}, not to {own}: {advice}")
        except WrongCluster as error:
            self.rejection = str(error)
            raise
        return True

    async def _choose(self, answer: Answer, address: Address | None, listed: dict[Address, Any]) -> str:
        if len(listed) <= 1:
            return answer.cluster
        others = {seed: self._seed_connection(seed, source) for seed, source in listed.items() if seed != address}
        return await survey(self._driver, others, {seed: answer for seed in listed if seed == address})

    def search(self, delay: float, name: bytes) -> Dial | None:
        """Return a dial that has succeeded. Otherwise start one, unless the last has had less than delay, which doubles with each.

        Without a connection, raise the error of a dial. With one, the new connection must commit a write before the old one replies:
        a timeout alone would fail on a slow cluster, and cost the waiters their places at each election.
        """
        now, dials, grace = monotonic(), [dial for dial in self.dials if dial.wanted], delay / 2 if self.connection else 0
        for dial in dials:
            if dial.ended and dial.connection:  # the nodes don't learn of a new leader at the same instant
                return dial if now >= dial.ended + grace else None
        for dial in [dial for dial in dials if dial.ended and not dial.connection]:
            self.dials.remove(dial)
            dials.remove(dial)
            if dial.error and not self.connection:
                raise dial.error
            self.full = "max number of clients" in str(dial.error) and not isinstance(self.connection, Borrowed)
        if now >= self._last_dial + grace and (not dials or now >= dials[-1].began + min(delay * 2 ** (len(dials) - 1), DIAL_GAP_MAX)):
            self._start(("LOCK.CANCEL", name, "redfence-health-check") if self.connection or self._refused else None)
        return None

    def adopt(self, dial: Dial) -> None:
        self.dials.remove(dial)
        self.connection, self._address, self.since = dial.connection, dial.address, monotonic()
        self.borrowed, self.rejection = isinstance(dial.connection, Borrowed), ""

    async def stop_search(self, keep_wanted: bool = False) -> None:
        """Cancel the dials. Call it again when one of them has ended."""
        for dial in [dial for dial in self.dials if not (keep_wanted and dial.wanted)]:
            dial.wanted = False
            if dial.ended:
                self.dials.remove(dial)
                if dial.connection:
                    await dial.connection.close()

    async def disconnect(self, error: Exception | None = None) -> None:
        connection, address = self.connection, self._address
        self.connection, self._address, self.borrowed, self.full = None, None, False, False
        if connection:
            if error:
                self._refused |= refused(error)
                self._shared.failures[address] = monotonic()
            await connection.close()

    def _start(self, probe: Command | None) -> None:
        dial = Dial()

        async def run() -> None:
            try:
                dial.connection = await self._connect(dial, probe)
            except Exception as error:  # noqa: BLE001 - search raises it
                dial.error = error
                if dial.wanted and not self._identity.borrows:
                    self._shared.failures[dial.address] = monotonic()
                if (refused(error) or self._identity.borrows) and not self.connection:
                    dial.connection = self._borrow(error)

        def done() -> None:
            dial.ended = monotonic()
            self._wake()

        self._driver.spawn(run(), done)
        self.dials.append(dial)
        self._last_dial = dial.began

    def _borrow(self, why: Exception) -> Borrowed | None:
        now = self._driver.latest()
        driver = now if now.source is self._source else self._driver
        if not is_connected(driver.source, driver.loop()):
            return None
        self._shared.warn("lock commands use the client's connection, where a blocking command can cost a lock: %s", why)
        return Borrowed(driver, self._identity.db, why, lambda hello: self._check_cluster(hello, None, self._listed()))

    async def _connect(self, dial: Dial, probe: Command | None) -> Connection:
        if self._identity.borrows:
            raise NoPermissionError(f"NOPERM for the user {self._identity.user!r}")
        if self._sentinel or self._driver.cluster:
            nodes, dial.address = await self._discover(dial), None
            dial.address = min(nodes, key=self._rank)
        connection, waiting = self._driver.connection(self._source, dial.address, self._settings()), self._waiting(dial)
        try:
            await self.open(connection, waiting)
            await self._check_database(connection, waiting)
            if probe:
                await _ask_unless_denied(connection, probe, waiting)
        except BaseException:
            await connection.close()
            raise
        return connection

    async def _check_database(self, connection: Connection, waiting: Callable[[], bool]) -> None:
        chosen = self._driver.db is not None or self._shared.selected
        if chosen and settings(self._source).get("redis_connect_func"):
            info = await _ask_unless_denied(connection, ("CLIENT", "INFO"), waiting)
            if info and Identity.parse(info).db != self._identity.db:
                raise LockError(f"can't lock in database {self._identity.db}: the client's redis_connect_func selects another")

    def _waiting(self, dial: Dial) -> Callable[[], bool]:
        return countdown(self._driver.timeouts.connect, lambda: dial.wanted)

    def _rank(self, address: Address) -> tuple[int, float]:
        """Sort the nodes that owe a reply last, and those that have failed before them."""
        silent = [self._address, *(dial.address for dial in self.dials if not dial.ended)]
        failed = self._shared.failures.get(address, 0)
        return silent.count(address), failed if monotonic() < failed + AVOID else 0

    async def _discover(self, dial: Dial) -> list[Address]:
        """Return the nodes that one of them names, the leader first."""
        seeds = self._seeds()
        self._shared.failures = {node: at for node, at in self._shared.failures.copy().items() if monotonic() < at + AVOID}
        errors: list[Exception] = [MasterNotFoundError("the client knows no node")]
        logged_in = False  # at a node of the client's cluster
        for seed in sorted(seeds, key=self._rank):
            dial.address, waiting = seed, self._waiting(dial)
            connection = self._seed_connection(seed, seeds[seed])
            try:
                await connection.open(waiting)
                logged_in |= await self._check_cluster(await _ask_unless_denied(connection, HELLO, waiting), seed, self._listed())
                return await (self._ask_sentinel(connection, waiting) if self._sentinel else self._ask_cluster(connection, seed, waiting))
            except Exception as error:
                if not dial.wanted:
                    raise
                self._shared.failures[seed] = monotonic()
                errors.append(error)
            finally:
                await connection.close()
        if logged_in:  # then a node that refuses the login is of another cluster
            errors = [error for error in errors if transient(error) or not refused(error)]
        raise next((error for error in errors if refused(error) or not transient(error)), errors[-1])

    def _seed_connection(self, seed: Address, source: Any) -> Connection:
        return self._driver.connection(source, seed, {} if self._sentinel else self._settings())

    def _seeds(self) -> dict[Address, Any]:
        """Return the nodes to ask, each with the source of its settings."""
        if self._sentinel:
            return self._listed()
        nodes = [*self._source.nodes_manager.startup_nodes.values(), *self._source.get_nodes()]
        return dict.fromkeys([*self._shared.members, *((node.host, int(node.port)) for node in nodes), *self._listed()], self._source)

    def _listed(self) -> dict[Address, Any]:
        """Return the seeds that the application has listed."""
        if self._sentinel:
            pools = [sentinel.connection_pool for sentinel in self._sentinel.sentinels]
            return {(pool.connection_kwargs["host"], int(pool.connection_kwargs["port"])): pool for pool in pools}
        if not self._driver.cluster:
            return {}
        return {(node.host, int(node.port)): self._source for node in self._source.startup_nodes}

    async def _ask_sentinel(self, connection: Connection, waiting: Callable[[], bool]) -> list[Address]:
        def address(host: Any, port: Any) -> Address:
            return forced_host(self._sentinel) or text(host), int(port)

        nodes = [address(*await _ask(connection, ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self._source.service_name), waiting))]
        if self.connection or self._shared.failures or len(self.dials) > 1:  # otherwise the leader is chosen
            for reply in await _ask_unless_denied(connection, ("SENTINEL", "REPLICAS", self._source.service_name), waiting) or ():
                pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2], strict=True)
                if "down" not in (replica := {text(key): text(value) for key, value in pairs})["flags"]:
                    nodes.append(address(replica["ip"], replica["port"]))
        return nodes

    async def _ask_cluster(self, connection: Connection, seed: Address, waiting: Callable[[], bool]) -> list[Address]:
        return self.learn(await _ask(connection, SLOTS, waiting), seed)

    def lacks_members(self) -> bool:
        """Report whether to send SLOTS again, at growing intervals. A new leader names only itself, and redis-py forgets the others."""
        if due := self._driver.cluster and not self._shared.members and monotonic() - self.since > self._slots_after:
            self._slots_after = 2 * (monotonic() - self.since)
        return due

    def learn(self, shards: Any, seed: Address | None = None) -> list[Address]:
        """Return the nodes in a reply to SLOTS, by default of the current node."""
        remap: Any = self._source.nodes_manager.address_remap or tuple
        seed = seed or self._address or ("", 0)
        nodes = [remap((text(node[0]) or seed[0], int(node[1]))) for node in shards[0][2:]]
        if len(nodes) > 1:  # a node that is cut off may name only itself
            self._shared.members = nodes
        return nodes


async def _ask(connection: Connection, command: Command, waiting: Callable[[], bool]) -> Any:
    if not (reply := await connection.ask(command, waiting)):
        raise MasterNotFoundError(f"{' '.join(map(str, command))} names no master")
    return reply


async def _read_or_denial(connection: Connection) -> Any:
    try:
        return await connection.read(None)
    except ResponseError as error:
        if transient(error):
            raise
        return error


async def _ask_unless_denied(connection: Connection, command: Command, waiting: Callable[[], bool]) -> Any:
    try:
        return await connection.ask(command, waiting)
    except ResponseError as error:
        if transient(error):
            raise
