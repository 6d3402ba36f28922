package server

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/replica"
)

// After the confirmation of a SUBSCRIBE each message is delivered, and a script's message is
// delivered after its DEL is visible.
func TestNoWakeUpIsLost(t *testing.T) {
	ts := serveFake(t, Config{})
	const rounds = 300
	var wg sync.WaitGroup
	for worker := range 4 {
		wg.Go(func() {
			waiter, owner := dial(t, ts.addr), dial(t, ts.addr)
			key := fmt.Sprint("lock", worker)
			for round := range rounds {
				if got := owner.do("SET " + key + " a NX PX 60000"); got != "+OK\r\n" {
					t.Errorf("round %d: SET: %q", round, got)
					return
				}
				release := make(chan string)
				go func() {
					release <- owner.do(`EVAL "redis.call('del', KEYS[1]) return redis.call('publish', KEYS[2], 'free')" 2 ` + key + " ch" + key)
				}()
				waiter.want("SUBSCRIBE ch"+key, "*3\r\n$9\r\nsubscribe\r\n$"+fmt.Sprint(len(key)+2)+"\r\nch"+key+"\r\n:1\r\n")
				probe := dial(t, ts.addr)
				if probe.do("EXISTS "+key) == ":1\r\n" {
					// It was still held after the confirmation, so the message must come.
					if got := waiter.read(); !strings.Contains(got, "free") {
						t.Errorf("round %d: %q", round, got)
						return
					}
					probe.want("EXISTS "+key, ":0\r\n")
				}
				probe.c.Close()
				<-release
				waiter.c.Close()
				waiter = dial(t, ts.addr)
			}
		})
	}
	wg.Wait()
}

// Subscribers get keyspace events by the setting of their node, expiries included. Events of a
// seat go to subscribers of that seat only.
func TestKeyspaceEvents(t *testing.T) {
	ts := serveFake(t, Config{})
	p, q, seat := dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.listen(t, 1))
	p.want("PSUBSCRIBE __key*", "*3\r\n$10\r\npsubscribe\r\n$6\r\n__key*\r\n:1\r\n")
	event := func(channel, payload string) {
		t.Helper()
		want := "*4\r\n$8\r\npmessage\r\n$6\r\n__key*\r\n" + string(resp.Append(resp.Append(nil, 2, reply.String(channel)), 2, reply.String(payload)))
		if got := p.read(); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	q.want("SET quiet v", "+OK\r\n")
	q.want("CONFIG SET notify-keyspace-events KEx$g", "+OK\r\n")
	q.want("CONFIG GET notify-keyspace-events", "*2\r\n$22\r\nnotify-keyspace-events\r\n$5\r\ng$xKE\r\n")
	seat.want("SET other v", "+OK\r\n")
	q.want("SELECT 3", "+OK\r\n")
	q.want("SET k v PX 1", "+OK\r\n")
	event("__keyspace@3__:k", "set")
	event("__keyevent@3__:set", "k")
	event("__keyspace@3__:k", "expire")
	event("__keyevent@3__:expire", "k")
	eventually(t, func() bool { return q.do("EXISTS k") == ":0\r\n" })
	event("__keyspace@3__:k", "expired")
	event("__keyevent@3__:expired", "k")
	q.want("CONFIG SET notify-keyspace-events Eg", "+OK\r\n")
	q.want("SET k v", "+OK\r\n")
	q.want("DEL k", ":1\r\n")
	event("__keyevent@3__:del", "k")
	q.want("CONFIG SET notify-keyspace-events Q", "-ERR CONFIG SET failed (possibly related to argument "+
		"'notify-keyspace-events') - Invalid event class character. Use 'Ag$lshzxeKEtmdn'.\r\n")
}

// A subscriber that may have missed events is disconnected, so that it learns it.
func TestDropSubscribers(t *testing.T) {
	ts := serveFake(t, Config{})
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	p.do("SUBSCRIBE c")
	q.want("PING", "+PONG\r\n")
	ts.DropSubscribers()
	p.closed()
	eventually(t, func() bool { return q.do("PUBSUB CHANNELS") == "*0\r\n" })
}

