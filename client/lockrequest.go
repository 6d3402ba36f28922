package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// lockRequest is the request of one owner for one or more names, from the first attempt
// until the release. Retries use the same owner, which makes them idempotent.
type lockRequest struct {
	c       *Client
	terms   terms
	names   []string
	owner   string
	hold    string // id of this request among those of the same owner; "" if the owner is its own
	all     bool   // by LOCK.ACQUIREALL
	shared  bool
	permits int
	// together is the number of participants of a Barrier, 0 for other locks.
	together int
	// strays are the nodes that were sent the request and didn't reply. They may execute it
	// at any time, even after a release.
	strays []*node
	last   answer // of the last request, whose caller may not have waited for it
	place  *place // its last asynchronous wait; may be nil
	// queued and blocked say that it has had an asynchronous wait, and a blocking one.
	queued, blocked bool
	// surrendered is set before tooLong releases the lock. The cluster answers a repeated release with 1, which would hide the loss.
	surrendered atomic.Bool
}

func (c *Client) newLockRequest(t terms, names ...string) *lockRequest {
	k := &lockRequest{c: c, terms: t, names: names, owner: rand.Text()}
	if t.owner != "" {
		k.owner, k.hold = t.owner, k.owner
	}
	return k
}

// millis converts d to the milliseconds that commands take.
func millis(d time.Duration) int64 { return int64(d / time.Millisecond) }

// args returns the command that acquires the lock.
func (k *lockRequest) args(wait time.Duration) []any {
	var args []any
	if k.all {
		args = []any{"LOCK.ACQUIREALL", k.owner, millis(k.terms.ttl), len(k.names)}
		for _, n := range k.names {
			args = append(args, n)
		}
		return withWait(args, wait)
	}
	ttl := millis(k.terms.ttl)
	if k.together > 0 {
		return []any{"EVAL", enterBarrier, 1, k.names[0], k.owner, ttl, k.together}
	}
	if k.terms.session != nil {
		ttl = 0
	}
	args = withWait([]any{"LOCK.ACQUIRE", k.names[0], k.owner, ttl}, wait)
	switch {
	case k.shared:
		args = append(args, "SHARED")
	case k.permits > 0:
		args = append(args, "PERMITS", k.permits)
	}
	if k.terms.session != nil {
		args = append(args, "SESSION", k.terms.session.id)
	}
	if k.terms.delay > 0 {
		args = append(args, "DELAY", millis(k.terms.delay))
	}
	if k.terms.note != "" {
		args = append(args, "NOTE", k.terms.note)
	}
	return withHold(k.hold, args...)
}

func withHold(hold string, args ...any) []any {
	if hold != "" {
		args = append(args, "HOLD", hold)
	}
	return args
}

func withWait(args []any, wait time.Duration) []any {
	if wait > 0 {
		args = append(args, "WAIT", millis(wait))
	}
	return args
}

