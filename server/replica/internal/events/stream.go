package events

import (
	"sync"
	"sync/atomic"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// Stream delivers events in the order of the log, once each. Its functions must return soon.
type Stream struct {
	// Repeated, if not nil, receives the events of an applied entry that the leader has delivered before. It is set before the first call.
	Repeated func([]fsm.Event)

	deliver  func([]fsm.Event)
	early    func([]fsm.Event) // for caches: see ReceivedFromLeader
	counters *counters.Counters
	skipped  atomic.Uint64 // see Skipped

	mu        sync.Mutex
	delivered uint64 // every event up to this index is delivered
	last      uint64 // index of the last entry with events that this node has applied
}

// NewStream returns a stream to the two functions.
func NewStream(deliver, early func([]fsm.Event), c *counters.Counters) *Stream {
	return &Stream{deliver: deliver, early: early, counters: c}
}

// Applied takes the events of an entry that this node has applied, and delivers them unless they are. It returns the index of
// the entry before it that had events.
func (s *Stream) Applied(index uint64, events []fsm.Event) (prev uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	prev = s.last
	if len(events) > 0 {
		s.last = index
	}
	if index <= s.delivered {
		if s.Repeated != nil && len(events) > 0 {
			s.Repeated(events)
		}
		return prev
	}
	s.delivered = index
	if len(events) > 0 {
		s.counters.EventsApplied.Add(uint64(len(events)))
		s.deliver(events)
	}
	return prev
}

// ReceivedFromLeader takes events that the leader has sent. If events before them are missing here, the stream gives them to
// the early function only, and this node's state machine brings both: a client's cache must hear of the client's own write
// before the reply. keyEvents says whether the subscribers want KeyChanged events.
func (s *Stream) ReceivedFromLeader(m *wire.Events, keyEvents bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.Index <= s.delivered {
		return
	}
	if s.delivered < m.Prev || keyEvents && !m.KeyEvents {
		s.early(m.Events)
		return
	}
	s.delivered = m.Index
	s.counters.EventsPushed.Add(uint64(len(m.Events)))
	s.deliver(m.Events)
}

// HasDelivered returns true if the events of every entry up to index are delivered.
func (s *Stream) HasDelivered(index uint64) bool { return s.Delivered() >= index }

// Delivered returns the index up to which the events of every entry are delivered or skipped.
func (s *Stream) Delivered() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.delivered
}

// Skipped returns the index up to which events may be missing. The stream's functions may call it.
func (s *Stream) Skipped() uint64 { return s.skipped.Load() }

// SkipTo is called after a snapshot up to index: the events before it are not known here.
func (s *Stream) SkipTo(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index > s.delivered {
		s.skipped.Store(index)
	}
	s.delivered, s.last = max(s.delivered, index), max(s.last, index)
}
