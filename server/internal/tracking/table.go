package tracking

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// Table is the invalidation table of a node: it has the clients that track keys, and the keys
// that they may cache.
type Table struct {
	mu       sync.Mutex
	clients  map[*Client]*cache
	keys     map[string]map[*Client]bool
	bytes    int // what keys takes, with its clients
	bytesMax int
	count    atomic.Int64 // the length of clients, to read without the lock
}

// cache is what the table knows of one client; the table's lock guards it.
type cache struct {
	client   *Client
	mode     Mode
	keys     map[string]bool
	keysPeak int           // the most keys since the map was made
	replying bool          // a reply is due: invalidations wait behind it
	deferred []reply.Value // those that wait
	bytes    int           // size of deferred
}

// NewTable returns a Table without clients.
func NewTable() *Table {
	return &Table{bytesMax: tableBytesMax, clients: map[*Client]*cache{}, keys: map[string]map[*Client]bool{}}
}

// Limit lowers the bytes that the keys may take.
func (t *Table) Limit(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytesMax = int(min(bytes, tableBytesMax))
}

// Enable starts to track keys for a client, or goes on in another mode.
func (t *Table) Enable(c *Client, mode Mode) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.clients[c]; known != nil {
		known.mode = mode
		return
	}
	t.clients[c] = &cache{client: c, mode: mode, keys: map[string]bool{}}
	t.count.Add(1)
}

// Disable forgets a client. It returns false if the client wasn't tracking keys.
func (t *Table) Disable(c *Client) (known bool) {
	for t.removeSome(c) {
		known = true
	}
	return known
}

// removeSome removes some of a client's keys, or the client once it has none. It returns false
// if the client isn't in the table.
func (t *Table) removeSome(c *Client) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.clients[c]
	if known == nil {
		return false
	}
	if len(known.keys) == 0 {
		delete(t.clients, c)
		t.count.Add(-1)
		return true
	}
	left := KeysAtOnce
	for key := range known.keys {
		delete(known.keys, key)
		t.remove(key, c)
		left--
		if left == 0 {
			break
		}
	}
	return true
}

// remove removes a client from a key, and the key with its last client. The lock is held.
func (t *Table) remove(key string, c *Client) {
	delete(t.keys[key], c)
	t.bytes -= entryOverhead
	if len(t.keys[key]) == 0 {
		t.bytes -= entryOverhead + len(key)
		delete(t.keys, key)
	}
}

// Read adds the keys that a client is about to read. Invalidations wait from now on until
// Replied. Beyond the limits of the table some other key is invalidated.
func (t *Table) Read(c *Client, keys []string) {
	for some := range slices.Chunk(keys, KeysAtOnce) {
		t.readSome(c, some)
	}
}

func (t *Table) readSome(c *Client, keys []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.clients[c]
	known.replying = true
	for _, key := range keys {
		if known.keys[key] {
			continue
		}
		for len(t.keys) >= KeysMax || t.bytes > t.bytesMax {
			for other := range t.keys {
				t.invalidate(other, nil)
				break
			}
		}
		key = strings.Clone(key)
		known.keys[key] = true
		known.keysPeak = max(known.keysPeak, len(known.keys))
		if t.keys[key] == nil {
			t.keys[key] = map[*Client]bool{}
			t.bytes += entryOverhead + len(key)
		}
		t.keys[key][c] = true
		t.bytes += entryOverhead
	}
}

// Defer has the invalidations for a client wait until Replied. It reports whether the client may
// cache one of the keys.
func (t *Table) Defer(c *Client, keys []string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.clients[c]
	if known == nil {
		return false
	}
	known.replying = true
	return slices.ContainsFunc(keys, func(key string) bool { return known.keys[key] })
}

// Replied pushes the invalidations that waited for replies, which are written now.
func (t *Table) Replied(c *Client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.clients[c]
	if known == nil || !known.replying {
		return
	}
	known.replying = false
	for _, v := range known.deferred {
		c.push(v, &known.mode)
	}
	known.deferred, known.bytes = nil, 0
}

