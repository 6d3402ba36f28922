package server

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
)

const noLeader = "-CLUSTERDOWN no leader: not executed\r\n"

// loseLeader has the node be without a leader since d ago, and all commands end with err.
func (ts *testServer) loseLeader(d time.Duration, err error) {
	ts.fake.leaderless.Store(int64(d))
	ts.fake.fail.Store(&err)
}

func (ts *testServer) findLeader() {
	ts.fake.leaderless.Store(0)
	ts.fake.fail.Store(nil)
}

// driver connects as a driver that gives its name.
func driver(t *testing.T, addr, name string) *peer {
	t.Helper()
	p := dial(t, addr)
	p.want("CLIENT SETINFO lib-name "+name, "+OK\r\n")
	return p
}

// TestNodeWithoutQuorumSendsClientsAway checks that all commands that were read get their reply before the close, and that only the first
// waits for a leader.
func TestNodeWithoutQuorumSendsClientsAway(t *testing.T) {
	for err, want := range map[error]string{replica.ErrNoLeader: noLeader, replica.ErrUnknownOutcome: "-" + fsm.ErrUnknownOutcome.Str + "\r\n"} {
		ts, _ := serveThree(t, Config{})
		p := dial(t, ts.addr)
		p.want("SET a 1", "+OK\r\n")
		ts.loseLeader(time.Minute, err)
		p.write(bulk("SET", "a", "2") + bulk("CLIENT", "LIST", "TYPE", "pubsub") + bulk("GET", "a"))
		if got := p.closed(); got != want+"$0\r\n\r\n"+noLeader {
			t.Errorf("%v: got %q", err, got)
		}
		if n := ts.fake.failures.Load(); n != 1 {
			t.Errorf("%v: %d batches have waited for a leader", err, n)
		}
	}
}

// TestSomeClientsStay checks that an election closes no connection, and a lost quorum none that has no other node to go to, or that only
// asks about the node.
func TestSomeClientsStay(t *testing.T) {
	ts, _ := serveThree(t, Config{})
	shared := driver(t, ts.addr, "jedis")
	ts.loseLeader(time.Second, replica.ErrNoLeader)
	shared.want("SET a 1", noLeader)
	ts.CutOff()
	shared.want("SET a 1", noLeader)

	socket := filepath.Join(t.TempDir(), "s")
	ln, err := Listen("unix:" + socket)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = ts.serveTest(ln, fsm.SharedSpace) }()
	ts.loseLeader(time.Minute, replica.ErrNoLeader)
	for _, p := range []*peer{driver(t, ts.listen(t, 1), "jedis"), driver(t, socket, "jedis")} {
		p.want("SET a 1", noLeader)
		ts.CutOff()
		p.want("SET a 1", noLeader)
	}
	operator := dial(t, ts.addr)
	for _, command := range []string{"PING", "INFO", "ROLE", "REDFENCE STATUS", "CLUSTER INFO", "CLUSTER NODES", "SENTINEL MASTERS", "CLIENT LIST"} {
		if got := operator.do(command); got[0] == '-' {
			t.Errorf("%s: %q", command, got)
		}
		ts.CutOff()
	}
}

// TestIdleDriversAreSentAway checks that a driver's next command doesn't have to fail first.
func TestIdleDriversAreSentAway(t *testing.T) {
	ts, _ := serveThree(t, Config{})
	idle, monitor, unnamed, holder := driver(t, ts.addr, "redis-py"), driver(t, ts.addr, "redis-py"), dial(t, ts.addr), driver(t, ts.addr, "redis-py")
	holder.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
	idle.want("SET a 1", "+OK\r\n")
	unnamed.want("SET a 1", "+OK\r\n")
	ts.loseLeader(time.Minute, replica.ErrNoLeader)
	ts.CutOff()
	if got := idle.closed(); got != "" {
		t.Errorf("the idle driver got %q", got)
	}
	for _, p := range []*peer{monitor, unnamed, holder} {
		p.want("PING", "+PONG\r\n")
	}
}

// TestIdleDriversAfterALongElection checks that they are also sent away if CutOff comes before the quorum counts as lost.
func TestIdleDriversAfterALongElection(t *testing.T) {
	ts, _ := serveThree(t, Config{Heartbeat: time.Second})
	idle := driver(t, ts.addr, "redis-py")
	idle.want("SET a 1", "+OK\r\n")
	ts.loseLeader(5*time.Second-10*time.Millisecond, replica.ErrNoLeader)
	ts.CutOff()
	idle.want("PING", "+PONG\r\n")
	ts.loseLeader(time.Minute, replica.ErrNoLeader)
	if got := idle.closed(); got != "" {
		t.Errorf("the idle driver got %q", got)
	}
}

