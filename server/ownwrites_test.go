package server

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
)

// laggard is a follower that learns of the leader's scripts only by CatchUpNow.
type laggard struct {
	*fake
	scripts  atomic.Int64
	noLeader atomic.Bool
	hangs    atomic.Bool // the leader doesn't answer
}

func (l *laggard) Leader() (string, time.Duration) {
	if l.noLeader.Load() {
		return "", time.Millisecond
	}
	return "n2", 0
}

func (l *laggard) Status() replica.Status {
	return replica.Status{Scripts: int(l.scripts.Load())}
}

func (l *laggard) CatchUpNow(ctx context.Context) error {
	l.caughtUp.Add(1)
	if l.hangs.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	l.scripts.Store(int64(l.fake.Status().Scripts))
	return nil
}

func serveLaggard(t *testing.T) (*laggard, *peer) {
	t.Helper()
	l := &laggard{fake: newFake(t)}
	s, err := New(l, Config{NodeID: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	return l, dial(t, (&testServer{Server: s}).listen(t, 0))
}

func (p *peer) wantScripts(command, n string) {
	p.t.Helper()
	if got := p.do(command); !strings.Contains(got, "number_of_cached_scripts:"+n+"\r\n") {
		p.t.Errorf("%s: want %s scripts in %q", command, n, got)
	}
}

func TestInfoShowsOwnWrites(t *testing.T) {
	l, p := serveLaggard(t)
	p.do("SCRIPT LOAD 'return 1'")
	p.wantScripts("INFO", "1")
	p.take([][2]string{{"MULTI", "+OK"}, {"SCRIPT FLUSH", "+QUEUED"}, {"INFO memory", "+QUEUED"}})
	p.wantScripts("EXEC", "0")

	for command, waits := range map[string]int64{"INFO keyspace": 1, "MEMORY STATS": 1, "REDFENCE STATUS": 1, "INFO replication server": 0} {
		p.want("SET k v", "+OK\r\n")
		before := l.caughtUp.Load()
		p.do(command)
		p.do("GET k")
		p.do(command)
		if got := l.caughtUp.Load() - before; got != waits {
			t.Errorf("%s has asked the leader %d times after one write, want %d", command, got, waits)
		}
	}
}

// TestInfoWithoutQuorum checks that INFO answers from the node's own state if the leader is silent or gone, and catches up afterwards.
func TestInfoWithoutQuorum(t *testing.T) {
	l, p := serveLaggard(t)
	p.do("SCRIPT LOAD 'return 1'")
	l.hangs.Store(true)
	p.wantScripts("INFO", "0")
	l.noLeader.Store(true)
	p.wantScripts("INFO", "0")
	if got := l.caughtUp.Load(); got != 1 {
		t.Errorf("INFO has waited %d times, want once: not without a leader", got)
	}
	l.hangs.Store(false)
	l.noLeader.Store(false)
	p.wantScripts("INFO", "1")
}
