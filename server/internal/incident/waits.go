package incident

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/model"
)

// A waiter is a client that
//
//   - is in a lock's queue,
//   - sleeps on the channel or the list by which its library signals a release, or
//   - polls: it was refused twice in short succession and keeps trying, and the key looks like a lock (see fsm.State.TenureOf) or was released
//     by its last holder.
//
// Outside the queue a wait counts only under the present holder, since a node can't tell one long wait from many short ones.

const subscriptionsQuery = "subscriptions "

// Waits finds the waiters of locks. It also exports the metrics of its Recorder.
type Waits struct {
	*Recorder
	// View calls a function with the node's state. Entries wait for it.
	View func(func(*fsm.State))
	// Subscriptions returns those of this node's clients whose channel or pattern is wanted.
	Subscriptions func(wanted func(channel string) bool) []Subscription
	Survey        func(ctx context.Context, question string) ([]string, error)
}

// Subscription is that of a client to a channel or a pattern.
type Subscription struct {
	Channel string
	Publish string // the command that reaches it from the shared port, or ""
	Client  fsm.Client
	DB      uint8
	Age     time.Duration
}

// awaited is a lock with refusals or waiters.
type awaited struct {
	model.Contention
	refused contended
	tenure  fsm.Tenure
	held    bool
	seen    map[[3]string]bool // the waiters outside the queue
	// stuck is the longest wait that no expiry may end. Polling counts only once the lease was renewed during the wait, unlike a throttle's.
	stuck time.Duration
}

type lockName struct {
	db   uint8
	name string
}

// census collects the selected locks from all sources.
type census struct {
	*Recorder
	state    *fsm.State
	selected func(db uint8, name string) bool
	now      int64
	locks    map[lockName]*awaited
}

// Contention returns the selected locks that have waiters or were refused in the last minute, the most contended first. It lacks the
// subscribers of nodes that don't answer. A lock that is selected by its name also counts if it has listeners.
func (w Waits) Contention(ctx context.Context, sel model.Selection, user *acl.User) []model.Contention {
	subs := w.askSubscriptions(ctx, &sel)
	locks := []model.Contention{}
	for at, l := range w.find(func(db uint8, name string) bool { return selects(&sel, db, name) }, subs) {
		if l.Refusals+l.Waiting > 0 && len(at.name) <= NameMax && MayRead(user, at.name) {
			locks = append(locks, l.Contention)
		}
	}
	for i := range subs {
		if !watches(subs[i].Channel, &sel) || !MayRead(user, sel.Name) {
			continue
		}
		if len(locks) == 0 {
			locks = append(locks, model.Contention{Name: sel.Name})
		}
		locks[0].Listeners = append(locks[0].Listeners, *w.clientOf(&subs[i].Client))
	}
	slices.SortFunc(locks, func(a, b model.Contention) int {
		return cmp.Or(cmp.Compare(b.Refusals+b.Waiting, a.Refusals+a.Waiting), cmp.Compare(b.Waited, a.Waited), cmp.Compare(a.Name, b.Name))
	})
	return locks[:min(len(locks), sel.Count)]
}

// askSubscriptions returns the subscriptions on all nodes that concern the selected locks.
func (w Waits) askSubscriptions(ctx context.Context, sel *model.Selection) []Subscription {
	ctx, cancel := context.WithTimeout(ctx, subscriptionsTimeout)
	defer cancel()
	answers, _ := w.Survey(ctx, subscriptionsQuery+string(encode(sel))) // the other waiters are known without it
	subs := w.subscriptionsFor(sel)
	for _, answer := range answers {
		var theirs []Subscription
		if decode([]byte(answer), &theirs) == nil {
			subs = append(subs, theirs...)
		}
	}
	return subs
}

// AnswerSubscriptions answers the query of another node's Contention. It returns false for any other question.
func (w Waits) AnswerSubscriptions(question string) (string, bool) {
	var sel model.Selection
	data, ok := strings.CutPrefix(question, subscriptionsQuery)
	if !ok || decode([]byte(data), &sel) != nil {
		return "", false
	}
	return string(encode(w.subscriptionsFor(&sel))), true
}

func (w Waits) subscriptionsFor(sel *model.Selection) []Subscription {
	subs := w.Subscriptions(func(channel string) bool {
		return watches(channel, sel) || slices.ContainsFunc(locksOfSignal(channel), func(name string) bool { return selects(sel, sel.DB, name) })
	})
	return subs[:min(len(subs), subscriptionsMax)]
}

// watches reports whether a subscription is for the events of the one lock that is selected.
func watches(pattern string, sel *model.Selection) bool {
	return sel.Exact && strings.HasPrefix(pattern, fsm.LockChannelPrefix) &&
		fsm.MatchWithin(pattern, fsm.LockChannelPrefix+strconv.Itoa(int(sel.DB))+"__:"+sel.Name, 4*NameMax)
}

