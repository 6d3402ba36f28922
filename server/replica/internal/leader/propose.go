package leader

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/server/replica/internal/schedule/batching"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
)

const (
	// checkpointInterval keeps the state machine's time near the leader's while there are leases. In the first youngTerm of a
	// term it is youngInterval: a leader that has failed once may fail again.
	checkpointInterval = time.Second
	youngInterval      = 100 * time.Millisecond
	youngTerm          = 2 * time.Second

	// batchOverhead is about what a batch takes in the log beside its commands.
	batchOverhead = 64
	// entryFull is the size from which on an entry takes no further batch. With the largest batch it stays below the log's limit of 64 MiB.
	entryFull = 16 << 20
)

// apply proposes an entry to raft. Nothing else does.
func (t *Term) apply(e *fsm.Entry) raft.ApplyFuture {
	if t.HasEnded() { // after a hung write raft leads a moment longer, and the stamp would expire leases that could not be renewed
		return refusedEntry{}
	}
	data := fsm.AppendEntryAs(make([]byte, 0, sizeOf(e)), byte(t.version.Load()), e)
	t.l.Counters.EntriesProposed.Add(1)
	t.l.Counters.BytesProposed.Add(uint64(len(data)))
	return t.l.Raft.Apply(data)
}

// refusedEntry is the future of an entry that raft has not seen.
type refusedEntry struct{}

func (refusedEntry) Error() error  { return raft.ErrNotLeader }
func (refusedEntry) Index() uint64 { return 0 }
func (refusedEntry) Response() any { return nil }

// sizeOf returns about what an entry takes in the log.
func sizeOf(e *fsm.Entry) int {
	size := batchOverhead
	for i := range e.Batches {
		size += batchSize(&e.Batches[i])
	}
	return size
}

// propose stamps an entry and proposes it.
func (t *Term) propose(f *flight, e *fsm.Entry) {
	l := t.l
	e.Stamp = t.stamp()
	e.Seed, e.MemoryMax, e.ScriptBudget = l.Seed(), l.MemoryMax, l.ScriptBudget
	for i := range e.Batches {
		l.Counters.CommandsProposed.Add(uint64(len(e.Batches[i].Commands)))
	}
	t.proposed = time.Now()
	t.plan.Propose(&f.Flight, t.proposed)
	e.Throttled, e.SharesBudget = f.Throttled, f.SharesBudget
	f.future = t.apply(e)
	t.flights <- f
}

// proposeNoop proposes an empty entry behind one that is in flight: see PipelineEnded.
func (t *Term) proposeNoop() {
	if t.plan.InFlight() > 0 && t.noops < noopsMax && t.plan.InFlight() < cap(t.flights) {
		t.noops++
		t.propose(&flight{}, &fsm.Entry{Kind: fsm.Batches})
	}
}

// proposeOwnEntry proposes an entry of the node itself and returns true, if one waits. These go before batches, since under
// load there is always another batch.
func (t *Term) proposeOwnEntry() bool {
	select {
	case p := <-t.ownEntries:
		t.propose(&flight{entry: p}, &p.Entry)
		return true
	default:
		return false
	}
}

// proposeBatches proposes the batches that wait, or an empty entry if one is due. It returns false if there was neither.
func (t *Term) proposeBatches() bool {
	commitPending := t.commitPending.Swap(false)
	d := &draft{flight: &flight{}, entry: fsm.Entry{Kind: fsm.Batches, Batches: t.batches}}
	t.ownFirst = !t.ownFirst
	t.gather(d)
	if len(d.entry.Batches) == 0 && !commitPending && !t.isEntryDue() {
		return false
	}
	t.awaitSeats(d)
	t.propose(d.flight, &d.entry)
	clear(d.entry.Batches)
	t.batches = d.entry.Batches[:0]
	return true
}

// draft is the next entry while it is filled.
type draft struct {
	flight  *flight
	entry   fsm.Entry
	size    int  // bytes
	stalled bool // a node can send no more batches until it has results
}

// gather adds batches of this node and of the followers to an entry. They take turns at its head. Each producer limits what it has in
// flight, so an entry usually takes all batches: a queue here would keep a renewal behind the large values that its node has sent before.
func (t *Term) gather(d *draft) {
	if t.ownFirst {
		t.gatherOwn(d)
	}
	t.gatherSubmitted(d)
	if !t.ownFirst {
		t.gatherOwn(d)
	}
}

func (t *Term) gatherOwn(d *draft) {
	for d.size < entryFull {
		b := t.l.Producer.NextBatch(t)
		if b == nil {
			break
		}
		d.flight.ownBatches, d.flight.producer = append(d.flight.ownBatches, b.Sequence), b.Producer
		d.stalled = d.stalled || len(d.flight.ownBatches) >= schedule.BatchesMax
		d.flight.Calls = d.flight.Calls.Plus(batching.CallsOf(b, false))
		t.add(d, b, batchSize(b), t.l.Producer.LastQueued())
	}
}

