"""A suspend of the host, which advances CLOCK_BOOTTIME and the wall clock, but no timer."""

import asyncio
import threading
import time

import pytest
import redis.asyncio
from helpers import until

import redfence.asyncio
from redfence import LockLost, Locks


def suspend(seconds):
    """Advance the clock for good: a background thread may outlive its test, and must not see the clock go back."""
    read = time.clock_gettime
    time.clock_gettime = lambda clock: read(clock) + seconds * (clock == time.CLOCK_BOOTTIME)


def test_check_fails_at_once(server, name):
    with pytest.raises(LockLost, match="not renewed"), Locks(server).mutex(name, ttl=600) as grant:
        suspend(600)
        grant.check()


def test_on_lost_is_called(server, name):
    told = threading.Event()
    with pytest.raises(LockLost), Locks(server).mutex(name, ttl=600).hold(on_lost=told.set):
        suspend(600)
        assert told.wait(30)
    assert told.is_set()


def test_a_task_is_cancelled(address, name):
    async def main():
        async with asyncio.timeout(30), redfence.asyncio.Locks(redis.asyncio.Redis(**address)).mutex(name, ttl=600):
            suspend(600)
            await asyncio.Event().wait()

    with pytest.raises(LockLost):
        asyncio.run(main())


def test_a_shorter_suspend_is_followed_by_a_renewal(server, name):
    with Locks(server).mutex(name, ttl=600) as grant:
        server.pexpire(name, 300_000)
        suspend(300)
        until(lambda: server.pttl(name) > 300_000)
        grant.check()
