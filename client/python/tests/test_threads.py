import math
import signal
import threading
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
import redis
from helpers import Faulty, token_of, until

from redfence import LockHeld, LockLost, Locks, Unavailable, _hold


def failing(*commands):
    def fault(command):
        if command in commands:
            raise redis.ConnectionError("down")

    return fault


@pytest.mark.parametrize("settings", [{"protocol": 2}, {"protocol": 3, "db": 3}, {"max_connections": 2}], ids=str)
def test_waits_outlast_the_read_timeout_and_leave_the_pool_to_renewals(address, name, settings):
    lock = Locks(redis.Redis(**address, **settings, socket_timeout=0.5)).mutex(name, ttl=1)
    server = redis.Redis(**address, protocol=3, decode_responses=True, db=settings.get("db", 0))

    def waiters():
        return [(waiter["owner"], waiter["client-addr"]) for waiter in server.execute_command("LOCK.INFO", name)["waiters"]]

    with ThreadPoolExecutor(4) as pool:
        with lock.hold() as grant:
            futures = []
            for _ in range(4):
                futures.append(pool.submit(token_of, lock))
                until(lambda: len(waiters()) == len(futures))
            queue, lease_end = waiters(), time.monotonic() + lock.ttl
            until(lambda: time.monotonic() > lease_end)
            assert grant.held and waiters() == queue
        tokens = [grant.token, *(future.result() for future in futures)]
    assert tokens == sorted(set(tokens))


def test_an_interrupt_ends_the_wait(server, name, info):
    def interrupt():
        until(lambda: info()["waiting"] == 1)
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    lock = Locks(server).mutex(name)
    with lock.hold():
        threading.Thread(target=interrupt).start()
        with pytest.raises(KeyboardInterrupt):
            token_of(lock)
        assert info()["waiting"] == 0
    signal.signal(signal.SIGINT, previous)
    assert not info()


def test_an_error_of_the_work_releases_the_lock(server, name, info):
    with pytest.raises(ZeroDivisionError), Locks(server).mutex(name).hold() as grant:
        raise ZeroDivisionError
    assert not info() and not grant.held


def test_a_loss_replaces_an_error_but_not_an_interrupt(server, name):
    lock = Locks(server).mutex(name)
    with pytest.raises(LockLost) as caught, lock.hold():
        server.execute_command("LOCK.BREAK", name)
        raise ZeroDivisionError
    assert isinstance(caught.value.__cause__, ZeroDivisionError)
    with pytest.raises(SystemExit), lock.hold():
        server.execute_command("LOCK.BREAK", name)
        raise SystemExit


def test_a_renewal_that_hangs_delays_no_signal_and_revives_no_lease(address, server, name):
    client, lost, checked = Faulty(**address), threading.Event(), threading.Event()
    client.fault = lambda command: {"LOCK.EXTEND": lost.wait, "LOCK.CHECK": checked.set}.get(command, bool)()
    with pytest.raises(LockLost, match="not renewed"), Locks(client).mutex(name, ttl=0.5).hold(on_lost=lost.set) as grant:
        server.pexpire(name, 60_000)
        assert checked.wait(30)
        Locks(client).mutex(name).locked()  # its reply follows that of the renewal
        assert not grant.held
        with pytest.raises(LockLost):
            grant.check()


def test_a_release_without_a_reply_is_an_error(address, name, monkeypatch):
    monkeypatch.setattr(_hold, "CLEANUP_TIMEOUT", 0.1)
    client = Faulty(**address)
    client.fault = failing("LOCK.RELEASE")
    with pytest.raises(LockLost, match="no node confirmed"):
        token_of(Locks(client).mutex(name, ttl=1))


def test_a_grant_that_comes_after_the_timeout_is_released(address, name, server, monkeypatch):
    monkeypatch.setattr(_hold, "REPLY_TIMEOUT", 0.1)
    client, resume, releasing = Faulty(**address), threading.Event(), threading.Event()
    client.fault = lambda command: resume.wait() if command == "LOCK.ACQUIRE" else releasing.set()
    with pytest.raises(Unavailable):
        token_of(Locks(client).mutex(name, ttl=600), 0)
    resume.set()
    assert releasing.wait(30)
    until(lambda: not server.exists(name))


