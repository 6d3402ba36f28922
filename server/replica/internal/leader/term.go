package leader

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/server/replica/internal/schedule/batching"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

const (
	// retryWait is how long the term waits after raft has refused an entry, as during a transfer of leadership.
	retryWait = 20 * time.Millisecond
	// noopsMax is how many no-op entries may follow lost connections, regardless of the window, until an entry is applied.
	noopsMax = 4
)

var errEnded = errors.New("replica: leadership lost")

// Term is one leadership of this node. One goroutine, Run, stamps and proposes all entries. It first appends a TermStart. Once this
// node has applied that, it sets the lease clock to the state machine's time, records the cluster if need be, and serves.
type Term struct {
	Number uint64
	Began  time.Time

	l              *Leader
	due            wake.Signal    // there may be something to propose
	connectionLost wake.Signal    // see PipelineEnded
	ownEntries     chan *ownEntry // to be proposed
	end            chan struct{}  // closed by End

	mu        sync.Mutex
	submitted []submittedBatch // from followers, in the order of their arrival
	ended     bool
	exhausted time.Time      // when an entry last used up its budget
	behind    batching.Calls // that were queued when the last entry was applied

	version atomic.Uint32 // of the entries that are proposed: see RaiseVersion
	// refused is set for a moment after raft has refused an entry: another one at once would only keep a processor busy.
	refused atomic.Bool
	// commitPending says that followers wait to hear of the last commit.
	commitPending atomic.Bool
	// yielding is set during a handover to a member of a higher priority.
	yielding atomic.Bool
	// distantFrom is the round trip from which on a follower counts as distant: see batching.Calls.
	distantFrom atomic.Int64

	flights chan *flight       // from Run to awaitFlights
	applied chan *flight       // and back
	written chan time.Duration // see Written

	// Only Run uses the rest.
	proposed time.Time // when the last entry was proposed
	stamped  int64     // its lease time
	plan     *batching.Planner
	timer    *time.Timer
	noops    int         // proposed since the last entry was applied
	ownFirst bool        // the next entry begins with this node's own batches
	batches  []fsm.Batch // empty, for the next entry
}

// submittedBatch is a batch of a follower.
type submittedBatch struct {
	batch *fsm.Batch
	from  *follower
	size  int
	calls batching.Calls
	sent  time.Time // estimated
}

// ownEntry is an entry that the leader needs itself, for example to record a member. It has no batches.
type ownEntry struct {
	fsm.Entry
	result chan ownResult // of capacity 1
}

type ownResult struct {
	applied *statemachine.Result
	err     error
}

// flight is an entry that is proposed and not yet applied.
type flight struct {
	batching.Flight
	future     raft.ApplyFuture
	ownBatches []uint64 // numbers of this node's batches in it
	producer   uint64   // under which they are numbered
	submitted  []submittedBatch
	entry      *ownEntry
}

// NewTerm returns a new term; Run must be started.
func (l *Leader) NewTerm(number uint64) *Term {
	most := max(l.EntriesInFlight, schedule.WindowMax) + noopsMax
	t := &Term{
		l: l, Number: number, Began: time.Now(),
		due: wake.New(), connectionLost: wake.New(), ownEntries: make(chan *ownEntry), end: make(chan struct{}),
		flights: make(chan *flight, most), applied: make(chan *flight, most), written: make(chan time.Duration, 1),
		plan: batching.New(seatState{l.State}),
	}
	// A member that is down may have any version, but is refused unless it has at least the oldest one.
	t.version.Store(uint32(max(l.State.EntryVersion(), wire.Oldest.EntryVersion())))
	l.ranking.BeginTerm()
	l.terms.add(number) // before the term's first entry
	return t
}

// Run leads until End is called.
func (t *Term) Run() {
	// Raft may refuse the first entry during a transfer of leadership that then fails. It may also return no result for the first
	// entry, if its index was in the log when this node started: see statemachine/replay.go. In both cases this node still leads, so
	// it tries again.
	for !t.start() {
		if !sleep.For(retryWait, t.end) {
			return
		}
	}
	l := t.l
	l.Counters.TermsLed.Add(1)
	go t.awaitFlights()
	l.serve(t)
	defer l.Stop(t)
	t.timer = time.NewTimer(0)
	defer t.timer.Stop()
	for {
		ownEntries := t.ownEntries
		if t.isFull() {
			ownEntries = nil
		}
		t.timer.Reset(t.untilDue())
		select {
		case <-t.end:
			close(t.flights)
			return
		case <-t.due:
		case <-t.connectionLost:
			t.proposeNoop()
		case p := <-ownEntries:
			t.propose(&flight{entry: p}, &p.Entry)
		case f := <-t.applied:
			t.noteApplied(f)
			t.regroup(f)
		case took := <-t.written:
			t.noteWrite(took)
		case <-t.timer.C:
		}
		for !t.isFull() && (t.proposeOwnEntry() || t.proposeBatches()) {
		}
	}
}