// acquire retries until the lock is granted. If wait is false, or the time of WithMaxWait
// has passed, it returns ErrHeld when another owner holds the lock.
func (k *lockRequest) acquire(ctx context.Context, wait bool) (*Grant, error) {
	if err := k.terms.validate(); err != nil {
		return nil, err
	}
	if !k.c.enter() {
		return nil, ErrClosed
	}
	defer k.c.exit()
	values := context.WithoutCancel(ctx)
	ctx, cancel := k.c.untilClosed(ctx)
	defer cancel()
	if s := k.terms.session; s != nil {
		defer context.AfterFunc(s.lease.inner, cancel)()
	}
	waiting := ctx
	if d := k.terms.maxWait; d != nil {
		var stop context.CancelFunc
		waiting, stop = context.WithTimeoutCause(ctx, *d, errWaitOver)
		defer stop()
	}
	for {
		var a answer
		final := !wait || errors.Is(context.Cause(waiting), errWaitOver)
		if final {
			a = k.ask(ctx)
		} else {
			a = k.wait(waiting)
		}
		k.last = a
		k.astray(a.strays...)
		tokens, err := k.granted(a)
		switch {
		case errors.Is(err, errWaitOver) && ctx.Err() == nil:
			// The final request has the same owner, so a grant or a reservation for this one can't refuse it.
			k.place.leftUnserved(lateFirst)
			if a.late != nil && k.open(lateFirst) {
				k.astray(a.from)
			}
			continue
		case err != nil, tokens == nil && final:
			k.abandon()
			if err == nil {
				err = ErrHeld
			}
			return nil, k.why(err)
		case tokens == nil:
			continue
		}
		if k.hold != "" {
			k.wakeOwner()
		}
		renew := k.renewal(tokens)
		if sent, held := k.settled(ctx, a.sent, renew); held {
			l := k.c.newLease(values, k.terms, sent, renew)
			if s := k.terms.session; s != nil {
				s.join(k, l, tokens[0])
				if k.terms.atMost > 0 {
					context.AfterFunc(l.inner, func() { k.tooLong(l) })
				}
			}
			if k.terms.onAsk != nil {
				k.hearAsks(l)
			}
			return newGrant(k, l, tokens), nil
		}
		k.astray(a.from) // it was granted, and who gives up now must release it
	}
}

// why returns the end of the session, if it has ended, in place of err.
func (k *lockRequest) why(err error) error {
	if s := k.terms.session; s != nil && !s.lease.check() {
		return fmt.Errorf("client: the session has ended: %w", sessionError(context.Cause(s.lease.inner)))
	}
	return err
}

// settled returns the time from which the lease is counted. After a long wait the time of
// the request is too early, so it renews the lease first. It returns false if the lock
// was lost meanwhile.
func (k *lockRequest) settled(ctx context.Context, sent time.Duration, renew call) (time.Duration, bool) {
	if k.terms.session != nil || k.c.now()-sent < k.terms.ttl/renewPart {
		return sent, true
	}
	a := k.c.askAs(ctx, urgent, k.terms.attemptTimeout(), renew)
	return a.sent, a.err == nil && a.value == int64(1)
}

// ask sends the request, to one node after another until one replies.
func (k *lockRequest) ask(ctx context.Context) answer {
	return k.c.askAs(ctx, limited, k.terms.attemptTimeout(), command(k.args(0)...))
}

// errWaitOver is the cause with which WithMaxWait ends a wait.
var errWaitOver = errors.New("the time to wait is over")

var errReply = errors.New("client: the server's answer has an unknown form")

// granted returns the tokens in a reply, or nil if the lock was not granted.
func (k *lockRequest) granted(a answer) ([]int64, error) {
	if a.err != nil || a.value == nil {
		return nil, a.err
	}
	list, _ := a.value.([]any)
	if len(list) != 2 {
		return nil, errReply
	}
	words := list[:1]
	if k.all {
		words, _ = list[0].([]any)
	}
	tokens := make([]int64, 0, len(words))
	for _, w := range words {
		t, ok := w.(int64)
		if !ok {
			return nil, errReply
		}
		tokens = append(tokens, t)
	}
	if len(tokens) != len(k.names) {
		return nil, errReply
	}
	return tokens, nil
}

// renewal returns the call that renews all names and verifies their tokens. It returns 1 if all are held under these tokens. LOCK.EXTEND
// alone would also succeed if a late copy of the request had acquired a name again after it was lost. A lock in a session is only verified.
func (k *lockRequest) renewal(tokens []int64) call {
	var commands [][]any
	if k.terms.session == nil {
		commands = k.each("LOCK.EXTEND", millis(k.terms.ttl))
	}
	extensions := len(commands)
	for i, name := range k.names {
		commands = append(commands, []any{"LOCK.CHECK", name, tokens[i]})
	}
	return func(ctx context.Context, send sender) (any, error) {
		replies := send(ctx, commands...)
		if extensions > 0 {
			if v, err := k.lowest(replies[:extensions]); v != int64(1) {
				return v, err
			}
		}
		checks := replies[extensions:]
		if slices.ContainsFunc(checks, isZero) {
			return int64(0), nil
		}
		if err := unanswered(checks); err != nil {
			return nil, err
		}
		return int64(1), nil // also if the user may not run LOCK.CHECK
	}
}

