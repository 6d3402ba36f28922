"""sherlock's RedisLock: three scripts on a key with a lease of whole seconds."""

from collections.abc import Callable

import redis
import sherlock
from locker import Locker, accepted

from .redis_py import POLL

WAIT = 60  # seconds; it gives up after 10 by itself

# A lock releases itself when it is collected, and a case may drop a holder that must go on holding.
_locks: list[sherlock.RedisLock] = []


class SherlockLock(Locker):
    def __init__(self, client: redis.Redis, name: str, lease: int) -> None:
        self._lock = sherlock.RedisLock(name, client=client, expire=lease, timeout=WAIT, retry_interval=POLL)
        _locks.append(self._lock)
        self.key = name

    def try_lock(self) -> bool:
        return self._lock.acquire(blocking=False)

    def lock(self) -> None:
        self._lock.acquire()

    def extend(self) -> bool:
        return self._lock.renew()

    def token(self) -> int | None:
        lock = self._lock
        # token-begin sherlock
        token = lock.client.execute_command("LOCK.TOKEN", lock.lock_name)
        if not lock.renew():  # confirms that the token is this holder's
            token = None
        # token-end
        return token

    def unlock(self) -> bool:
        return accepted(sherlock.LockException, self._lock.release)


def lock(addresses: list[str]) -> Callable[[str, int], Locker]:
    client = redis.Redis.from_url(addresses[0])
    return lambda name, lease: SherlockLock(client, name, lease)
