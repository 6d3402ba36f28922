package client

import (
	"fmt"
	"time"
)

// An Option configures a lock, a session, an election or a job. Invalid values are
// reported by the call that acquires the lock or opens the session.
type Option func(*terms)

// terms holds the options of a lock or a session.
type terms struct {
	ttl time.Duration
	// margin is the time set by WithMargin; 0 selects the default fraction of ttl.
	margin time.Duration
	// atMost is the limit set by WithAtMost; 0 means no limit.
	atMost time.Duration
	// atLeast is the time set by WithAtLeast. It applies only to Once.
	atLeast time.Duration
	delay   time.Duration
	note    string
	// owner is the owner set by WithOwner; "" means a new owner for each acquisition.
	owner   string
	session *Session
	onState func(State)
	onAsk   func(who string)

	// maxWait is the limit set by WithMaxWait; nil means no limit.
	maxWait   *time.Duration
	noRenewal bool
}

// WithTTL sets the length of the lease: how long the cluster keeps the lock after the
// last renewal. d must be a whole number of milliseconds and at least [MinTTL]. The
// default is [DefaultTTL]. The lease is renewed when a third of it has passed.
func WithTTL(d time.Duration) Option { return func(t *terms) { t.ttl = d } }

// WithMargin sets how long before the end of the lease the Grant's context is canceled.
// It should cover the time that the work needs to stop, and must not exceed half of the
// TTL. The default is a twentieth of the TTL, at most one second.
func WithMargin(d time.Duration) Option { return func(t *terms) { t.margin = d } }

// WithAtMost limits how long a Grant is held and renewed, for work that might hang. After
// d its context is canceled with [ErrTooLong]. By default there is no limit. A lock in a
// [Session] is released after the margin, even if the work goes on. Unlock then returns [ErrLost].
func WithAtMost(d time.Duration) Option { return func(t *terms) { t.atMost = d } }

// WithMaxWait limits the wait of Lock, RLock, Acquire, Campaign and the Do of a lock to d. The
// call then sends its request once more without waiting, as a Try method does. So it returns
// [ErrHeld] only if the cluster replies that the lock is taken, which a deadline of ctx
// doesn't show. With a d of 0 or less the call doesn't wait. By default there is no limit.
//
// ctx still limits the whole call. Its deadline should leave time for the last request, and for
// an election: a few seconds more than d.
func WithMaxWait(d time.Duration) Option { return func(t *terms) { t.maxWait = &d } }

// WithAtLeast keeps the lock of a [Once] for at least d after the job starts, even if the
// job finishes earlier or its process crashes. Machines whose clocks differ by less than
// d then run the job only once. It applies only to Once.
func WithAtLeast(d time.Duration) Option { return func(t *terms) { t.atLeast = d } }

// WithDelay keeps the lock from all clients for d after its lease expires, so that the
// former holder's writes in flight can complete. No delay follows an Unlock.
func WithDelay(d time.Duration) Option { return func(t *terms) { t.delay = d } }

// WithNote attaches a note for operators, which LOCK.INFO and LOCK.LIST show. text must
// not be longer than [NoteMax] bytes.
func WithNote(text string) Option { return func(t *terms) { t.note = text } }

// WithOwner makes the lock re-entrant. Every request with the same owner is granted and
// gets the same token, and the lock is released when all of these Grants are unlocked.
//
// Goroutines have no identity, so owner should identify the unit of work, such as a
// request id. It must be 1 to 65,536 bytes long, and unrelated work must not use it. All
// Grants of one owner must have the same mode and the same [Session]. WithOwner can't be
// used with a [MultiLock], a [Barrier] or [WithAtLeast].
func WithOwner(owner string) Option { return func(t *terms) { t.owner = owner } }

// WithSession puts the lock in s, so that it is renewed with the session and ends with it
// at the latest.
//
// It can't be combined with [WithTTL], [WithMargin] or [WithoutRenewal], which are set on
// the session, or with [WithAtLeast], which could outlast it. The lock's [WithState]
// function is called only with [Lost]; the session's is also called with [Jeopardy].
func WithSession(s *Session) Option { return func(t *terms) { t.session = s } }

