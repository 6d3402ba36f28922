"""Locks follow the application's client: its database, its user, its timeouts and its end."""

import asyncio
import copy
import socket
import threading
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
import redis
import redis.asyncio
from helpers import connections, token_of, until

import redfence.asyncio
from redfence import LockError, LockHeld, Locks, _dispatcher

MOVES = {
    "select": lambda client: client.select(2),
    "one string": lambda client: client.execute_command("select 2"),
    "pipeline": lambda client: client.pipeline(transaction=False).ping().select(2).execute(),
    "another client of the pool": lambda client: redis.Redis(connection_pool=client.connection_pool).select(2),
    "new pool": lambda client: setattr(client, "connection_pool", redis.ConnectionPool(**client.get_connection_kwargs() | {"db": 2})),
}


@pytest.fixture
def held_in_2(address, name):
    redis.Redis(**address, db=2).set(name, "rival")


@pytest.mark.parametrize("pool", [redis.ConnectionPool, redis.BlockingConnectionPool])
@pytest.mark.parametrize("move", MOVES)
def test_locks_follow_the_database_and_a_grant_stays(address, server, name, held_in_2, move, pool):
    client = redis.Redis(connection_pool=pool(**address))
    client.ping()
    with (lock := Locks(client).mutex(name)):
        MOVES[move](client)
        server.client_kill_filter(addr=server.execute_command("LOCK.INFO", name)["client-addr"])
    with ThreadPoolExecutor(8) as threads:
        assert all(isinstance(future.exception(), LockHeld) for future in [threads.submit(token_of, lock, 0) for _ in range(8)])
    assert client.get(name) == b"rival" and not server.exists(name)


def test_a_connection_is_asked_once_and_a_reconnect_undoes_select(login, server, name, held_in_2):
    client = redis.Redis(**login())
    client.select(2)
    lock = Locks(client).mutex(name)
    assert lock.locked()
    own = str(client.client_id())
    assert lock.locked() and [c["cmd"] for c in server.client_list() if c["id"] == own] == ["client|id"]
    server.client_kill_filter(_id=own)
    until(lambda: not lock.locked())
    assert not client.exists(name)


def test_connections_in_two_databases_are_an_error(address, name):
    client = redis.Redis(**address)
    client.select(2)
    token_of(lock := Locks(client).mutex(name))
    with client.client():
        client.ping()
        with pytest.raises(LockError, match="databases 0 and 2"):
            token_of(lock)


def test_without_client_info_only_an_earlier_select_is_an_error(login, name, held_in_2):
    early, late = (redis.Redis(**login("-client|info")) for _ in range(2))
    early.select(2)
    with pytest.raises(LockError, match="CLIENT INFO"):
        token_of(Locks(early).mutex(name))
    late.ping()
    lock = Locks(late).mutex(name)
    late.echo("*2\r\n$6\r\nSELECT\r\n$1\r\n2\r\n")
    assert not lock.locked()
    late.select(2)
    with pytest.raises(redis.ResponseError):
        late.select(99_999)
    assert lock.locked()


def test_a_busy_connection_and_a_refused_select_mislead_no_lock(address, name, held_in_2):
    lock = Locks(client := redis.Redis(**address, max_connections=1)).mutex(name)
    client.select(2)
    with client.client():
        assert lock.locked()
    with pytest.raises(redis.ResponseError):
        client.select(99_999)
    assert lock.locked()


def test_after_a_later_auth_a_busy_pool_delays_no_lock(address, login, name, info):
    lock = Locks(client := redis.Redis(**address, max_connections=1)).mutex(name)
    client.auth("secret", login()["username"])
    with client.client(), lock.hold(0):
        assert info()["user"] == name


def test_the_commands_of_the_application_wait_for_a_borrowed_connection(address, login, name):
    async def in_task():
        async with redis.asyncio.Redis(**address) as client:
            await client.auth("secret", name)
            task = asyncio.create_task(redfence.asyncio.Locks(client).mutex(name).locked())
            while not task.done():
                assert (await client.client_info())["user"] == name
            return task.result()

    (client := redis.Redis(**address)).auth("secret", login()["username"])
    lock = Locks(client).mutex(name)
    with ThreadPoolExecutor(1) as threads:
        future = threads.submit(lambda: [token_of(lock, 0) for _ in range(20)])
        while not future.done():
            assert client.client_info()["user"] == name
    assert future.result() and not asyncio.run(in_task())


