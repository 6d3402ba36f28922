"""redis-py on clients that are told three addresses and find a node by themselves.

docs/connecting.md lists the tuned settings.
"""

from redis import VERSION
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.connection import parse_url
from redis.retry import Retry
from redis.sentinel import Sentinel

from .redis_py import POLL, RedisLock

MASTER_NAME = "mymaster"
TIMEOUT = 10  # seconds
SENTINEL_TIMEOUT = 1


def _by_sentinels(places, login, tuned):
    asked, settings = {}, {}
    if tuned and VERSION[0] == 4:
        asked, settings = {"socket_timeout": SENTINEL_TIMEOUT}, {"socket_timeout": TIMEOUT}
    elif tuned:
        asked = {"retry": Retry(NoBackoff(), 0)}
    return Sentinel(places, sentinel_kwargs={**asked, **login}, **settings, **login).master_for(MASTER_NAME)


def _in_cluster(places, login, _tuned):
    return RedisCluster(startup_nodes=[ClusterNode(*place) for place in places], **login)


CLIENTS = {"sentinel": _by_sentinels, "cluster": _in_cluster}


def lock(mode, addresses, tuned):
    urls = [parse_url(address) for address in addresses]
    login = {name: urls[0][name] for name in ("username", "password") if name in urls[0]}
    client = CLIENTS[mode]([(url["host"], url["port"]) for url in urls], login, tuned)
    # A holder renews in another thread than it acquired in.
    return lambda name, lease: RedisLock(client.lock(name, timeout=lease, sleep=POLL, thread_local=False))