// TestLostQuorumKeepsEphemeralLocks checks that the lease stays, whether the node closes the connection or the client's side does.
func TestLostQuorumKeepsEphemeralLocks(t *testing.T) {
	for name, end := range map[string]func(*peer){
		"the node":   func(p *peer) { p.want("LOCK.EXTEND door alice 60000", noLeader) },
		"the client": func(p *peer) { p.c.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			ts, _ := serveThree(t, Config{})
			p := dial(t, ts.addr)
			p.want("LOCK.ACQUIRE door alice 60000 EPHEMERAL", granted)
			ts.loseLeader(time.Minute, replica.ErrNoLeader)
			end(p)
			eventually(t, func() bool { return ts.conns.size() == 0 })
			ts.findLeader()
			// Locks end in the order of their connections.
			later := dial(t, ts.addr)
			later.do("LOCK.ACQUIRE gate bob 60000 EPHEMERAL")
			later.c.Close()
			ts.free(t, "gate")
			dial(t, ts.addr).want("EXISTS door", ":1\r\n")
		})
	}
}

// TestClusterDriversAreMoved checks that drivers that ignore CLUSTERDOWN are redirected when they come back, and no others.
func TestClusterDriversAreMoved(t *testing.T) {
	const moved = "-MOVED 15495 10.0.0.2:6379 (this node has no leader: not executed)\r\n"
	ts, _ := serveThree(t, Config{})
	for name, want := range map[string]string{"jedis": moved, "Lettuce(spring-data-redis_v4)": moved, "node-redis": moved, "go-redis(,go1.26)": noLeader} {
		ts.findLeader()
		before := driver(t, ts.addr, name)
		ts.loseLeader(time.Minute, replica.ErrNoLeader)
		back, keyless, late := driver(t, ts.addr, name), driver(t, ts.addr, name), driver(t, ts.addr, name)
		before.want("SET a 1", noLeader)
		keyless.want("SCRIPT LOAD return", strings.Replace(want, "15495", "0", 1))
		back.write(bulk("EVAL", "return 1", "1", "a"))
		if got := back.closed(); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
		ts.findLeader()
		late.want("SET a 1", "+OK\r\n")
	}
}

// TestRedisModeDecidesOnMoved checks the clients whose mode the operator has stated.
func TestRedisModeDecidesOnMoved(t *testing.T) {
	for mode, want := range map[string]string{
		RedisModeAuto: "-MOVED", RedisModeStandalone: noLeader, RedisModeReplicated: noLeader, RedisModeCluster: "-MOVED",
	} {
		ts, _ := serveThree(t, Config{RedisMode: mode})
		ts.loseLeader(time.Minute, replica.ErrNoLeader)
		if got := driver(t, ts.addr, "jedis").do("SET a 1"); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", mode, got, want)
		}
		dial(t, ts.addr).want("SET a 1", noLeader) // the Go client gives no name, and follows no redirection
	}
}

// TestDriversGetNoGuess checks that a driver has to ask the next node for the master, unless it never does.
func TestDriversGetNoGuess(t *testing.T) {
	ts, sentinel := serveThree(t, Config{})
	ts.loseLeader(time.Minute, replica.ErrNoLeader)
	for _, command := range []string{"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"} {
		driver(t, ts.addr, "jedis").want(command, noLeader)
		if got := dial(t, ts.addr).do(command); !strings.Contains(got, "10.0.0.2") {
			t.Errorf("%s of an operator: %q", command, got)
		}
	}
	for _, addr := range []string{ts.addr, sentinel} {
		driver(t, addr, "jedis").want("SENTINEL GET-MASTER-ADDR-BY-NAME m", "*-1\r\n")
		driver(t, addr, "node-redis").want("SENTINEL MASTER m", noLeader)
		if got := driver(t, addr, "Lettuce").do("SENTINEL MASTER m"); !strings.Contains(got, "10.0.0.2") {
			t.Errorf("SENTINEL MASTER of Lettuce: %q", got)
		}
		driver(t, addr, "Lettuce").want("SENTINEL GET-MASTER-ADDR-BY-NAME m", bulk("10.0.0.2", "6379"))
	}
}

// TestUnreadyFollowerSendsClientsAway checks that it does so only from a failed command until it is ready again.
func TestUnreadyFollowerSendsClientsAway(t *testing.T) {
	ts, _ := serveThree(t, Config{})
	ts.lead("n2")
	slow := errors.New("the disk is slow")
	ts.fake.unready.Store(&slow)
	p := driver(t, ts.addr, "jedis")
	p.want("SET a 1", "+OK\r\n")
	ts.fake.fail.Store(&replica.ErrUnknownOutcome)
	p.want("SET a 1", "-"+fsm.ErrUnknownOutcome.Str+"\r\n")
	p.closed()
	back := driver(t, ts.addr, "jedis")
	if got := back.do("CLUSTER SLOTS"); !strings.Contains(got, "10.0.0.2") || strings.Contains(got, "10.0.0.1") {
		t.Errorf("CLUSTER SLOTS: %q", got)
	}
	back.want("SET a 1", "-MOVED 15495 10.0.0.2:6379 (this node is not ready: not executed)\r\n")
	ts.findLeader()
	ts.fake.unready.Store(nil)
	driver(t, ts.addr, "jedis").want("SET a 1", "+OK\r\n")
}
