package server

import (
	"context"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/replica"
)

const granted = "*2\r\n:1\r\n:60000\r\n"

// free waits until nobody holds a lock.
func (ts *testServer) free(t *testing.T, name string) {
	t.Helper()
	p := dial(t, ts.addr)
	eventually(t, func() bool { return p.do("EXISTS "+name) == ":0\r\n" })
}

// ephemeralTakes are the ways to bind the lock door to a connection: commands, and how their replies begin.
var ephemeralTakes = map[string][][2]string{
	"alone":     {{"LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted}},
	"options":   {{"LOCK.ACQUIRE door alice 60000 SHARED NOTE ephemeral WAIT 9 ephemeral DELAY 1", granted}},
	"several":   {{"LOCK.ACQUIREALL alice 60000 1 door EPHEMERAL", "*2\r\n*1\r\n:1\r\n:60000\r\n"}},
	"a session": {{"SESSION.OPEN 60000 EPHEMERAL NAME x", ":1\r\n"}, {"LOCK.ACQUIRE door alice 0 SESSION 1", "*2\r\n:2\r\n:"}}, // and what is left of the session's lease
	"in MULTI":  {{"MULTI", "+OK\r\n"}, {"LOCK.ACQUIRE door alice 60000 EPHEMERAL", "+QUEUED\r\n"}, {"EXEC", "*1\r\n" + granted}},
	"reentrant": {{"LOCK.ACQUIRE door alice 60000 REENTRANT NOTE ephemeral", granted}, {"LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted}, {"LOCK.RELEASE door alice", ":1\r\n"}},
	"then more": {{"LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted}, {"LOCK.ACQUIRE door alice 60000", granted}, {"LOCK.EXTEND door alice 60000", ":1\r\n"}},
}

func (p *peer) take(steps [][2]string) {
	p.t.Helper()
	for _, x := range steps {
		if got := p.do(x[0]); !strings.HasPrefix(got, x[1]) {
			p.t.Fatalf("%s: got %q, want %q", x[0], got, x[1])
		}
	}
}

// TestEphemeralLock: P10. A lock ends with the connection that took it, in whichever way.
func TestEphemeralLock(t *testing.T) {
	for name, take := range ephemeralTakes {
		t.Run(name, func(t *testing.T) {
			ts := serveFake(t, Config{})
			p := dial(t, ts.addr)
			p.take(take)
			dial(t, ts.addr).want("EXISTS door", ":1\r\n")
			p.c.Close()
			ts.free(t, "door")
		})
	}
}

// TestEphemeralLockStays: P2. The end of a connection ends no lock that isn't its own, or that the owner has taken over by asking again
// through another one, as after a lost reply.
func TestEphemeralLockStays(t *testing.T) {
	ts := serveFake(t, Config{})
	first, second, p := dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.addr)
	first.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
	first.want("LOCK.ACQUIRE plain alice 60000", "*2\r\n:2\r\n:60000\r\n")
	first.want("LOCK.ACQUIRE last alice 60000 EPHEMERAL", "*2\r\n:3\r\n:60000\r\n")
	first.want("LOCK.ACQUIRE note alice 60000 NOTE ephemeral", "*2\r\n:4\r\n:60000\r\n")
	second.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
	first.c.Close()
	ts.free(t, "last")
	p.want("EXISTS door plain note", ":3\r\n")
	second.want("RESET", "+RESET\r\n")
	ts.free(t, "door")
	second.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", "*2\r\n:5\r\n:60000\r\n")
	second.c.Close()
	ts.free(t, "door")
}

// TestEphemeralLockAfterAWait: the next in the queue gets the lock when the connection of its holder closes.
func TestEphemeralLockAfterAWait(t *testing.T) {
	ts := serveFake(t, Config{})
	a, b := dial(t, ts.addr), dial(t, ts.addr)
	a.want("LOCK.ACQUIRE door a 60000 EPHEMERAL", granted)
	b.write("LOCK.ACQUIRE door b 60000 WAIT 60000 EPHEMERAL\r\n")
	ts.waitersAre(t, 1)
	a.c.Close()
	if got := b.read(); got != "*2\r\n:2\r\n:60000\r\n" {
		t.Fatalf("after the wait: %q", got)
	}
	b.c.Close()
	ts.free(t, "door")
}

// TestEphemeralLockWithoutALeader: the node tries until the cluster knows.
func TestEphemeralLockWithoutALeader(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
	none := error(replica.ErrNoLeader)
	ts.fake.fail.Store(&none)
	p.c.Close()
	eventually(t, func() bool { return ts.fake.failures.Load() > 1 })
	ts.fake.fail.Store(nil)
	ts.free(t, "door")
}

// TestEphemeralLockOfANodeThatEnds: P2. The client is still there, and can go on through another node.
func TestEphemeralLockOfANodeThatEnds(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
	if err := ts.Shutdown(context.Background()); err != nil {
		t.Fatal(err)
	}
	ts.fake.mu.Lock()
	defer ts.fake.mu.Unlock()
	if n := ts.fake.state.Keys(0); n != 1 {
		t.Errorf("%d locks are left", n)
	}
}
