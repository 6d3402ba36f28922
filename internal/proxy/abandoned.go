package proxy

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/redfence/redfence/fsm"
)

// abandoned has the rounds in flight whose clients have left. A library that times out disconnects, and releases through another
// connection. If a packet of the acquire was lost, the release would reach the node first, and the lock would stay. So a round waits for
// the abandoned ones that name one of its keys. It is safe for concurrent use.
type abandoned struct {
	mu   sync.Mutex
	keys map[string][]context.Context // each ends with its round
}

// anyKey stands for the keys that earlier rounds have queued in a transaction.
const anyKey = "\x00*"

// keysOf returns the keys that a round declares, in any database.
func keysOf(r *round) (keys []string) {
	if r.continues {
		return []string{anyKey}
	}
	for i := range r.reqs {
		if spec, _ := fsm.Resolve(r.reqs[i].Args); spec != nil {
			own, _ := spec.Keys(r.reqs[i].Args)
			keys = append(keys, own...)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// add records a round until end is called.
func (a *abandoned) add(r *round) (end func()) {
	keys := keysOf(r)
	ctx, cancel := context.WithCancel(context.Background())
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.keys == nil {
		a.keys = map[string][]context.Context{}
	}
	for _, key := range keys {
		a.keys[key] = append(a.keys[key], ctx)
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		cancel()
		for _, key := range keys {
			if a.keys[key] = slices.DeleteFunc(a.keys[key], func(c context.Context) bool { return c == ctx }); len(a.keys[key]) == 0 {
				delete(a.keys, key)
			}
		}
	}
}

// before returns the abandoned rounds that r must follow.
func (a *abandoned) before(r *round) (rounds []context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.keys) > 0 {
		keys := append(keysOf(r), anyKey)
		if r.continues {
			keys = slices.Collect(maps.Keys(a.keys))
		}
		for _, key := range keys {
			rounds = append(rounds, a.keys[key]...)
		}
	}
	return rounds
}
