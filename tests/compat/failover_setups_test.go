package compat_test

import "slices"

// setups returns the clients of the failover table, in its order.
func setups() []setup {
	return []setup{
		{goClient, native, ""},
		{named("redsync/go-redis"), bySentinels, "`DialerRetries: 1`"},
		{named("redsync/go-redis"), inCluster, "`ClusterStateReloadInterval: time.Second`"},
		{named("redsync/rueidis"), bySentinels, ""},
		{named("Redisson RLock"), bySentinels, ""},
		{named("Redisson RLock"), inCluster, ""},
		{named("Jedis"), bySentinels, ""},
		{named("Jedis"), inCluster, ""},
		{named("Lettuce"), bySentinels, "a timeout"},
		{named("Lettuce"), byMasterReplica, "a timeout"},
		{named("Lettuce"), inCluster, "a timeout"},
		{named("redis-py 4 Lock"), bySentinels, "a timeout"},
		{named("redis-py 8 Lock"), bySentinels, "a timeout"},
		{named("redis-py 8 Lock"), inCluster, "a timeout"},
		{named("redlock 5/ioredis 5"), bySentinels, "a timeout"},
		{named("redlock 5/ioredis 5"), inCluster, "a timeout"},
		{named("redlock-universal/node-redis 6"), bySentinels, "a timeout"},
		{named("redlock-universal/node-redis 6"), inCluster, "a timeout"},
	}
}

// named returns a library of the lists.
func named(name string) *library {
	all := allLibraries()
	return all[slices.IndexFunc(all, func(l *library) bool { return l.Name == name })]
}
