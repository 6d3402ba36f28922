"""django-redis: the lock of its cache, and what a cache.add makes."""

import uuid

from django.conf import settings
from django.core.cache import cache
from libraries.redis_py import POLL, RedisLock
from locker import Locker


class Added(Locker):
    """The lock that a cache makes of any name: whoever adds it first has it."""

    def __init__(self, name, lease):
        self._name = name
        self._lease = lease
        self._owner = uuid.uuid4().hex
        self.key = str(cache.make_key(name))

    def try_lock(self):
        return cache.add(self._name, self._owner, timeout=self._lease)

    def token(self):
        name, owner = self._name, self._owner
        # token-begin django-add
        # After cache.add(name, owner, timeout), with owner = uuid.uuid4().hex:
        client = cache.client.get_client()
        token = client.execute_command("LOCK.TOKEN", cache.make_key(name), cache.client.encode(owner))
        # token-end
        return token

    def unlock(self):
        return bool(cache.delete(self._name))


def _configure(addresses):
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": addresses[0]}})


def lock(addresses):
    _configure(addresses)
    return lambda name, lease: RedisLock(cache.lock(name, timeout=lease, sleep=POLL))


def add(addresses):
    _configure(addresses)
    return Added
