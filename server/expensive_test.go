package server

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/internal/tracking"
	"github.com/redfence/redfence/tests/bubble"
)

// A command that repeats a short word is not answered a thousand times as much (promise 8).
func TestNamesOfCommandsAreBounded(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	for _, command := range []string{"COMMAND DOCS", "COMMAND INFO", "LATENCY HISTOGRAM"} {
		if got := p.do(command + strings.Repeat(" nosuch", catalog.NamesMax)); strings.HasPrefix(got, "-") {
			t.Errorf("%s of %d: %q", command, catalog.NamesMax, got)
		}
		p.want(command+strings.Repeat(" client", catalog.NamesMax+1), "-ERR more than 1000 commands are asked for at once\r\n")
	}
}

// numbered returns n different words.
func numbered(format string, n int) []string {
	words := make([]string, n)
	for i := range words {
		words[i] = fmt.Sprintf(format, i)
	}
	return words
}

// No command, whatever its words, keeps the node busy for long (promise 8). None of these
// ended within a client's time-out once.
func TestCommandsThatCompareMuch(t *testing.T) {
	testenv.Long(t) // the race detector alone would use up the connection's deadline
	ts := serveFake(t, Config{})
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	p.do("HELLO 3")
	tracking := []string{"CLIENT", "TRACKING", "ON", "BCAST"}
	for _, prefix := range numbered("%07d", 300_000) {
		tracking = append(tracking, "PREFIX", prefix)
	}
	p.write(bulk(tracking...))
	if got := p.read(); got != "-"+"ERR too many prefixes"+"\r\n" {
		t.Errorf("many prefixes: %.100q", got)
	}

	// Each pattern needs millions of steps to see that it doesn't match. An ordinary one needs as many as the channel has bytes.
	p.write(bulk(append([]string{"PSUBSCRIBE"}, numbered("*"+strings.Repeat("a", 500)+"%dz", 3000)...)...))
	for range 3000 {
		p.read()
	}
	ordinary := dial(t, ts.addr)
	ordinary.do("PSUBSCRIBE *b")
	q.write(bulk("PUBLISH", strings.Repeat("a", 100_000)+"b", "x"))
	if got := q.read(); got != ":1\r\n" {
		t.Errorf("PUBLISH: %q", got)
	}
	if got := ordinary.read(); !strings.HasPrefix(got, "*4\r\n$8\r\npmessage\r\n$2\r\n*b\r\n") {
		t.Errorf("the one that matches: %.100q", got)
	}
	p.closed()
}

