package compat_test

import "slices"

const (
	ioredisWaits  = "`socketTimeout: 10_000`."
	nodeRedisIdle = "`pingInterval: 1_000` and `socket: {socketTimeout: 4_000"
)

// setups returns the clients of the failover table, in the order in which they start.
func setups() []setup {
	return []setup{
		{goClient, native, ""},
		{named("redsync/go-redis"), bySentinels,
			"Set `DialerRetries: 1, DialTimeout: time.Second`."},
		{named("redsync/go-redis"), inCluster,
			"Set `ClusterStateReloadInterval: time.Second, DialerRetries: 1`."},
		{named("redsync/rueidis"), bySentinels,
			"Set `KeepAlive` and `Timeout` to 1 s in `Sentinel.Dialer`."},
		{named("Redisson RLock"), bySentinels, ""},
		{named("Redisson RLock"), inCluster,
			"Call `setScanInterval(1_000)`."},
		{named("Jedis"), bySentinels, ""},
		{named("Jedis"), inCluster, ""},
		{named("Lettuce"), bySentinels,
			"Use `MasterReplica`, or set `tcpUserTimeout` to 10 s in `SocketOptions`, which needs `netty-transport-native-epoll`."},
		{named("Lettuce"), byMasterReplica, ""},
		{named("Lettuce"), inCluster,
			"Set `enablePeriodicRefresh` to 2 s, and the timeout of each `RedisURI` to 10 s."},
		{named("redis-py 4 Lock"), bySentinels, "Set `socket_timeout` to 10, and to 1 in `sentinel_kwargs`."},
		{named("redis-py 8 Lock"), bySentinels,
			"Set `retry=Retry(NoBackoff(), 0)` in `sentinel_kwargs`."},
		{named("redis-py 8 Lock"), inCluster, ""},
		{named("redlock 5/ioredis 5"), bySentinels, "Set " + ioredisWaits},
		{named("redlock 5/ioredis 5"), inCluster, "In `redisOptions`, set " + ioredisWaits},
		{named("redlock-universal/node-redis 6"), bySentinels,
			"In `sentinelClientOptions`, set " + nodeRedisIdle + "}`."},
		{named("redlock-universal/node-redis 6"), inCluster,
			"In `defaults`, set " + nodeRedisIdle + ", reconnectStrategy: 100}`. " +
				"If you send more often than every 4 s, create a new client after a command times out."},
	}
}

// named returns a library of the lists.
func named(name string) *library {
	all := allLibraries()
	return all[slices.IndexFunc(all, func(l *library) bool { return l.Name == name })]
}
