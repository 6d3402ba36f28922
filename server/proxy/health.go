package proxy

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// state is the result of a node's last probe.
type state uint8

const (
	unknown state = iota // no probe has ended yet
	ready                // the node has shown that it can serve
	failing              // it has not: see health.fault
)

// cause is why the proxy moves. It is a label of a metric.
type cause string

const (
	down      cause = "down"      // the node refuses connections or closes them
	silent    cause = "silent"    // it doesn't answer probes
	unready   cause = "unready"   // it answers that it can't serve
	preferred cause = "preferred" // a better node is ready again
)

var causes = [...]cause{down, silent, unready, preferred}

// fault is why a node has not shown that it can serve.
type fault struct {
	cause cause
	text  string
}

var (
	noAnswer     = fault{silent, "no answer to a probe, or no quorum"}
	noConnection = fault{silent, "it accepts no new connections"}
)

// health has all that decide knows of a node. A node is in doubt from the beginning of a probe until one succeeds.
type health struct {
	// rank is the node's place in Config.Nodes. It is behind those if a member has announced the node, and last if it is listed no more.
	rank  int
	state state
	// failures counts the probes that have failed in a row, and fault is that of the last.
	failures int
	fault    fault

	// askedAt is when the last probe began. asking is true until it ends.
	askedAt time.Time
	asking  bool
	// shownAt is when the last successful probe began.
	shownAt time.Time
	// doubtedAt is when the doubt began, and rivalAt when another node first answered a probe that began after that. Each is zero before.
	doubtedAt, rivalAt time.Time
	// latency is that of the last successful probe, and peak the highest of recent ones.
	latency, peak time.Duration
	// floor is the lowest latency of recent probes. It tells the distance, also under load.
	floor time.Duration
	// slow is true if the last successful probe took more than jitterMax.
	slow bool

	// dialedAt is when a new connection last worked. dialFailed is true if one has failed since, and blockedAt is when the node then
	// showed a quorum on an old one, or zero.
	dialedAt, blockedAt time.Time
	dialFailed          bool

	// readyAt is since when the node has been ready without a failure or a move. The proxy may return to it returnAfter later.
	readyAt     time.Time
	returnAfter time.Duration
}

// ask records the beginning of a probe.
func (h *health) ask(now time.Time) {
	h.askedAt, h.asking = now, true
	if h.doubtedAt.IsZero() {
		h.doubtedAt = now
	}
}

// succeed records a successful probe. One that has waited for an election or a pause must not make the proxy slow to notice the next
// fault. So one above jitterMax counts only after another, and each raises the latency only by a step.
func (h *health) succeed(latency time.Duration, now time.Time) {
	h.floor = min(latency, cmp.Or(h.floor+h.floor/128, latency))
	wasSlow := h.slow
	h.slow = latency > jitterMax
	switch {
	case h.shownAt.IsZero():
	case h.slow && !wasSlow:
		latency = h.latency
	default:
		latency = min(latency, h.grace())
	}
	decay := math.Exp2(-float64(h.askedAt.Sub(h.shownAt)) / float64(peakHalfLife))
	h.latency, h.peak = latency, max(latency, time.Duration(decay*float64(h.peak)))
	if h.state != ready {
		h.readyAt = now
	}
	if h.dialFailed && h.blockedAt.IsZero() {
		h.blockedAt = now
	}
	h.state, h.failures, h.shownAt = ready, 0, h.askedAt
	h.doubtedAt, h.rivalAt = time.Time{}, time.Time{}
}

// fail records a failed probe.
func (h *health) fail(f fault) {
	h.state, h.fault = failing, f
	h.failures++
}

// connect records that a new connection has worked.
func (h *health) connect(now time.Time) {
	h.dialedAt, h.dialFailed, h.blockedAt = now, false, time.Time{}
}

// returnAt returns when the proxy may return to the node, from one that it has used since some time. A new connection must work after that.
func (h *health) returnAt(since time.Time) time.Time {
	return slices.MaxFunc([]time.Time{h.readyAt.Add(h.returnAfter), since.Add(returnAfter)}, time.Time.Compare)
}

// isBlocked reports whether the node has served only old connections for some time.
func (h *health) isBlocked(now time.Time, d time.Duration) bool {
	return !h.blockedAt.IsZero() && now.Sub(h.blockedAt) >= d
}

// noteRival records that another node has just answered a probe that began at askedAt.
func (h *health) noteRival(askedAt, now time.Time) {
	if !h.doubtedAt.IsZero() && h.rivalAt.IsZero() && !askedAt.Before(h.doubtedAt) {
		h.rivalAt = now
	}
}

// doubt returns for how long the node has been in doubt.
func (h *health) doubt(now time.Time) time.Duration {
	if h.doubtedAt.IsZero() {
		return 0
	}
	return now.Sub(h.doubtedAt)
}

// lateAfter returns the time after which an answer is later than the round trips explain.
func (h *health) lateAfter() time.Duration { return lateMin + 2*h.latency }

// grace returns by how much the node may be slower than another one.
func (h *health) grace() time.Duration { return graceMin + 2*h.peak }

// serves reports whether the last probe has succeeded, and the present one is overdue by less than some time.
func (h *health) serves(now time.Time, overdue time.Duration) bool {
	return h.state == ready && h.doubt(now) < h.grace()+overdue
}

// isLost reports whether the node has been in doubt for giveUpAfter. One failure isn't enough: the proxy itself may have been stopped.
func (h *health) isLost(now time.Time) bool { return h.failures > 1 && h.doubt(now) >= giveUpAfter }

// why returns the fault of a node that doesn't serve.
func (h *health) why() fault {
	switch {
	case h.state == failing:
		return h.fault
	case !h.blockedAt.IsZero():
		return noConnection
	}
	return noAnswer
}
