package compat_test

import "slices"

const (
	ioredisWaits  = "`socketTimeout: 10_000`. By default it waits for a silent machine until TCP times out."
	nodeRedisIdle = "`pingInterval: 1_000` and `socket: {socketTimeout: 4_000"
)

// setups returns the clients of the failover table, in the order in which they start.
func setups() []setup {
	return []setup{
		{goClient, native, ""},
		{named("redsync/go-redis"), bySentinels,
			"Set `DialerRetries: 1, DialTimeout: time.Second`. By default it dials a silent Sentinel five times, for 5 s each, before it tries the next."},
		{named("redsync/go-redis"), inCluster,
			"Set `ClusterStateReloadInterval: time.Second`. By default it refreshes the topology once a minute, so it recovers within 30 s only by chance. " +
				"Also set `DialerRetries: 1`, because the refresh may go to the silent machine."},
		{named("redsync/rueidis"), bySentinels,
			"Set `KeepAlive` and `Timeout` to 1 s in `Sentinel.Dialer`. By default it doesn't ping its Sentinel, so it can't detect a silent one."},
		{named("Redisson RLock"), bySentinels, ""},
		{named("Redisson RLock"), inCluster,
			"Call `setScanInterval(1_000)`. By default it refreshes the topology every 5 s. With either interval, runs took 5 to 10.5 s after a partition."},
		{named("Jedis"), bySentinels, ""},
		{named("Jedis"), inCluster, ""},
		{named("Lettuce"), bySentinels,
			"Use `MasterReplica`, or set `tcpUserTimeout` to 10 s in `SocketOptions`, which needs `netty-transport-native-epoll`. " +
				"Lettuce queries a Sentinel only when its connection closes, and a command timeout doesn't close it."},
		{named("Lettuce"), byMasterReplica, ""},
		{named("Lettuce"), inCluster,
			"Set `enablePeriodicRefresh` to 2 s, and the timeout of each `RedisURI` to 10 s. By default it refreshes the topology only after a redirection " +
				"or a failed reconnect, and commands time out after a minute."},
		{named("redis-py 4 Lock"), bySentinels, "Set `socket_timeout` to 10, and to 1 in `sentinel_kwargs`. By default it has no timeout."},
		{named("redis-py 8 Lock"), bySentinels,
			"Set `retry=Retry(NoBackoff(), 0)` in `sentinel_kwargs`. By default it retries a silent Sentinel before it tries the next."},
		{named("redis-py 8 Lock"), inCluster, ""},
		{named("redlock 5/ioredis 5"), bySentinels, "Set " + ioredisWaits},
		{named("redlock 5/ioredis 5"), inCluster, "In `redisOptions`, set " + ioredisWaits},
		{named("redlock-universal/node-redis 6"), bySentinels,
			"In `sentinelClientOptions`, set " + nodeRedisIdle + "}`. By default it doesn't detect a silent Sentinel."},
		{named("redlock-universal/node-redis 6"), inCluster,
			"In `defaults`, set " + nodeRedisIdle + ", reconnectStrategy: 100}`. It refreshes the topology only after a reconnect. " +
				"Each write resets the socket timeout. If you send more often than every 4 s, create a new client after a command times out."},
	}
}

// named returns a library of the lists.
func named(name string) *library {
	all := allLibraries()
	return all[slices.IndexFunc(all, func(l *library) bool { return l.Name == name })]
}
