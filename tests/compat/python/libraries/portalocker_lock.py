"""portalocker's RedisLock: the holder is the only subscriber of a channel."""

import socket
from collections.abc import Callable

import portalocker
import redis
from locker import DEFAULT_SETTINGS, Locker, accepted

# Seconds. By itself it evicts a holder that doesn't answer within 1 s, which a busy machine can take.
PATIENCE = 60
EVICTION = {} if DEFAULT_SETTINGS else {"unavailable_timeout": PATIENCE}


class Subscription(Locker):
    def __init__(self, client: redis.Redis, name: str) -> None:
        self._lock = portalocker.RedisLock(
            name, connection=client, timeout=PATIENCE, fencing=True, interrupt_on_lost=False, **EVICTION)
        self.key = name

    def try_lock(self) -> bool:
        return accepted(portalocker.AlreadyLocked, self._lock.acquire, fail_when_locked=True)

    def lock(self) -> None:
        self._lock.acquire()

    def token(self) -> int | None:
        lock = self._lock
        # token-begin portalocker
        token = lock.fence_token
        # token-end
        return token

    def unlock(self) -> None:
        # A holder whose connection is gone may fail to unsubscribe.
        accepted(redis.ConnectionError, self._lock.release)

    def disconnect(self) -> None:
        """Ends the holder's connection as a network fault would."""
        self._lock.pubsub.connection._sock.shutdown(socket.SHUT_RDWR)


def lock(addresses: list[str]) -> Callable[[str, int], Locker]:
    client = redis.Redis.from_url(addresses[0])
    return lambda name, _lease: Subscription(client, name)