// A node that replays its log or is cut off refuses subscriptions: it would deliver old events as new ones, or
// none. Once it has caught up, it doesn't ask the leader for each of them.
func TestSubscriptionOnANodeThatIsBehind(t *testing.T) {
	var clock atomic.Int64
	ts := serveFake(t, Config{Elapsed: func() time.Duration { return time.Duration(clock.Load()) }})
	for _, begin := range []string{"SUBSCRIBE c", "PSUBSCRIBE c*", "SSUBSCRIBE c", "LOCK.WATCH *"} {
		clock.Add(int64(time.Second))
		ts.fake.behind.Store(&replica.ErrNoLeader)
		p := dial(t, ts.addr)
		p.want(begin, "-CLUSTERDOWN no leader: not executed\r\n")
		p.closed()
		ts.fake.behind.Store(nil)
		before := ts.fake.caughtUp.Load()
		for range 3 {
			if got := dial(t, ts.addr).do(begin); !strings.Contains(got, "subscribe") {
				t.Errorf("%s answers %q", begin, got)
			}
		}
		if n := ts.fake.caughtUp.Load() - before; n != 1 {
			t.Errorf("%s: the node caught up %d times", begin, n)
		}
	}
}

// A node that is cut off closes its subscribers and answers the commands that wait.
func TestCutOffEndsWaits(t *testing.T) {
	ts := serveFake(t, Config{})
	listener, watcher, popper, locker, idle := dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.addr)
	listener.do("SUBSCRIBE c")
	watcher.do("LOCK.WATCH *")
	idle.want("SET door x", "+OK\r\n")
	popper.write("BLPOP l 0\r\n")
	locker.write("LOCK.ACQUIRE door me 1000 WAIT 60000\r\n")
	ts.waitersAre(t, 2)
	ts.CutOff()
	listener.closed()
	watcher.closed()
	if got := popper.closed(); !strings.HasPrefix(got, "-ERR outcome unknown") {
		t.Errorf("BLPOP is answered %q", got)
	}
	if got := locker.read(); !strings.HasPrefix(got, "-WAITLOST ") {
		t.Errorf("a wait for a lock is answered %q", got)
	}
	locker.want("PING", "+PONG\r\n")
	idle.want("PING", "+PONG\r\n")
	ts.waitersAre(t, 0)
}

// CLIENT LIST, INFO and KILL from one connection about others, while they work.
func TestClientsSeeOneAnother(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	quit := make(chan bool)
	var wg sync.WaitGroup
	for i := range 4 {
		q := dial(t, ts.addr)
		wg.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-quit:
					return
				default:
				}
				q.do(fmt.Sprintf("CLIENT SETNAME c%d-%d", i, n))
				q.do(fmt.Sprintf("SELECT %d", n%16))
				q.do("MULTI")
				q.do("SET k v")
				q.do("EXEC")
			}
		})
	}
	eventually(t, func() bool { return ts.conns.size() == 5 })
	deadline := time.Now().Add(200 * time.Millisecond)
	for time.Now().Before(deadline) {
		if got := p.do("CLIENT LIST"); strings.Count(got, "id=") != 5 {
			t.Fatalf("CLIENT LIST: %q", got)
		}
		p.do("INFO all")
	}
	close(quit)
	wg.Wait()
	p.want("CLIENT KILL TYPE normal", ":4\r\n")
	p.want("CLIENT KILL 127.0.0.1:1", "-ERR No such client\r\n")
	eventually(t, func() bool { return ts.conns.size() == 1 })
	p.want("CLIENT KILL TYPE normal SKIPME no", ":1\r\n")
	p.closed()
}

