"""Many requests share one connection. load.py has the large numbers."""

import threading
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
import redis
from helpers import Faulty, connections, queued, token_of, until

from redfence import LockHeld, Locks, _dispatcher


def test_waiters_leave_the_queue_at_any_position(server, name, info):
    def wait(cancel):
        with Locks(server).mutex(name).hold(cancel=cancel) as grant:  # all Locks of a client share the connection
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
        assert info()["waiting"] == 2
    assert futures[1].result() < futures[3].result()


def test_readers_enter_together_and_overtake_no_writer(server, name):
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


@pytest.mark.parametrize("protocol", [2, 3])
def test_all_waiters_queue_on_one_connection_and_rejoin_in_order(login, server, name, info, protocol):
    lock, futures = Locks(redis.Redis(**login("-@all", "+@lock"), protocol=protocol)).mutex(name), []
    with ThreadPoolExecutor(30) as pool, Locks(server).mutex(name):
        for _ in range(30):
            futures.append(pool.submit(token_of, lock))
            until(lambda: info()["waiting"] == len(futures))
        (main,), old = connections(server, name), info()["waiters"][0]["client-addr"]
        server.client_kill_filter(_id=main)
        until(lambda: (now := info())["waiting"] == 30 and now["waiters"][0]["client-addr"] != old)
    tokens = [future.result() for future in futures]
    assert tokens == sorted(tokens)


def test_commands_do_not_wait_for_the_poll(address, name, monkeypatch):
    monkeypatch.setattr(_dispatcher, "HEARTBEAT", 600)
    monkeypatch.setattr(_dispatcher, "DELAY_MIN", 600)
    client, sent = Faulty(**address), []
    client.fault, lock = sent.append, Locks(client).mutex(name, ttl=600)
    with ThreadPoolExecutor(1) as pool, lock:
        future = pool.submit(token_of, lock)
        until(lambda: "LOCK.POLL" in sent)
        sent.clear()
        assert all(lock.locked() for _ in range(20)) and sent == ["EXISTS", "LOCK.POLL"] * 20
    assert future.result()


def test_commands_do_not_wait_for_earlier_replies(address, server, name, monkeypatch):
    monkeypatch.setattr(_dispatcher, "DELAY_MIN", 600)
    client, sent = Faulty(**address), []
    client.fault = lambda command: sent.append(command) or command == "EXISTS" and ("BLPOP", name + "list", 60)
    lock = Locks(client).mutex(name)
    with ThreadPoolExecutor(2) as pool:
        pool.submit(lock.locked)
        until(lambda: "EXISTS" in sent)
        future = pool.submit(token_of, lock)
        until(lambda: "LOCK.ACQUIRE" in sent)
        server.lpush(name + "list", 1)
    assert future.result()


def error(text):
    return "EVAL", "return redis.error_reply(ARGV[1])", 0, text


FAULTS = {  # a command, its replacement, and whether the connection stays
    "full": ("LOCK.ACQUIRE", error("WAITFULL too many waits"), True),
    "busy": ("LOCK.ACQUIRE", error("TRYAGAIN later"), True),
    "stopping": ("LOCK.POLL", error("WAITLOST the node stops"), False),
    "forbidden": ("LOCK.POLL", error("NOPERM no longer"), False),
    "hung": ("LOCK.POLL", ("BLPOP", "empty", 600), False),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_waiters_survive_a_fault(login, server, name, info, fault):
    (command, replacement, stays), client = FAULTS[fault], Faulty(**login())
    lock, pending = Locks(client).mutex(name), {command: replacement}
    with ThreadPoolExecutor(2) as pool, Locks(server).mutex(name):
        first = pool.submit(token_of, lock)
        until(lambda: queued(lock))
        (main,), client.fault = connections(server, name), lambda command: pending.pop(command, None)
        second = pool.submit(token_of, lock)
        until(lambda: not pending and info()["waiting"] == 2 and (main in connections(server, name)) == stays)
    assert first.result() < second.result()


def test_a_wait_that_the_cluster_has_ended_joins_again(server, name, info):
    lock = Locks(server).mutex(name)
    with ThreadPoolExecutor(1) as pool, lock:
        future = pool.submit(token_of, lock)
        until(lambda: info()["waiting"])
        assert server.execute_command("LOCK.CANCEL", name, info()["waiters"][0]["owner"])
        until(lambda: info()["waiting"])
    assert future.result()


def test_a_process_that_is_too_busy_for_every_reservation_gets_the_lock(address, server, name):
    def late(command):
        if command == "LOCK.ACQUIRE" and server.type(name) in ("lock", b"lock"):  # as if the reservation had expired
            server.execute_command("LOCK.BREAK", name)
            server.set(name, "rival")

    client = Faulty(**address)
    client.fault = late
    server.set(name, "rival")
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(token_of, lock := Locks(client).mutex(name), 30)
        for _ in range(2):
            until(lambda: server.type(name) in ("string", b"string") and queued(lock))
            server.delete(name)
    assert future.result()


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
