"""The loop of TestRestarts: Pottery and redlock-ng on redis-py, all with their default settings."""

import itertools
import sys
import threading
import time

LEASE_MS = 8000  # redlock-ng has no default
PAUSE = 0.05  # seconds, before each extend and each release


def pottery(addresses):
    import redis
    from pottery import Redlock

    masters = {redis.Redis.from_url(address) for address in addresses}

    def calls(name):
        lock = Redlock(key=name, masters=masters)
        return lock.acquire, lambda _: lock.extend() or True, lambda _: lock.release() or True

    return calls


def redlock_ng(addresses):
    from redlock import Redlock

    manager = Redlock(addresses)
    return lambda name: (
        lambda: manager.acquire(name, LEASE_MS),
        lambda lock: manager.extend(lock, LEASE_MS),
        lambda lock: manager.release(lock) or True,
    )


# Each opens a library, and returns a function that makes the acquire, extend and release of a name.
# The libraries are installed in different environments, so each is imported when it is opened.
OPENERS = {"pottery Redlock": pottery, "redlock-ng": redlock_ng}

printing = threading.Lock()


def timed(name, kind, call, *args):
    """Makes a call and prints its line. Returns the call's result, which is false if it failed."""
    began = time.monotonic()
    try:
        result, why = call(*args), "refused"
    except Exception as err:
        result, why = None, type(err).__name__
    took = round((time.monotonic() - began) * 1000)
    with printing:
        print(name, kind, took, "ok" if result else f"FAIL {why}", flush=True)
    return result


def work(calls, name, ended):
    numbers = itertools.count()
    while not ended.is_set():
        key = f"{name}{next(numbers)}" if name.endswith(":") else name
        acquire, extend, release = calls(key)
        lock = timed(key, "acquire", acquire)
        time.sleep(PAUSE)
        if lock:
            timed(key, "extend", extend, lock)
            time.sleep(PAUSE)
            timed(key, "release", release, lock)


def loop(library, addresses, names):
    """Runs until standard input ends. Each name has one worker, which numbers it anew for each cycle if it ends with a colon."""
    calls, ended = OPENERS[library](addresses), threading.Event()
    workers = [threading.Thread(target=work, args=(calls, name, ended)) for name in names]
    for worker in workers:
        worker.start()
    sys.stdin.read()
    ended.set()
    for worker in workers:
        worker.join()
