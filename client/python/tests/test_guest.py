"""The application's client behaves as it would without locks."""

import asyncio
import contextvars
import gc
import subprocess
import sys
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest
import redis
import redis.asyncio
from helpers import connections, token_of, until

import redfence.asyncio
from redfence import Locks, Unavailable, _hold, _inquiry


def calls_of_get(client):
    calls = []
    gc.collect()
    sys.setprofile(lambda frame, event, _: event == "call" and calls.append(frame.f_code))
    try:
        client.get("key")
    finally:
        sys.setprofile(None)
    return calls


MODES = {
    "single": lambda address: redis.Redis(**address),
    "sentinel": lambda address: redis.Sentinel([tuple(address.values())]).master_for("mymaster"),
    "cluster": lambda address: redis.RedisCluster(**address),
}


@pytest.mark.parametrize("mode", MODES)
def test_locks_waits_and_a_failover_leave_the_client_untouched(address, server, name, info, mode):
    def state():
        objects = client, pool, *pool._available_connections
        members = [{key: callable(value) and value for key, value in vars(one).items()} for one in objects]
        return members, [dict(vars(type(one))) for one in objects], [raw._sock for raw in objects[2:]], calls_of_get(client)

    (client := MODES[mode](address)).get("key")
    pool = (client.get_primaries()[0].redis_connection if mode == "cluster" else client).connection_pool
    before, lock = state(), Locks(client).mutex(name)
    with ThreadPoolExecutor(1) as threads, lock:
        waiter = threads.submit(token_of, lock)
        until(lambda: info()["waiting"])
        assert server.client_kill_filter(addr=info()["client-addr"])
    assert waiter.result() and state() == before


def test_callbacks_and_mocks_of_the_application_still_run(address, name):
    (client := redis.Redis(**address)).set_response_callback("SELECT", lambda reply: "mine")
    token_of(Locks(client).mutex(name))
    assert client.select(0) == "mine"
    with mock.patch.object(redis.Connection, "send_packed_command", side_effect=KeyError), pytest.raises(KeyError):
        client.ping()


def test_a_mock_client_is_accepted():
    assert Locks(mock.MagicMock(spec=redis.Redis, connection=None, connection_pool=mock.MagicMock())).mutex("mock").name == "mock"


@pytest.mark.parametrize("use", ["inquiry", "borrowed"])
def test_a_command_beside_ours_does_not_displace_the_connection(address, login, server, name, use):
    server.execute_command("ACL", "SETUSER", "keyless", "reset", "on", ">secret", "+@all")

    async def main():
        async with redis.asyncio.Redis(**login() | ({"username": "keyless"} if use == "borrowed" else {})) as client:
            await client.auth("secret", name)
            await client.select(2)
            own, busy = await client.client_id(), client.connection_pool._in_use_connections
            task = asyncio.create_task(redfence.asyncio.Locks(client, db=2 if use == "borrowed" else None).mutex(name).locked())
            while not busy:
                await asyncio.sleep(0)
            for _ in range(20):
                await client.ping()
            await task
            await asyncio.to_thread(until, lambda: not busy)
            assert await client.client_id() == own

    asyncio.run(main())


def test_the_inquiry_outlasts_a_short_socket_timeout(address, server, name, monkeypatch):
    class Slow(redis.Connection):
        def send_packed_command(self, packed, *args, **options):
            if b"\nINFO" in b"".join(packed):
                return threading.Timer(0.6, super().send_packed_command, [packed]).start()
            super().send_packed_command(packed, *args, **options)

    (client := redis.Redis(connection_pool=redis.ConnectionPool(Slow, **address, socket_timeout=0.5))).select(2)
    monkeypatch.setattr(_inquiry, "DELAY_MIN", 60)
    with Locks(client).mutex(name):
        assert not server.exists(name)


