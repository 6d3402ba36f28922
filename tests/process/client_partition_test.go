package process_test

import (
	"context"
	"testing"
	"time"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestClientLeavesAnIsolatedLeader checks that the Go client keeps a lease, a session and an EPHEMERAL lock, and that a waiter gets its
// lock, when the node of all of them is cut off from its peers but not from clients.
func TestClientLeavesAnIsolatedLeader(t *testing.T) {
	t.Parallel()
	cl, network := process.StartApart(t, 3)
	cut := cl.Leader()
	majority := cl.Others(cut)
	fresh := func() *client.Client { return ours(t, cut, majority[0], majority[1]) }
	ctx, got := within(t, 2*time.Minute), granted(t)

	const ttl = 15 * time.Second
	held := got(fresh().Mutex("held", client.WithTTL(ttl)).Lock(ctx))
	inSession := fresh()
	s, err := inSession.OpenSession(ctx, client.WithTTL(ttl))
	if err != nil {
		t.Fatal(err)
	}
	member := got(inSession.Mutex("member", client.WithSession(s)).Lock(ctx))
	ephemeral := fresh()
	token := func() any {
		v, err := ephemeral.Do(ctx, "LOCK.ACQUIRE", "ephemeral", "me", time.Minute.Milliseconds(), "EPHEMERAL")
		if err != nil || v == nil {
			t.Fatal(v, err)
		}
		return v.([]any)[0]
	}
	before := token()
	door := got(fresh().Mutex("door").Lock(ctx))
	waiter, waited := fresh(), make(chan error, 1)
	go func() { _, err := waiter.Mutex("door").Lock(ctx); waited <- err }()
	process.Until(t, "the waiter is in the queue", func() bool { return cut.Info("blocked_clients") == "1" })

	network.Isolate(cut, majority)
	isolated := time.Now()
	if after := token(); after != before {
		t.Errorf("the EPHEMERAL lock has the token %v after %v", after, before)
	}
	unlock(t, door)
	if err := <-waited; err != nil {
		t.Errorf("the waiter: %v", err)
	}
	unlock(t, got(fresh().Mutex("free").Lock(within(t, 5*time.Second))))
	for _, g := range []*client.Grant{held, member} {
		process.Until(t, "the lease is renewed in the background", func() bool {
			if g.Context().Err() != nil {
				t.Fatalf("%v: %v", g.Names(), context.Cause(g.Context()))
			}
			return time.Now().Add(g.Left()).After(isolated.Add(ttl))
		})
	}

	// The node has seen the end of the EPHEMERAL lock's first connection, and can write to the log again.
	network.Heal()
	cut.Ready()
	if v, err := cut.Redis().Do(ctx, "LOCK.CHECK", "ephemeral", before).Int(); v != 1 {
		t.Errorf("the EPHEMERAL lock after the partition: %v %v", v, err)
	}
	unlock(t, held, member)
}
