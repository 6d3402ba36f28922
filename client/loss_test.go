package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

const (
	lossTTL = 3 * time.Second
	// oneRenewal is the longest time between two renewals of a lease of lossTTL, with their replies.
	oneRenewal = lossTTL/renewPart + 100*time.Millisecond
)

// withServer runs f against a node in virtual time.
func withServer(t *testing.T, f func(t *testing.T, s *served, cl *Client)) {
	bubble.Test(t, func(t *testing.T) {
		s := serve(t)
		cl := s.client()
		defer cl.Close()
		f(t, s, cl)
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// TestExpiredGrant: the process is paused during each command of an acquire, for longer than the lease.
func TestExpiredGrant(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		var paused atomic.Int64
		now := cl.now
		cl.now = func() time.Duration { return now() + time.Duration(paused.Load()) }
		c.refuse = func(_ string, args []string) string {
			if args[0] == "LOCK.ACQUIRE" || args[0] == "LOCK.EXTEND" {
				paused.Add(int64(DefaultTTL))
			}
			return ""
		}
		err := cl.Mutex("door").Do(t.Context(), func(context.Context, *Grant) error { return errors.New("the work has started") })
		time.Sleep(time.Second)
		if !errors.Is(err, ErrExpired) || c.holder("door") != "" {
			t.Errorf("Do returns %v, and the holder is %q", err, c.holder("door"))
		}
	})
}

// primitives take the lock with a name in each way that the package has. The options are a lease or a session.
var primitives = map[string]func(ctx context.Context, cl *Client, name string, o Option) *Grant{
	"mutex": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		return must(cl.Mutex(name, o).Lock(ctx))
	},
	"re-entrant": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		m := cl.Mutex(name, o, WithOwner("request"))
		must(m.Lock(ctx))
		return must(m.Lock(ctx))
	},
	"writer": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		return must(cl.RWMutex(name, o).Lock(ctx))
	},
	"reader": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		return must(cl.RWMutex(name, o).RLock(ctx))
	},
	"semaphore": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		return must(cl.Semaphore(name, 2, o).Acquire(ctx))
	},
	"election": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		return must(cl.Election(name, o).Campaign(ctx, "a")).Grant
	},
	"once": func(ctx context.Context, cl *Client, name string, o Option) *Grant {
		running := make(chan *Grant)
		go cl.Once(name, o).Do(ctx, func(_ context.Context, g *Grant) error {
			running <- g
			<-ctx.Done()
			return nil
		})
		return <-running
	},
	"barrier": func(ctx context.Context, cl *Client, name string, _ Option) *Grant {
		return must(cl.Barrier(name, 1, WithTTL(lossTTL)).Enter(ctx)).Grant
	},
	"several": func(ctx context.Context, cl *Client, name string, _ Option) *Grant {
		return must(cl.MultiLock([]string{name + " too", name}, WithTTL(lossTTL)).Lock(ctx))
	},
}

// TestLossIsLearned: P1. The Context of a grant ends within one renewal after the cluster has taken the lock, and no other Context does.
func TestLossIsLearned(t *testing.T) {
	withServer(t, func(t *testing.T, _ *served, cl *Client) {
		ctx := t.Context()
		session := must(cl.OpenSession(ctx, WithTTL(lossTTL)))
		for _, loss := range []string{"LOCK.BREAK", "DEL", "PEXPIRE", "again", "FLUSHDB", "FLUSHALL"} {
			flush := strings.HasPrefix(loss, "FLUSH")
			bystander := must(cl.Mutex("bystander of "+loss, WithSession(session)).Lock(ctx))
			grants := map[string]*Grant{}
			for kind, take := range primitives {
				for lease, o := range map[string]Option{"lease": WithTTL(lossTTL), "session": WithSession(session)} {
					name := loss + " " + kind + " " + lease
					if g := take(ctx, cl, name, o); flush || lose(ctx, g, name, loss) {
						grants[name] = g
					}
				}
			}
			if flush {
				must(cl.Do(ctx, loss))
			}
			rest(ctx, oneRenewal)
			for name, g := range grants {
				if cause := context.Cause(g.Context()); cause != ErrLost || g.State() != Lost {
					t.Errorf("%s: %v, cause %v", name, g.State(), cause)
				}
				if extend, unlock := g.Extend(ctx), g.Unlock(ctx); extend != ErrLost || unlock != ErrLost {
					t.Errorf("%s: Extend: %v, Unlock: %v", name, extend, unlock)
				}
			}
			if session.State() != Safe || !flush && bystander.State() != Safe {
				t.Errorf("%s: the session is %v, its other lock %v", loss, session.State(), bystander.State())
			}
		}
	})
}