def test_borrowing_guesses_no_database(login, server, name, monkeypatch):
    monkeypatch.setattr(_hold, "REPLY_TIMEOUT", 1)
    (client := redis.Redis(**login("maxclients=1", "-client|info"))).select(2)
    own = str(client.client_id())
    with pytest.raises(Unavailable):
        token_of(Locks(client, db=2).mutex(name), 0)
    assert [one["db"] for one in server.client_list() if one["id"] == own] == ["2"]


def test_borrowing_keeps_both_databases_after_a_reconnect(login, server, name):
    lock = Locks(client := redis.Redis(**login("maxclients=1", "-client|info"))).mutex(name)
    client.select(2)
    client.close()
    until(lambda: not connections(server, name))
    own = str(client.client_id())
    with lock:
        assert not server.exists(name)
    assert [one["db"] for one in server.client_list() if one["id"] == own] == ["0"]


def test_a_dead_connection_delays_the_first_acquire_only_for_a_failover(address, name, monkeypatch):
    class Dead(redis.Connection):
        def send_packed_command(self, packed, *args, **options):
            if b"\nINFO" in b"".join(packed):
                revived.wait()
            super().send_packed_command(packed, *args, **options)

    monkeypatch.setattr(_inquiry, "ASK_TIMEOUT", 600)
    revived = threading.Event()
    (client := redis.Redis(connection_pool=redis.ConnectionPool(Dead, **address))).ping()
    try:
        assert token_of(Locks(client).mutex(name, ttl=3), 0)
    finally:
        revived.set()


def test_a_busy_client_delays_no_noperm(login, name):
    with (client := redis.Redis(**login("resetkeys"))).client(), pytest.raises(redis.exceptions.NoPermissionError):
        token_of(Locks(client).mutex(name), 0)


def test_a_replaced_pool_is_not_kept(address, name):
    lock = Locks(client := redis.Redis(**address)).mutex(name)
    old, client.connection_pool = weakref.ref(client.connection_pool), redis.ConnectionPool(**address)
    token_of(lock)
    gc.collect()
    assert not old()


def test_a_proxy_is_read_in_the_thread_of_each_request(address, name):
    target = contextvars.ContextVar("client")

    class Proxy:
        def __getattribute__(self, member):
            return getattr(target.get(), member)

    target.set(redis.Redis(**address))
    lock = Locks(Proxy()).mutex(name)
    with ThreadPoolExecutor(1) as threads:
        assert threads.submit(token_of, lock).result()
    target.set(redis.Redis(**address, db=2))
    with lock:
        assert Proxy().exists(name)


def test_valkey_py_gets_a_clear_error():
    with pytest.raises(TypeError, match="valkey-py is not supported"):
        Locks(type("Valkey", (), {"__module__": "valkey.client"})())


@pytest.mark.parametrize("loops", ["asyncio", "uvloop"])
def test_an_idle_connection_ends_with_its_event_loop_and_prints_nothing(address, loops):
    program = f"""
import asyncio, gc, os, redis.asyncio, redfence.asyncio, {loops}
{loops}.run(asyncio.sleep(0))  # libuv keeps some files
redfence._dispatcher.IDLE_MAX = 600
async def main(awaits_tasks):
    async with redis.asyncio.Redis(**{address}) as client:
        locks = redfence.asyncio.Locks(client)
        locks._driver.shared.since -= 600
        await locks.mutex("idle").locked()
    if awaits_tasks:
        await asyncio.gather(*asyncio.all_tasks() - {{asyncio.current_task()}})
for awaits_tasks in False, True:
    files = len(os.listdir("/dev/fd"))
    {loops}.run(main(awaits_tasks))
    (loop := {loops}.new_event_loop()).run_until_complete(main(awaits_tasks))
    loop.close()
    assert len(os.listdir("/dev/fd")) == files
    gc.collect()
"""
    result = subprocess.run([sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, timeout=60, check=False)
    assert (result.returncode, result.stderr) == (0, "")
