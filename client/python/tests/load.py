"""The load program of tests/clients, whose load_test.go describes the scenarios. Its first argument is threads or asyncio."""

import asyncio
import gc
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import redis
import redis.asyncio
from helpers import queued

import redfence
import redfence.asyncio
from redfence import _dispatcher, _request

style, address, scenario, number = sys.argv[1:]
driver, package = (redis.asyncio, redfence.asyncio) if style == "asyncio" else (redis, redfence)
url = f"redis://app:secret@{address}"
client, rival, threads = driver.from_url(url, max_connections=4), redis.from_url(url), ThreadPoolExecutor(2100)
locks = package.Locks(client)


async def call(function, *args):
    return await (function(*args) if style == "asyncio" else asyncio.wrap_future(threads.submit(function, *args)))


async def until(condition):
    while not condition():
        await asyncio.sleep(0.02)


def take(names):
    assert rival.execute_command("LOCK.ACQUIREALL", "rival", 600_000, len(names), *names)


def usage():
    """Return the heap in allocated blocks, the package's threads or tasks, and the open files."""
    gc.collect()
    names = [thread.name for thread in threading.enumerate()] + [task.get_name() for task in asyncio.all_tasks()]
    return sys.getallocatedblocks(), names.count("redfence"), len(os.listdir("/dev/fd"))


def flat(before, after):
    figures = f"heap blocks, threads or tasks, open files: {before}, then {after}"
    assert after[0] < before[0] + 800 and after[1] <= before[1] + 2 and after[2] <= before[2] + 2, figures
    return figures


async def waiters(names):
    last = {}

    async def wait(lock):
        grant = await call(lock.acquire)
        previous, last[lock.name] = last.get(lock.name), grant
        assert not previous or not previous.held and previous.token < grant.token
        await call(lock.release, grant)

    take(set(names))
    done = asyncio.gather(*(wait(locks.mutex(name)) for name in names))
    await until(lambda: queued(locks.mutex("free")) == len(names) or done.done())
    await wait(locks.mutex("free"))
    (_, jobs, files), start = usage(), time.monotonic()
    assert jobs <= 2 and files < 16 and await call(client.ping), (jobs, files)
    rival.delete(*set(names))
    await done
    return f"{jobs} threads or tasks, {files} open files; all had their turn after {time.monotonic() - start:.1f} s"


async def held(seconds):
    async def application(command):
        while time.monotonic() < end:
            await call(client.execute_command, *command)

    mutexes = [locks.mutex(f"held{i}", ttl=3) for i in range(1000)]
    grants = await asyncio.gather(*(call(lock.acquire) for lock in mutexes))
    end = time.monotonic() + seconds
    await asyncio.gather(*map(application, [("BLPOP", "empty", 2.6), ("BLPOP", "empty", 1), ("INCR", "count"), ("GET", "count")]))
    _, jobs, files = usage()
    await asyncio.gather(*(call(lock.release, grant) for lock, grant in zip(mutexes, grants, strict=True)))
    return f"none lost; {jobs} threads or tasks, {files} open files"


async def cycles(count):
    def in_thread(mutexes):
        for lock in mutexes:
            with lock:
                pass

    async def in_task(mutexes):
        for lock in mutexes:
            async with lock:
                pass

    def mutexes(numbers):
        return (locks.mutex(f"cycle{i}") if i % 11 else contended for i in numbers)

    async def run(numbers):
        await asyncio.gather(*(call(in_task if style == "asyncio" else in_thread, mutexes(numbers[i::16])) for i in range(16)))
        return usage()

    contended = locks.mutex("contended")
    await call(locks.mutex("keeps the dispatcher alive").acquire)
    return flat(await run(range(-500, 0)), await run(range(count)))


async def rounds(count):
    """Each wait times out in the cluster and joins again, with polls in between."""
    _request.WAIT_MAX = _dispatcher.HEARTBEAT = 0.001
    seen, receive = 0, _dispatcher.Dispatcher._receive

    def counted(dispatcher, connection):
        nonlocal seen
        oldest = dispatcher._flights[0]
        receive(dispatcher, connection)
        seen += oldest not in dispatcher._flights

    _dispatcher.Dispatcher._receive = counted
    take("ab")
    done = asyncio.gather(*(call(locks.mutex(name).acquire) for name in "ab"))
    await until(lambda: seen > 100)
    before = usage()
    await until(lambda: seen > 100 + count)
    after = usage()
    rival.delete(*"ab")
    await done
    return flat(before, after)


SCENARIOS = {
    "one-name": lambda count: waiters(["door"] * count),
    "many-names": lambda count: waiters([f"door{i}" for i in range(count)]),
    "held": held,
    "cycles": cycles,
    "rounds": rounds,
}
print(asyncio.run(SCENARIOS[scenario](int(number))))