// extension returns the call that makes the lease end ttl from now. It returns 1 if all names are held.
func (k *lockRequest) extension(ttl time.Duration) call {
	return k.send(k.each("LOCK.EXTEND", millis(ttl)))
}

// release returns the call that releases all names. It returns 1 if all were held.
//
// If a copy of the request may still arrive, a final release goes first, which makes the cluster refuse that copy. Its reply is ignored,
// since older nodes lack the option. An owner that the caller has chosen may be used again, so it relies on cleanUp. A session
// releases its orphans itself.
func (k *lockRequest) release() call {
	commands := k.each("LOCK.RELEASE")
	if k.hold != "" || k.terms.session != nil || len(k.strays) == 0 && k.last.late == nil {
		return k.send(commands)
	}
	commands, first := append(k.each("LOCK.RELEASE", "FINAL"), commands...), len(commands)
	return func(ctx context.Context, send sender) (any, error) { return k.lowest(send(ctx, commands...)[first:]) }
}

// each returns one command for each name, in a MULTI if there are several.
//
// It doesn't use TxPipelined: after a refused MULTI that returns without the other replies, and the next transaction on the
// connection would read them.
func (k *lockRequest) each(verb string, more ...any) [][]any {
	var commands [][]any
	for _, name := range k.names {
		commands = append(commands, withHold(k.hold, append([]any{verb, name, k.owner}, more...)...))
	}
	if len(commands) == 1 {
		return commands
	}
	return slices.Concat([][]any{{"MULTI"}}, commands, [][]any{{"EXEC"}})
}

// send returns the call that sends the commands of each.
func (k *lockRequest) send(commands [][]any) call {
	if len(commands) == 1 {
		return command(commands[0]...)
	}
	return func(ctx context.Context, send sender) (any, error) { return k.lowest(send(ctx, commands...)) }
}

// lowest returns the lowest reply to the commands of each.
func (k *lockRequest) lowest(replies []*redis.Cmd) (any, error) {
	if err := firstError(replies); err != nil {
		return nil, err
	}
	last := replies[len(replies)-1]
	if len(k.names) == 1 {
		return last.Result()
	}
	values, err := last.Int64Slice()
	if err != nil || len(values) != len(k.names) {
		return nil, cmp.Or(err, errReply)
	}
	return min(slices.Min(values), 1), nil
}

// unlock ends the lease and releases the lock.
func (k *lockRequest) unlock(ctx context.Context, l *lease) error {
	surrendered := k.surrendered.Load()
	ctx, cancel := l.finish(ctx)
	defer cancel()
	if !k.c.enter() {
		return ErrClosed
	}
	defer k.c.exit()
	released := k.c.ask(ctx, k.terms.attemptTimeout(), k.release())
	for _, name := range k.names {
		notify(k.c.signals.of(topic{name: name}))
	}
	if released.err != nil || len(k.strays) > 0 {
		k.cleanUp(false)
	}
	switch {
	case released.err != nil:
		return released.err
	case released.value != int64(1), l.lost(), surrendered:
		return ErrLost
	}
	return nil
}

// tooLong releases a lock in a session once WithAtMost has ended its Grant and the margin
// has passed. The session would otherwise keep it.
func (k *lockRequest) tooLong(l *lease) {
	if !errors.Is(context.Cause(l.inner), ErrTooLong) || !k.c.enter() {
		return
	}
	defer k.c.exit()
	rest(k.c.life, k.terms.session.lease.terms.margin)
	k.surrendered.Store(true)
	k.cleanUp(false)
}

