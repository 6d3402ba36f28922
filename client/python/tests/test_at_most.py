"""The longest hold time."""

import asyncio
import math
import threading
import time

import pytest
import redis.asyncio
from helpers import until

import redfence.asyncio
from redfence import HeldTooLong, LockLost, Locks

KINDS = {
    "mutex": lambda locks, name, **options: locks.mutex(name, **options),
    "multi": lambda locks, name, **options: locks.multi([name, name + "2"], **options),
    "read": lambda locks, name, **options: locks.rwlock(name, **options).read,
    "write": lambda locks, name, **options: locks.rwlock(name, **options).write,
    "semaphore": lambda locks, name, **options: locks.semaphore(name, 2, **options),
}


@pytest.mark.parametrize("kind", KINDS)
def test_the_work_is_told_and_keeps_the_lock_until_it_returns(server, name, kind):
    told = threading.Event()
    with pytest.raises(HeldTooLong, match="at_most"), KINDS[kind](Locks(server), name, ttl=600, at_most=0.05).hold(on_lost=told.set) as g:
        seen = told.wait(30), g.held, server.exists(name)
    assert seen == (True, False, 1)
    assert not server.exists(name)


def test_the_lease_of_hung_work_is_renewed_until_the_limit_and_then_expires(server, name):
    lock = Locks(server).mutex(name, ttl=2, at_most=2.1)
    grant = lock.acquire()
    until(lambda: not server.exists(name))
    with pytest.raises(HeldTooLong):
        grant.check()
    with pytest.raises(LockLost):
        lock.release()


def test_the_wait_does_not_count(server, name):
    lock, began = Locks(server).mutex(name, at_most=0.5), time.monotonic()
    server.execute_command("LOCK.ACQUIRE", name, "rival", 600)
    with pytest.raises(HeldTooLong), lock as grant:
        until(lambda: not grant.held)
    assert time.monotonic() - began > 1


@pytest.mark.parametrize("at_most", [1e-9, 0.05])
def test_a_task_is_cancelled(address, server, name, at_most):
    async def main():
        async with asyncio.timeout(30), redfence.asyncio.Locks(redis.asyncio.Redis(**address)).mutex(name, ttl=600, at_most=at_most):
            await asyncio.Event().wait()

    with pytest.raises(HeldTooLong):
        asyncio.run(main())
    assert not server.exists(name)


@pytest.mark.parametrize("at_most", [600, math.inf])
def test_work_within_the_limit_succeeds(server, name, at_most):
    with Locks(server).mutex(name, at_most=at_most) as grant:
        grant.check()


@pytest.mark.parametrize("at_most", [0, -1, math.nan, "1", True])
def test_a_bad_limit_is_refused(server, at_most):
    with pytest.raises(ValueError, match="at_most must be"):
        Locks(server).mutex("door", at_most=at_most)
