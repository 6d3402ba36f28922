import redis

client = redis.Redis.from_url("rediss://team:secret@127.0.0.1:6379", ssl_ca_certs="ca.crt", socket_timeout=10)

with client.lock("team:report", timeout=30) as lock:
    token = lock.redis.execute_command("LOCK.TOKEN", lock.name, lock.local.token)
    if token is None:
        raise RuntimeError("the lock is already lost")
    print("locked", token)
