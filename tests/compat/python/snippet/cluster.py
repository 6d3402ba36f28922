from redis.cluster import ClusterNode, RedisCluster

nodes = [ClusterNode("node1", 6379), ClusterNode("node2", 6379), ClusterNode("node3", 6379)]
client = RedisCluster(startup_nodes=nodes)

with client.lock("report", timeout=8) as lock:
    token = lock.redis.execute_command("LOCK.TOKEN", lock.name, lock.local.token)
    if token is None:
        raise RuntimeError("the lock is already lost")
    print("locked", token)