// UNSUBSCRIBE is answered at once, also on a connection that never subscribed:
// a client that waits for the reply sends nothing else.
func TestUnsubscribeIsAnsweredAtOnce(t *testing.T) {
	ts := serveFake(t, Config{})
	for _, kind := range []string{"unsubscribe", "punsubscribe", "sunsubscribe"} {
		p := dial(t, ts.addr)
		word := fmt.Sprintf("$%d\r\n%s\r\n", len(kind), kind)
		p.want(kind, "*3\r\n"+word+"$-1\r\n:0\r\n")
		p.want(kind+" a", "*3\r\n"+word+"$1\r\na\r\n:0\r\n")
		p.do("HELLO 3")
		p.want(kind, ">3\r\n"+word+"_\r\n:0\r\n")
		p.write("CLIENT REPLY SKIP\r\n" + kind + "\r\nPING\r\n")
		// To Redis it is a message, which CLIENT REPLY leaves alone.
		if got := p.read() + p.read(); got != ">3\r\n"+word+"_\r\n:0\r\n+PONG\r\n" {
			t.Errorf("%s after CLIENT REPLY SKIP: %q", kind, got)
		}
	}
}

// Subscriptions are confirmed before the connection ends.
func TestSubscribeIsConfirmedBeforeTheEnd(t *testing.T) {
	ts := serveFake(t, Config{})
	for range 100 {
		p := dial(t, ts.addr)
		p.write("SUBSCRIBE a\r\n")
		p.c.(interface{ CloseWrite() error }).CloseWrite()
		if got := p.closed(); got != "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n" {
			t.Fatalf("told %q", got)
		}
	}
}

// A message that is published while a long reply is being written comes behind it, not inside.
func TestMessageComesBehindALongReply(t *testing.T) {
	ts := serveFake(t, Config{})
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	p.do("HELLO 3")
	p.do("SUBSCRIBE news")
	const size = 8 << 20
	long := fmt.Sprintf("$%d\r\n%s\r\n", size, strings.Repeat("x", size))
	q.write("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + long)
	if got := q.read(); got != "+OK\r\n" {
		t.Fatal(got)
	}
	p.write("MGET k k k k\r\nPING\r\n") // far more than sockets hold
	if _, err := p.br.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	q.want("PUBLISH news x", ":1\r\n")
	for i := range 4 {
		if p.read() != long {
			t.Fatalf("value %d is broken", i)
		}
	}
	for _, want := range []string{"+PONG\r\n", ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n"} {
		if got := p.read(); got != want {
			t.Errorf("behind the reply came %q, want %q", got, want)
		}
	}
}

// P8. A script's messages to a subscriber that matches each by very many patterns don't block
// the state machine: the subscriber is disconnected, and other clients are served.
func TestManyPatternsOfManyMessages(t *testing.T) {
	ts := serveFake(t, Config{})
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	listener, cache := dial(t, ts.addr), dial(t, ts.addr)
	listener.do("SUBSCRIBE news")
	cache.do("HELLO 3")
	cache.want("CLIENT TRACKING on", "+OK\r\n")
	const patterns = 2000
	names := make([]string, patterns)
	for i := range names {
		names[i] = fmt.Sprintf("[%dx]", i)
	}
	go io.WriteString(p.c, "PSUBSCRIBE "+strings.Join(names, " ")+"\r\n")
	read := make(chan int64)
	go func() {
		n, _ := io.Copy(io.Discard, p.c)
		read <- n
	}()
	eventually(t, func() bool { return q.do("PUBSUB NUMPAT") == fmt.Sprintf(":%d\r\n", patterns) })
	q.want(`EVAL "for i = 1, 10000 do redis.call('publish', 'x', 'm') end return 1" 0`, ":1\r\n")
	const message = 60 // bytes, at most
	if n := <-read; n > message*(patterns+2*pubsub.StepsMax/pubsub.PushSteps) {
		t.Errorf("it was told %d bytes", n)
	}
	eventually(t, func() bool { return q.do("PUBSUB NUMPAT") == ":0\r\n" })
	q.want("PUBLISH news m", ":1\r\n")
	if got := listener.read(); !strings.Contains(got, "news") {
		t.Errorf("another subscriber got %q", got)
	}
	cache.want("PING", "+PONG\r\n")
}
