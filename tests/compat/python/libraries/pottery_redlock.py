"""Pottery's Redlock and AIORedlock."""

import redis
import redis.asyncio
import redis.asyncio.retry
from locker import DEFAULT_SETTINGS, Background, Locker, accepted
from pottery import AIORedlock, ExtendUnlockedLock, Redlock, ReleaseUnlockedLock
from redis.backoff import NoBackoff
from redis.retry import Retry


class PotteryLock(Locker):
    def __init__(self, client, lock):
        self._client = client
        self._lock = lock
        self.key = lock.key

    def try_lock(self):
        return self._lock.acquire(blocking=False)

    def lock(self):
        self._lock.acquire()

    def extend(self):
        return accepted(ExtendUnlockedLock, self._lock.extend)

    def token(self):
        client, lock = self._client, self._lock
        # token-begin pottery
        token = client.execute_command("LOCK.TOKEN", lock.key)
        if not lock.locked():  # after the read: the token may be a successor's
            token = None
        # token-end
        return token

    def unlock(self):
        return accepted(ReleaseUnlockedLock, self._lock.release)


class AsyncPotteryLock(Locker):
    def __init__(self, run, client, lock):
        self._run = run
        self._client = client
        self._lock = lock
        self.key = lock.key

    def try_lock(self):
        return self._run(self._lock.acquire(blocking=False))

    def lock(self):
        self._run(self._lock.acquire())

    def extend(self):
        return accepted(ExtendUnlockedLock, lambda: self._run(self._lock.extend()))

    def token(self):
        async def read():
            client, lock = self._client, self._lock
            # token-begin pottery-asyncio
            token = await client.execute_command("LOCK.TOKEN", lock.key)
            if not await lock.locked():  # after the read: the token may be a successor's
                token = None
            # token-end
            return token

        return self._run(read())

    def unlock(self):
        return accepted(ReleaseUnlockedLock, lambda: self._run(self._lock.release()))


# By itself redis-py asks a dead master again and again, for seconds.
def _once(retry: type) -> dict[str, object]:
    return {} if DEFAULT_SETTINGS else {"retry": retry(NoBackoff(), 0)}


def redlock(addresses):
    masters = [redis.Redis.from_url(address, **_once(Retry)) for address in addresses]
    return lambda name, lease: PotteryLock(
        masters[0], Redlock(key=name, masters=set(masters), auto_release_time=lease, num_extensions=10_000, raise_on_redis_errors=True))


def async_redlock(addresses):
    run = Background()
    masters = [
        redis.asyncio.Redis.from_url(address, **_once(redis.asyncio.retry.Retry))
        for address in addresses
    ]
    return lambda name, lease: AsyncPotteryLock(
        run, masters[0], AIORedlock(key=name, masters=set(masters), auto_release_time=lease, num_extensions=10_000, raise_on_redis_errors=True))
