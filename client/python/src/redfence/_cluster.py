"""Chooses one cluster among those of a client's addresses, by the rule of internal/onecluster. Two clusters would grant a lock twice."""

from collections import Counter
from contextlib import suppress
from typing import Any, NamedTuple

from redis import exceptions

from ._driver import POLL, Address, Connection, Driver, countdown, text

HELLO = ("HELLO",)
SURVEY_TIMEOUT = 5.5  # seconds after which a survey without a result fails. It outlasts a name server's timeout of 5 s.


class WrongCluster(exceptions.ConnectionError):
    """A node is not known to be of the client's cluster, and counts as failed."""


class Answer(NamedTuple):
    cluster: str = ""  # empty if the address is silent, or its node has no cluster yet
    members: frozenset[str] = frozenset()  # host:port of the other members, if the node has a leader

    @classmethod
    def parse(cls, hello: Any) -> Answer | None:
        """Parse a reply to HELLO. Return None if the server doesn't report clusters."""
        pairs = hello.items() if isinstance(hello, dict) else zip(hello[::2], hello[1::2], strict=False) if isinstance(hello, list) else ()
        fields = {text(key): text(value) for key, value in pairs}
        members = fields.get("redfence_addresses", "").replace("[", "").replace("]", "").split()
        return cls(fields["redfence_cluster"], frozenset(members)) if "redfence_cluster" in fields else None


def choose(answers: dict[Address, Answer], ips: dict[Address, list[str]]) -> str:
    """Return the cluster that more than half of the addresses lead to or are members of, or "". ips has those of the resolved names."""
    votes: Counter[str] = Counter()
    for (host, port), answer in answers.items():
        aliases = {f"{alias}:{port}" for alias in (host, *ips.get((host, port), ()))}
        clusters = {answer.cluster} if answer.cluster else {other.cluster for other in answers.values() if other.members & aliases}
        if len(clusters) == 1:
            votes.update(clusters)
    return next((cluster for cluster, count in votes.items() if 2 * count > len(answers)), "")


async def survey(driver: Driver, others: dict[Address, Connection], known: dict[Address, Answer]) -> str:
    """Open the other connections concurrently, and return the result of choose as soon as there is one. Raise if there is none."""
    answers = known | dict.fromkeys(others, Answer())
    ips: dict[Address, list[str]] = {}
    pending = set(others)
    arrived = driver.signal()
    in_time = countdown(SURVEY_TIMEOUT + 2 * len(others) * POLL)  # each address ends up to two waits early

    async def ask(address: Address, connection: Connection) -> None:
        try:
            with suppress(Exception):  # the address counts as silent
                await connection.open(lambda: address in pending)
                answers[address] = Answer.parse(await connection.ask(HELLO, lambda: address in pending)) or Answer()
        finally:
            pending.discard(address)
            await connection.close()

    async def resolve(address: Address) -> None:
        try:
            ips[address] = await driver.resolve(address[0])
        except OSError, UnicodeError:
            ips[address] = []

    if cluster := choose(answers, ips):
        return cluster
    try:
        for address, connection in others.items():
            driver.spawn(ask(address, connection), arrived.set)
            driver.spawn(resolve(address), arrived.set)
        complete = False
        while not complete:
            await arrived.wait_for(POLL)
            answered = not pending and len(ips) == len(others)
            complete = answered or not in_time()
            if cluster := choose(answers.copy(), ips):
                return cluster
    finally:
        pending.clear()
    found = ", ".join(f"{answer.cluster or 'none'} at {host}:{port}" for (host, port), answer in sorted(answers.items()))
    raise WrongCluster(f"no cluster has most of the addresses ({found}): start their nodes, or correct the list")
