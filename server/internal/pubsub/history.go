package pubsub

import (
	"iter"
	"sort"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
)

// LockEvent is an event of a lock, with the time on the server's clock at which this node got
// it. That may be long after it happened: see fsm.Event.Wall.
type LockEvent struct {
	fsm.Event
	At  time.Duration
	Gap bool // later events may be missing
}

// lockHistory has the last events of locks in the order of the log, for subscribers that
// resume. The broker's lock guards it.
type lockHistory struct {
	ring  []LockEvent // grows up to LockEventsKept
	first int         // index of the oldest event
	count int
	bytes int
	// stale is how many of the oldest events nobody can resume at, since others may be missing behind them.
	stale int
}

// at returns the event before which i older ones are kept.
func (h *lockHistory) at(i int) *LockEvent { return &h.ring[(h.first+i)%len(h.ring)] }

// eventSize returns what an event is taken to cost in the history.
func eventSize(e *fsm.Event) int {
	size := EntryOverhead + len(e.Key) + len(e.Owner) + len(e.Payload)
	for _, c := range [...]*fsm.Client{e.Holder, e.By} {
		if c != nil {
			size += c.Size()
		}
	}
	return size
}

// add keeps an event and drops the oldest beyond the limits. It copies the event's texts,
// which are parts of a whole log entry.
func (h *lockHistory) add(e *fsm.Event, now time.Duration) {
	if h.count == len(h.ring) && h.count < LockEventsKept {
		h.grow()
	}
	for h.bytes += eventSize(e); h.count == LockEventsKept || h.bytes > lockEventBytesMax && h.count > 0; {
		h.dropOldest()
	}
	h.count++
	kept := h.at(h.count - 1)
	*kept = LockEvent{Event: *e, At: now}
	kept.Key, kept.Owner, kept.Payload, kept.Node = cloneTexts(e)
}

// complete copies the fields that the node protocol lacks from e to the kept event at the same place. It reports whether that lacked them.
func (h *lockHistory) complete(e *fsm.Event) bool {
	i := sort.Search(h.count, func(i int) bool { return !h.at(i).Place.Before(e.Place) })
	if i == h.count || h.at(i).Place != e.Place || hasDetails(&h.at(i).Event) {
		return false
	}
	kept := &h.at(i).Event
	h.bytes -= eventSize(kept)
	kept.Holder, kept.By, kept.Held, kept.Shared, kept.Wall = e.Holder, e.By, e.Held, e.Shared, e.Wall
	for h.bytes += eventSize(kept); h.bytes > lockEventBytesMax && h.count > 1; {
		h.dropOldest()
	}
	return true
}

// cloneTexts copies the texts of an event with one allocation.
func cloneTexts(e *fsm.Event) (key, owner, payload, node string) {
	all := e.Key + e.Owner + e.Payload + e.Node
	if len(all) == len(e.Key) { // a concatenation with empty strings isn't a copy
		return strings.Clone(e.Key), "", "", ""
	}
	key, all = all[:len(e.Key)], all[len(e.Key):]
	owner, all = all[:len(e.Owner)], all[len(e.Owner):]
	return key, owner, all[:len(e.Payload)], all[len(e.Payload):]
}

func (h *lockHistory) grow() {
	ring := make([]LockEvent, min(max(64, 2*h.count), LockEventsKept))
	for i := range h.count {
		ring[i] = *h.at(i)
	}
	h.ring, h.first = ring, 0
}

func (h *lockHistory) dropOldest() {
	oldest := h.at(0)
	h.bytes -= eventSize(&oldest.Event)
	*oldest = LockEvent{}
	h.first = (h.first + 1) % len(h.ring)
	h.count--
	h.stale = max(0, h.stale-1)
}

// cut says that events may be missing behind the present ones.
func (h *lockHistory) cut() {
	h.stale = h.count
	if h.count > 0 {
		h.at(h.count - 1).Gap = true
	}
}

// last returns the place of the newest event, zero if there is none.
func (h *lockHistory) last() fsm.Place {
	if h.count == h.stale {
		return fsm.Place{}
	}
	return h.at(h.count - 1).Place
}

// after returns the events after a place that a client has seen; they are valid as long as the
// broker's lock is held. It returns false if some of them may have been dropped.
func (h *lockHistory) after(p fsm.Place) (iter.Seq[*fsm.Event], bool) {
	if h.count == h.stale || p.Before(h.at(h.stale).Place) {
		return nil, false
	}
	begin := sort.Search(h.count, func(i int) bool { return p.Before(h.at(i).Place) })
	return func(yield func(*fsm.Event) bool) {
		for i := begin; i < h.count && yield(&h.at(i).Event); i++ {
		}
	}, true
}
