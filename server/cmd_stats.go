package server

import (
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/stats"
)

func serverInfo(c *connection, args []string) reply.Value {
	if c.sentinel {
		return stats.SentinelInfo(c.sentinelView(), c.server.masters.names(), portOf(c.localAddr))
	}
	return c.server.reporter.Info(stats.View{
		Space: c.space, Proxied: c.proxied, Port: portOf(c.localAddr), Mode: c.serverMode(), Cluster: c.answersCluster(),
		Replication: c.replication, ClientAddress: c.clientAddress, AwaitWrites: c.awaitOwnWrites,
	}, args)
}

func memoryStats(c *connection, _ []string) reply.Value {
	c.awaitOwnWrites()
	return c.server.reporter.MemoryStats()
}

func memoryDoctor(c *connection, _ []string) reply.Value { return c.server.reporter.MemoryDoctor() }
func memoryPurge(c *connection, _ []string) reply.Value  { return c.server.reporter.MemoryPurge() }

func slowlogGet(c *connection, a []string) reply.Value       { return c.server.stats.SlowLog.Get(a) }
func slowlogLen(c *connection, a []string) reply.Value       { return c.server.stats.SlowLog.Len(a) }
func slowlogReset(c *connection, a []string) reply.Value     { return c.server.stats.SlowLog.Reset(a) }
func latencyDoctor(c *connection, a []string) reply.Value    { return c.server.stats.Latency.Doctor(a) }
func latencyHistory(c *connection, a []string) reply.Value   { return c.server.stats.Latency.History(a) }
func latencyLatest(c *connection, a []string) reply.Value    { return c.server.stats.Latency.Latest(a) }
func latencyReset(c *connection, a []string) reply.Value     { return c.server.stats.Latency.Reset(a) }
func latencyHistogram(c *connection, a []string) reply.Value { return c.server.stats.Histogram(a) }
