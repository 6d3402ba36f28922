package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// leader is the leader of one term. Its clock goes on after the term.
type leader struct {
	term uint64
	base int64 // difference between its lease clock and true time
}

// sender is a node with the batches that it has sent.
type sender struct {
	origin  uint64
	sent    []message
	settled []uint64 // tickets of blocking commands whose replies arrived
}

type message struct {
	command string
	at      int64 // true time
	stamp   Stamp
	ticket  uint64
	settled []uint64
	arrived bool
	outcome string // "" until an entry has executed or cancelled it
}

const ticketsOfNode = 100

type step struct {
	name string
	take func()
}

// smallWorld is one state of the search.
type smallWorld struct {
	rules   *rules
	state   *State
	before  []byte // snapshot from which a second replica applies the next entry, or nil
	after   []byte // snapshot after that entry
	index   uint64
	time    int64 // true time in µs
	leaders []leader
	nodes   [2]sender
	said    string // outcome of the last step
	broken  string // first broken promise

	claims   []claim
	session  int64     // true time until which the session lasts at least
	line     []waiting // by arrival
	offers   []waiting
	elements int // number of elements pushed and not popped
	tokens   int64
}

func newSmallWorld(r *rules) *smallWorld {
	w := &smallWorld{rules: r, state: New(), index: 1, leaders: []leader{{term: 1}}}
	w.state.SetMembership(Membership{Index: 1, Voters: []string{"n0", "n1"}})
	w.add(&Entry{Kind: Bootstrap, Bootstrap: BootstrapRecord{Cluster: "small", Seats: r.seats}})
	for i := range w.nodes {
		w.nodes[i].origin = w.add(&Entry{Kind: OpenProducer, Open: Open{Node: fmt.Sprint("n", i), Disk: "d", Epoch: 1}}).Producer
	}
	w.crowd()
	for _, first := range r.begin {
		n := int(first[0] - '0')
		w.send(n, first[2:])
		w.arrive(n, len(w.nodes[n].sent)-1, w.stamp(w.leader()))
	}
	return w
}

// crowd gives leases to other clients, whose steps the search doesn't take.
func (w *smallWorld) crowd() {
	if w.rules.crowd == 0 {
		return
	}
	others := Batch{Producer: w.add(&Entry{Kind: OpenProducer, Open: Open{Node: "n1", Disk: "d", Epoch: 2}}).Producer, Sequence: 1, Clients: []Client{{}}}
	for i := range w.rules.crowd {
		others.Commands = append(others.Commands, Command{Args: []string{"set", fmt.Sprint("k", i), "v", "px", "9"}})
	}
	w.add(&Entry{Kind: Batches, Stamp: w.stamp(w.leader()), Batches: []Batch{others}})
	w.nodes[1].origin = w.add(&Entry{Kind: OpenProducer, Open: Open{Node: "n1", Disk: "d", Epoch: 3}}).Producer
}

func (w *smallWorld) breaks(format string, args ...any) {
	if w.broken == "" {
		w.broken = fmt.Sprintf(format, args...)
	}
}

func (w *smallWorld) leader() leader { return w.leaders[len(w.leaders)-1] }

// stamp returns what a leader's clocks show. Each leader's wall clock is a day ahead of its predecessor's.
func (w *smallWorld) stamp(l leader) Stamp {
	return Stamp{Term: l.term, Now: l.base + w.time, Wall: int64(l.term)*86_400_000_000 + w.time}
}

// add appends an entry to the log of the present term and applies it.
func (w *smallWorld) add(e *Entry) Result {
	w.index++
	data := AppendEntry(nil, e)
	now, wall, empty, keys := w.state.clock.now, w.state.clock.wall, w.state.IsEmpty(), w.state.Keys(SharedSpace)
	res, err := w.state.Apply(w.index, w.leader().term, data)
	if err != nil {
		w.breaks("%v", err)
	}
	if passed := w.state.clock.now - now; passed < 0 || !empty && w.state.clock.wall-wall > passed+passed/wallSlack {
		w.breaks("P2: the clocks moved by %d and %d µs", passed, w.state.clock.wall-wall)
	}
	if ended := keys - w.state.Keys(SharedSpace); ended > ExpirePerEntry {
		w.breaks("P8: one entry ended %d leases", ended)
	}
	if w.before != nil {
		w.after = w.snapshot(w.state)
		w.compare(data, "a replica that was restored before the entry")
		if e.Kind == Batches && res.Batches[0].Status == Refused {
			w.compare(AppendEntry(nil, &Entry{Kind: Batches, Stamp: e.Stamp}), "a replica that never had the refused batch")
		}
	}
	return res
}

// compare applies an entry to a second replica and compares its state with the first one's.
func (w *smallWorld) compare(data []byte, what string) {
	other, err := Restore(bytes.NewReader(w.before))
	if err == nil {
		_, err = other.Apply(w.index, w.leader().term, data)
	}
	if err != nil {
		w.breaks("%s: %v", what, err)
	} else if !bytes.Equal(w.after, w.snapshot(other)) {
		w.breaks("%s differs after it", what)
	}
}

func (w *smallWorld) snapshot(s *State) []byte {
	b := bytes.NewBuffer(make([]byte, 0, 16<<10))
	if _, err := s.Snapshot().WriteTo(b); err != nil {
		w.breaks("%v", err)
	}
	return b.Bytes()
}