def test_a_cluster_client_learns_of_nodes_that_are_named_later(address, name, monkeypatch):
    locks, both = Locks(redis.RedisCluster(**address)), "return {{0, 16383, {ARGV[1], ARGV[2]}, {'localhost', ARGV[2]}}}"
    monkeypatch.setattr(_dispatcher, "SLOTS", ("EVAL", both, 0, *address.values()))
    with locks.mutex(name, ttl=3):
        until(lambda: len(locks._driver.shared.members) == 2)


@pytest.mark.parametrize("kind", ["Redis", "RedisCluster"])
def test_locks_have_the_user_of_auth(address, login, name, info, kind):
    async def in_task():
        async with getattr(redis.asyncio, kind)(**address) as client:
            await client.auth("secret", name)
            async with redfence.asyncio.Locks(client).mutex(name):
                return info()["user"]

    login()
    (client := getattr(redis, kind)(**address)).auth("secret", name)
    with Locks(client).mutex(name):
        assert info()["user"] == name
    assert asyncio.run(in_task()) == name


def test_a_grant_gets_the_password_of_a_new_pool(login, server, name):
    client = redis.Redis(**login())
    with Locks(client).mutex(name) as grant:
        client.connection_pool = redis.ConnectionPool(**login("resetpass", ">new") | {"password": "new"})
        server.client_kill_filter(user=name)
    assert not grant.held and not server.exists(name)


def test_a_grant_stays_in_its_database_on_a_borrowed_connection(login, server, name, held_in_2):
    client = redis.Redis(**login("maxclients=1"))
    client.ping()
    with Locks(client).mutex(name):
        client.select(2)
    assert client.get(name) == b"rival" and not server.exists(name)


def test_a_dead_connection_of_the_application_is_given_up(address, name):
    client, (near, far) = redis.Redis(**address, socket_timeout=600), socket.socketpair()
    client.ping()
    (connection,) = client.connection_pool._available_connections
    with near, far, connection._sock:
        connection._sock = near
        (cancel := threading.Event()).set()
        with pytest.raises(CancelledError):
            Locks(client).mutex(name, ttl=3).acquire(cancel=cancel)
        until(lambda: connection._sock is not near)
        assert token_of(Locks(client).mutex(name), 0)
    assert client.ping()


def test_a_connect_function_may_select(address, name, held_in_2):
    def connect(connection):
        connection.on_connect()
        connection.send_command("SELECT", 2)
        connection.read_response()

    (client := redis.Redis(**address, redis_connect_func=connect)).ping()
    lock = Locks(client).mutex(name)
    assert lock.locked()
    with client.client():
        assert client.ping() and lock.locked()
    client.select(3)
    with pytest.raises(LockError, match="redis_connect_func"):
        lock.locked()


def test_a_copy_of_a_pool_has_its_own_connections(address, name, held_in_2):
    token_of(Locks(client := redis.Redis(**address)).mutex(name))
    (pool := copy.copy(client.connection_pool)).connection_kwargs = address | {"db": 2}
    pool.reset()
    other = redis.Redis(connection_pool=pool)
    assert other.exists(name) and Locks(other).mutex(name).locked()


def test_the_timeouts_of_the_client_apply(address):
    assert Locks(redis.Redis(**address, socket_timeout=0.3))._driver.failover_delay(30) == 0.3
    assert Locks(redis.Redis(**address, socket_timeout=60, socket_connect_timeout=20))._driver.timeouts[:2] == (20, 60)


@pytest.mark.parametrize("kind", ["Redis", "RedisCluster"])
def test_the_task_and_the_socket_end_with_the_client(login, server, name, monkeypatch, kind):
    def aged(locks):
        locks._driver.shared.since -= 600
        return locks.mutex(name)

    async def in_task():
        async with getattr(redis.asyncio, kind)(**login()) as client, aged(redfence.asyncio.Locks(client)):
            pass
        await asyncio.wait_for(asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}), 30)

    monkeypatch.setattr(_dispatcher, "IDLE_MAX", 600)
    threads = set(threading.enumerate())
    asyncio.run(in_task())
    with getattr(redis, kind)(**login()) as client:
        token_of(aged(Locks(client)))
    until(lambda: not connections(server, name) and set(threading.enumerate()) <= threads)