// start appends the TermStart and, once it is applied, sets the version of the entries and the clocks, and records the cluster. It
// returns false if it is to be called again.
func (t *Term) start() bool {
	t.proposed = t.Began
	future := t.apply(&fsm.Entry{Kind: fsm.TermStart})
	if future.Error() != nil {
		return false
	}
	applied, ok := future.Response().(*statemachine.Result)
	if !ok || applied.Term != t.Number {
		return false // appended in a later term, whose leader starts it
	}
	t.RaiseVersion()
	knowsTime := t.awaitClocks()
	if t.HasEnded() {
		return false // a later term may have set the clock
	}
	t.l.Clock.Set(applied.Now)
	recorded := t.recordCluster()
	if recorded && !knowsTime {
		go t.raiseTokensLater()
	}
	return recorded
}

// recordCluster records the id of a new cluster, and the number above which the next fencing tokens begin, before any lock is
// granted.
func (t *Term) recordCluster() bool {
	record, due := t.l.Cluster()
	if !due {
		return true
	}
	return t.apply(&fsm.Entry{Kind: fsm.Bootstrap, Stamp: t.stamp(), Bootstrap: record}).Error() == nil
}

// RaiseVersion sets the version of the entries to the newest one that every member reads. It never lowers it: a member that
// can't read the log any more is refused, with the reason. One goroutine at a time may call it.
func (t *Term) RaiseVersion() {
	l := t.l
	isNew, version := false, l.State.EntryVersion()
	l.State.View(func(s *fsm.State) { isNew = s.Cluster().Cluster == "" })
	if isNew {
		version = l.Version.EntryVersion() // all initial members run the same version: see package membership
	}
	version = max(version, t.commonVersion())
	if uint32(version) <= t.version.Load() {
		return
	}
	if version > l.State.EntryVersion() && !isNew {
		l.Log.Info("upgraded the raft log format now that all members support it; downgrading is no longer possible", "format", version)
	}
	t.version.Store(uint32(version))
}

// Version returns the version of the entries that the term writes.
func (t *Term) Version() byte { return byte(t.version.Load()) }

// commonVersion returns the newest version of entries that all members read, 0 while that of one isn't known.
func (t *Term) commonVersion() byte {
	common := t.l.Version.EntryVersion()
	for _, m := range t.l.Raft.Members() {
		if m.ID == t.l.Node {
			continue
		}
		v, ok := t.l.MemberVersion(m.ID)
		if !ok {
			return 0
		}
		common = min(common, v.EntryVersion())
	}
	return common
}

// Propose proposes an entry and waits until this node has applied it.
func (t *Term) Propose(e fsm.Entry) (*statemachine.Result, error) {
	p := &ownEntry{Entry: e, result: make(chan ownResult, 1)}
	select {
	case t.ownEntries <- p:
	case <-t.end:
		return nil, errEnded
	}
	select {
	case r := <-p.result:
		if r.err == nil && r.applied == nil {
			r.err = errEnded
		}
		return r.applied, r.err
	case <-t.l.Context.Done():
		return nil, producer.ErrClosed
	}
}

// IsEnded returns true if an error of Propose means that the term has ended.
func IsEnded(err error) bool { return errors.Is(err, errEnded) }

// End ends the term. Batches of followers that are not proposed go back to them.
func (t *Term) End() {
	t.mu.Lock()
	if t.ended {
		t.mu.Unlock()
		return
	}
	t.ended = true
	submitted := t.submitted
	t.submitted = nil
	t.mu.Unlock()
	close(t.end)
	for i := range submitted {
		submitted[i].giveBack(neverProposed)
	}
}

// HasEnded returns true once End was called.
func (t *Term) HasEnded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended
}

// Ended returns a channel that is closed when the term ends.
func (t *Term) Ended() <-chan struct{} { return t.end }

// Notify tells the term that this node has a batch to propose.
func (t *Term) Notify() { t.due.Notify() }

// PipelineEnded is called when raft's connection to a member has ended. Raft then sends that member nothing until the log grows or
// the commit timeout has passed. An entry in flight may need that member for its majority, so a no-op entry follows.
func (t *Term) PipelineEnded() { t.connectionLost.Notify() }

// announceCommit requests an entry. It tells the followers that the previous one is committed.
func (t *Term) announceCommit() {
	t.commitPending.Store(true)
	t.due.Notify()
}