// lose takes a name from its holder. It reports false if the command doesn't apply to this type of lock.
func lose(ctx context.Context, g *Grant, name, how string) bool {
	cl := g.request.c
	switch how {
	case "again": // as a late copy of the request does: the same owner, hold and session get another token
		must(cl.Do(ctx, "LOCK.BREAK", name))
		return must(cl.Do(ctx, g.request.args(0)...)) != nil
	case "PEXPIRE":
		_, err := cl.Do(ctx, "PEXPIRE", name, 1)
		rest(ctx, 2*time.Millisecond)
		return err == nil && must(cl.Do(ctx, "EXISTS", name)) == int64(0)
	}
	v, _ := cl.Do(ctx, how, name)
	return v == int64(1)
}

// TestExtendLearnsOfALoss: Extend of a lock in a session answers for the lock, not only for the session.
func TestExtendLearnsOfALoss(t *testing.T) {
	withServer(t, func(t *testing.T, _ *served, cl *Client) {
		ctx := t.Context()
		session := must(cl.OpenSession(ctx, WithoutRenewal()))
		g := must(cl.Mutex("door", WithSession(session)).Lock(ctx))
		if err := g.Extend(ctx); err != nil {
			t.Error(err)
		}
		must(cl.Do(ctx, "LOCK.BREAK", "door"))
		if err := g.Extend(ctx); err != ErrLost || session.State() != Safe {
			t.Errorf("Extend: %v, the session is %v", err, session.State())
		}
	})
}

// TestLossAmongManyLocks: one command renews and checks a session.
func TestLossAmongManyLocks(t *testing.T) {
	withServer(t, func(t *testing.T, s *served, cl *Client) {
		ctx := t.Context()
		session := must(cl.OpenSession(ctx, WithTTL(time.Minute)))
		var grants []*Grant
		for i := range batchMax + 50 {
			grants = append(grants, must(cl.Mutex(fmt.Sprint(i), WithSession(session)).TryLock(ctx)))
		}
		for i := 0; i < len(grants); i += 5 {
			must(cl.Do(ctx, "DEL", i))
		}
		checks := s.count("LOCK.CHECK")
		if err := session.Extend(ctx); err != nil {
			t.Fatal(err)
		}
		rest(ctx, time.Second)
		for i, g := range grants {
			if (g.State() == Lost) != (i%5 == 0) {
				t.Errorf("lock %d is %v", i, g.State())
			}
		}
		if n := checks(); n > 0 {
			t.Errorf("%d checks beside the keep-alive", n)
		}
	})
}

// TestRenewalWithoutTheRightToCheck: a user that may not run LOCK.CHECK keeps its locks.
func TestRenewalWithoutTheRightToCheck(t *testing.T) {
	withServer(t, func(t *testing.T, _ *served, cl *Client) {
		ctx := t.Context()
		must(cl.Do(ctx, "ACL", "SETUSER", "default", "-lock.check"))
		session := must(cl.OpenSession(ctx, WithTTL(lossTTL)))
		grants := []*Grant{
			must(cl.Mutex("a", WithTTL(lossTTL)).Lock(ctx)),
			must(cl.Mutex("b", WithSession(session)).Lock(ctx)),
			must(cl.MultiLock([]string{"c", "d"}, WithTTL(lossTTL)).Lock(ctx)),
		}
		rest(ctx, 2*lossTTL)
		for _, g := range grants {
			if err := errors.Join(g.Extend(ctx), g.Unlock(ctx)); err != nil {
				t.Errorf("%v: %v", g.Names(), err)
			}
		}
	})
}

