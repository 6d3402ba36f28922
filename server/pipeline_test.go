package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
)

// A pipeline goes to the state machine whole, also with front-end commands in between, and its
// replies come in order.
func TestPipelineIsSubmittedWhole(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("PING", "+PONG\r\n")
	var in, want strings.Builder
	for i := range 50 {
		fmt.Fprintf(&in, "SET k%d %d\r\nPING m%d\r\nGET k%d\r\nNOSUCH\r\n", i, i, i, i)
		v := fmt.Sprint(i)
		fmt.Fprintf(&want, "+OK\r\n$%d\r\nm%s\r\n$%d\r\n%s\r\n-ERR unknown command 'NOSUCH', with args beginning with: \r\n",
			len(v)+1, v, len(v), v)
	}
	p.write(in.String())
	var got strings.Builder
	for range 200 {
		got.WriteString(p.read())
	}
	if got.String() != want.String() {
		t.Errorf("got %q", got.String())
	}
	ts.fake.mu.Lock()
	defer ts.fake.mu.Unlock()
	if n := ts.fake.batches; len(n) != 1 || n[0] != 100 {
		t.Errorf("the state machine got batches of %v, want one of 100", n)
	}
}

// A front-end command that shows or changes more than its own connection is executed after the
// commands before it.
func TestPipelineIsDoneInOrder(t *testing.T) {
	ts := serveFake(t, Config{})
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	id := strings.Trim(q.do("CLIENT ID"), ":\r\n")
	q.write("BLPOP l 0\r\n")
	ts.waitersAre(t, 1)
	p.write("RPUSH l x\r\nCLIENT UNBLOCK " + id + "\r\n")
	if got := q.read(); got != "*2\r\n$1\r\nl\r\n$1\r\nx\r\n" {
		t.Errorf("the waiting client got %q", got)
	}
	p.read()
	p.read()
	p.write("GET k\r\nINFO stats\r\n")
	p.read()
	if got := p.read(); !strings.Contains(got, "\r\nkeyspace_misses:1\r\n") {
		t.Errorf("INFO behind a GET: %q", got)
	}
}

