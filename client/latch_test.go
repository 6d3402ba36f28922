package client

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// TestLatch checks that waiters return when all parts are done, and that a part counts once although its reply is lost.
func TestLatch(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serve(t)
		cl := s.client()
		defer cl.Close()
		s.loseOnce("EVAL")
		ctx := context.Background()
		l := cl.Latch("parts")
		for round := range 2 {
			if set, err := l.Set(ctx, 3); !set || err != nil {
				t.Fatalf("round %d: %v %v", round, set, err)
			}
			if set, err := l.Set(ctx, 5); set || err != nil {
				t.Fatalf("round %d is set twice: %v", round, err)
			}
			var all sync.WaitGroup
			for range 2 {
				all.Go(func() {
					if err := cl.Latch("parts").Wait(ctx); err != nil {
						t.Error(err)
					}
				})
			}
			for left := 2; left >= 0; left-- {
				synctest.Wait()
				if err := l.CountDown(ctx); err != nil {
					t.Error(err)
				}
				if n, err := l.Count(ctx); n != left || err != nil {
					t.Errorf("%d are left, must %d: %v", n, left, err)
				}
			}
			last := time.Now()
			all.Wait()
			if d := time.Since(last); d > time.Second {
				t.Errorf("open after %v", d)
			}
			if err := errors.Join(l.CountDown(ctx), l.Wait(ctx)); err != nil { // one more than it counted
				t.Error(err)
			}
		}
		if left, err := cl.Do(ctx, "PTTL", "parts"); err != nil || left.(int64) <= 0 || left.(int64) > millis(latchKept) {
			t.Errorf("what is over stays stored for %v ms: %v", left, err)
		}
	})
}

// TestLatchOfALock checks that a latch refuses the name of a lock or of another hash (P9).
func TestLatchOfALock(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := serve(t).client()
		defer cl.Close()
		ctx := context.Background()
		g := taken(t, cl.Mutex("door"))
		defer g.Unlock(ctx)
		if set, err := cl.Latch("door").Set(ctx, 1); set || err == nil {
			t.Errorf("set: %v %v", set, err)
		}
		if err := cl.Latch("door").Wait(ctx); err == nil {
			t.Error("waited for a lock")
		}
		if _, err := cl.Latch("x").Set(ctx, 0); err == nil {
			t.Error("a latch of 0")
		}
		if v, err := cl.Do(ctx, "HSET", "hash", "f", "v"); err != nil {
			t.Fatal(v, err)
		}
		if set, err := cl.Latch("hash").Set(ctx, 1); set || err == nil {
			t.Errorf("set over a hash: %v %v", set, err)
		}
	})
}

// The scripts of the released client, which may share a latch with this one.
const (
	releasedSetLatch = `
local left, set = redis.call('hget', KEYS[1], 'left'), redis.call('hget', KEYS[1], 'set')
if set == ARGV[2] then return 1 end
if left and tonumber(left) > 0 then return 0 end
if not left and redis.call('exists', KEYS[1]) == 1 then return redis.error_reply('WRONGTYPE the name is not that of a latch') end
redis.call('del', KEYS[1])
redis.call('hset', KEYS[1], 'left', ARGV[1], 'set', ARGV[2])
return 1`

	releasedCountLatch = `
if redis.call('lock.token', KEYS[1]) ~= tonumber(ARGV[1]) or redis.call('hget', KEYS[1], 'left') == '0' then return 0 end
if redis.call('hsetnx', KEYS[1], ARGV[2], '') == 0 or redis.call('hincrby', KEYS[1], 'left', -1) > 0 then return 1 end
local set = redis.call('hget', KEYS[1], 'set')
redis.call('del', KEYS[1])
redis.call('hset', KEYS[1], 'left', 0, 'set', set)
redis.call('pexpire', KEYS[1], ARGV[3])
return 1`
)

// latchUser sets and counts down the latch "parts" as one version of the client does.
type latchUser struct {
	set       func(n int)
	countDown func()
}

func latchUsers(t *testing.T, cl *Client) map[string]latchUser {
	do := func(args ...any) any {
		v, err := cl.Do(t.Context(), args...)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	return map[string]latchUser{
		"current": {
			func(n int) { startRun(t, cl, n) },
			func() { wantLatchError(t, "CountDown", cl.Latch("parts").CountDown(t.Context()), nil) },
		},
		"released": {
			func(n int) { do("EVAL", releasedSetLatch, 1, "parts", n, rand.Text()) },
			func() {
				do("EVAL", releasedCountLatch, 1, "parts", do("LOCK.TOKEN", "parts"), rand.Text(), millis(latchKept))
			},
		},
	}
}

// latchContext bounds a Wait, which would otherwise hang a failing test.
func latchContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func startRun(t *testing.T, cl *Client, n int) *LatchRun {
	t.Helper()
	run, err := cl.Latch("parts").Start(t.Context(), n)
	if err != nil {
		t.Fatal(err)
	}
	return run
}

func wantLatchError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s returned %v, want %v", what, got, want)
	}
}

func wantLatchCount(t *testing.T, cl *Client, want int) {
	t.Helper()
	if n, err := cl.Latch("parts").Count(t.Context()); n != want || err != nil {
		t.Errorf("the count is %d, want %d: %v", n, want, err)
	}
}