// steps returns all steps that are possible now, always in the same order.
func (w *smallWorld) steps() (all []step) {
	for n := range w.nodes {
		all = append(append(all, w.sendings(n)...), w.arrivals(n)...)
		if w.rules.lossy {
			all = append(all, step{fmt.Sprintf("n%d is out of touch", n), func() { w.loseWaits(n) }})
		}
	}
	all = append(all, step{"a new leader is elected", w.elect})
	for _, pause := range w.rules.pauses {
		all = append(all, step{fmt.Sprintf("%d µs", pause), func() { w.time += pause; w.after, w.said = w.before, "time passes" }})
	}
	return all
}

// sendings returns the steps in which a node sends a command.
func (w *smallWorld) sendings(n int) (all []step) {
	node := &w.nodes[n]
	next := len(node.sent)
	now := func(command string) func() {
		return func() { w.send(n, command); w.arrive(n, next, w.stamp(w.leader())) }
	}
	for _, command := range w.rules.commands[n] {
		all = append(all, step{fmt.Sprintf("n%d sends %q", n, command), now(command)})
		if next == 0 || node.sent[next-1].arrived {
			all = append(all, step{fmt.Sprintf("n%d sends %q, and it is held up", n, command), func() { w.send(n, command); w.after, w.said = w.before, "sent" }})
		}
	}
	for _, o := range w.offers {
		if o.node == n {
			take := strings.Replace(strings.Replace(o.command, "lock.acquire", "_take", 1), " wait 100", "", 1)
			all = append(all, step{fmt.Sprintf("n%d takes what it was offered", n), now(take)})
		}
	}
	return all
}

// arrivals returns the steps in which a node's last messages arrive late, again, or are cancelled.
func (w *smallWorld) arrivals(n int) (all []step) {
	sent := w.nodes[n].sent
	last := len(sent) - 1
	for i := max(0, last-1); i <= last; i++ {
		if sent[i].arrived {
			all = append(all, step{fmt.Sprintf("%q of n%d is repeated", sent[i].command, n), func() { w.arrive(n, i, w.stamp(w.leader())) }})
		} else {
			all = append(all, step{fmt.Sprintf("%q of n%d arrives late", sent[i].command, n), func() { w.arrive(n, i, sent[i].stamp) }})
		}
		if len(w.leaders) > 1 {
			all = append(all, step{fmt.Sprintf("%q of n%d arrives as the first leader proposed it", sent[i].command, n), func() { w.arrive(n, i, w.stamp(w.leaders[0])) }})
		}
	}
	if last >= 0 && sent[last].outcome == "" {
		all = append(all, step{fmt.Sprintf("n%d cancels %q", n, sent[last].command), func() { w.cancel(n, last) }})
	}
	return all
}

func (w *smallWorld) elect() {
	w.leaders = append(w.leaders, leader{term: w.leader().term + 1})
	w.add(&Entry{Kind: TermStart})
	w.leaders[len(w.leaders)-1].base = w.state.Now() - w.time
	w.said = "it starts"
	w.check()
}

func (w *smallWorld) send(n int, command string) {
	node := &w.nodes[n]
	m := message{command: command, at: w.time, stamp: w.stamp(w.leader()), settled: slices.Clone(node.settled)}
	if strings.Contains(command, " wait ") || strings.HasPrefix(command, "blpop") {
		m.ticket = uint64(ticketsOfNode*(n+1) + len(node.sent))
	}
	node.sent = append(slices.Clone(node.sent), m)
}

// arrive appends a batch to the log, for the first time or again.
func (w *smallWorld) arrive(n, i int, stamp Stamp) {
	m := &w.nodes[n].sent[i]
	m.arrived = true
	c := Command{Args: strings.Fields(m.command), RequestID: m.ticket}
	if seat, ok := strings.CutPrefix(c.Args[0], "@"); ok {
		c.Space, c.Args = seat[0]-'0', c.Args[1:]
	}
	res := w.add(&Entry{Kind: Batches, Stamp: stamp, Batches: []Batch{{
		Producer: w.nodes[n].origin, Sequence: uint64(i + 1), AckedRequests: m.settled, Clients: []Client{{}}, Commands: []Command{c},
	}}})
	w.told(res)
	w.settled(n, i, &c, &res.Batches[0])
	w.check()
}

func (w *smallWorld) cancel(n, i int) {
	res := w.add(&Entry{Kind: Batches, Stamp: w.stamp(w.leader()), Batches: []Batch{{Producer: w.nodes[n].origin, Sequence: uint64(i + 1), Cancel: true}}})
	w.told(res)
	w.settled(n, i, nil, &res.Batches[0])
	w.check()
}

func (w *smallWorld) loseWaits(n int) {
	lost := func(x waiting) bool { return x.node == n }
	w.line, w.offers = slices.DeleteFunc(slices.Clone(w.line), lost), slices.DeleteFunc(slices.Clone(w.offers), lost)
	res := w.add(&Entry{Kind: LoseWaits, Stamp: w.stamp(w.leader()), Lost: w.nodes[n].origin})
	res.Woken = slices.DeleteFunc(res.Woken, func(x Woken) bool { return x.RequestID/ticketsOfNode == uint64(n+1) })
	w.told(res)
	w.said = "its waits end"
	w.check()
}
