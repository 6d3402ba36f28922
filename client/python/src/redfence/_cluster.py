"""Chooses one cluster among those of a client's addresses, by the rule of internal/onecluster. Two clusters would grant a lock twice."""

from collections import Counter
from contextlib import suppress
from typing import Any, NamedTuple

from redis import exceptions

from ._driver import POLL, Address, Connection, Driver, countdown, text

HELLO = ("HELLO",)
SURVEY_TIMEOUT = 2.0  # seconds after which an address counts as silent


class WrongCluster(exceptions.ConnectionError):
    """A node is not known to be of the client's cluster, and counts as failed."""


class Answer(NamedTuple):
    cluster: str = ""  # empty if the address is silent, or its node has no cluster yet
    alone: bool = False  # the node knows no other member

    @classmethod
    def parse(cls, hello: Any) -> Answer | None:
        """Parse a reply to HELLO. Return None if the server doesn't report clusters."""
        pairs = hello.items() if isinstance(hello, dict) else zip(hello[::2], hello[1::2], strict=False) if isinstance(hello, list) else ()
        fields = {text(key): text(value) for key, value in pairs}
        return cls(fields["redfence_cluster"], fields["redfence_members"] <= 1) if "redfence_cluster" in fields else None


def choose(answers: dict[Address, Answer], pending: int) -> str:
    """Return the cluster that most addresses report, or "" while the pending answers can change the result. Raise if there is none."""
    votes = Counter(answer.cluster for answer in answers.values() if answer.cluster)
    (first, most), (_, second), *_ = *votes.most_common(), ("", 0), ("", 0)
    alone = all(answer.alone for answer in answers.values() if answer.cluster == first)  # it may just lack its settings
    if most - second > pending and (not alone or most == len(answers) + pending):
        return first
    if pending:
        return ""
    found = ", ".join(f"{answer.cluster or 'none'} at {host}:{port}" for (host, port), answer in sorted(answers.items()))
    if len(votes) > 1:
        raise WrongCluster(f"the addresses lead to different clusters ({found}): list only the nodes of one, or make them one cluster")
    if votes:
        raise WrongCluster(f"a node is a cluster by itself, and other addresses don't confirm it ({found}): start or remove them")
    raise WrongCluster("no address has reported a cluster")


async def survey(driver: Driver, others: dict[Address, Connection], known: dict[Address, Answer]) -> str:
    """Open the other connections concurrently, and return the result of choose as soon as there is one."""
    answers, total, arrived, in_time = known.copy(), len(known) + len(others), driver.signal(), countdown(SURVEY_TIMEOUT)

    async def ask(address: Address, connection: Connection) -> None:
        try:
            with suppress(Exception):  # the address counts as silent
                await connection.open(lambda: address not in answers)
                answers[address] = Answer.parse(await connection.ask(HELLO, lambda: address not in answers)) or Answer()
        finally:
            answers.setdefault(address, Answer())
            await connection.close()

    def give_up() -> None:
        for address in others:
            answers.setdefault(address, Answer())

    try:
        for address, connection in others.items():
            driver.spawn(ask(address, connection), arrived.set)
        while not (cluster := choose(seen := answers.copy(), total - len(seen))):
            await arrived.wait_for(POLL)
            if len(answers) == len(seen) and not in_time():
                give_up()
        return cluster
    finally:
        give_up()
