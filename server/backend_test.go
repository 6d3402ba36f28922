package server

import (
	"testing"

	"github.com/redfence/redfence/server/replica"
)

var _ fullBackend = (*replica.Node)(nil)

// TestPlainBackend checks what the comment of Backend says about an implementation with only its methods.
func TestPlainBackend(t *testing.T) {
	f := newFake(t)
	ts, _ := serveBackend(t, struct{ Backend }{f}, f, Config{})
	defer stop(t, ts)
	addr := ts.listen(t, 0)
	c, subscriber := dial(t, addr), dial(t, addr)
	c.want("ACL SETUSER app on >secret ~* &* +@all", "+OK\r\n")
	c.want("AUTH app secret", "+OK\r\n")
	c.want("SET door alice NX PX 60000", "+OK\r\n")
	c.want("LOCK.ACQUIRE door bob 60000 WAIT 1000 ASYNC 1", "-ERR syntax error\r\n")
	c.want("REDFENCE VERIFY", "-ERR this server has no replicas to compare\r\n")
	c.want("LOCK.CONTENTION", "*0\r\n")
	subscriber.want("SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
	c.want("PUBLISH news hello", ":1\r\n")
}

// TestAdaptKeepsTheReplica checks that no call to a replica, or to a wrapper that embeds one, passes through the adapter.
func TestAdaptKeepsTheReplica(t *testing.T) {
	for _, b := range []Backend{new(replica.Node), struct{ *replica.Node }{}} {
		if full, hasAsync := adapt(b); full != b || !hasAsync {
			t.Errorf("%T is adapted as %T, with ASYNC: %v", b, full, hasAsync)
		}
	}
}
