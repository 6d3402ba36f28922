"""Many requests share a few connections. load.py has the large numbers."""

import threading
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
import redis
from helpers import Faulty, queued, token_of, until

from redfence import LockHeld, Locks, _dispatcher, _waiting


def test_waiters_leave_the_local_queue_at_any_position(server, name, info):
    def wait(cancel):
        with Locks(server).mutex(name).hold(cancel=cancel) as grant:  # all Locks of a client share the queue
            return grant.token

    lock, cancels, futures = Locks(server).mutex(name), [threading.Event() for _ in range(4)], []
    with ThreadPoolExecutor(4) as pool, lock:
        for cancel in cancels:
            futures.append(pool.submit(wait, cancel))
            until(lambda: queued(lock) == len(futures))
        for limit in 0, 0.05:
            with pytest.raises(LockHeld):
                token_of(lock, limit)
        for i in 2, 0:
            cancels[i].set()
            assert isinstance(futures[i].exception(), CancelledError)
        until(lambda: queued(lock) == 2 and info()["waiting"] == 1)
    assert futures[1].result() < futures[3].result()


def test_readers_enter_together_and_overtake_no_local_writer(server, name):
    lock, futures = Locks(server).rwlock(name), []
    kinds = [lock.read, lock.read, lock.read, lock.write, lock.read]
    with ThreadPoolExecutor(5) as pool:
        with lock.write:
            for kind in kinds:
                futures.append(pool.submit(kind.acquire, wait=30))
                until(lambda: queued(lock.read) == len(futures))
        assert all(future.result().held for future in futures[:3])
        for kind, future in zip(kinds, futures, strict=True):
            assert future is futures[-1] or not futures[-1].done()
            kind.release(future.result())


def test_each_polling_waiter_gets_a_turn_in_the_queue_of_the_cluster(server, name, monkeypatch):
    monkeypatch.setattr(_waiting, "CONNECTIONS", ((1, 60), (1, 0.1)))
    locks, names = Locks(server), [f"{name}{i}" for i in range(5)]
    with ThreadPoolExecutor(5) as pool, locks.multi(names):
        futures = [pool.submit(token_of, locks.mutex(one)) for one in names]
        for one in names:
            until(lambda one=one: server.execute_command("LOCK.INFO", one)["waiting"])
    assert all(future.result() for future in futures)


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_full_quota_ends_neither_a_wait_nor_a_lease(address, server, name, protocol):
    server.execute_command("ACL", "SETUSER", name, "on", ">secret", "+@lock", "~*", "maxclients=1")
    lock = Locks(redis.Redis(**address, username=name, password="secret", protocol=protocol)).mutex(name, ttl=1)
    with ThreadPoolExecutor(1) as pool, lock as grant:
        future, lease_end = pool.submit(token_of, lock), time.monotonic() + lock.ttl
        until(lambda: time.monotonic() > lease_end)
    assert future.result() > grant.token


def test_a_renewal_overtakes_a_backlog(address, name, monkeypatch):
    monkeypatch.setattr(_dispatcher, "PIPELINE_MAX", 1)
    client, sent = Faulty(**address), []
    locks = Locks(client)

    def fault(command):
        sent.append(command)
        until(lambda: time.monotonic() > due)

    with ThreadPoolExecutor(20) as pool, locks.mutex(name, ttl=2):
        due, client.fault = time.monotonic() + 0.7, fault
        assert all(pool.map(token_of, [locks.mutex(f"{name}{i}") for i in range(20)]))
    assert "LOCK.EXTEND" in sent[:2]


def test_clients_that_are_used_once_leave_no_connections(address, server, name, monkeypatch):
    monkeypatch.setattr(_dispatcher, "IDLE_MAX", 600)
    for _ in range(20):
        assert token_of(Locks(redis.Redis(**address, client_name=name)).mutex(name))
    until(lambda: all(client["name"] != name for client in server.client_list()))


def test_waits_make_room_for_commands_and_do_not_redial_at_each_poll(address, server, name):
    server.execute_command("ACL", "SETUSER", name, "on", ">secret", "+@lock", "~*", "maxclients=4")
    locks, names = Locks(redis.Redis(**address, username=name, password="secret")), [f"{name}{i}" for i in range(60)]

    def connections():
        return [client["id"] for client in server.client_list() if client["user"] == name]

    with ThreadPoolExecutor(60) as pool, Locks(server).multi(names), locks.mutex(name, ttl=10):
        (commands,), before, start = connections(), server.info()["total_connections_received"], time.monotonic()
        futures = [pool.submit(token_of, locks.mutex(one), 30) for one in names]
        until(lambda: len(connections()) == 4 and time.monotonic() > start + _waiting.DIAL_PAUSE)
        assert server.info()["total_connections_received"] - before < 16 * (time.monotonic() - start + 2)
        server.execute_command("ACL", "SETUSER", name, "maxclients=2")
        server.client_kill_filter(_id=commands)
    assert all(future.result() for future in futures)


def test_new_waiters_do_not_take_every_turn():
    waiting = _waiting.Waiting(None, None, bool)
    waiters = [_waiting.Waiter(None, frozenset(), False, turns=int(i == 16)) for i in range(20)]
    assert sum(map(waiting.borrow, waiters)) == 16
    for waiter in waiters[:2]:
        waiting.give_back(waiter)
    assert waiting.borrow(waiters[16])
