package stats

import (
	"hash/maphash"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/replica"
)

const (
	// HintEvery is the shortest time between two warnings.
	HintEvery = time.Minute
	// hintAgeMax is how long the status reports an attempt. The alert RedfenceMisdirectedLocks lasts as long.
	hintAgeMax = 10 * time.Minute
	// HintClientsMax is how many clients are counted by name, and HintLocksMax for how many locks a failed attempt is remembered.
	HintClientsMax, HintLocksMax = 32, 1000
	// otherClients stands for the clients beyond HintClientsMax.
	otherClients = "others"
)

// Misdirected counts locks that clients request from the same port of several nodes, as if
// those were independent Redlock masters, and logs that once in HintEvery.
type Misdirected struct {
	mu       sync.Mutex
	clients  map[string]int64 // by client, at most HintClientsMax of them
	last     time.Time
	partial  bool // the last warning lacked the addresses of a node
	unlogged int64
	asked    map[uint64]time.Time // when a client last failed to get a lock, by a hash of both: names may be long

	latest atomic.Pointer[misdirectedAttempt]
}

// misdirectedAttempt omits the lock's name, since a user that may read the status may lack access to that key.
type misdirectedAttempt struct {
	client string
	space  uint8
	at     time.Time
}

var askedSeed = maphash.MakeSeed()

// again reports whether a client has failed to get a lock within HintEvery before. A client
// that lists several nodes as masters fails with each attempt, or at the next one; a client
// that lost a reply asks another node once, and is right to.
func (m *Misdirected) again(client, lock string, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.asked == nil || len(m.asked) >= HintLocksMax {
		m.asked = map[uint64]time.Time{}
	}
	key := maphash.Comparable(askedSeed, [2]string{client, lock})
	before, known := m.asked[key]
	m.asked[key] = now
	return known && now.Sub(before) < HintEvery
}

// count counts a lock. It returns how many there were since the last warning, 0 if no warning
// is due. A warning that lacked addresses, as in the first moments of a cluster, doesn't delay
// the complete one.
func (m *Misdirected) count(client string, now time.Time, partial bool) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.clients == nil {
		m.clients = map[string]int64{}
	}
	if _, known := m.clients[client]; !known && len(m.clients) >= HintClientsMax {
		client = otherClients
	}
	m.clients[strings.Clone(client)]++
	m.unlogged++
	if whole := m.partial && !partial; !whole && !m.last.IsZero() && now.Sub(m.last) < HintEvery {
		return 0
	}
	n := m.unlogged
	m.last, m.partial, m.unlogged = now, partial, 0
	return n
}

func (m *Misdirected) all() map[string]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.clients)
}

// Note takes the event that a client, of this node or another, lists several nodes as
// masters. Every node remembers it for Recent, and the node that refused the lock logs it.
func (m *Misdirected) Note(e *fsm.Event, st replica.Status, log *slog.Logger) {
	now := time.Now()
	if !m.again(e.Name, e.Key, now) {
		return
	}
	m.latest.Store(&misdirectedAttempt{client: strings.Clone(e.Name), space: e.Space, at: now})
	if e.Payload != st.Node {
		return
	}
	partial := slices.ContainsFunc(st.Members, func(m replica.MemberStatus) bool { return m.Client == "" })
	times := m.count(e.Name, now, partial)
	if times == 0 {
		return
	}
	log.Warn("a Redlock client lists replicas of one keyspace as independent masters, and can never get a quorum; hint has the addresses to use",
		"lock", e.Key, "times", times, "hint", seatHint(e.Name, e.Space, st.Members))
}

// Recent returns the hint for the latest attempt at any node, and its age. The hint is "" if there was none within hintAgeMax.
func (m *Misdirected) Recent(members []replica.MemberStatus) (hint string, age time.Duration) {
	latest := m.latest.Load()
	if latest == nil || time.Since(latest.at) >= hintAgeMax {
		return "", 0
	}
	return seatHint(latest.client, latest.space, members), time.Since(latest.at)
}

func seatHint(client string, space uint8, members []replica.MemberStatus) string {
	var nodes [][]string
	for _, m := range members {
		nodes = append(nodes, m.Seats)
	}
	return redlockcompat.Hint(client, space, nodes)
}
