"""The tests need a node at REDFENCE_ADDR. make clients starts one."""

import os
import re

import pytest
import redis


def pytest_runtest_setup(item):
    if redis.VERSION < (7,) and re.search(r"cluster_client|\[.*cluster", item.name.lower()):
        pytest.skip("Cluster mode needs redis-py 7.0")


@pytest.fixture
def address():
    host, port = os.environ["REDFENCE_ADDR"].split(":")
    return {"host": host, "port": int(port)}


@pytest.fixture
def name(request):
    return request.node.name


@pytest.fixture
def server(address):
    with redis.Redis(**address, protocol=3, decode_responses=True) as client:
        yield client


@pytest.fixture
def info(server, name):
    return lambda: server.execute_command("LOCK.INFO", name) or {}


@pytest.fixture
def login(address, server, name):
    """Creates a user with the test's name and further ACL rules, and returns the settings of a client."""

    def create(*rules):
        server.execute_command("ACL", "SETUSER", name, "on", ">secret", "~*", "+@all", *rules)
        return address | {"username": name, "password": "secret"}

    return create