def test_unavailable_has_the_error_of_the_driver(address, name, monkeypatch, caplog):
    monkeypatch.setattr(_hold, "REPLY_TIMEOUT", 0.5)
    client = Faulty(**address)
    client.fault = failing("LOCK.ACQUIRE")
    with pytest.raises(Unavailable, match=": down") as caught:
        token_of(Locks(client).mutex(name), 0)
    assert isinstance(caught.value.__cause__, redis.ConnectionError)
    assert len([record for record in caplog.records if name in record.getMessage()]) == 1


def test_a_final_error_is_not_retried(address, server, name):
    server.execute_command("ACL", "SETUSER", "py", "on", ">secret", "+@lock", "~team:*")
    locks = Locks(redis.Redis(**address, username="py", password="secret"))
    assert token_of(locks.mutex("team:door")) > 0
    with pytest.raises(redis.exceptions.NoPermissionError):
        token_of(locks.mutex(name))
    with pytest.raises(redis.AuthenticationError):
        token_of(Locks(redis.Redis.from_url("redis://py:wrong@{host}:{port}".format(**address))).mutex(name))
    with pytest.raises(redis.ResponseError, match="(?i)permits"):
        token_of(Locks(server).semaphore(name, 0))


def test_keep_leaves_the_lease(server, name, info):
    lock = Locks(server).mutex(name, note="me")
    with lock.hold(keep=True) as grant:
        grant.check()
    assert (info()["token"], info()["note"]) == (grant.token, "me")
    with pytest.raises(LockHeld):
        token_of(lock, 0)


def test_a_writer_excludes_readers(server, name):
    lock = Locks(server).rwlock(name)
    with lock.read.hold(), lock.read.hold(0), pytest.raises(LockHeld):
        token_of(lock.write, 0)
    with lock.write.hold(math.inf), pytest.raises(LockHeld):
        token_of(lock.read, 0.01)


@pytest.mark.parametrize("bad", [-1, math.nan, "1"])
def test_bad_times_are_refused(server, name, bad):
    with pytest.raises(ValueError, match="ttl"):
        Locks(server).mutex(name, ttl=bad)
    with pytest.raises(ValueError, match="wait"):
        token_of(Locks(server).mutex(name), bad)


def test_other_clients_are_refused(address):
    with pytest.raises(TypeError, match="redfence.asyncio"):
        Locks(redis.asyncio.Redis(**address))
    with pytest.raises(ValueError, match="single_connection_client"):
        Locks(redis.Redis(**address, single_connection_client=True))


def test_an_event_that_is_set_cancels_at_once(address, name):
    client, cancel = Faulty(**address), threading.Event()
    client.fault = pytest.fail
    cancel.set()
    with pytest.raises(CancelledError), Locks(client).mutex(name).hold(cancel=cancel):
        pytest.fail("the block ran")


@pytest.mark.parametrize("reply", ["CLUSTERDOWN no leader", "TRYAGAIN later", "MASTERDOWN now", "max number of clients reached for user"])
def test_replies_without_a_class_are_retried(address, name, reply):
    client, pending = Faulty(**address), {"LOCK.ACQUIRE", "LOCK.RELEASE"}

    def fault(command):
        if command in pending:
            pending.remove(command)
            raise redis.ResponseError(reply)

    client.fault = fault
    assert token_of(Locks(client).mutex(name)) and not pending


def test_a_wrong_password_is_an_error_of_sentinel_clients(address, name):
    nodes, wrong = [tuple(address.values())], {"username": "nobody", "password": "wrong"}
    for sentinel in redis.Sentinel(nodes, **wrong), redis.Sentinel(nodes, sentinel_kwargs=wrong):
        with pytest.raises(redis.AuthenticationError):
            token_of(Locks(sentinel.master_for("mymaster")).mutex(name), 0)


def test_bad_names_fail_only_their_own_lock(server, name):
    locks = Locks(server)
    with locks.mutex(name):
        for bad, error in (None, redis.DataError), ("\ud800", UnicodeError), ("x" * 2**21, redis.ResponseError), ("x" * 2**25, ValueError):
            with pytest.raises(error):
                token_of(locks.mutex(bad))
