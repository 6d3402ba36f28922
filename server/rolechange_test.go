package server

import "testing"

// TestRoleChangeEndsConnections checks that StackExchange.Redis, with or without its name, has to reconnect to a node whose role has
// changed, and that no other connection ends.
func TestRoleChangeEndsConnections(t *testing.T) {
	ts, _ := serveThree(t, Config{RedisMode: RedisModeReplicated})
	others := []*peer{driver(t, ts.addr, "redis-py"), driver(t, ts.listen(t, 1), "SE.Redis")}
	for _, leader := range []string{"n2", "n1"} {
		named, nameless := driver(t, ts.addr, "SE.Redis"), dial(t, ts.addr)
		nameless.do("CONFIG GET slave-read-only")
		for _, p := range append(others, named, nameless) {
			p.do("INFO replication")
		}
		ts.lead(leader)
		for _, p := range []*peer{named, nameless} {
			if said := p.closed(); said != "" {
				t.Errorf("before closing the node said %q", said)
			}
		}
		for _, p := range others {
			p.want("PING", "+PONG\r\n")
		}
	}
}
