package incident

import (
	"slices"

	"github.com/redfence/redfence/fsm"
)

// handover identifies the record of an expiry until its lock is acquired again.
type handover struct {
	id, index, token uint64
	expired          instant
	reader           bool
}

// handovers has the last RecordsMax expiries. Unlike the table of expiries it needs no owner: a library that stores a constant in its
// locks shows no overrun, so the next holder is the only evidence.
type handovers struct {
	byID   map[uint64][]*handover // by nameID, oldest first
	recent []*handover
}

func (t *handovers) add(h *handover) {
	list := t.byID[h.id]
	t.byID[h.id] = append(list[max(0, len(list)+1-expiriesPerName):], h)
	if old := push(&t.recent, h, RecordsMax); old != nil {
		t.remove(old.id, func(h *handover) bool { return h == old })
	}
}

// remove removes the handovers of a lock for which done returns true.
func (t *handovers) remove(id uint64, done func(*handover) bool) {
	if list := slices.DeleteFunc(t.byID[id], done); len(list) > 0 {
		t.byID[id] = list
	} else if list != nil {
		delete(t.byID, id)
	}
}

// recordNextHolder adds a grant to the records of the expiries before it.
func (r *Recorder) recordNextHolder(id uint64, e *fsm.Event) {
	j := &r.journals[expireJournal]
	r.handovers.remove(id, func(h *handover) bool {
		if h.reader && e.Shared {
			return false
		}
		if i := j.find(h.index, h.token, e.Key); i >= 0 {
			x := *j.Records[i]
			x.Next, x.NextToken, x.NextAfter = clientOf(e.Holder), e.Token, r.entry.since(h.expired)
			j.update(i, &x)
		}
		return true
	})
}
