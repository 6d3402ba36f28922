"""tooz with its Redis driver: a Lock of redis-py whose lease is a setting of the coordinator."""

import uuid
from collections.abc import Callable
from urllib.parse import urlsplit

import redis
import tooz
from locker import Locker, accepted
from tooz import coordination


class ToozLock(Locker):
    def __init__(self, client: redis.Redis, url: str, name: str, lease: int) -> None:
        self._client = client
        coordinator = coordination.get_coordinator(f"{url}&lock_timeout={lease}", uuid.uuid4().hex.encode())
        coordinator.start()
        self._lock = coordinator.get_lock(name.encode())
        self.key = f"_tooz_{name}_lock"

    def try_lock(self) -> bool:
        return self._lock.acquire(blocking=False)

    def lock(self) -> None:
        self._lock.acquire()

    def extend(self) -> bool:
        return accepted(tooz.ToozError, self._lock.heartbeat)

    def token(self) -> int | None:
        client, lock = self._client, self._lock
        # token-begin tooz
        token = client.execute_command("LOCK.TOKEN", lock.name)
        if not lock.is_still_owner():  # confirms that the token is this holder's
            token = None
        # token-end
        return token

    def unlock(self) -> bool:
        return self._lock.release()


def lock(addresses: list[str]) -> Callable[[str, int], Locker]:
    client = redis.Redis.from_url(addresses[0])
    address = urlsplit(addresses[0])
    # The scheme selects the driver, so TLS is an option.
    url = f"redis://{address.netloc}?ssl={address.scheme == 'rediss'}"
    return lambda name, lease: ToozLock(client, url, name, lease)