// abandon cleans up after a caller that has given up. Its last request may have been
// granted, may have a reservation, or may still wait in the queue.
func (k *lockRequest) abandon() {
	if k.queued {
		release := k.release() // cleanUp changes the fields that it reads
		k.c.background(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, tryMax) // a reservation has expired by then
			defer cancel()
			if !k.place.leftUnserved(probeEvery) {
				k.c.ask(ctx, k.terms.attemptTimeout(), release)
			}
		})
	}
	if len(k.strays) > 0 || k.last.late != nil {
		k.cleanUp(k.blocked)
	}
}

// cleanUp releases the lock in the background, and repeats that while a request without a
// reply is likely to be executed. This only frees the lock sooner: a request that is
// later still gets a lease that expires, or is released by its session.
func (k *lockRequest) cleanUp(waited bool) {
	k.c.background(func(ctx context.Context) {
		began, pause := k.c.now(), lateFirst
		if waited && !errors.Is(k.last.err, context.DeadlineExceeded) {
			pause = 0 // the request named no end that is now: nothing will come by itself
		}
		for k.open(pause) {
			for _, name := range k.names {
				if waited && (k.last.late != nil || len(k.strays) > 0) {
					k.c.ask(ctx, k.terms.attemptTimeout(), command("LOCK.CANCEL", name, k.owner))
				}
			}
			if released := k.c.ask(ctx, k.terms.attemptTimeout(), k.release()); released.err != nil || len(k.strays) > 0 {
				k.orphan()
			}
			for k.silent(ctx) {
				rest(k.c.life, strayEvery)
				began = k.c.now()
			}
			over := k.last.late == nil && (len(k.strays) == 0 || k.c.now()-began >= min(strayMax, k.terms.ttl))
			if over || ctx.Err() != nil || k.c.life.Err() != nil {
				return
			}
			if pause = strayEvery; k.last.late == nil {
				rest(k.c.life, pause)
			}
		}
	})
}

// orphan leaves the request to its session, if it has one. The session would otherwise keep the lock alive for good, whereas a lease
// of its own expires.
func (k *lockRequest) orphan() {
	if s := k.terms.session; s != nil {
		s.adopt(orphan{k.c, k.names[0], k.owner, k.hold})
	}
}

// open reports whether the request may hold the lock now or later. It waits up to pause
// for the reply that the caller didn't wait for, which usually comes at once.
func (k *lockRequest) open(pause time.Duration) bool {
	if k.last.late == nil {
		return true
	}
	bound := time.NewTimer(pause)
	defer bound.Stop()
	select {
	case r := <-k.last.late:
		k.last.late = nil
		if fateOf(r.err) == unknown {
			k.astray(k.last.from)
		}
		if r.value == waiting && k.place.leftUnserved(pause) {
			r.value = nil
		}
		return r.value != nil || len(k.strays) > 0
	case <-bound.C:
	case <-k.c.life.Done():
	}
	return true
}

// silent reports whether a node with a stray request is unresponsive. When that node
// resumes or rejoins the cluster, it executes the requests that it has read, however old.
func (k *lockRequest) silent(ctx context.Context) bool {
	for _, n := range k.strays {
		err := n.ask(k.c.life, tryMax)
		if fateOf(err) != answered && !errors.Is(err, syscall.ECONNREFUSED) {
			return ctx.Err() == nil && k.c.life.Err() == nil
		}
	}
	return false
}

// astray records nodes on which the outcome of the request is unknown.
func (k *lockRequest) astray(nodes ...*node) {
	for _, n := range nodes {
		if !slices.Contains(k.strays, n) {
			k.strays = append(k.strays, n)
		}
	}
}

// checkNames rejects an empty list and duplicate names.
func checkNames(names ...string) error {
	if len(names) == 0 {
		return errors.New("client: no name was given")
	}
	seen := map[string]bool{}
	for _, n := range names {
		if seen[n] {
			return fmt.Errorf("client: the name %q is given twice", strings.ToValidUTF8(n, "?"))
		}
		seen[n] = true
	}
	return nil
}