// find returns the selected locks that any source knows.
func (w Waits) find(selected func(db uint8, name string) bool, subs []Subscription) map[lockName]*awaited {
	polled, now := w.polled(selected)
	c := census{Recorder: w.Recorder, selected: selected, now: now, locks: map[lockName]*awaited{}}
	w.View(func(s *fsm.State) {
		c.state = s
		for i := range polled {
			c.lock(polled[i].db, polled[i].name).refused = polled[i]
		}
		s.EachLockQueue(c.addQueue)
		s.EachListWaiter(signalListPrefix, c.addBlocked)
		for i := range subs {
			c.addSubscriber(&subs[i])
		}
	})
	for _, l := range c.locks {
		c.addRefusals(l)
	}
	return c.locks
}

func (c *census) lock(db uint8, name string) *awaited {
	l := c.locks[lockName{db, name}]
	if l == nil {
		l = &awaited{Contention: model.Contention{Name: name}, seen: map[[3]string]bool{}}
		l.tenure, l.held = c.state.TenureOf(db, name)
		c.locks[lockName{db, name}] = l
	}
	return l
}

func (c *census) addQueue(db uint8, name string, waiters int, since int64) {
	if c.selected(db, name) {
		l := c.lock(db, name)
		l.Waiting, l.Waited = int64(waiters), micros(max(0, c.now-since))
		l.stuck = l.Waited
	}
}

// addSubscriber adds a subscriber as a waiter of the first lock of its channel that is held, or else of the first.
func (c *census) addSubscriber(sub *Subscription) {
	names := locksOfSignal(sub.Channel)
	if names == nil {
		return
	}
	held := slices.IndexFunc(names, func(name string) bool {
		_, held := c.state.TenureOf(sub.DB, name)
		return held
	})
	w := model.Waiter{How: model.Subscribes}
	if sub.Publish != "" {
		w.Wake = []string{sub.Publish, sub.Channel, "0"}
	}
	if name := names[max(held, 0)]; c.selected(sub.DB, name) {
		l := c.lock(sub.DB, name)
		l.stuck = max(l.stuck, c.add(l, &sub.Client, c.now-sub.Age.Microseconds(), w))
	}
}

// addBlocked adds a client that blocks on a signal. Its library blocks anew after each lease, so it counts from the lock's first refusal.
func (c *census) addBlocked(db uint8, key string, client *fsm.Client) {
	if name := signalledLockPrefix + strings.TrimPrefix(key, signalListPrefix); c.selected(db, name) {
		l := c.lock(db, name)
		l.stuck = max(l.stuck, c.add(l, client, l.refused.contested, model.Waiter{How: model.Blocks, Wake: []string{"LPUSH", key, "1"}}))
	}
}

// addRefusals adds the refusals of the last minute, and the clients that poll.
func (c *census) addRefusals(l *awaited) {
	r := &l.refused
	l.Refusals = r.refusals(c.now)
	if l.Refusals == 0 {
		return
	}
	l.LastRefusal, l.MoreClients = micros(c.now-r.last), r.overflow > 0 && c.now-r.overflow < window
	slices.SortStableFunc(r.pollers, func(a, b poller) int { return cmp.Compare(b.last, a.last) })
	isLock := l.tenure.IsLock || l.held && r.released
	for _, p := range r.pollers {
		if c.now-p.last < window {
			l.Clients = append(l.Clients, *c.clientOf(p.client))
		}
		if !isLock || !p.isPolling(c.now) {
			continue
		}
		waited := c.add(l, p.client, p.first, model.Waiter{How: model.Polls})
		if l.tenure.Leased > c.now-waited.Microseconds() {
			l.stuck = max(l.stuck, waited)
		}
	}
}

// add adds a waiter that is not in the queue, and returns for how long it has waited. A process counts once for each signal.
func (c *census) add(l *awaited, client *fsm.Client, since int64, w model.Waiter) time.Duration {
	w.Client, w.HasWaited = *c.clientOf(client), true
	since = max(since, l.refused.progress, l.tenure.Since)
	if since > 0 {
		w.Waited = micros(max(0, c.now-since))
	}
	process := [3]string{w.Origin.Host, cmp.Or(w.Origin.PID, w.Origin.ID, w.Addr+w.Node)}
	if id := [3]string{process[0], process[1], strings.Join(w.Wake, " ")}; !l.seen[id] {
		l.seen[id], l.seen[process] = true, true
		l.Waiting++
		if len(l.Waiters) < pollersMax {
			l.Waiters = append(l.Waiters, w)
		}
	}
	l.Waited = max(l.Waited, w.Waited)
	return w.Waited
}
