package members

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/internal/timeline"
)

// patience is how long anything may take that must happen.
const patience = time.Minute

// world is the machines of one run, and their network. Only the test's goroutine uses it.
type world struct {
	t        *testing.T
	rng      *rand.Rand
	net      *simnet.Network
	machines []*machine // including those that were replaced or removed
	side     []*machine // of the partition
	hosts    int        // ever used
	names    int
	founders map[string]string // disks of the initial members, by name
	ledger   *ledger           // of the present cluster id
	syncs    chan fsync        // while the test waits for one
	timeline *timeline.Timeline

	snapshotBytes []int64 // from which each machine chooses
}

func newWorld(t *testing.T, rng *rand.Rand) *world {
	return &world{
		t: t, rng: rng, net: simnet.New(), timeline: timeline.New(t), ledger: newLedger(t), syncs: make(chan fsync),
		snapshotBytes: []int64{0, 0, 2000},
	}
}

func (w *world) note(format string, args ...any) { w.timeline.Note(format, args...) }

// bootstrap begins a cluster. A single node has neither --cluster nor --join.
func (w *world) bootstrap(size int) {
	w.note("bootstrap %d nodes", size)
	for range size {
		w.newMachine(w.newName())
	}
	for _, m := range w.machines {
		if size > 1 {
			m.cluster = w.clusterLine()
		}
		w.start(m)
	}
	w.founded(w.machines...)
	w.awaitWrite(w.machines)
}

// founded takes note of the initial members of a new cluster.
func (w *world) founded(members ...*machine) {
	w.founders = map[string]string{}
	for _, m := range members {
		w.founders[m.name] = identityOn(m.disk).Disk
	}
}

func (w *world) newName() string {
	w.names++
	return fmt.Sprintf("n%d", w.names)
}

// newMachine returns a machine with an empty disk and a new address. It is down.
func (w *world) newMachine(name string) *machine {
	w.hosts++
	m := &machine{
		name: name, host: fmt.Sprintf("10.0.0.%d", w.hosts), disk: storage.NewMemory(),
		fsync: time.Duration(500+w.rng.IntN(5000)) * time.Microsecond, snapshotBytes: w.snapshotBytes[w.rng.IntN(len(w.snapshotBytes))],
	}
	for _, o := range w.machines {
		delay := time.Duration(200+w.rng.IntN(3000)) * time.Microsecond
		w.net.Delay(m.host, o.host, delay)
		w.net.Delay(o.host, m.host, delay)
	}
	w.machines = append(w.machines, m)
	return m
}

// clusterLine returns a --cluster list of the machines in use.
func (w *world) clusterLine() (line []replica.Peer) {
	for _, m := range w.where(inUse) {
		line = append(line, replica.Peer{ID: m.name, Addr: m.addr()})
	}
	return line
}

func inUse(m *machine) bool  { return !m.retired }
func isUp(m *machine) bool   { return m.process != nil }
func isDown(m *machine) bool { return m.process == nil }

// where returns the machines that meet all conditions, in random order.
func (w *world) where(conditions ...func(*machine) bool) []*machine {
	found := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool {
		return slices.ContainsFunc(conditions, func(meets func(*machine) bool) bool { return !meets(m) })
	})
	w.rng.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	return found
}

// pick returns a random machine that meets all conditions, or nil.
func (w *world) pick(conditions ...func(*machine) bool) *machine {
	if found := w.where(conditions...); len(found) > 0 {
		return found[0]
	}
	return nil
}

func leads(m *machine) bool { return isUp(m) && m.process.Status().Role == replica.RoleLeader }

func (w *world) oneIn(n int) bool { return w.rng.IntN(n) == 0 }

// partition cuts the links between some machines and the others, and mends all other links.
func (w *world) partition(side ...*machine) {
	w.side = side
	for _, from := range w.machines {
		for _, to := range w.machines {
			if slices.Contains(side, from) == slices.Contains(side, to) {
				w.net.Mend(from.host, to.host)
			} else {
				w.net.Cut(from.host, to.host)
			}
		}
	}
}

// within returns true as soon as a condition holds, and false after a time.
func within(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// until ends the test unless a condition comes to hold.
func (w *world) until(what string, holds func() bool) {
	if within(patience, func() bool { return w.t.Failed() || holds() }) {
		return
	}
	w.t.Fatalf("not within %v: %s", patience, what)
}

// awaitWrite waits until one of some machines has acknowledged another write. A change of the membership that was under way may leave them
// without a quorum instead.
func (w *world) awaitWrite(among []*machine) {
	writes := func() (sum int64) {
		for _, m := range among {
			sum += m.process.writes.Load()
		}
		return sum
	}
	before := writes() + int64(len(among)) // one of each may be committed already
	w.until("a connected quorum elects a leader", func() bool {
		return within(3*time.Second, func() bool { return writes() > before }) || !w.quorums().has(among)
	})
}

// stop ends the run. After a failure it notes the state of each node.
func (w *world) stop() {
	for _, m := range w.where(isUp, func(*machine) bool { return w.t.Failed() }) {
		st, voters := m.process.Status(), ""
		for _, member := range st.Members {
			if member.Voter {
				voters += " " + member.Node
			}
		}
		w.note("%v: %s in term %d, applied %d of %d, voters%s: %v", m, st.Role, st.Term, st.AppliedIndex, st.LastIndex, voters, m.process.Ready())
	}
	for _, m := range w.where(isUp) {
		w.crash(m)
	}
	time.Sleep(time.Minute) // raft ends what it does beside its work
}