func (t *Term) gatherSubmitted(d *draft) {
	for d.size < entryFull {
		r, ok := t.takeSubmitted()
		if !ok {
			break
		}
		d.flight.submitted = append(d.flight.submitted, r)
		d.stalled = d.stalled || r.from.batches.Load() >= schedule.BatchesMax
		d.flight.Calls = d.flight.Calls.Plus(r.calls)
		t.add(d, r.batch, r.size, r.sent)
	}
}

// takeSubmitted returns the oldest batch of a follower, and false if there is none.
func (t *Term) takeSubmitted() (r submittedBatch, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.submitted) == 0 {
		return r, false
	}
	r, t.submitted[0] = t.submitted[0], r
	t.submitted = t.submitted[1:]
	return r, true
}

func (t *Term) add(d *draft, b *fsm.Batch, size int, arrived time.Time) {
	t.plan.Rounds.Add(b, len(d.entry.Batches), arrived)
	d.entry.Batches = append(d.entry.Batches, *b)
	d.size += size
}

// batchSize returns about what a batch takes in the log.
func batchSize(b *fsm.Batch) int {
	size := batchOverhead
	for i := range b.Clients {
		size += b.Clients[i].Size() + 6
	}
	for i := range b.Commands {
		size += b.Commands[i].Size()
	}
	return size
}

// submit takes a batch of a follower.
func (t *Term) submit(b *fsm.Batch, from *follower) {
	roundTrip := t.l.Progress.RoundTrip([]string{from.node})
	distant := roundTrip >= time.Duration(t.distantFrom.Load())
	r := submittedBatch{batch: b, from: from, size: batchSize(b), calls: batching.CallsOf(b, distant), sent: time.Now().Add(-roundTrip / 2)}
	t.mu.Lock()
	ended := t.ended
	if !ended {
		t.submitted = append(t.submitted, r)
	}
	t.mu.Unlock()
	if ended {
		r.giveBack(neverProposed)
		return
	}
	t.due.Notify()
}

// isEntryDue returns true if an empty entry is due: a lease has run out, or the state machine's time is behind the leader's.
func (t *Term) isEntryDue() bool {
	deadline, ok := t.l.State.Deadline()
	if !ok || t.isEnding(deadline) {
		return false
	}
	if t.l.Clock.Now() >= deadline {
		t.l.Counters.Expiries.Add(1)
		return true
	}
	if time.Since(t.proposed) >= t.checkpointAfter() {
		t.l.Counters.Checkpoints.Add(1)
		return true
	}
	return false
}

// isEnding returns true if an entry in flight ends the leases up to a lease time.
func (t *Term) isEnding(deadline int64) bool { return t.plan.InFlight() > 0 && t.stamped >= deadline }

func (t *Term) checkpointAfter() time.Duration {
	if time.Since(t.Began) < youngTerm {
		return youngInterval
	}
	return checkpointInterval
}

// untilDue returns how long it takes until isEntryDue may return true, if nothing happens.
func (t *Term) untilDue() time.Duration {
	deadline, ok := t.l.State.Deadline()
	if !ok || t.isFull() || t.isEnding(deadline) {
		return time.Hour // an applied entry wakes the goroutine, and every lease begins with one
	}
	left := time.Duration(deadline-t.l.Clock.Now()) * time.Microsecond
	left = min(left, t.checkpointAfter()-time.Since(t.proposed))
	return max(left, time.Millisecond)
}

// awaitFlights waits for the entries in flight, in their order, and returns what a failed one carried. The results of applied
// ones are sent by Leader.SendResult.
func (t *Term) awaitFlights() {
	for f := range t.flights {
		r := ownResult{err: f.future.Error()}
		if r.err == nil { // while raft shuts down, there may be no response
			r.applied, _ = f.future.Response().(*statemachine.Result)
		}
		if r.applied != nil {
			f.Committed, f.StoppedScript = r.applied.Committed, r.applied.StoppedScript
			t.l.Counters.CommitTimes.Observe(f.Committed.Sub(f.Began))
		}
		if f.entry != nil {
			f.entry.result <- r
		}
		if r.err != nil {
			t.giveBack(f, consensus.IsNotProposed(r.err))
		}
		select {
		case t.applied <- f:
		case <-t.end:
		}
	}
}

// neverProposed is for a batch that no entry has carried.
const neverProposed = true

// giveBack returns the batches of a failed entry to the nodes that have sent them. notProposed says that the entry is in no log, and
// never will be.
func (t *Term) giveBack(f *flight, notProposed bool) {
	for _, number := range f.ownBatches {
		t.l.Producer.Lost(t, f.producer, number, notProposed)
	}
	for i := range f.submitted {
		f.submitted[i].giveBack(notProposed)
	}
	if notProposed {
		// If a transfer of leadership fails, this term goes on: try again after a moment.
		t.refused.Store(true)
		time.AfterFunc(retryWait, func() {
			t.refused.Store(false)
			t.due.Notify()
		})
	}
}
