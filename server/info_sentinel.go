package server

import (
	"strconv"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
)

// sentinelInfo returns INFO on a port for Sentinel clients. Nobody logs in there, so it tells of the machine and the data nothing.
func sentinelInfo(c *connection) reply.Value {
	s := c.sentinelView()
	names := c.server.masters.names()
	b := &infoText{connection: c, server: c.server}
	b.WriteString("# Server\r\n")
	b.text("redis_version", redlockcompat.RedisVersion)
	b.text("redis_mode", redlockcompat.SentinelMode)
	b.text("run_id", sentinelMyID(c, s, nil).Str)
	b.text("tcp_port", portOf(c.localAddr))
	b.WriteString("\r\n# Sentinel\r\n")
	b.number("sentinel_masters", int64(len(names)))
	b.number("sentinel_tilt", 0)
	b.number("sentinel_running_scripts", 0)
	b.number("sentinel_scripts_queue_length", 0)
	b.number("sentinel_simulate_failure_flags", 0)
	for i, name := range names {
		b.text("master"+strconv.Itoa(i), s.InfoFields(name))
	}
	return verbatim(b.String())
}
