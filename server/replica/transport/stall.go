package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/wire"
)

// A leader may send heartbeats and answer probes, and still commit nothing for the other nodes: its disk is slow, its links drop large
// packets, or a firewall blocks its port. One rule covers all of these. A node at which work waits, the leader included, polls the voters.
// Each of them then runs a trial: it sends writes of its own through the leader. A voter whose trial fails polls in its turn, and begins
// an early election if the trials of a quorum have failed. The leader has no part in that, since a transfer needs its disk and its links.
//
// These polls are those of election.go with another prefix, and with three differences:
//
//   - A candidate's poll is padded, so the winner is known to exchange large packets with a quorum.
//   - A voter that the leader serves abstains. It can't keep a leader that a quorum can't use.
//   - The highest id is the candidate, since logs can't be compared while they grow. If it lacks entries, its term still deposes the
//     leader, and raft's timers elect another node.

const (
	// stallPrefix is part of the protocol, as pollPrefix is.
	stallPrefix = "stalls: "
	// stallPollHeartbeats is how many heartbeat timeouts a poll may take, with its handshakes.
	stallPollHeartbeats = 4
	// shunHeartbeats is for how many heartbeat timeouts a voter refuses its pre-vote to the leader that it has helped to replace, whose
	// log is often the longest. It is short, since no other node may be able to win.
	shunHeartbeats = 10
	shunElections  = 3 // times ElectionCost, in addition
	// If the next leader stalls within stallMemory, the election has not helped. Trials must then fail for backoffMin before they count,
	// and for backoffFactor times as long each further time, up to backoffMax. That starts over after backoffMemory without a stall.
	stallMemory   = 10 * time.Second
	backoffMin    = 5 * time.Second
	backoffFactor = 4
	backoffMax    = 2 * time.Minute
	backoffMemory = 10 * time.Minute
)

// CheckProgress has all voters try whether the leader commits their writes. It returns at once.
func (t *Transport) CheckProgress() {
	t.trialDue.Notify()
	t.stallPollDue.Notify()
}

// RunTrials runs this node's trials until the node stops. stalls runs one, and returns true if it fails through the leader's fault.
// replaced is called if such a leader's term has ended.
func (t *Transport) RunTrials(stalls func(roundTrip time.Duration) bool, replaced func(leader string)) {
	var backoff time.Duration
	var lastElection time.Time
	for sleep.Until(t.trialDue, t.Stop) {
		l, ok := t.leadership()
		if !ok || l.leader == t.Node {
			continue
		}
		var wait time.Duration
		if since := time.Since(lastElection); since < stallMemory {
			wait = min(max(backoffFactor*backoff, backoffMin), backoffMax)
		} else if since > backoffMemory {
			backoff = 0
		}
		t.startProbe(l) // corrects a round trip that was measured during a fault
		t.repeatTrials(l, wait, stalls)
		if t.stalled.Load() != nil && t.Raft.Term() > l.term {
			replaced(l.leader)
			t.awaitSuccessor()
			backoff, lastElection = max(backoff, wait), time.Now()
		}
		t.stalled.Store(nil)
	}
}

// awaitSuccessor waits while a replaced leader is refused the pre-vote. The cost of an election may turn out higher meanwhile.
func (t *Transport) awaitSuccessor() {
	for began := time.Now(); time.Since(began) < shunHeartbeats*t.Heartbeat+shunElections*t.ElectionCost(); {
		if !sleep.For(t.Heartbeat, t.Stop) {
			return
		}
	}
}

// stall is a leader that has failed this node's trials.
type stall struct {
	leadership
	since time.Time
}

// repeatTrials runs trials until one succeeds, or the leader changes. They count once they have failed for backoff.
func (t *Transport) repeatTrials(l leadership, backoff time.Duration, stalls func(roundTrip time.Duration) bool) {
	for began, logged := time.Now(), false; ; {
		assumed, _, _ := t.probes.roundTrips()
		if !stalls(assumed) || !t.follows(l) {
			return
		}
		switch measured, _, _ := t.probes.roundTrips(); {
		case measured > assumed: // a new leader has turned out to be more distant
		case time.Since(began) >= backoff:
			t.stalled.CompareAndSwap(nil, &stall{l, time.Now()})
			t.stallPollDue.Notify()
		case !logged:
			logged = true
			t.Logger.Warn("new leader is also stalled and commits no writes, delaying the next election", "leader", l.leader, "backoff", backoff)
		}
	}
}

// RunStallPolls polls the voters about their trials until the node stops. began is as for RunElections.
func (t *Transport) RunStallPolls(began func(leader string, term uint64)) {
	for sleep.Until(t.stallPollDue, t.Stop) {
		l, ok := t.leadership()
		if !ok {
			continue
		}
		if !t.findsStalled(l) { // the poll only starts trials, and must pass a link that drops large packets
			t.askVoters(l, stallPrefix+l.leader, new(raft.Log))
			continue
		}
		opinions, asked := t.askVoters(l, stallPrefix+l.leader+wire.Padding(), new(raft.Log))
		if t.tally(opinions, asked, time.After(stallPollHeartbeats*t.Heartbeat)) && t.findsStalled(l) && t.elect(l) {
			began(l.leader, l.term)
		}
	}
}

// opinionOnStall returns this node's answer to a candidate's poll about its trial.
func (t *Transport) opinionOnStall(l leadership, candidate string) opinion {
	switch own := t.stalled.Load(); {
	case !t.findsStalled(l):
		t.trialDue.Notify()
		return abstains
	case t.Node > candidate && own != nil && time.Since(own.since) < stallPollHeartbeats*t.Heartbeat: // later, its own poll has failed
		t.stallPollDue.Notify()
		return objects
	}
	return agrees
}

// findsStalled returns true if this node is a voter whose last trial of its present leader has failed.
func (t *Transport) findsStalled(l leadership) bool {
	voter, _ := t.Raft.Voters()
	stalled := t.stalled.Load()
	return voter && stalled != nil && stalled.leadership == l && t.Raft.Term() == l.term
}

// shuns returns true if a candidate has just been replaced for a stall.
func (t *Transport) shuns(candidate string) bool {
	stalled := t.stalled.Load()
	return stalled != nil && stalled.leader == candidate && t.Raft.Term() > stalled.term
}

func (t *Transport) follows(l leadership) bool {
	now, _ := t.leadership()
	return now == l
}
