package transport

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/redfence/redfence/server/replica/internal/health"
)

// roundTripKept is after how long a longer round trip replaces the shortest one.
const roundTripKept = 10 * time.Second

// Progress records how far each member's log has come, by the answers to this node's messages as a leader. It is safe for
// concurrent use.
type Progress struct {
	mu        sync.Mutex
	term      uint64
	early     uint64 // see EarlyCommit
	members   map[string]MemberProgress
	answers   map[string]chan struct{} // closed with a member's next answer
	errors    map[string]error         // of the last message to a member that failed
	snapshots map[string]uint64        // last index of the snapshot that a member receives now
}

// MemberProgress is how far a member's log has come in a term.
type MemberProgress struct {
	Index    uint64    // of the last entry that it has for certain
	Answered time.Time // the last time
	Since    time.Time // its first answer after a silence
	asked    uint64    // last index of the log when it was asked to take over, 0 if it was not

	roundTrip time.Duration // the shortest recent one
	measured  time.Time     // when that ended
}

// NewProgress returns a progress without members.
func NewProgress() *Progress {
	return &Progress{answers: map[string]chan struct{}{}, errors: map[string]error{}, snapshots: map[string]uint64{}}
}

// Update records that a member has the leader's log up to index. Answers of an older term are dropped: the log may have
// been shortened since.
func (p *Progress) Update(id string, term, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term < p.term {
		return
	}
	if term > p.term {
		p.term, p.early, p.members = term, 0, map[string]MemberProgress{}
	}
	m := p.members[id]
	now := time.Now()
	if now.Sub(m.Answered) > health.SilenceMax {
		m.Since = now
	}
	m.Index, m.Answered = max(m.Index, index), now
	p.members[id] = m
	p.wake(id)
}

// refused reports that a member has answered with a newer term.
func (p *Progress) refused(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wake(id)
}

// wake ends the waits for a member's next answer. The caller holds p.mu.
func (p *Progress) wake(id string) {
	if c := p.answers[id]; c != nil {
		close(c)
		delete(p.answers, id)
	}
}

// Member returns the progress of a member in a term, and false if it has not answered in it.
func (p *Progress) Member(id string, term uint64) (MemberProgress, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m, ok := p.members[id]
	return m, ok && p.term == term
}

// noteRoundTrip records how long a member took to answer a heartbeat. The shortest time excludes queues.
func (p *Progress) noteRoundTrip(id string, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m, ok := p.members[id]; ok && (took <= m.roundTrip || time.Since(m.measured) > roundTripKept) {
		m.roundTrip, m.measured = took, time.Now()
		p.members[id] = m
	}
}

// RoundTrip returns the network's round trip to the nearest of the other voters that complete a quorum, or 0 if too few answer.
func (p *Progress) RoundTrip(others []string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	var trips []time.Duration
	for _, id := range others {
		if m := p.members[id]; time.Since(m.Answered) < health.SilenceMax {
			trips = append(trips, m.roundTrip)
		}
	}
	slices.Sort(trips)
	if needed := (len(others) + 1) / 2; needed > 0 && needed <= len(trips) {
		return trips[needed-1]
	}
	return 0
}

// next returns a channel that is closed with a member's next answer.
func (p *Progress) next(id string) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.answers[id]
	if c == nil {
		c = make(chan struct{})
		p.answers[id] = c
	}
	return c
}

// IsAwaited returns true if a call waits until a member answers.
func (p *Progress) IsAwaited(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answers[id] != nil
}

// Forget removes members that have left or have another disk, which has none of the acknowledged entries.
func (p *Progress) Forget(nodes []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, node := range nodes {
		delete(p.members, node)
		delete(p.errors, node)
	}
}

// fail records the error of a message to a member.
func (p *Progress) fail(id string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.errors[id] = err
}

// Failure returns the error of the last message to a member that failed, nil if none did.
func (p *Progress) Failure(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.errors[id]
}

// beginSnapshot records the last index of a snapshot that a member begins to receive.
func (p *Progress) beginSnapshot(id string, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.snapshots[id] = index
}

func (p *Progress) endSnapshot(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.snapshots, id)
}

// Snapshot returns the last index of the snapshot that a member receives now, 0 if it receives none.
func (p *Progress) Snapshot(id string) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.snapshots[id]
}

// Needed returns the lowest index that a member still has to get from a log that begins at first, or math.MaxUint64 if
// there is none. Members that don't answer, and those that need a snapshot, don't count.
func (p *Progress) Needed(term, first uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	lowest := uint64(math.MaxUint64)
	for _, index := range p.snapshots {
		if index >= first {
			lowest = min(lowest, index)
		}
	}
	for id, m := range p.members {
		if p.term == term && m.Index >= first && p.snapshots[id] == 0 && time.Since(m.Answered) < health.SilenceMax {
			lowest = min(lowest, m.Index)
		}
	}
	return lowest
}

// AskedToLead records that a member is asked to take over, and where the log ends. A second request to a member that has
// taken no entry since the first would stop raft from taking commands, in later terms, too (hashicorp/raft#696).
func (p *Progress) AskedToLead(id string, last uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m, ok := p.members[id]; ok {
		m.asked = last
		p.members[id] = m
	}
}

// Successor returns the best of some members to take over in a term: the one with most of the log among those that have
// answered within a time before the last answer and may be asked. It returns "" if there is none. If only is set, no other
// member is considered.
func (p *Progress) Successor(term uint64, among []string, only string, within time.Duration) (best string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var last time.Time
	for _, id := range among {
		if at := p.members[id].Answered; at.After(last) {
			last = at
		}
	}
	for _, id := range among {
		m := p.members[id]
		mayBeAsked := m.asked == 0 || m.Index > m.asked
		if (only == "" || id == only) && p.term == term && last.Sub(m.Answered) < within && mayBeAsked &&
			(best == "" || m.Index > p.members[best].Index) {
			best = id
		}
	}
	return best
}