// A pipeline is cut where an entry would become too large, and stays in order.
func TestLongPipelineIsCut(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	value := strings.Repeat("v", 300<<10)
	go func() {
		for i := range 20 {
			p.write(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$2\r\n%02d\r\n$%d\r\n%s\r\n*2\r\n$6\r\nSTRLEN\r\n$2\r\n%02d\r\n", i, len(value), value, i))
		}
	}()
	for i := range 20 {
		if a, b := p.read(), p.read(); a != "+OK\r\n" || b != fmt.Sprintf(":%d\r\n", len(value)) {
			t.Fatalf("%d: %q %q", i, a, b)
		}
	}
	ts.fake.mu.Lock()
	defer ts.fake.mu.Unlock()
	for _, n := range ts.fake.batches {
		if n > 8 {
			t.Errorf("a batch of %d commands is larger than a batch may be", n)
		}
	}
}

// Each error of the backend has one reply, and an unexpected error is an unknown outcome,
// never a failure (promise 6).
func TestBackendErrors(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	unknown := "-" + fsm.ErrUnknownOutcome.Str + "\r\n"
	for _, c := range []struct {
		err  error
		want string
	}{
		{replica.ErrNoLeader, "-CLUSTERDOWN no leader: not executed\r\n"},
		{replica.ErrTooBusy, "-TRYAGAIN too many commands wait: not executed\r\n"},
		{replica.ErrTooLarge, "-ERR the command is too large for the log: not executed\r\n"},
		{replica.ErrClosed, "-CLUSTERDOWN this node is closing: not executed\r\n"},
		{context.Canceled, "-CLUSTERDOWN this node is closing: not executed\r\n"},
		{replica.ErrUnknownOutcome, unknown},
		{fmt.Errorf("wrapped: %w", replica.ErrUnknownOutcome), unknown},
		{errors.New("anything else"), unknown},
	} {
		ts.fake.fail.Store(&c.err)
		p.want("SET k v NX PX 1000", c.want)
		p.want("EXISTS k", c.want)
		p.want("WATCH k", c.want)
		p.want("UNWATCH", "+OK\r\n")
		p.write("MULTI\r\nSET k v\r\nSELECT 3\r\nEXEC\r\nPING\r\n")
		p.read()
		p.read()
		p.read()
		if got := p.read(); got != c.want {
			t.Errorf("EXEC with %v: %q", c.err, got)
		}
		if got := p.read(); got != "+PONG\r\n" {
			t.Errorf("PING without a leader: %q", got)
		}
	}
	ts.fake.fail.Store(nil)
	// The SELECT of a transaction that was not executed changes nothing.
	p.want("SET k v", "+OK\r\n")
	p.do("SELECT 0")
	p.want("GET k", "$1\r\nv\r\n")
	if got := p.do("INFO errorstats"); !strings.Contains(got, "errorstat_CLUSTERDOWN") || strings.Contains(got, "count=0") {
		t.Errorf("the errors are counted as %q", got)
	}
}

// A transaction after a WATCH that failed is not executed: drivers that send both together
// don't look at the first reply, and would delete a lock that another client has by now.
func TestExecBehindAFailedWatch(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("SET k v", "+OK\r\n")
	failedWatch := func() {
		ts.fake.fail.Store(&replica.ErrNoLeader)
		p.want("WATCH k", "-CLUSTERDOWN no leader: not executed\r\n")
		ts.fake.fail.Store(nil)
	}
	exec := func(want string) {
		t.Helper()
		p.want("MULTI", "+OK\r\n")
		p.want("DEL k", "+QUEUED\r\n")
		p.want("EXEC", want)
	}
	failedWatch()
	p.want("WATCH k", "+OK\r\n") // may have come too late
	exec("*-1\r\n")
	failedWatch()
	p.want("UNWATCH", "+OK\r\n")
	exec("*1\r\n:1\r\n")
	exec("*1\r\n:0\r\n")
}

// A grant whose lease may have ended is not answered as a grant (promise 2). A SET without a
// condition is answered as it is.
func TestLateGrantIsNotAnswered(t *testing.T) {
	var clock atomic.Int64
	ts := serveFake(t, Config{Elapsed: func() time.Duration { return time.Duration(clock.Load()) }})
	ts.fake.before = func([]fsm.Command) {
		clock.Add(int64(600 * time.Millisecond))
		eventually(t, func() bool { return ts.clock.Cached(time.Now()) == ts.clock.Elapsed() })
	}
	p := dial(t, ts.addr)
	const late = "-ERR lease ended before the grant could be answered\r\n"
	p.want("SET a v NX PX 600", late)
	p.want("SET b v NX PX 655", "+OK\r\n")
	p.want("SET c v PX 600", "+OK\r\n")
	p.want("SET d v NX", "+OK\r\n")
	p.want(`EVAL "return redis.call('set', KEYS[1], 'v', 'NX', 'PX', 500)" 1 e`, late)
	p.want(`EVAL "return redis.call('set', KEYS[1], 'v', 'PX', 500)" 1 f`, "+OK\r\n")
	p.write("MULTI\r\nSET g v NX PX 500\r\nEXEC\r\n")
	p.read()
	p.read()
	if got := p.read(); got != late {
		t.Errorf("EXEC with a grant that ran out: %q", got)
	}
	if n := ts.stats.LateGrants.Load(); n != 3 {
		t.Errorf("%d late grants counted, want 3", n)
	}
}

// A grant is answered at once, without waiting for a slow command behind it: its lease runs
// meanwhile (promise 2).
func TestGrantWaitsForNoOtherReply(t *testing.T) {
	for _, behind := range []string{"KEYS *", "WATCH k"} {
		t.Run(behind, func(t *testing.T) {
			ts := serveFake(t, Config{})
			heard := make(chan struct{})
			goOn := sync.OnceFunc(func() { close(heard) })
			defer goOn()
			ts.fake.before = func(cmds []fsm.Command) {
				if name := cmds[0].Args[0]; name == "keys" || name == "_watch" {
					<-heard
				}
			}
			p := dial(t, ts.addr)
			p.c.SetDeadline(time.Now().Add(5 * time.Second))
			p.write("SET k v NX PX 60000\r\n" + behind + "\r\n")
			if got := p.read(); got != "+OK\r\n" {
				t.Errorf("got %q", got)
			}
			goOn()
			p.read()
		})
	}
}

// A command that is refused before it is executed is counted as rejected, whatever the reason.
func TestRefusedCommandsCount(t *testing.T) {
	p := dial(t, serveFake(t, Config{}).addr)
	p.do("GET")
	p.do("MULTI")
	p.do("LOCK.WATCH x")
	p.do("DISCARD")
	got := p.do("INFO commandstats")
	for _, name := range []string{"get", "lock.watch"} {
		if !strings.Contains(got, "\r\ncmdstat_"+name+":calls=0,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0\r\n") {
			t.Errorf("%s isn't counted in %q", name, got)
		}
	}
}

// INFO counts the keys that commands have read, in scripts and MULTI as well, at the node of
// the connection. The counts are Redis's.
func TestKeyspaceHits(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.do("SET k v NX GET")
	hits, misses := 0, 0
	for _, c := range []struct {
		command      string
		hits, misses int
	}{
		{"GET k", 1, 0}, {"GET no", 0, 1}, {"MGET k no k", 2, 1}, {"EXISTS k no", 1, 1}, {"PTTL no", 0, 1}, {"HGET no f", 0, 1},
		{"SET k w XX", 0, 0}, {"SETNX k w", 0, 0}, {"INCR n", 0, 0}, {"DEL no", 0, 0},
		{`EVAL "redis.call('get','no') return redis.call('get','k')" 0`, 1, 1},
		{"MULTI\r\nGET k\r\nGET no\r\nEXEC", 1, 1},
	} {
		p.do(c.command)
		for range strings.Count(c.command, "\n") {
			p.read()
		}
		hits, misses = hits+c.hits, misses+c.misses
		if got, want := p.do("INFO stats"), fmt.Sprintf("keyspace_hits:%d\r\nkeyspace_misses:%d\r\n", hits, misses); !strings.Contains(got, want) {
			t.Fatalf("after %s: %q is not in %s", c.command, want, got)
		}
	}
	p.do("CONFIG RESETSTAT")
	if got := p.do("INFO stats"); !strings.Contains(got, "keyspace_hits:0\r\nkeyspace_misses:0\r\n") {
		t.Error("after CONFIG RESETSTAT:", got)
	}
}

// While a node loads, INFO and handshakes work and everything else is refused
// with the error after which drivers try again.
func TestLoading(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	ts.fake.loading.Store(true)
	const loading = "-LOADING Redis is loading the dataset in memory\r\n"
	p.want("GET k", loading)
	p.want("PING", loading)
	p.want("SELECT 1", "+OK\r\n")
	p.want("CLIENT SETNAME x", "+OK\r\n")
	if got := p.do("INFO persistence"); !strings.Contains(got, "\r\nloading:1\r\n") {
		t.Errorf("INFO while loading: %q", got)
	}
	p.want("MULTI", "+OK\r\n")
	p.want("GET k", loading)
	p.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n")
	ts.fake.loading.Store(false)
	p.want("PING", "+PONG\r\n")
}

// A panic in a handler ends one connection, and the node serves on (promise 8).
func TestBugEndsOneConnection(t *testing.T) {
	ts := serveFake(t, Config{})
	ts.fake.before = func(cmds []fsm.Command) {
		if cmds[0].Args[0] == "get" {
			panic("a bug")
		}
	}
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	p.write("GET k\r\n")
	p.closed()
	q.want("SET k v", "+OK\r\n")
}

// The name and library of a client are shown with the lock that it takes.
func TestHolderIsTold(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.write("CLIENT SETNAME web-1\r\nCLIENT SETINFO lib-name redsync\r\nCLIENT SETINFO lib-ver 4.18.1\r\nSET k v NX PX 9000\r\nLOCK.INFO k\r\n")
	for range 4 {
		if got := p.read(); got != "+OK\r\n" {
			t.Fatal(got)
		}
	}
	got := p.read()
	for _, want := range []string{"web-1", "redsync/4.18.1", p.c.LocalAddr().String(), "n1"} {
		if !strings.Contains(got, "\r\n"+want+"\r\n") {
			t.Errorf("LOCK.INFO does not tell %q: %q", want, got)
		}
	}
}

// A SCAN can go on at another node: cursors mean the same on all of them.
func TestScanOverSeveralNodes(t *testing.T) {
	nodes := []*testServer{serveFake(t, Config{}), serveFake(t, Config{})}
	var clients []*peer
	for _, n := range nodes {
		p := dial(t, n.addr)
		for i := range 100 {
			p.want(fmt.Sprintf("SET k%02d v", i), "+OK\r\n")
		}
		clients = append(clients, p)
	}
	seen := map[string]int{}
	cursor, steps := "0", 0
	for steps == 0 || cursor != "0" {
		got := strings.Split(clients[steps%2].do("SCAN "+cursor+" COUNT 7"), "\r\n")
		cursor = got[2]
		for i := 5; i < len(got); i += 2 {
			seen[got[i]]++
		}
		steps++
	}
	if len(seen) != 100 || steps != 15 {
		t.Errorf("%d keys in %d steps", len(seen), steps)
	}
	clients[0].want("SCAN x", "-ERR invalid cursor\r\n")
	clients[0].want("SCAN 123456789 COUNT", "-ERR syntax error\r\n")
}

// A HELLO in a MULTI changes the protocol of EXEC's later replies, not of the earlier ones, as
// in Redis.
func TestHelloInTransaction(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	const two, three = "*2\r\n$9\r\ndatabases\r\n$2\r\n16\r\n", "%1\r\n$9\r\ndatabases\r\n$2\r\n16\r\n"
	p.want("MULTI", "+OK\r\n")
	for _, line := range []string{"CONFIG GET databases", "GET k", "HELLO 3", "CONFIG GET databases", "GET k", "HELLO 2", "GET k"} {
		p.want(line, "+QUEUED\r\n")
	}
	got := p.do("EXEC")
	begin, end := "*7\r\n"+two+"$-1\r\n%10\r\n", "$-1\r\n"
	if middle := three + "_\r\n*20\r\n"; !strings.HasPrefix(got, begin) || !strings.Contains(got, middle) || !strings.HasSuffix(got, end) {
		t.Errorf("EXEC: %q", got)
	}
	p.want("CONFIG GET databases", two)
}

// redis-cli --ldb sends the script whatever SCRIPT DEBUG replies, and expects a dry run: it
// gets an error, and the script is not run.
func TestScriptIsNotDebugged(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	for _, mode := range []string{"yes", "SYNC"} {
		if got := p.do("SCRIPT DEBUG " + mode); !strings.HasPrefix(got, "-ERR ") {
			t.Errorf("SCRIPT DEBUG %s: %q", mode, got)
		}
		if got := p.do("EVAL \"return redis.call('set','k','v')\" 0"); !strings.HasPrefix(got, "-ERR the script was not run") {
			t.Errorf("the script that was to be debugged: %q", got)
		}
		p.want("EXISTS k", ":0\r\n")
	}
	p.want("EVAL \"return 1\" 0", ":1\r\n")
	p.do("SCRIPT DEBUG yes")
	p.do("SCRIPT DEBUG no")
	p.want("EVAL \"return 1\" 0", ":1\r\n")
}