// TestLateAcquireInASession: however late a request is executed, its session doesn't keep the lock for a caller that is done with it.
// Locks that callers hold stay, also those that were taken without this package.
func TestLateAcquireInASession(t *testing.T) {
	withServer(t, func(t *testing.T, s *served, cl *Client) {
		ctx := t.Context()
		session := must(cl.OpenSession(ctx, WithTTL(time.Minute)))
		in := WithSession(session)
		late := map[string]func(name string){
			"unlocked": func(name string) { must(cl.Mutex(name, in).TryLock(ctx)).Unlock(ctx) },
			"waited":   func(name string) { must(cl.Mutex(name, in).Lock(ctx)).Unlock(ctx) },
			"shared":   func(name string) { must(cl.RWMutex(name, in).TryRLock(ctx)).Unlock(ctx) },
			"permit":   func(name string) { must(cl.Semaphore(name, 2, in).TryAcquire(ctx)).Unlock(ctx) },
			"hold":     func(name string) { must(cl.Mutex(name, in, WithOwner("request")).TryLock(ctx)).Unlock(ctx) },
			"too long": func(name string) { must(cl.Mutex(name, in, WithAtMost(time.Second)).TryLock(ctx)) },
			"broken": func(name string) { // and never unlocked
				must(cl.Mutex(name, in).TryLock(ctx))
				must(cl.Do(ctx, "LOCK.BREAK", name))
			},
			"given up": func(name string) {
				ended, cancel := context.WithCancel(ctx)
				s.onHeldBack = cancel
				cl.Mutex(name, in).TryLock(ended)
				s.onHeldBack = nil
			},
		}
		var requests []func()
		for name, f := range late {
			requests = append(requests, s.holdBack("LOCK.ACQUIRE"))
			f(name)
		}
		outer := must(cl.Mutex("hold", in, WithOwner("request")).Lock(ctx))
		must(cl.Do(ctx, "LOCK.ACQUIRE", "foreign", "another process", 0, "SESSION", session.ID()))
		rest(ctx, cleanUpMax+time.Minute+time.Second)
		for _, deliver := range requests {
			deliver()
		}
		exist := func(when string, want func(name string) bool) {
			for name := range late {
				if got := must(cl.Do(ctx, "EXISTS", name)) == int64(1); got != want(name) {
					t.Errorf("%s: %q exists: %v", when, name, got)
				}
			}
		}
		exist("after the late requests", func(string) bool { return true })
		rest(ctx, time.Minute)
		exist("a lease later", func(name string) bool { return name == "hold" })
		if err := errors.Join(outer.Confirm(ctx), outer.Unlock(ctx)); err != nil {
			t.Error(err)
		}
		rest(ctx, time.Minute)
		exist("in the end", func(string) bool { return false })
		if must(cl.Do(ctx, "EXISTS", "foreign")) != int64(1) || session.State() != Safe {
			t.Errorf("the foreign lock is gone, or the session is %v", session.State())
		}
	})
}

// TestRefusedReleaseInASession: a session doesn't keep a lock whose release has failed once releasing works again.
func TestRefusedReleaseInASession(t *testing.T) {
	withServer(t, func(t *testing.T, _ *served, cl *Client) {
		ctx := t.Context()
		g := must(cl.Mutex("door", WithSession(must(cl.OpenSession(ctx, WithTTL(lossTTL))))).Lock(ctx))
		must(cl.Do(ctx, "ACL", "SETUSER", "default", "-lock.release"))
		if g.Unlock(ctx) == nil {
			t.Error("the release was not refused")
		}
		rest(ctx, lossTTL)
		must(cl.Do(ctx, "ACL", "SETUSER", "default", "+lock.release"))
		rest(ctx, lossTTL)
		if must(cl.Do(ctx, "EXISTS", "door")) != int64(0) {
			t.Error("the session keeps the lock")
		}
	})
}

// TestOrphansAreBounded: P8. A session that can't remember another orphaned request ends, and the locks of all of them with it.
func TestOrphansAreBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cl := serve(t).client()
		defer cl.Close()
		session := must(cl.OpenSession(t.Context()))
		for i := range orphansMax {
			session.adopt(orphan{owner: fmt.Sprint(i)})
		}
		if session.State() != Safe {
			t.Errorf("at the limit the session is %v", session.State())
		}
		session.adopt(orphan{owner: "another"})
		synctest.Wait()
		if cause := context.Cause(session.Context()); !errors.Is(cause, ErrLost) {
			t.Errorf("over the limit: %v", cause)
		}
	})
}

// TestUnlockAfterAtMost checks that Unlock reports a loss exactly if a rival could take the lock. The cluster answers a repeated release
// with 1, so its reply doesn't show that the client has released a session's lock before.
func TestUnlockAfterAtMost(t *testing.T) {
	withServer(t, func(t *testing.T, _ *served, cl *Client) {
		ctx := t.Context()
		session := must(cl.OpenSession(ctx, WithTTL(time.Minute)))
		for name, lease := range map[string]Option{"session": WithSession(session), "own lease": WithTTL(3 * time.Second)} {
			for _, want := range []error{nil, ErrLost} {
				g := must(cl.Mutex(name, lease, WithAtMost(time.Second)).TryLock(ctx))
				<-g.Context().Done()
				if want != nil {
					defer must(cl.Mutex(name).Lock(ctx)).Unlock(ctx)
				}
				if err := g.Unlock(ctx); !errors.Is(err, want) {
					t.Errorf("%s: Unlock returned %v, want %v", name, err, want)
				}
			}
		}
	})
}