// WithState registers f to be called on each change of [State], other than by an Unlock.
// Calls are made one at a time and in order. A slow f delays only the later calls.
func WithState(f func(State)) Option { return func(t *terms) { t.onState = f } }

// WithAsk registers f to be called when another client requests the lock with LOCK.ASK.
// who is the node's description of that client. A holder that can do without the lock may
// unlock it in response.
//
// Calls are made one at a time, and requests that arrive during a call are merged into
// one. All locks of a Client that have the option share one connection, and requests are
// lost while no node is reachable. It doesn't apply to [Client.OpenSession].
func WithAsk(f func(who string)) Option { return func(t *terms) { t.onAsk = f } }

// WithoutRenewal disables background renewal. The caller renews the lease with
// [Grant.Extend] or [Session.Extend], and these calls or [Grant.Confirm] detect a lost
// lock.
func WithoutRenewal() Option { return func(t *terms) { t.noRenewal = true } }

func newTerms(options []Option) terms {
	var t terms
	for _, o := range options {
		o(&t)
	}
	return t
}

// validate applies the defaults and checks the options. Its errors name the option.
func (t *terms) validate() error {
	const setBySession = "client: %s can't be combined with WithSession: the lock has the session's lease"
	switch {
	case t.delay < 0:
		return fmt.Errorf("client: WithDelay: %v is negative", t.delay)
	case t.atMost < 0:
		return fmt.Errorf("client: WithAtMost: %v is negative", t.atMost)
	case t.atLeast < 0:
		return fmt.Errorf("client: WithAtLeast: %v is negative", t.atLeast)
	case t.owner != "" && t.atLeast > 0:
		return fmt.Errorf("client: WithOwner can't be combined with WithAtLeast")
	case len(t.note) > NoteMax:
		return fmt.Errorf("client: WithNote: a note of %d bytes is longer than %d", len(t.note), NoteMax)
	case t.session == nil:
		return t.validateLease()
	case t.ttl != 0:
		return fmt.Errorf(setBySession, "WithTTL")
	case t.margin != 0:
		return fmt.Errorf(setBySession, "WithMargin")
	case t.atLeast != 0:
		return fmt.Errorf(setBySession, "WithAtLeast")
	case t.noRenewal:
		return fmt.Errorf(setBySession, "WithoutRenewal")
	}
	t.ttl = t.session.lease.terms.ttl
	return nil
}

// validateLease is validate for a lease of its own.
func (t *terms) validateLease() error {
	if t.ttl == 0 {
		t.ttl = DefaultTTL
	}
	if t.margin == 0 {
		t.margin = min(max(t.ttl/marginPart, marginMin), marginMax)
	}
	switch {
	case t.ttl < MinTTL:
		return fmt.Errorf("client: WithTTL: a lease of %v is shorter than %v", t.ttl, MinTTL)
	case t.ttl%time.Millisecond != 0 && t.ttl == t.atLeast: // Once has made it the lease
		return fmt.Errorf("client: WithAtLeast: %v is not a whole number of milliseconds", t.ttl)
	case t.ttl%time.Millisecond != 0:
		return fmt.Errorf("client: WithTTL: %v is not a whole number of milliseconds", t.ttl)
	case t.margin < 0:
		return fmt.Errorf("client: WithMargin: %v is negative", t.margin)
	case t.margin > t.ttl/2:
		return fmt.Errorf("client: WithMargin: %v is more than half of the lease of %v", t.margin, t.ttl)
	}
	return nil
}

// checkGroup refuses the options that a MultiLock and a Barrier don't support. kind is the name of the type.
func (t *terms) checkGroup(kind string) error {
	const unsupported = "client: %s can't be used with a %s"
	switch {
	case t.session != nil:
		return fmt.Errorf(unsupported, "WithSession", kind)
	case t.delay != 0:
		return fmt.Errorf(unsupported, "WithDelay", kind)
	case t.note != "":
		return fmt.Errorf(unsupported, "WithNote", kind)
	case t.owner != "":
		return fmt.Errorf(unsupported, "WithOwner", kind)
	}
	return nil
}

// attemptTimeout returns the timeout of one attempt on one node.
func (t *terms) attemptTimeout() time.Duration { return min(max(t.ttl/tryPart, tryMin), tryMax) }
