package linear

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Keys of [History.Waits].
const (
	Served       = "grant after READY" // followed by a space and one of Kinds, it counts only that kind
	EarlyGrant   = "early grant"       // an acquire without WAIT, sent while its owner's wait was open
	EarlyRefusal = "early refusal"
)

// turn is one name of a wait whose owner took its reservation.
type turn struct {
	*wait
	name  string
	token int64
}

// Waits returns how often each event of the ASYNC waits has happened so far.
func (h *History) Waits() map[string]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.waits)
}

func (h *History) count(event string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.waits == nil {
		h.waits = map[string]int{}
	}
	h.waits[event]++
}

// fail records an error for Check.
func (h *History) fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.breaches = append(h.breaches, err)
}

// served records a grant that followed the READY of w.
func (h *History) served(w *wait, tokens string) {
	h.count(Served)
	h.count(Served + " " + w.Op)
	// A late owner may have lost its reservation, and the permits of a semaphore are taken in any order.
	if time.Since(w.sent) < pausedAfter && w.Key != "pool" {
		h.mu.Lock()
		defer h.mu.Unlock()
		for i, token := range strings.Fields(tokens) {
			n, _ := strconv.ParseInt(token, 10, 64)
			h.turns = append(h.turns, turn{w, w.names()[i], n})
		}
	}
}

// checkOrder returns an error if an owner overtook a turn: it has a lower token, though it first asked after the turn's WAITING,
// or behind the turn's join in a pipeline. It requires h.mu.
func (h *History) checkOrder() error {
	asked := map[string]int64{} // when each owner first asked
	for _, o := range h.operations {
		in := o.Input.(Request)
		asked[in.Value] = cmp.Or(asked[in.Value], o.Call)
		token, err := strconv.ParseInt(o.Output.(Answer).Text, 10, 64)
		if err != nil || in.Releases() {
			continue
		}
		sameOwner := func(r Request) bool { return r.Value == in.Value }
		for _, t := range h.turns {
			if in.Op == "shared" && t.Op == "shared" {
				continue // readers take their reservations in any order
			}
			if token < t.token && in.Key == t.name && (asked[in.Value] > t.queued.UnixNano() || slices.ContainsFunc(t.behind, sameOwner)) {
				return fmt.Errorf("%s overtook %s in the queue of %s", in.Value, t.Value, in.Key)
			}
		}
	}
	return nil
}
