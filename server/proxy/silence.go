package proxy

import (
	"errors"
	"sync"
	"time"
)

var errSilent = errors.New("the connection to the node loses its packets")

// silence watches a link while its session waits for the node. When an answer is late, it has the router ask the node. A busy node sends
// Beat frames, so a link that stays silent while its node answers probes has lost packets, and is ended. It is safe for concurrent use.
type silence struct {
	link   *link
	router *router
	timer  *time.Timer

	mu    sync.Mutex
	since time.Time     // when the link last showed that it works; zero while nothing is expected
	limit time.Duration // for how long it may stay silent
	asked bool          // the router knows that the answer is late
	busy  bool          // the reader is not waiting for the node
	slack time.Duration // the part of limit for the way to the node
}

// begin sets the limit for an attempt that sends some bytes. It doubles with each earlier silence of the round.
func (s *silence) begin(to *attempt, bytes, silences int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.slack = to.grace + time.Duration(bytes)*time.Second/uploadPerSecond
	s.limit = (silenceMin + s.slack) << min(silences, 4)
}

// expect begins to wait for the node, until relax.
func (s *silence) expect(lateAfter time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since, s.asked = time.Now(), false
	s.timer.Reset(lateAfter)
}

func (s *silence) relax() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Time{}
	s.timer.Stop()
}

// listen records that the reader waits for the node. At other times it waits for its client, and that is no silence.
func (s *silence) listen() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
	if !s.since.IsZero() {
		s.since = time.Now()
	}
}

// hear records that bytes have arrived.
func (s *silence) hear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = true
	s.limit = max(s.limit, silenceMax+s.slack)
}

// check is called by the timer.
func (s *silence) check() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		return
	}
	due := s.since.Add(s.limit)
	overdue := !s.busy && time.Until(due) <= 0
	if !s.asked || overdue {
		s.asked = true
		s.router.suspect(s.link.route.node)
	}
	switch {
	case overdue && !s.router.shownAt(s.link.route.node).Before(due):
		s.router.pad(s.link.route.node)
		s.link.cancel(errSilent)
	default:
		s.timer.Reset(max(time.Until(due), probeInterval))
	}
}
