package proxy

import (
	"cmp"
	"slices"
	"time"
)

// none is the index of no node.
const none = -1

// situation has all that a decision depends on. Its methods change nothing.
type situation struct {
	now   time.Time
	nodes []health
	// current is the index of the node in use, or none. since is when its use began, or else when the proxy started.
	current int
	since   time.Time
	clients int
	// resolving is true while a name of Config.Nodes is looked up.
	resolving bool
}

// decide returns the node to move to and why, or none. The first node has no cause.
func (s *situation) decide() (to int, why cause) {
	if s.current == none {
		return s.first(), ""
	}
	current := &s.nodes[s.current]
	if s.isOutdone(current, current.grace()+time.Duration(s.clients)*gracePerClient) {
		return s.best(func(h *health) bool { return !h.shownAt.Before(current.doubtedAt) }), current.why().cause
	}
	if current.isBlocked(s.now, failedAfter) {
		return s.best(func(h *health) bool { return h.dialedAt.After(current.blockedAt) }), noConnection.cause
	}
	return s.best(func(h *health) bool { return h.rank < current.rank && !h.dialedAt.Before(h.returnAt(s.since)) }), preferred
}

// first returns the node to begin with. It gives earlier addresses some time for their first answer.
func (s *situation) first() int {
	best := s.best(func(*health) bool { return true })
	if best == none || s.now.Sub(s.since) >= failedAfter {
		return best
	}
	pending := func(h health) bool { return h.rank < s.nodes[best].rank && h.why().cause != down }
	if s.resolving || slices.ContainsFunc(s.nodes, pending) {
		return none
	}
	return best
}

// isOutdone reports whether a node has not shown a quorum, while others have shown one twice, with some grace in between. After an
// election, or a pause of the proxy itself, all answers come at about the same time, so one answer proves nothing.
func (s *situation) isOutdone(h *health, grace time.Duration) bool {
	return !h.rivalAt.IsZero() && slices.ContainsFunc(s.nodes, func(other health) bool {
		wait := max(grace, other.latency) // all nodes may be far away
		if h.why().cause == down {
			wait = 0
		}
		return other.state == ready && other.shownAt.After(h.rivalAt.Add(wait))
	})
}

// hasFailed reports whether a node has failed so clearly that the connections which can't follow a move should end.
func (s *situation) hasFailed(h *health) bool {
	return s.isOutdone(h, max(failedAfter, h.grace())) || h.isLost(s.now)
}

// best returns the first of the nodes that serve and fit, and of one name the nearest, or none.
func (s *situation) best(fits func(*health) bool) int {
	best := none
	for i := range s.nodes {
		h := &s.nodes[i]
		if !h.serves(s.now, 0) || !fits(h) {
			continue
		}
		if best == none || cmp.Or(cmp.Compare(h.rank, s.nodes[best].rank), cmp.Compare(h.latency, s.nodes[best].latency)) < 0 {
			best = i
		}
	}
	return best
}
