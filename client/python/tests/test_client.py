"""Locks follow the application's client: its database, its user, its timeouts and its end."""

import asyncio
import copy
import os
import socket
import threading
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
import redis
import redis.asyncio
from helpers import connections, token_of, until

import redfence.asyncio
from redfence import LockError, LockHeld, Locks, Unavailable, _dispatcher, _inquiry, _private

MOVES = {
    "select": lambda client: client.select(2),
    "lower case": lambda client: client.execute_command("select", b"2"),
    "pipeline": lambda client: client.pipeline(transaction=False).ping().select(2).execute(),
    "transaction": lambda client: client.pipeline().select(1).select(2).ping().execute(),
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


def test_a_connection_is_asked_once_and_a_reconnect_moves_no_lock(login, server, name, held_in_2, caplog):
    client = redis.Redis(**login())
    client.select(2)
    lock = Locks(client).mutex(name)
    assert lock.locked()
    own = str(client.client_id())
    assert lock.locked() and [c["cmd"] for c in server.client_list() if c["id"] == own] == ["client|id"]
    server.client_kill_filter(_id=own)
    client.connection_pool.disconnect()
    assert not client.exists(name) and lock.locked() and caplog.text.count("fragile") == 1


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_select_outlasts_its_connection_before_any_acquire(address, name, held_in_2):
    lock = Locks(client := redis.Redis(**address)).mutex(name)
    client.select(2)
    if not (child := os.fork()):
        try:
            os._exit(0 if lock.locked() else 1)
        finally:
            os._exit(2)
    with client.client():
        assert not client.exists(name) and lock.locked() and os.waitpid(child, 0)[1] == 0


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_child_keeps_the_database_of_a_hold_until_it_selects(address, name):
    with (lock := Locks(client := redis.Redis(**address)).mutex(name)):
        client.select(1)
        if not (child := os.fork()):
            try:
                os._exit(0 if lock.locked() and client.select(2) and not lock.locked() else 1)
            finally:
                os._exit(2)
        assert os.waitpid(child, 0)[1] == 0


@pytest.mark.parametrize("transaction", [False, True])
def test_a_visit_within_a_pipeline_moves_no_lock(address, name, held_in_2, transaction):
    lock = Locks(client := redis.Redis(**address)).mutex(name)
    client.set_response_callback("ECHO", lambda reply: lock.locked())
    assert client.pipeline(transaction).select(2).echo("").select(0).execute() == [True, False, True]


def test_asyncio_follows_select(address, name, held_in_2):
    async def main():
        async with redis.asyncio.Redis(**address) as client:
            await client.select(2)
            assert await (lock := redfence.asyncio.Locks(client).mutex(name)).locked()
            for db, move in (1, client.select(1)), (2, client.pipeline().select(2).execute()):
                await move
                await client.connection_pool.disconnect()
                assert await lock.locked() == (db == 2)

    asyncio.run(main())


def test_a_lock_object_stays_in_its_database_while_it_is_held_or_awaited(address, name, info):
    lock = Locks(client := redis.Redis(**address)).rwlock(name)
    with lock.write:
        client.select(1)
        with pytest.raises(LockHeld):
            token_of(lock.read, 0)
    with ThreadPoolExecutor(1) as threads, Locks(client, db=0).mutex(name):
        client.select(0)
        waiter = threads.submit(token_of, lock.read)
        until(lambda: info()["waiting"])
        client.select(1)
        assert lock.write.locked()
    with lock.write:
        assert waiter.result() and client.exists(name)


@pytest.mark.parametrize("quota", [1, 9])
def test_the_option_db_turns_following_off(login, server, name, caplog, quota):
    (client := redis.Redis(**login(f"maxclients={quota}"))).select(2)
    with Locks(client, db=0).mutex(name):
        assert server.exists(name)
    assert client.client_info()["db"] == 2 and "fragile" not in caplog.text
    for bad in -1, "2", True:
        with pytest.raises(ValueError, match="db must"):
            Locks(client, db=bad)


def test_a_select_whose_argument_is_unknown_needs_a_reply(address, name, held_in_2, monkeypatch):
    monkeypatch.setattr(_private, "CALLERS_MAX", 0)
    lock = Locks(client := redis.Redis(**address)).mutex(name)
    client.select(2)
    with client.client(), pytest.raises(Unavailable, match="SELECT"):
        lock.locked()
    assert lock.locked()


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


@pytest.mark.parametrize(("driver", "package"), [(redis, redfence), (redis.asyncio, redfence.asyncio)], ids=["threads", "tasks"])
def test_a_client_that_forgets_its_listed_nodes_is_refused(address, driver, package):
    client = driver.RedisCluster(**address)
    if redis.VERSION >= (7,):
        del client.startup_nodes
    with pytest.raises(ValueError, match=r"needs redis-py 7\.0"):
        package.Locks(client)


def test_a_cluster_client_learns_of_nodes_that_are_named_later(address, name, monkeypatch):
    locks, both = Locks(redis.RedisCluster(**address)), "return {{0, 16383, {ARGV[1], ARGV[2]}, {'localhost', ARGV[2]}}}"
    monkeypatch.setattr(_dispatcher, "SLOTS", ("EVAL", both, 0, *address.values()))
    with locks.mutex(name, ttl=3):
        until(lambda: len(locks._driver.shared.members) == 2)


@pytest.mark.parametrize("kind", ["Redis", "RedisCluster"])
@pytest.mark.parametrize("when", ["early", "late"])
def test_after_auth_locks_borrow_the_client_only_for_noperm(login, server, name, info, caplog, kind, when):
    def configured(keys):
        server.execute_command("ACL", "SETUSER", "guest", "reset", "on", ">secret", "+@all", keys)
        return login() | {"username": "guest"}

    def in_thread(keys):
        with getattr(redis, kind)(**configured(keys)) as client:
            locks = when == "late" and Locks(client)
            client.auth("secret", name)
            with (locks or Locks(client)).mutex(name):
                return info()["user"]

    async def in_task(keys):
        async with getattr(redis.asyncio, kind)(**configured(keys)) as client:
            locks = when == "late" and redfence.asyncio.Locks(client)
            await client.auth("secret", name)
            async with (locks or redfence.asyncio.Locks(client)).mutex(name):
                return info()["user"]

    for keys in "~*", "resetkeys":
        assert in_thread(keys) == asyncio.run(in_task(keys)) == ("guest" if (when, keys) == ("early", "~*") else name)
        assert ("client's connection" in caplog.text) == ((when, keys) == ("early", "resetkeys"))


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


def test_a_dead_connection_of_the_application_stays_open_and_stops_no_lock(address, name, monkeypatch, caplog):
    monkeypatch.setattr(_inquiry, "ASK_TIMEOUT", 0.3)
    client, (near, far) = redis.Redis(**address, socket_timeout=600), socket.socketpair()
    client.ping()
    (connection,) = client.connection_pool._available_connections
    with near, far, connection._sock:
        connection._sock = near
        (cancel := threading.Event()).set()
        with pytest.raises(CancelledError):
            Locks(client).mutex(name, ttl=3).acquire(cancel=cancel)
        assert token_of(Locks(client).mutex(name), 0) and connection._sock is near and "no reply to CLIENT INFO" in caplog.text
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
def test_the_task_and_the_socket_end_with_close(login, server, name, monkeypatch, kind):
    def aged(locks):
        locks._driver.shared.since -= 600
        return locks

    async def in_task():
        async with getattr(redis.asyncio, kind)(**login()) as client:
            await (locks := aged(redfence.asyncio.Locks(client))).mutex(name).locked()
        await asyncio.wait_for(asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}), 30)
        until(lambda: len(connections(server, name)) == 1)
        idle = connections(server, name)
        assert not await locks.mutex(name).locked() and connections(server, name) == idle
        await locks.aclose()
        await asyncio.to_thread(until, lambda: not connections(server, name))

    monkeypatch.setattr(_dispatcher, "IDLE_MAX", 600)
    threads = set(threading.enumerate())
    asyncio.run(in_task())
    with getattr(redis, kind)(**login()) as client:
        token_of((locks := aged(Locks(client))).mutex(name))
        locks.close()
    until(lambda: not connections(server, name) and set(threading.enumerate()) <= threads)
