"""A client serves one cluster. TestStrayNode in tests/clients has several real ones."""

import socket

import pytest
import redis
from helpers import Faulty, connections, token_of, until

from redfence import Locks, Unavailable, _cluster, _hold
from redfence._cluster import Answer, choose

# The capitals name the second address as a member: A by its name, and B by its IP address.
ANSWERS = {
    "a": Answer("a"),
    "b": Answer("b"),
    "A": Answer("a", frozenset({"host:1"})),
    "B": Answer("b", frozenset({"ip:1"})),
    "-": Answer(),
}


@pytest.mark.parametrize(
    ("letters", "want"),
    [("a", "a"), ("aa-", "a"), ("baa", "a"), ("A-", "a"), ("B-", "b"), ("A--", "a"), ("A-b", "a")]
    + [("--", ""), ("a-", ""), ("a--", ""), ("ab-", ""), ("aabb", ""), ("Ab", ""), ("A-B", ""), ("A---", "")],
)
def test_the_rule_needs_most_addresses(letters: str, want: str) -> None:
    assert choose({("host", port): ANSWERS[one] for port, one in enumerate(letters)}, {("host", 1): ["ip"]}) == want


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr(_hold, "REPLY_TIMEOUT", 1)


def hello(*fields):
    return lambda command: command == "HELLO" and ("EVAL", "return {ARGV[1], ARGV[2], 'redfence_members', 3}", 0, *fields)


def test_a_silent_address_does_not_confirm_a_single_node(address, name, impatient, monkeypatch):
    monkeypatch.setattr(_cluster, "SURVEY_TIMEOUT", 0.2)
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(Unavailable, match="no cluster has most .*none at 127.0.0.1"):
        token_of(Locks(redis.Sentinel([tuple(address.values()), silent.getsockname()]).master_for("mymaster")).mutex(name), 0)


def test_a_node_without_a_cluster_is_not_used_and_a_server_that_names_none_is(address, name, impatient):
    (client := Faulty(**address)).fault = hello("redfence_cluster", "")
    with pytest.raises(Unavailable, match="no cluster yet"):
        token_of(lock := Locks(client).mutex(name), 0)
    client.fault = hello("server", "redis")
    assert token_of(lock, 30)


@pytest.mark.parametrize("quota", [1, 9])
def test_own_and_borrowed_connections_keep_the_cluster_of_a_replaced_pool(login, server, name, impatient, quota):
    (client := Faulty(**login())).fault = hello("redfence_cluster", "former")
    token_of((locks := Locks(client)).mutex(name))
    locks.close()
    client.connection_pool.disconnect()
    until(lambda: not connections(server, name))
    client.connection_pool = redis.ConnectionPool(**login(f"maxclients={quota}"))
    client.ping()
    with pytest.raises(Unavailable, match="not to former.*restart the program"):
        token_of(locks.mutex(name), 0)
