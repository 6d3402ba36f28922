package health

import (
	"math"
	"time"
)

// probe asks the leader whether it leads. The leader answers beside raft's main loop and the state machine, so a slow disk or a long
// script doesn't delay the answer. It is Down if its port refuses the connection, if the node there answers that it doesn't lead, or if
// neither the answer nor any other message of a leader arrives within the timeout. One probe runs at a time, and all polls share it.
type probe struct {
	runs    bool
	began   time.Time
	silence time.Duration
	// answer is the answer to the last probe.
	answer Opinion
	// due is how many more probes must be sent to measure the round trip.
	due int
}

// roundTrips are the times of the probes that the leader has answered.
type roundTrips struct {
	measured         bool
	fastest, slowest time.Duration
	slowestAt        time.Time
}

// recent returns the slowest round trip, with the weight that it has now.
func (r *roundTrips) recent(now time.Time) time.Duration {
	return time.Duration(float64(r.slowest) * math.Exp2(-float64(now.Sub(r.slowestAt))/float64(slowestHalfLife)))
}

// Measure measures the round trip to the leader, without which no probe times out. That takes three probes: the first one includes a
// handshake, and the last one waits, since a new leader is busy.
func (d *Detector) Measure() {
	if d.follows() {
		d.probe.due = 3
	}
}

// Patience returns how long the leader may leave a command unanswered before it is probed, and a probe before the voters are polled.
func (d *Detector) Patience() time.Duration {
	return max(patienceSteps*d.step(), roundTripFactor*d.roundTrips.fastest)
}

func (d *Detector) step() time.Duration { return max(d.Heartbeat/stepsPerHeartbeat, time.Millisecond) }

func (d *Detector) startProbe() {
	if p := &d.probe; !p.runs {
		p.runs, p.began, p.silence, d.out.Probe = true, d.view.Now, 0, true
	}
}

func (d *Detector) runProbes() {
	p := &d.probe
	if !p.runs && (p.due > 1 || p.due == 1 && d.hasPassed(p.began, d.Heartbeat)) {
		p.due--
		d.startProbe()
	}
	if p.runs {
		d.hasPassed(d.view.Now, d.step()-p.silence%d.step())
	}
}

// countSilence counts a step that ends late only in part: while this process doesn't run, it can't read an answer.
func (d *Detector) countSilence(v View) {
	switch p := &d.probe; {
	case v.Contacts == d.view.Contacts:
		p.silence += min(v.Now.Sub(d.view.Now), d.step()*3/2)
	case p.runs && d.finding() == Agrees: // the probe may be lost, and must not hold up the next one
		p.runs, p.answer = false, Abstains
	default:
		p.silence = 0
	}
}

// Probed records the answer to the probe that some Actions have asked for.
func (d *Detector) Probed(a Actions, answer Opinion) {
	p, r, now := &d.probe, &d.roundTrips, d.view.Now
	if a.Leadership == d.of && a.at.Equal(p.began) {
		p.runs, p.answer = false, answer
	}
	switch took := now.Sub(a.at); {
	case a.Leadership != d.of:
	case answer != Objects:
		p.due = 0
	case !r.measured:
		r.measured, r.fastest = true, took
	default:
		r.fastest, r.slowest, r.slowestAt = min(r.fastest, took), max(r.recent(now), min(took, d.Heartbeat)), now
	}
}

// finding returns whether the leader is Down.
func (d *Detector) finding() Opinion {
	switch p, r := &d.probe, &d.roundTrips; {
	case !p.runs:
		return p.answer
	case r.measured && d.Heartbeat > 0 && p.silence >= max(timeoutSteps*d.step(), roundTripFactor*max(r.fastest, r.recent(d.view.Now))):
		return Agrees
	}
	return Undecided
}
