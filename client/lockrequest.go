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
	"time"

	"github.com/redis/go-redis/v9"
)

// lockRequest is the request of one owner for one or more names, from the first attempt
// until the release. Retries use the same owner, which makes them idempotent.
type lockRequest struct {
	c     *Client
	terms terms
	names []string
	owner string
	// hold identifies this request among those of the same owner. It is "" if the owner was generated for this request alone.
	hold string
	// all is true if the request uses LOCK.ACQUIREALL.
	all     bool
	shared  bool
	permits int
	// together is the number of participants of a Barrier, 0 for other locks.
	together int
	// strays are the nodes that were sent the request and didn't reply. They may execute it
	// at any time, even after a release.
	strays []*node
	// last is the answer to the last request. Its caller may have stopped waiting before the reply.
	last answer
	// place is the request's last asynchronous wait, or nil.
	place *place
	// waiter is the state of the request's wait; it is nil if the request has not waited.
	waiter *waiter
	// unlocked receives, after a handover, whether Unlock was called before Close.
	unlocked chan<- bool
	// queued is true if the request has had an asynchronous wait.
	queued bool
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
			a = k.try(ctx)
		} else {
			a = k.wait(waiting, ctx)
		}
		k.last = a
		k.astray(a.strays...)
		tokens, err := k.granted(a)
		switch {
		case errors.Is(err, errWaitOver) && ctx.Err() == nil:
			// The final request has the same owner, so a grant or a reservation for this one can't refuse it.
			if a.late != nil && k.open(lateFirst) {
				k.astray(a.from)
			}
			continue
		case tokens == nil:
			k.abandon()
			if err == nil {
				err = ErrHeld
			}
			return nil, k.why(err)
		}
		k.c.queues.forget(k.waiter)
		if k.hold != "" {
			k.wakeOwner()
		}
		renew := k.renewal(tokens)
		if sent, held := k.settled(ctx, a.sent, renew); held {
			return k.grant(k.c.newLease(values, k.terms, sent, renew), tokens)
		}
		k.astray(a.from) // it was granted, and who gives up now must release it
	}
}

// grant returns the Grant for a new lease. If that has already expired, as after a pause of the process, it releases the lock instead.
func (k *lockRequest) grant(l *lease, tokens []int64) (*Grant, error) {
	if s := k.terms.session; s != nil {
		s.join(k, l, tokens[0])
		if k.terms.atMost > 0 {
			context.AfterFunc(l.inner, func() { k.tooLong(l) })
		}
	} else if !l.check() && errors.Is(context.Cause(l.inner), ErrExpired) {
		k.astray(k.last.from)
		k.abandon()
		return nil, ErrExpired
	}
	if k.terms.onAsk != nil {
		k.hearAsks(l)
	}
	return newGrant(k, l, tokens), nil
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
	return k.c.measure(k.c.askAs(ctx, limited, k.terms.attemptTimeout(), command(k.args(0)...)))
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
// If a copy of the request may still arrive, the release is final, which makes the cluster refuse that copy. An owner that the caller has
// chosen may be used again, so it relies on cleanUp. A session releases its orphans itself.
func (k *lockRequest) release() call {
	if k.hold != "" || k.terms.session != nil || len(k.strays) == 0 && k.last.late == nil {
		return k.send(k.each("LOCK.RELEASE"))
	}
	return k.send(k.each("LOCK.RELEASE", "FINAL"))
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
	entered := k.c.enter()
	select {
	case k.unlocked <- entered:
	default:
	}
	if !entered {
		return ErrClosed
	}
	defer k.c.exit()
	released := k.handOver(ctx)
	k.c.queues.released(k.names)
	if released.err != nil || len(k.strays) > 0 {
		k.cleanUp()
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
	k.cleanUp()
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
