package members

import (
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
)

const (
	// syncsMax is about how many fsyncs a node makes from its first start to its promotion, or the leader for it.
	syncsMax = 16
	// joinTime is how long a join may take. The leader first makes sure that the former disk is silent.
	joinTime = 4 * time.Second
	// electionTime is how long nodes that start take to learn of each other, to elect a leader, and to commit.
	electionTime = 3 * time.Second
	// messageBytes fill a message of the leader, so that a node gets the log in several.
	messageBytes = 4 << 20
)

// step runs a command of the operator or a fault. Usually another fault follows, at a random fsync of the machine concerned or of any.
// Each message that changes a node comes with an fsync, so faults come between all steps of a join.
func (w *world) step() {
	commands := []func() *machine{
		w.add, w.add, w.add, w.wipe, w.wipe, w.wipe, w.replace, w.replace, w.replace, w.remove, w.restart, w.restart, w.crashOne,
	}
	if !w.oneIn(4) {
		w.checkQuorum()
	}
	command := commands[w.rng.IntN(len(commands))]
	if w.oneIn(24) {
		command = []func() *machine{w.restore, w.recover}[w.rng.IntN(2)]
	}
	m := command()
	if m == nil {
		return
	}
	switch w.rng.IntN(8) {
	case 0, 1:
		within(joinTime, func() bool { return isDown(m) || m.process.Ready() == nil })
		return
	case 2:
		w.awaitSyncs(1+w.rng.IntN(syncsMax), func(s fsync) bool { return s.of == m || identityOn(m.disk).Phase.HasCluster() })
	case 3, 4:
		w.awaitSyncs(1+w.rng.IntN(syncsMax), func(s fsync) bool { return s.of == m })
	default:
		w.awaitSyncs(1+w.rng.IntN(1+w.rng.IntN(3)), func(s fsync) bool { return s.of == m && s.appends })
	}
	[]func(*machine){w.crashIt, w.cutOff, w.crashLeader, w.split, w.joinStale, w.joinStale, w.joinStale}[w.rng.IntN(7)](m)
	time.Sleep(time.Duration(w.rng.IntN(1500)) * time.Millisecond)
}

// awaitSyncs returns as the last of some fsyncs begins. It returns false after joinTime.
func (w *world) awaitSyncs(count int, counts func(fsync) bool) bool {
	for timeout := time.After(joinTime); count > 0; {
		select {
		case s := <-w.syncs:
			if counts(s) {
				count--
			}
		case <-timeout:
			return false
		}
	}
	return true
}

func (w *world) crashIt(m *machine) {
	w.note("crash %v", m)
	w.crash(m)
}

func (w *world) crashOne() *machine {
	if m := w.pick(isUp); m != nil {
		w.crashIt(m)
	}
	return nil
}

func (w *world) crashLeader(*machine) {
	if m := w.pick(leads); m != nil {
		w.crashIt(m)
	}
}

func (w *world) cutOff(m *machine) {
	w.note("cut off %v", m)
	w.partition(m)
}

// split partitions the machines at random.
func (w *world) split(*machine) {
	side := w.where(func(*machine) bool { return w.oneIn(2) })
	w.note("cut off %v", side)
	w.partition(side...)
}

// joinStale connects a machine with a minority in which stale logs prevail, and gives them the time for an election.
func (w *world) joinStale(m *machine) {
	q, side := w.quorums(), []*machine{m}
	for _, o := range append(w.where(q.isStale), w.where(func(*machine) bool { return w.oneIn(2) })...) {
		if !slices.Contains(side, o) && !leads(o) && !q.has(append(side, o)) {
			side = append(side, o)
		}
	}
	w.note("connect the minority %v", side)
	w.connect(side)
	time.Sleep(electionTime)
}

// connect starts some machines, and cuts them off from all others.
func (w *world) connect(side []*machine) {
	w.partition(side...)
	for _, m := range side {
		if isDown(m) {
			w.start(m)
		}
	}
}

// restart starts a machine that is down, even a retired one.
func (w *world) restart() *machine {
	m := w.pick(isDown)
	if m != nil {
		w.note("start %v", m)
		w.start(m)
	}
	return m
}

// writeMuch makes the log take several messages.
func (w *world) writeMuch() {
	if m := w.pick(leads); m != nil {
		w.note("large write at %v", m)
		p, value := m.process, strings.Repeat("x", messageBytes)
		p.clients.Go(func() {
			_, _ = p.Do(p.alive, fsm.Client{}, []fsm.Command{{Args: []string{"exists", value}}, {Args: []string{"del", "none"}}}) // it may fail
		})
	}
}

// checkQuorum connects a random quorum, takes all other machines from it, and waits for a write. Without a quorum it recovers.
func (w *world) checkQuorum() {
	q, side := w.quorums(), w.where()
	if !q.has(side) {
		w.recover()
		return
	}
	leavesStale := !w.oneIn(3)
	for _, m := range append(w.where(q.isStale, func(*machine) bool { return leavesStale }), side...) {
		if rest := without(side, m); (m.retired || leavesStale && q.isStale(m) || w.oneIn(2)) && q.has(rest) {
			side = rest
		}
	}
	w.note("connect the quorum %v", side)
	for _, m := range w.where(isUp) {
		if !slices.Contains(side, m) && !w.oneIn(4) {
			w.crashIt(m)
		}
	}
	w.connect(side)
	w.awaitWrite(side)
}

func without(machines []*machine, m *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(machines), func(o *machine) bool { return o == m })
}
