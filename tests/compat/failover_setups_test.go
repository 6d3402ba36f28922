package compat_test

import "slices"

const (
	ioredisWaits  = "`socketTimeout: 8_000`: by default it waits for a silent machine until TCP gives up"
	nodeRedisIdle = "`pingInterval: 1_000` and `socket: {socketTimeout: 4_000"
)

// setups returns the clients of the failover table, in its order.
func setups() []setup {
	return []setup{
		{goClient, native, ""},
		{named("redsync/go-redis"), bySentinels,
			"`DialerRetries: 1, DialTimeout: time.Second`: by default it dials a silent Sentinel five times, for 5 s each, before it asks the next"},
		{named("redsync/go-redis"), inCluster,
			"`ClusterStateReloadInterval: time.Second`: by default it asks for the nodes once a minute, so a default figure below 30 s is chance. " +
				"`DialerRetries: 1`: that request may go to the silent machine"},
		{named("redsync/rueidis"), bySentinels,
			"`Sentinel.Dialer` with `KeepAlive` and `Timeout` of 1 s: by default it sends no `PING` to its Sentinel, and doesn't notice that it is silent"},
		{named("Redisson RLock"), bySentinels, ""},
		{named("Redisson RLock"), inCluster,
			"`setScanInterval(1_000)`: by default it asks for the nodes every 5 s, and a partition took from 5.0 to 10.5 s in five runs"},
		{named("Jedis"), bySentinels, ""},
		{named("Jedis"), inCluster, ""},
		{named("Lettuce"), bySentinels,
			"`tcpUserTimeout` of 8 s in `SocketOptions`, which needs `netty-transport-native-epoll`; or use `MasterReplica`. " +
				"It asks a Sentinel only when its connection closes, and a command timeout doesn't close it"},
		{named("Lettuce"), byMasterReplica, ""},
		{named("Lettuce"), inCluster,
			"`enablePeriodicRefresh` of 2 s, and a timeout of 8 s in each `RedisURI`: by default it asks for the nodes only after a redirection " +
				"or a failed reconnect, and a command waits for a minute"},
		{named("redis-py 4 Lock"), bySentinels, "`socket_timeout=8`, and `socket_timeout` of 1 in `sentinel_kwargs`: by default it has no timeout"},
		{named("redis-py 8 Lock"), bySentinels,
			"`retry=Retry(NoBackoff(), 0)` in `sentinel_kwargs`: by default it retries a silent Sentinel before it asks the next"},
		{named("redis-py 8 Lock"), inCluster, ""},
		{named("redlock 5/ioredis 5"), bySentinels, ioredisWaits},
		{named("redlock 5/ioredis 5"), inCluster, "in `redisOptions`, " + ioredisWaits},
		{named("redlock-universal/node-redis 6"), bySentinels,
			"in `sentinelClientOptions`, " + nodeRedisIdle + "}`: by default it doesn't notice that its Sentinel is silent"},
		{named("redlock-universal/node-redis 6"), inCluster,
			"in `defaults`, " + nodeRedisIdle + ", reconnectStrategy: 100}`: it asks for the nodes only after a reconnect. " +
				"Each write restarts that timeout, so a client that sends more often than every 4 s needs a new client after a command has timed out"},
	}
}

// named returns a library of the lists.
func named(name string) *library {
	all := allLibraries()
	return all[slices.IndexFunc(all, func(l *library) bool { return l.Name == name })]
}