// delayedClient returns a client like cl that delays its nth request that contains text until f has returned.
func delayedClient(t *testing.T, cl *Client, text string, nth int, f func()) *Client {
	t.Helper()
	var seen atomic.Int32
	o := cl.opt
	o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := cl.opt.Dial(ctx, network, addr)
		return hookedConn{conn, func(request string) {
			if strings.Contains(request, text) && int(seen.Add(1)) == nth {
				f()
			}
		}}, err
	}
	delayed, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	delayed.now = cl.now
	return delayed
}

type hookedConn struct {
	net.Conn
	before func(request string)
}

func (c hookedConn) Write(b []byte) (int, error) {
	c.before(string(b))
	return c.Conn.Write(b)
}

// TestLatchSetAgain checks that Wait returns although the latch reaches zero and is set again between two of its reads.
func TestLatchSetAgain(t *testing.T) {
	for _, setter := range []string{"current", "released"} {
		for _, counter := range []string{"current", "released"} {
			t.Run(setter+" sets, "+counter+" counts", func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					s := serve(t)
					cl := s.client()
					defer cl.Close()
					users := latchUsers(t, cl)
					users[setter].set(2)
					waiter := delayedClient(t, cl, "left", 2, func() {
						users[counter].countDown()
						users[setter].countDown()
						users[setter].set(3)
					})
					defer waiter.Close()
					wantLatchError(t, "Wait", waiter.Latch("parts").Wait(latchContext(t)), nil)
					wantLatchCount(t, cl, 3)
				})
			})
		}
	}
}

// TestLatchLateCountDown checks that a CountDown of a completed or deleted run does not count for the next run.
func TestLatchLateCountDown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serve(t)
		cl := s.client()
		defer cl.Close()
		ctx := latchContext(t)
		completed := startRun(t, cl, 1)
		var deleted *LatchRun
		slow := delayedClient(t, cl, "EVAL", 1, func() {
			wantLatchError(t, "CountDown", completed.CountDown(ctx), nil)
			deleted = startRun(t, cl, 2)
		})
		defer slow.Close()
		wantLatchError(t, "a delayed CountDown", slow.Latch("parts").CountDown(ctx), nil)
		wantLatchCount(t, cl, 2)

		_, err := cl.Latch("parts").Start(ctx, 1)
		wantLatchError(t, "Start during a run", err, ErrLatchBusy)
		_, err = cl.Do(ctx, "DEL", "parts")
		wantLatchError(t, "DEL", err, nil)
		run := startRun(t, cl, 2)
		wantLatchError(t, "a late CountDown", errors.Join(completed.CountDown(ctx), deleted.CountDown(ctx)), nil)
		wantLatchCount(t, cl, 2)
		wantLatchError(t, "CountDown by ID", slow.Latch("parts").Run(run.ID()).CountDown(ctx), nil)
		wantLatchCount(t, cl, 1)
	})
}

// TestLatchRunWait checks that the Wait of a run returns nil only if that run reached zero.
func TestLatchRunWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := serve(t).client()
		defer cl.Close()
		ctx := latchContext(t)
		wantLatchError(t, "Wait without an ID", cl.Latch("parts").Run("").Wait(ctx), ErrRunLost)
		deleted, waited := startRun(t, cl, 1), make(chan error)
		go func() { waited <- deleted.Wait(ctx) }()
		synctest.Wait()
		_, err := cl.Do(ctx, "DEL", "parts")
		wantLatchError(t, "DEL", err, nil)
		wantLatchError(t, "Wait during DEL", <-waited, ErrRunLost)

		first := startRun(t, cl, 1)
		go func() { waited <- first.Wait(ctx) }()
		synctest.Wait()
		latchUsers(t, cl)["released"].countDown()
		wantLatchError(t, "Wait", <-waited, nil)
		wantLatchError(t, "Wait for a deleted run", deleted.Wait(ctx), ErrRunLost)
		for range latchHistory {
			wantLatchError(t, "CountDown", startRun(t, cl, 1).CountDown(ctx), nil)
		}
		wantLatchError(t, "Wait after later runs", first.Wait(ctx), nil)
		unfinished := startRun(t, cl, 1)
		wantLatchError(t, "Wait beyond the history", first.Wait(ctx), ErrRunLost)
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		wantLatchError(t, "Wait for an unfinished run", unfinished.Wait(short), context.DeadlineExceeded)
	})
}

// TestLatchStartRetried checks that a retried Start does not begin a run again that has completed since its reply was lost.
func TestLatchStartRetried(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := serve(t)
		cl := s.client()
		defer cl.Close()
		wantLatchCount(t, cl, 0) // waits for a leader, so that the first EVAL is executed
		s.loseOnce("EVAL")
		starter := delayedClient(t, cl, "EVAL", 2, func() {
			user := latchUsers(t, cl)["current"]
			user.countDown()
			user.set(1)
			user.countDown()
		})
		defer starter.Close()
		run := startRun(t, starter, 1)
		wantLatchCount(t, cl, 0)
		wantLatchError(t, "Wait", run.Wait(latchContext(t)), nil)
	})
}
