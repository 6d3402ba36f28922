import redis

client = redis.Redis.from_url("redis://127.0.0.1:6379")

with client.lock("report", timeout=30) as lock:
    token = lock.redis.execute_command("LOCK.TOKEN", lock.name, lock.local.token)
    if token is None:
        raise RuntimeError("the lock is already lost")
    print("locked", token)
