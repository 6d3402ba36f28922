package pubsub

import (
	"cmp"
	"maps"
	"slices"
)

// The state machine waits while the events of an entry are delivered, so that work has a budget. It is spent in rounds: StepsMax first,
// then laterSteps each. At the end of a round the subscribers that have caused most of its cost are suspended until the next entry. A
// suspended subscriber is cut off by the first message that it may have needed; if none comes, it stays.

// budget is the state of the delivery of one entry. Only the goroutine that publishes uses it.
type budget struct {
	entry   uint64 // counts the entries, from 1
	round   uint64 // counts the rounds of all entries, from 1
	ended   int    // rounds of this entry
	left    int    // steps of this round
	users   map[string]*account
	overrun bool // a subscriber was cut off
}

// account has what a user has cost in the ended rounds of an entry.
type account struct {
	steps   int
	strikes int // rounds in which it was among the costliest users
}

// meter counts the steps of a topic or subscriber in the current round.
type meter struct {
	round uint64
	steps int
}

func (m *meter) in(round uint64) int {
	if m.round != round {
		return 0
	}
	return m.steps
}

// StartEvents begins the delivery of the events of one log entry.
func (b *Broker) StartEvents() {
	b.budget = budget{entry: b.budget.entry + 1, round: b.budget.round + 1, left: StepsMax}
}

// Overrun reports whether subscribers were cut off since StartEvents because delivering all messages would take too long. They must be
// disconnected: see Subscriber.IsCutOff.
func (b *Broker) Overrun() bool { return b.budget.overrun }

// spend charges steps to a meter, and ends the round if they were its last. The lock is held.
func (b *Broker) spend(m *meter, steps int) {
	*m = meter{b.budget.round, m.in(b.budget.round) + steps}
	b.budget.left -= steps
	if b.budget.left < 0 {
		b.endRound()
	}
}

// endRound suspends the costliest subscribers of the costliest users. After strikesMax such rounds it suspends all subscribers of a user,
// which may have more that have not had their turn, and after roundsMax those of all users. The lock is held.
func (b *Broker) endRound() {
	u := &b.budget
	if u.users == nil {
		u.users = map[string]*account{}
	}
	u.ended++
	costs, totals := b.costsByUser(), map[string]int{}
	for user, subs := range costs {
		if u.users[user] == nil {
			u.users[user] = new(account)
		}
		for _, steps := range subs {
			u.users[user].steps += steps
			if steps > 0 {
				totals[user] = u.users[user].steps
			}
		}
	}
	for _, user := range costliest(totals) {
		u.users[user].strikes++
		for _, s := range costliest(costs[user]) {
			s.suspended = u.entry
		}
	}
	for user, subs := range costs {
		if u.users[user].strikes >= strikesMax || u.ended >= roundsMax {
			for s := range subs {
				s.suspended = u.entry
			}
		}
	}
	for _, t := range b.topics[Pattern] {
		t.suspended = u.entry
		for s := range t.subs {
			if s.suspended != u.entry {
				t.suspended = 0
				break
			}
		}
	}
	u.round, u.left = u.round+1, laterSteps
}

// costsByUser returns the steps of the round of each subscriber, by the name of its user. The subscribers of a pattern share the cost of
// matching it. The lock is held.
func (b *Broker) costsByUser() map[string]map[*Subscriber]int {
	shares := map[*Subscriber]int{}
	for _, topics := range b.topics {
		for _, t := range topics {
			share := (t.cost.in(b.budget.round) + len(t.subs) - 1) / len(t.subs)
			for s := range t.subs {
				shares[s] += share
			}
		}
	}
	costs := map[string]map[*Subscriber]int{}
	for s, share := range shares {
		user := s.userName()
		if costs[user] == nil {
			costs[user] = map[*Subscriber]int{}
		}
		costs[user][s] = share + s.cost.in(b.budget.round)
	}
	return costs
}

// costliest returns the fewest keys that have seven eighths of the cost together.
func costliest[K comparable](costs map[K]int) []K {
	keys := slices.SortedFunc(maps.Keys(costs), func(a, b K) int { return cmp.Compare(costs[b], costs[a]) })
	total := 0
	for _, steps := range costs {
		total += steps
	}
	n := 0
	for rest := total; rest > total/8; n++ {
		rest -= costs[keys[n]]
	}
	return keys[:n]
}

// cutOff removes a subscriber from its topics, so that it gets no message behind the one that it misses. The lock is held.
func (b *Broker) cutOff(s *Subscriber) {
	b.budget.overrun = true
	s.cut.Store(true)
	s.noteDeparture(true)
	for kind, names := range s.names {
		for name := range names {
			b.remove(Kind(kind), name, s)
		}
	}
}