// Many subscriptions are changed in steps, and confirmed as if by one.
func TestManyChannelsAtOnce(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	names := numbered("c%04d", 2*tracking.KeysAtOnce+1)
	change := func(verb string, left func(i int) int) {
		p.write(bulk(append([]string{verb}, names...)...))
		for i, name := range names {
			if got, want := p.read(), fmt.Sprintf("*3\r\n$%d\r\n%s\r\n$5\r\n%s\r\n:%d\r\n", len(verb), verb, name, left(i)); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
	change("subscribe", func(i int) int { return i + 1 })
	change("unsubscribe", func(i int) int { return len(names) - i - 1 })
	p.want("PING", "+PONG\r\n")
}

// The keys of a client are added to the invalidation table and removed in steps: the state
// machine may wait for the lock, and with it all clients that wait for replies.
func TestManyKeysOfACache(t *testing.T) {
	ts := serveFake(t, Config{})
	p := tracker(t, ts, "")
	names := numbered("%06d", 100_000)
	inSteps := func(what string, until int) {
		t.Helper()
		steps := 0
		for keys := -1; keys != until; {
			_, keys = ts.notifier.Invalidations.Sizes()
			if keys > 0 && keys < len(names) {
				steps++
			}
		}
		if steps == 0 {
			t.Errorf("all keys were %s at once", what)
		}
	}
	p.write(bulk(slices.Concat([]string{"EXISTS"}, names)...))
	inSteps("remembered", len(names))
	p.read()
	p.c.Close()
	inSteps("forgotten", 0)
}

// heap returns the memory of objects in this process.
func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// A connection that was given a large command, and had a large reply, keeps
// neither once it is idle.
func TestIdleConnectionsKeepLittle(t *testing.T) {
	testenv.Long(t)
	ts := serveFake(t, Config{})
	before := heap()
	const size = 1 << 20
	for range 100 {
		p := dial(t, ts.addr)
		p.write(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\nGET k\r\n", size, strings.Repeat("x", size)))
		p.read()
		p.read()
		p.br = nil
	}
	eventually(t, func() bool { return ts.stats.Traffic.InputHeld.Load() == 0 })
	if grown := heap() - before; grown > 20*size {
		t.Errorf("100 idle connections hold %d MiB", grown>>20)
	}
}

// A connection that had many subscriptions or cached keys keeps no memory for them.
func TestConnectionsForget(t *testing.T) {
	testenv.Long(t)
	ts := serveFake(t, Config{})
	names := numbered("%05d", 20_000)
	many := func(words ...string) string { return bulk(slices.Concat(words, names)...) }
	for what, use := range map[string]func(p *peer){
		"channels": func(p *peer) {
			p.write(many("SUBSCRIBE") + "UNSUBSCRIBE\r\n")
			for range 2 * len(names) {
				p.read()
			}
		},
		"read keys": func(p *peer) {
			p.do("CLIENT TRACKING ON")
			p.write(many("EXISTS"))
			p.read()
			q := dial(t, ts.addr)
			q.do("SET k v")
			q.do("FLUSHALL")
			p.read()
			q.br = nil
		},
		"written keys": func(p *peer) {
			p.do("CLIENT TRACKING ON")
			p.write(many("DEL"))
			p.read()
		},
	} {
		var before int64
		for i := range 31 {
			p := dial(t, ts.addr)
			p.do("HELLO 3")
			use(p)
			p.want("PING", "+PONG\r\n")
			p.br = nil
			if i == 0 { // the node itself keeps some room, once
				before = heap()
			}
		}
		if grown := heap() - before; grown > 10<<20 {
			t.Errorf("%s: 30 idle connections hold %d MiB", what, grown>>20)
		}
	}
}

// A client can't make a node collect its garbage all the time.
func TestPurgesAreRare(t *testing.T) {
	p := dial(t, serveFake(t, Config{}).addr)
	forced := func() uint32 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.NumForcedGC
	}
	before := forced()
	for range 10 {
		p.want("MEMORY PURGE", "+OK\r\n")
	}
	if n := forced() - before; n != 1 {
		t.Errorf("10 purges had it done %d times", n)
	}
}

// A command that waits for other nodes doesn't delay other long replies, and commands that
// read all records take turns.
func TestTurns(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		p, q := ln.dial(), ln.dial()
		ts.fake.survey = make(chan struct{})
		go p.Write([]byte("PUBSUB CHANNELS\r\n"))
		synctest.Wait()
		go q.Write([]byte("COMMAND LIST FILTERBY PATTERN get\r\n"))
		expect(t, q, "*1\r\n$3\r\nget\r\n")
		close(ts.fake.survey)
		expect(t, p, "*0\r\n")

		for range WalksMax {
			ts.walks <- struct{}{}
		}
		began := time.Now()
		go q.Write([]byte("REDFENCE HASH\r\n"))
		expect(t, q, "-"+errs.TooBusy.Str+"\r\n")
		if took := time.Since(began); took != TurnWait {
			t.Errorf("refused after %v", took)
		}
		for range WalksMax {
			<-ts.walks
		}
		go q.Write([]byte("REDFENCE HASH\r\n"))
		expect(t, q, "*2\r\n:")
		go io.Copy(io.Discard, q)
		stop(t, ts)
	})
}

// The memory that connections make the node keep is bounded for each and for all, and is freed
// (promises 8 and 10).
func TestHeldIsBounded(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	long := strings.Repeat("k", 1<<20)
	tooMuch := "-" + heldTooMuch(HeldMax).Str + "\r\n"
	full := func(what string, do func(i int) string) {
		t.Helper()
		for i := range 20 {
			p.write(do(i))
			if got := p.read(); got == tooMuch {
				if i < 14 {
					t.Errorf("%s: refused after %d MiB", what, i)
				}
				return
			}
		}
		t.Errorf("%s: never refused", what)
	}
	empty := func(what string) {
		t.Helper()
		p.want("PING", "+PONG\r\n")
		if held := ts.stats.Traffic.InputHeld.Load(); held != 0 {
			t.Errorf("%s: %d bytes are held", what, held)
		}
	}
	p.do("MULTI")
	full("MULTI", func(int) string { return bulk("GET", long) })
	p.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n")
	empty("after EXEC")
	full("WATCH", func(i int) string { return bulk("WATCH", fmt.Sprint(i, long[2:])) })
	p.want("UNWATCH", "+OK\r\n")
	empty("after UNWATCH")
	full("SUBSCRIBE", func(i int) string { return bulk("SUBSCRIBE", fmt.Sprint(i, long[2:])) })
	for i := range 3 {
		p.write(bulk("SUBSCRIBE", fmt.Sprint(i, long[2:]))) // listened to already
		p.read()
	}
	p.want("RESET", "+RESET\r\n")
	empty("after RESET")
	p.do("MULTI")
	for range 3 { // more than the user's reserve
		p.write(bulk("GET", long))
		p.read()
	}
	ts.stats.Traffic.InputHeld.Add(resp.InputHeldMax)
	p.want("GET k", tooMuch)
	p.c.Close()
	eventually(t, func() bool { return ts.conns.size() == 0 })
	if held := ts.stats.Traffic.InputHeld.Load(); held != resp.InputHeldMax {
		t.Errorf("%d bytes are not given back", held-resp.InputHeldMax)
	}
	ts.stats.Traffic.InputHeld.Store(0)
	q := dial(t, ts.addr)
	q.write(bulk("CLIENT", "SETNAME", long))
	if got := q.read(); got != "-"+errNameTooLong.Str+"\r\n" {
		t.Errorf("a name of a megabyte: %.100q", got)
	}
}
