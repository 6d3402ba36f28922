package admission

import (
	"container/list"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redfence/redfence/internal/ratelog"
)

const (
	// DefaultMaxClients is the default of Redis.
	DefaultMaxClients = 10_000
	// SentinelPart limits Sentinel ports, which need no login, to half of maxclients.
	SentinelPart = 2
	// pendingMax is how many connections beyond maxclients may be pending, and operatorsMax the size of the reserve. A low open file limit
	// lowers both.
	pendingMax   = 128
	operatorsMax = 16
	// loginGrace is how long a pending connection stays at least, and silenceMax how long a full node waits for its first command.
	loginGrace = 100 * time.Millisecond
	silenceMax = time.Second
)

// Table counts the connections of a node. It is safe for concurrent use.
type Table struct {
	mu           sync.Mutex // guards the counts, the lists, and each Ticket's place
	admitted     int
	sentinels    int                   // of the admitted
	byUser       map[string]int        // of the admitted, without Sentinel clients
	links        map[string]int        // of those, the links of proxies
	pending      map[string]*list.List // of *Ticket by IP address, the oldest first
	pendingCount int
	operators    []*Ticket // the reserve

	Max                      atomic.Int64 // maxclients
	PendingMax, OperatorsMax int          // they never change
	filesKept                int
	rejected                 *atomic.Int64
	log                      ratelog.Logger
}

// place is where a connection stands in the Table.
type place struct {
	admitted bool
	user     string        // whose quota it counts towards
	pending  *list.Element // nil unless it is pending
	evicted  bool          // it is never admitted again
}

// shortage says why a connection was not admitted.
type shortage int

const (
	noShortage shortage = iota
	nodeFull            // maxclients is reached
	userFull            // the user's quota is reached
)

// New returns a Table that leaves filesKept file descriptors to the rest of the node, and counts refused connections in rejected.
func New(maxClients, filesKept int, rejected *atomic.Int64, log ratelog.Logger) *Table {
	t := &Table{byUser: map[string]int{}, links: map[string]int{}, pending: map[string]*list.List{}, filesKept: filesKept, rejected: rejected, log: log}
	t.PendingMax, t.OperatorsMax = min(pendingMax, max(2, t.openable()/8)), min(operatorsMax, max(2, t.openable()/32))
	if maxClients <= 0 {
		maxClients = DefaultMaxClients
	}
	if most := t.MaxPossible(); most < maxClients {
		log.Warn("lowered maxclients to fit the open file limit; raise ulimit -n", "maxclients", maxClients, "clients", most)
		maxClients = most
	}
	t.Max.Store(int64(maxClients))
	return t
}

// openable returns how many connections the open file limit allows.
func (t *Table) openable() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return DefaultMaxClients
	}
	return max(1, int(min(limit.Cur, 1<<20))-t.filesKept)
}

// MaxPossible returns the largest maxclients that the open file limit allows.
func (t *Table) MaxPossible() int { return max(1, t.openable()-t.PendingMax-t.OperatorsMax) }

func (t *Table) maxClients() int { return int(t.Max.Load()) }

// IsFull reports whether maxclients is reached.
func (t *Table) IsFull() bool { return t.Admitted() >= t.maxClients() }

// Admitted returns the number of connections that count towards maxclients.
func (t *Table) Admitted() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.admitted
}

// ByUser returns the number of admitted connections of each user that has any.
func (t *Table) ByUser() map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.byUser)
}

// makePending makes a connection pending, unless it was evicted.
func (t *Table) makePending(k *Ticket) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.place.pending != nil || k.place.evicted {
		return
	}
	t.removeLocked(k)
	if t.pending[k.host] == nil {
		t.pending[k.host] = list.New()
	}
	k.place.pending = t.pending[k.host].PushBack(k)
	t.pendingCount++
}

// admit admits a connection of a user with a quota, 0 for none. An admitted connection stays so if either limit was lowered. A shortage
// changes nothing.
func (t *Table) admit(k *Ticket, user string, quota int) shortage {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.besideLink = t.links[user] > 0
	switch most := t.maxClients(); {
	case k.place.admitted && k.place.user == user:
		return noShortage
	case quota > 0 && t.byUser[user] >= quota:
		return userFull
	case k.place.evicted, !k.place.admitted && t.admitted >= most, k.sentinel && t.sentinels >= max(1, most/SentinelPart):
		return nodeFull
	}
	t.removeLocked(k)
	k.place.admitted, k.place.user = true, user
	t.count(k, 1)
	return noShortage
}

// count adds n to the counts of an admitted connection. The lock is held.
func (t *Table) count(k *Ticket, n int) {
	t.admitted += n
	if k.link {
		t.links[k.place.user] += n
	}
	if k.sentinel {
		t.sentinels += n
		return
	}
	t.byUser[k.place.user] += n
	if t.byUser[k.place.user] == 0 {
		delete(t.byUser, k.place.user)
		delete(t.links, k.place.user)
	}
}

// reserve moves a pending connection into the reserve. If that is full, it evicts and returns the one that has been idle for longest.
func (t *Table) reserve(k *Ticket) (evicted *Ticket) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.place.pending == nil {
		return nil
	}
	if len(t.operators) >= t.OperatorsMax {
		evicted = slices.MinFunc(t.operators, func(a, b *Ticket) int { return a.conn.ActiveAt().Compare(b.conn.ActiveAt()) })
		t.removeLocked(evicted)
		evicted.place.evicted = true
	}
	t.removeLocked(k)
	t.operators = append(t.operators, k)
	return evicted
}

func (t *Table) isReserved(k *Ticket) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.operators, k)
}

// surplus returns nil unless too many connections are pending, and then the oldest one of the IP address that has the most.
func (t *Table) surplus() (oldest *Ticket) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pendingCount <= max(0, t.maxClients()-t.admitted)+t.PendingMax {
		return nil
	}
	longest := 0
	for _, l := range t.pending {
		if k := l.Front().Value.(*Ticket); l.Len() > longest || l.Len() == longest && k.id < oldest.id {
			oldest, longest = k, l.Len()
		}
	}
	return oldest
}

// evict removes a connection for good if it is still pending, and reports whether it did.
func (t *Table) evict(k *Ticket) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.place.pending == nil {
		return false
	}
	t.removeLocked(k)
	k.place.evicted = true
	return true
}

func (t *Table) removeLocked(k *Ticket) {
	switch {
	case k.place.admitted:
		t.count(k, -1)
	case k.place.pending != nil:
		t.pendingCount--
		t.pending[k.host].Remove(k.place.pending)
		if t.pending[k.host].Len() == 0 {
			delete(t.pending, k.host)
		}
	default:
		t.operators = slices.DeleteFunc(t.operators, func(x *Ticket) bool { return x == k })
	}
	k.place = place{evicted: k.place.evicted}
}
