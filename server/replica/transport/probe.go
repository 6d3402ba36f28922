package transport

import (
	"errors"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/sleep"
)

// A probe asks the leader whether it leads. The leader answers beside raft's main loop and the state machine, so a slow disk or a long
// script doesn't delay the answer. The leader is down if its port refuses the connection, if the node there answers that it doesn't lead,
// or if neither the answer nor any other call of a leader arrives within the probe timeout. A reset proves nothing.

const (
	// probePause is the pause after a probe that broke off, as when the listener of a dying process took the connection. It doubles.
	probePause = 500 * time.Microsecond
	// probesMax is how often such a probe is tried.
	probesMax = 6

	// A probe counts silence in steps, of which the heartbeat timeout has stepsPerHeartbeat. The probe timeout is at least timeoutSteps,
	// which is longer than the pause between two heartbeats, and Patience at least patienceSteps.
	stepsPerHeartbeat = 30
	timeoutSteps      = 12
	patienceSteps     = 2
	// roundTripFactor is how many round trips both take at least: Patience of the fastest, the timeout of the slowest recent one. So a
	// leader that is distant or short of CPU gets more time.
	roundTripFactor = 3
	// slowestHalfLife is the time in which a slow round trip loses half of its weight.
	slowestHalfLife = 20 * time.Second
)

// probe is one probe. All polls share it while it runs, and after its timeout until the leader is heard again.
type probe struct {
	began    time.Time
	decided  chan struct{} // closed once the next two fields are set
	opinion  opinion
	contacts uint64      // Transport.contacts at the timeout; 0 without one
	returned atomic.Bool // the call has ended
}

// probes is what this node has measured of the leader that it probed last.
type probes struct {
	mu        sync.Mutex
	of        leadership
	last      *probe
	answers   int
	fastest   time.Duration
	slowest   time.Duration
	slowestAt time.Time
}

// join returns the probe of a leader, and true if the caller has to run it.
func (ps *probes) join(l leadership, contacts uint64) (p *probe, isNew bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.of != l {
		ps.of, ps.last, ps.answers, ps.slowest = l, nil, 0, 0
	}
	if p = ps.last; p != nil && !p.returned.Load() {
		select {
		case <-p.decided:
			if p.contacts == contacts {
				return p, false
			}
		default:
			return p, false
		}
	}
	ps.last = &probe{began: time.Now(), decided: make(chan struct{})}
	return ps.last, true
}

// measure records a round trip. The first one includes a handshake, and counts only until there is a second.
func (ps *probes) measure(l leadership, took, limit time.Duration) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.of != l {
		return
	}
	if ps.answers++; ps.answers == 1 {
		ps.fastest = took
		return
	}
	ps.fastest = min(ps.fastest, took)
	ps.slowest, ps.slowestAt = max(ps.decayed(), min(took, limit)), time.Now()
}

// decayed returns the present weight of the slowest round trip. The lock is held.
func (ps *probes) decayed() time.Duration {
	return time.Duration(float64(ps.slowest) * math.Exp2(-float64(time.Since(ps.slowestAt))/float64(slowestHalfLife)))
}

// roundTrips returns the fastest round trip and the slowest recent one, and false if the leader has answered no probe.
func (ps *probes) roundTrips() (fastest, slowest time.Duration, ok bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.answers == 0 {
		return 0, 0, false
	}
	return ps.fastest, max(ps.fastest, ps.decayed()), true
}

// MeasureLeader measures the round trip to the leader, without which no probe times out.
func (t *Transport) MeasureLeader() {
	if l, ok := t.leadership(); ok && l.leader != t.Node && t.probe(l) == objects {
		t.probe(l)
		if sleep.For(t.Heartbeat, t.Stop) && t.follows(l) { // a new leader is busy at first
			t.probe(l)
		}
	}
}

// Patience returns how long the leader may leave a command unanswered before it is probed, and a probe before the voters are polled.
func (t *Transport) Patience() time.Duration {
	fastest, _, _ := t.probes.roundTrips()
	return max(patienceSteps*t.step(), roundTripFactor*fastest)
}

func (t *Transport) step() time.Duration { return max(t.Heartbeat/stepsPerHeartbeat, time.Millisecond) }

// probe finds out whether a leader is down.
func (t *Transport) probe(l leadership) opinion {
	p := t.startProbe(l)
	<-p.decided
	return p.opinion
}

func (t *Transport) startProbe(l leadership) *probe {
	p, isNew := t.probes.join(l, t.contacts.Load())
	if !isNew {
		return p
	}
	answer := make(chan opinion, 1)
	go func() {
		began := time.Now()
		o := t.askLeader(l)
		if o == objects {
			t.probes.measure(l, time.Since(began), t.Heartbeat)
		}
		p.returned.Store(true)
		answer <- o
	}()
	go func() {
		p.opinion, p.contacts = t.awaitAnswer(answer)
		close(p.decided)
	}()
	return p
}

// awaitAnswer returns the answer to a probe, or agrees after the probe timeout. A step that ends late counts only in part: while this
// process doesn't run, it can't read an answer.
func (t *Transport) awaitAnswer(answer <-chan opinion) (_ opinion, contacts uint64) {
	_, slowest, measured := t.probes.roundTrips()
	step := t.step()
	timeout := max(timeoutSteps*step, roundTripFactor*slowest)
	contacts = t.contacts.Load()
	for silence := time.Duration(0); silence < timeout || !measured || t.Heartbeat == 0; {
		began := time.Now()
		select {
		case o := <-answer:
			return o, 0
		case <-t.Stop:
			return abstains, 0
		case <-time.After(step):
		}
		silence += min(time.Since(began), step*3/2)
		if now := t.contacts.Load(); now != contacts {
			contacts, silence = now, 0
		}
	}
	return agrees, contacts
}

// askLeader sends a probe, again if it breaks off.
func (t *Transport) askLeader(l leadership) opinion {
	for try := range probesMax {
		o, err := t.ask(l.leader, pollPrefix+l.leader, l.term, new(raft.Log))
		if errors.Is(err, syscall.ECONNREFUSED) {
			return agrees
		}
		if !brokeOff(err) {
			return o
		}
		if !sleep.For(probePause<<try, t.Stop) {
			break
		}
	}
	return abstains
}

// brokeOff returns true if the other end has closed or reset the connection. That proves nothing: a proxy or a busy port does it, too.
func brokeOff(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
