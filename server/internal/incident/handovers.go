package incident

import "github.com/redfence/redfence/fsm"

// handover identifies the record of an expiry until its lock is acquired again.
type handover struct {
	id, index, token uint64
	previous         uint64 // number of the next older handover in its chain
	expired          instant
	reader           bool
}

// handovers has the last RecordsMax expiries. Unlike the table of expiries it needs no owner: a library that stores a constant in its
// locks shows no overrun, so the next holder is the only evidence.
//
// Every expiry adds to it, so it is a ring with hash chains, in which an old handover needs no removal. A map costs 4 % of a node's CPU
// time when all keys expire.
type handovers struct {
	ring   []handover      // handover n is at (n-1) % RecordsMax
	added  uint64          // number of the newest handover; they begin at 1
	chains [1 << 14]uint64 // by nameID: number of the newest handover in the chain, or 0
}

// chainMax is how many handovers a grant examines. It leaves room for other names in the same chain.
const chainMax = 2 * expiriesPerName

func (t *handovers) chain(id uint64) *uint64 { return &t.chains[id%uint64(len(t.chains))] }

func (t *handovers) add(h handover) {
	if len(t.ring) < RecordsMax {
		t.ring = append(t.ring, handover{})
	}
	h.previous = *t.chain(h.id)
	t.ring[t.added%RecordsMax] = h
	t.added++
	*t.chain(h.id) = t.added
}

// remove removes the handovers of a lock for which done returns true. It drops those beyond chainMax, or a later grant would count as
// their next one.
func (t *handovers) remove(id uint64, done func(*handover) bool) {
	link := t.chain(id)
	for n := 0; n < chainMax && *link != 0 && t.added-*link < RecordsMax; n++ {
		if h := &t.ring[(*link-1)%RecordsMax]; h.id == id && done(h) {
			*link = h.previous
		} else {
			link = &h.previous
		}
	}
	*link = 0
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
			x.Next, x.NextToken, x.NextAfter = r.clientOf(e.Holder), e.Token, r.entry.since(h.expired)
			j.update(i, &x)
		}
		return true
	})
}
