package transport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/health"
)

// detector is a health.Detector, and what carries out its actions.
type detector struct {
	mu sync.Mutex
	health.Detector
	timer   *time.Timer
	waiting []chan health.Opinion // for Actions.Found

	began    [2]func(leader string, term uint64) // by health.Failure
	stalls   func(roundTrip time.Duration) bool
	replaced func(leader string)
}

// detect passes an event to the detector, and begins the actions. It doesn't wait for a disk or for the network.
func (t *Transport) detect(event func(*health.Detector)) {
	d := &t.detector
	d.mu.Lock()
	defer d.mu.Unlock()
	v := health.View{Now: time.Now(), Contacts: t.contacts.Load(), Cost: t.Health().Cost}
	v.Voter, v.Others = t.Raft.Voters()
	v.Term, v.Leader = t.Raft.Term(), t.Raft.Leader()
	if t.Raft.Term() != v.Term { // raft forgets the leader before it takes a newer term
		v.Leader = ""
	}
	a := d.Step(v, event)
	for ; a.Found != health.Undecided && len(d.waiting) > 0; d.waiting = d.waiting[1:] {
		d.waiting[0] <- a.Found
	}
	if d.timer != nil {
		d.timer.Stop()
	}
	select {
	case <-t.Stop:
	default:
		t.act(a, v.Others)
	}
}

// act begins actions. The detector's lock is held.
func (t *Transport) act(a health.Actions, voters []string) {
	d := &t.detector
	if a.Wake > 0 {
		d.timer = time.AfterFunc(a.Wake, func() { t.detect(func(*health.Detector) {}) })
	}
	if a.Probe {
		go t.probe(a)
	}
	if stalls := d.stalls; a.Trial {
		go func() {
			failed := stalls != nil && stalls(a.RoundTrip)
			t.detect(func(d *health.Detector) { d.Tried(a, failed) })
		}()
	}
	for _, p := range a.Polls {
		go t.poll(p, voters)
	}
	for _, p := range a.Won {
		if began := d.began[p.Failure]; began != nil && len(t.candidacies) < cap(t.candidacies) {
			t.candidacies <- func() {
				if t.campaign(p.Term) {
					began(p.Leader, p.Term)
				}
			}
		}
	}
	if a.Backoff > 0 {
		go t.Logger.Warn("new leader is also stalled and commits no writes, delaying the next election", "leader", a.Leader, "backoff", a.Backoff)
	}
	if a.Replaced != "" {
		go d.replaced(a.Replaced)
	}
}

// CheckLeader has a node probed if it is the leader, and begins an early election if a majority finds it down. It returns at once.
func (t *Transport) CheckLeader(node string) {
	t.detect(func(d *health.Detector) { d.CheckLeader(node) })
}

// CheckProgress has all voters try whether the leader commits their writes, once a second at most. It returns at once.
func (t *Transport) CheckProgress() { t.detect((*health.Detector).CheckProgress) }

// MeasureLeader begins to measure the round trip to the leader, without which no probe times out.
func (t *Transport) MeasureLeader() { t.detect((*health.Detector).Measure) }

// Patience returns how long the leader may leave a command unanswered before it is probed.
func (t *Transport) Patience() time.Duration {
	t.detector.mu.Lock()
	defer t.detector.mu.Unlock()
	return t.detector.Patience()
}

// RunElections enables early elections after CheckLeader, and returns when the node stops. timeout limits a poll. began is called for each
// election that this node begins, with the leader that is down and its term.
func (t *Transport) RunElections(timeout time.Duration, began func(leader string, term uint64)) {
	t.detect(func(d *health.Detector) { d.PollTimeout, t.detector.began[health.Down] = timeout, began })
	<-t.Stop
}

// RunStallPolls is RunElections for CheckProgress.
func (t *Transport) RunStallPolls(began func(leader string, term uint64)) {
	t.detect(func(*health.Detector) { t.detector.began[health.Stalled] = began })
	<-t.Stop
}

// RunTrials enables this node's trials, and returns when the node stops. stalls runs one, and returns true if it fails through the leader's
// fault. replaced is called if such a leader's term has ended.
func (t *Transport) RunTrials(stalls func(roundTrip time.Duration) bool, replaced func(leader string)) {
	t.detect(func(*health.Detector) { t.detector.stalls, t.detector.replaced = stalls, replaced })
	<-t.Stop
}

// campaign begins an election and returns true, unless raft has left the term. Run calls it, so that no other call comes in between.
func (t *Transport) campaign(term uint64) bool {
	// Raft may be writing a newer term. It refuses this message once it has done so, and names its term. Otherwise the message, a
	// heartbeat without a leader, makes a candidate a follower: raft asks for votes only when it becomes a candidate.
	r, ok := t.call(leaderlessHeartbeat(term), nil).Response.(*raft.AppendEntriesResponse)
	return ok && r.Term == term && t.call(&raft.TimeoutNowRequest{RPCHeader: t.header()}, nil).Error == nil
}

func (t *Transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.Node), Addr: []byte(t.Node)}
}
