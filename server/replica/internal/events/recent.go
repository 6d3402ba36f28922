package events

import (
	"slices"
	"sync"

	"github.com/redfence/redfence/server/replica/internal/wire"
)

const (
	// recentMax is how many entries' events a leader keeps.
	recentMax = 16
	// entryMax is the largest entry whose events are kept: their texts are parts of the entry.
	entryMax = 1 << 20
)

// Subscriber is another node that may listen to events.
type Subscriber interface{ Send(wire.Message) }

// Recent sends the leader's events to the nodes that listen. It keeps the last ones, because events can be delivered only
// behind those before them: the state machine of a node that begins to listen is one or two entries behind the leader's.
type Recent struct {
	mu        sync.Mutex
	last      []wire.Events // the oldest first
	listening map[Subscriber]bool
}

// Send sends the events of an entry with size bytes.
func (r *Recent) Send(m wire.Events, size int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(m, size)
	for s := range r.listening {
		send(s, m)
	}
}

// send sends a copy, so that events take no memory of their own while no node listens.
func send(s Subscriber, m wire.Events) { s.Send(&m) }

// keep keeps the events. Those of a large entry are not kept, and make those before them useless.
func (r *Recent) keep(m wire.Events, size int) {
	if size > entryMax {
		r.last = nil
		return
	}
	if len(r.last) == recentMax {
		r.last = slices.Delete(r.last, 0, 1)
	}
	r.last = append(r.last, m)
}

// Clear drops the kept events. It is called when this node no longer leads.
func (r *Recent) Clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = nil
}

// SetListening says whether a node listens. One that begins to gets the kept events first.
func (r *Recent) SetListening(s Subscriber, on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !on {
		delete(r.listening, s)
		return
	}
	if r.listening == nil {
		r.listening = map[Subscriber]bool{}
	}
	if r.listening[s] {
		return
	}
	for _, m := range r.last {
		send(s, m)
	}
	r.listening[s] = true
}