// Take removes and returns the waiting invalidations of the keys and, with all, those of all
// keys. The caller writes them right behind the reply to the command that changed the keys.
func (t *Table) Take(c *Client, keys []string, all bool) (taken []reply.Value) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.clients[c]
	if known == nil || known.mode.Broadcast || known.mode.Target != nil {
		return nil
	}
	// Both may be long, and the state machine may wait for the lock: no loop in a loop.
	changed := map[string]bool{}
	for _, v := range known.deferred {
		if names := v.Elems[1].Elems; len(names) == 1 {
			changed[names[0].Str] = false
		}
	}
	for _, key := range keys {
		if _, waits := changed[key]; waits {
			changed[key] = true
		}
	}
	known.deferred = slices.DeleteFunc(known.deferred, func(v reply.Value) bool {
		names := v.Elems[1]
		if names.Kind == reply.Nil && all || len(names.Elems) == 1 && changed[names.Elems[0].Str] {
			taken = append(taken, v)
			return true
		}
		return false
	})
	return taken
}

// Changed takes events of the state machine and invalidates the keys that have changed. One
// change of a key can be several events in a row ("new", "set", "expire"): it is pushed once.
// See StepsMax for many changes.
func (t *Table) Changed(events []fsm.Event) {
	if t.count.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var last *fsm.Event
	for i, steps := 0, 0; i < len(events); i++ {
		if steps > StepsMax {
			t.invalidateAll()
			return
		}
		e := &events[i]
		switch {
		case e.Kind == fsm.Flushed:
			t.invalidateAll()
			last = nil
		case e.Kind != fsm.KeyChanged || e.Class == 'm': // a miss changes nothing
		case last == nil || last.Key != e.Key || last.Owner != e.Owner || last.Node != e.Node:
			steps += t.keyChanged(e)
			last = e
		}
	}
}

// keyChanged invalidates a key, and returns the cost as StepsMax counts it.
func (t *Table) keyChanged(e *fsm.Event) (steps int) {
	t.invalidate(e.Key, e)
	for _, known := range t.clients {
		if known.mode.covers(e.Key) && !known.ignores(e) {
			known.push(invalidation(e.Key))
			steps += PushSteps
		}
	}
	return steps + len(t.clients)
}

// invalidate tells the clients that have a key that it changed, and removes it from them. A
// client that ignores the change keeps the key, and is told of the next one. change is nil if
// there was none. The lock is held.
func (t *Table) invalidate(key string, change *fsm.Event) {
	v := invalidation(key)
	for c := range t.keys[key] {
		known := t.clients[c]
		if change != nil && known.ignores(change) {
			continue
		}
		known.remove(key)
		t.remove(key, c)
		known.push(v)
	}
}

// invalidateAll tells all clients that every key has changed. The lock is held.
func (t *Table) invalidateAll() {
	for _, known := range t.clients {
		known.keys, known.keysPeak = map[string]bool{}, 0
		known.push(invalidateAll) // also without keys, as Redis does
	}
	clear(t.keys)
	t.bytes = 0
}

// Empty tells all clients that every key may have changed, without waiting for replies:
// without the cluster they take long. Clients that wait for one are told again behind it,
// since the reply may have older values.
func (t *Table) Empty() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c, known := range t.clients {
		if known.replying {
			c.push(invalidateAll, &known.mode)
		}
	}
	t.invalidateAll()
}

// Sizes returns the numbers of clients and keys.
func (t *Table) Sizes() (clients, keys int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.clients), len(t.keys)
}

// remove removes a key. A map keeps the memory that it once needed, so one that has become much
// smaller is made anew.
func (k *cache) remove(key string) {
	delete(k.keys, key)
	if k.keysPeak > 1024 && len(k.keys) < k.keysPeak/4 {
		smaller := make(map[string]bool, len(k.keys))
		maps.Copy(smaller, k.keys)
		k.keys, k.keysPeak = smaller, len(smaller)
	}
}

// ignores reports whether the client asked not to be told of a change because it made it.
func (k *cache) ignores(e *fsm.Event) bool { return k.mode.NoLoop && k.client.caused(e) }

// push pushes an invalidation, at once or behind the reply that is due. The lock is held.
func (k *cache) push(v reply.Value) {
	switch {
	case !k.replying:
		k.client.push(v, &k.mode)
	case len(k.deferred) >= deferredMax || k.bytes > deferredBytesMax:
		// That everything has changed is the shorter message.
		k.deferred, k.bytes = []reply.Value{invalidateAll}, 0
	default:
		k.deferred = append(k.deferred, v)
		k.bytes += v.Size()
	}
}
