from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

nodes = [("node1", 26379), ("node2", 26379), ("node3", 26379)]
# By default it retries a dead node before it tries the next, and older versions have no timeout.
ask = {"retry": Retry(NoBackoff(), 0), "socket_timeout": 1}
client = Sentinel(nodes, sentinel_kwargs=ask).master_for("mymaster", socket_timeout=10)

with client.lock("report", timeout=8) as lock:
    token = lock.redis.execute_command("LOCK.TOKEN", lock.name, lock.local.token)
    if token is None:
        raise RuntimeError("the lock is already lost")
    print("locked", token)
