package leader

import (
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// SilenceMax is how long a node may send nothing before the waits of its clients end, and before it tells them that their
// caches may be stale.
const SilenceMax = health.SilenceMax

const (
	// SubscriberLease is how long a node serves subscribers after it has sent a read that the leader has answered. It outlasts an
	// election. Nodes of other versions rely on it.
	SubscriberLease = 3500 * time.Millisecond
	// UncountedAfter is how long a node may send nothing before a count of subscribers leaves it out. The difference from
	// SubscriberLease covers a clock that an NTP client slows down by a twelfth, and a tick of the node.
	UncountedAfter = 4 * time.Second
)

// liveness records when the leader last received anything from each other node. It uses time in which this process ran: a
// leader that was stopped has received nothing meanwhile either.
type liveness struct {
	mu       sync.Mutex
	began    time.Duration // begin of the term
	received map[string]time.Duration
}

// begin begins a term.
func (l *liveness) begin(now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.began, l.received = now, map[string]time.Duration{}
}

func (l *liveness) note(node string, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.received != nil {
		l.received[node] = now
	}
}

// silence returns how long a node has sent nothing in this term.
func (l *liveness) silence(node string, now time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now - max(l.began, l.received[node])
}

// IsConnected returns true if a node has a connection here and has sent something within a time.
func (l *Leader) IsConnected(node string, within time.Duration) bool {
	return len(l.followers.ofNode(node)) > 0 && l.liveness.silence(node, l.Clock.Elapsed()) < within
}

// endSilentWaits ends the waits of nodes that have sent nothing for SilenceMax, while the term lasts. Their clients may be gone,
// and must not get a lock or an element in the place of clients of other nodes.
func (l *Leader) endSilentWaits(t *Term) {
	for range sleep.Every(wire.AliveInterval, t.end) {
		var waiting []fsm.WaitingProducer
		l.State.View(func(s *fsm.State) { waiting = s.WaitingProducers() })
		for _, o := range waiting {
			silence := l.liveness.silence(o.Node, l.Clock.Elapsed())
			if o.Node == l.Node || silence <= SilenceMax {
				continue
			}
			l.Log.Warn("node unreachable, cancelling its clients' blocked commands (lock waits, BLPOP)", "of", o.Node, "silent", silence, "commands", o.Commands)
			if _, err := t.Propose(fsm.Entry{Kind: fsm.LoseWaits, Lost: o.ID}); err != nil {
				l.Log.Info("failed to cancel the blocked commands (lock waits, BLPOP) of an unreachable node's clients, retrying", "of", o.Node, "error", err)
			}
		}
	}
}

// MemberFault returns why a running member can't serve, "" if no reason is known.
func (t *Term) MemberFault(node string) string {
	l := t.l
	p, answered := l.Progress.Member(node, t.Number)
	if !answered {
		p.Since, p.Answered = t.Began, t.Began
	}
	return l.ranking.Get(node).Diagnose(health.Link{
		Leader: l.Node, Member: node, Now: time.Now(), Since: p.Since, Until: p.Answered, Silence: l.liveness.silence(node, l.Clock.Elapsed()),
	})
}

// NoteSearch records that a member runs and searches for a leader.
func (l *Leader) NoteSearch(node string) {
	l.ranking.Update(node, func(s *health.Standing) { s.Searched = time.Now() })
}
