"""Blocking waits, which follow a missed reservation."""

import threading
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
import redis
from helpers import connections, token_of, until

from redfence import LockHeld, Locks, _request


@pytest.fixture(autouse=True)
def missed_reservations(monkeypatch):
    """Make each attempt act like one for a reservation, which doesn't join the queue and blocks if the lock is held."""
    attempt, block = _request.Request._try, _request.Request._block
    monkeypatch.setattr(_request.Request, "_try", lambda self, _: attempt(self, _request.Priority.RESERVED))
    monkeypatch.setattr(_request.Request, "_block", lambda self, _: block(self, True))


def test_a_timeout_and_a_cancellation_leave_nothing(login, name, info):
    lock, cancel = Locks(redis.Redis(**login())).multi([name, name + "2"]), threading.Event()
    with ThreadPoolExecutor(1) as pool, lock:
        with pytest.raises(LockHeld):
            token_of(lock, 0.05)
        future = pool.submit(lock.acquire, cancel=cancel)
        until(lambda: info()["waiting"])
        cancel.set()
        assert isinstance(future.exception(), CancelledError) and not info()["waiting"]
    assert not lock.locked()


def test_contended_waits_reuse_connections_and_nothing_remains(login, server, name):
    lock = Locks(redis.Redis(**login())).mutex(name)
    before, threads = server.info()["total_connections_received"], set(threading.enumerate())
    with ThreadPoolExecutor(4) as pool:
        assert len(set(pool.map(token_of, [lock] * 200))) == 200
    assert server.info()["total_connections_received"] - before < 100
    until(lambda: set(threading.enumerate()) <= threads and not connections(server, name))


def test_a_wait_without_a_reply_gets_a_free_lock(login, name, info, monkeypatch):
    can_read = redis.Connection.can_read
    monkeypatch.setattr(_request, "BLOCKING_CHECK", 0.1)
    monkeypatch.setattr(redis.Connection, "can_read", lambda self, timeout=0: time.sleep(timeout) if timeout else can_read(self))
    lock = Locks(redis.Redis(**login())).mutex(name)
    with ThreadPoolExecutor(1) as pool, lock:
        future = pool.submit(token_of, lock, 30)
        until(lambda: info()["waiting"])
    assert future.result()


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_full_quota_ends_neither_a_wait_nor_a_lease(login, name, protocol):
    lock = Locks(redis.Redis(**login("maxclients=1"), protocol=protocol)).mutex(name, ttl=1)
    with ThreadPoolExecutor(1) as pool, lock as grant:
        future, lease_end = pool.submit(token_of, lock), time.monotonic() + lock.ttl
        until(lambda: time.monotonic() > lease_end)
    assert future.result() > grant.token


def test_waits_make_room_for_commands(login, server, name):
    locks, names = Locks(redis.Redis(**login("maxclients=4"))), [f"{name}{i}" for i in range(20)]
    with ThreadPoolExecutor(20) as pool, Locks(server).multi(names), locks.mutex(name, ttl=10):
        (main,) = connections(server, name)
        futures = [pool.submit(token_of, locks.mutex(one), 30) for one in names]
        until(lambda: len(connections(server, name)) == 4)
        server.execute_command("ACL", "SETUSER", name, "maxclients=2")
        server.client_kill_filter(_id=main)
    assert all(future.result() for future in futures)
