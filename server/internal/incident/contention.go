package incident

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/server/model"
)

// Refusals are counted for a window of lease time, which moves a bucket at a time.
const (
	window  = int64(time.Minute / time.Microsecond)
	buckets = 12
	bucket  = window / buckets
	ways    = 8
)

// contention counts the refusals of recent names. Each name has a set of a few places, and takes that with the fewest refusals. So a
// flood of names that are refused once doesn't push out the contended ones.
type contention struct {
	ids   [contendedMax]uint64
	names [contendedMax]*contended

	processes *origin.Directory
}

type contended struct {
	db        uint8
	name      string
	counts    [buckets]int64
	seats     [fsm.SeatsMax + 1]int64 // refusals that have not made a majority yet
	last      int64                   // lease time of the last refusal
	since     int64                   // of the first refusal or the last grant, whichever is later
	pollers   []poller
	attempts  []attempt // the latest refusals, oldest first
	overflow  int64     // when a poller was last left out
	progress  int64     // lease time of the last grant, or of a script's admission
	contested int64     // of the first refusal after that; before it if there is none yet
	released  bool      // the last grant ended by a release, which a throttle's never does
}

type poller struct {
	id     uint64
	client *fsm.Client
	last   int64 // lease time of its last refusal
	first  int64 // of the first refusal in a series without a pause over pollPauseMax
	pause  int64 // before its last refusal
	older  int64 // of its last refusal that is no longer in attempts; 0 for none
}

// isPolling reports whether the client was refused several times, and its next attempt is not long overdue. p may be nil.
func (p *poller) isPolling(now int64) bool {
	return p != nil && p.last > p.first && now-p.last <= min(pollPauseMax, pollSlack+3*p.pause)
}

// attempt is a refusal that is withdrawn if its owner joins the queue. The Go client, for one, tries a lock before it waits.
type attempt struct {
	owner, poller uint64
	at            int64
}

// ownerID identifies the owner of an acquire.
func ownerID(o *fsm.Observation) uint64 {
	if len(o.Owners) == 0 {
		return 0
	}
	return maphash.String(seed, o.Owners[0])
}

// setOf returns the first place of a name's set.
func setOf(id uint64) int { return int(id % (contendedMax / ways) * ways) }

func (t *contention) find(id uint64) *contended {
	first := setOf(id)
	if i := slices.Index(t.ids[first:first+ways], id); i >= 0 {
		return t.names[first+i]
	}
	return nil
}

func (t *contention) insert(id uint64, o *fsm.Observation, now int64) *contended {
	least := setOf(id)
	for i, end := least+1, least+ways; i < end && t.names[least] != nil; i++ {
		a, b := t.names[i], t.names[least]
		if a == nil || cmp.Or(cmp.Compare(a.weight(now), b.weight(now)), cmp.Compare(a.last, b.last)) < 0 {
			least = i
		}
	}
	t.ids[least] = id
	t.names[least] = &contended{db: o.DB, name: strings.Clone(o.Key[:min(len(o.Key), NameMax+1)]), last: now, since: now}
	return t.names[least]
}

// weight is at least 1, so that a name whose other seats have yet to refuse doesn't lose its place first.
func (c *contended) weight(now int64) int64 { return max(1, c.refusals(now)) }

// refusals returns the number of refusals in the window.
func (c *contended) refusals(now int64) (n int64) {
	for b := max(0, max(now, c.last)/bucket-buckets+1); b <= c.last/bucket; b++ {
		n += c.counts[b%buckets]
	}
	return n
}

// granted notes a grant, and returns for how long its holder has polled for the last release.
func (t *contention) granted(id uint64, holder *fsm.Client, now int64) (waited time.Duration) {
	c := t.find(id)
	if c == nil {
		return 0
	}
	if p := t.pollerOf(c, holder); p != nil {
		if c.released && p.isPolling(now) {
			waited = micros(now - max(p.first, c.progress))
		}
		p.first = never
	}
	c.since, c.progress = now, now
	return waited
}

// pollerOf returns the poller that a client is, or nil.
func (t *contention) pollerOf(c *contended, client *fsm.Client) *poller {
	onPort, onSeat := t.pollerID(client, false), t.pollerID(client, true)
	if i := slices.IndexFunc(c.pollers, func(p poller) bool { return p.id == onPort || p.id == onSeat }); i >= 0 {
		return &c.pollers[i]
	}
	return nil
}

// never is poller.first after a grant.
const never = math.MaxInt64

// used notes a change of a key. It ends the waits if a script has admitted a request, or if a refused client renews the key itself, as one
// does that drops duplicates within a sliding window.
func (t *contention) used(id uint64, o *fsm.Observation, now int64) {
	c := t.find(id)
	if c != nil && (o.Admitted || o.Client != nil && !o.MayRenew && t.pollerOf(c, o.Client).isPolling(now)) {
		c.progress = now
	}
}

func (t *contention) ended(id uint64, released bool) {
	if c := t.find(id); c != nil {
		c.released = released
	}
}

// refused notes a refusal, and reports whether it counts. An attempt on the seats counts once, when a majority has refused it.
func (t *contention) refused(id uint64, o *fsm.Observation, e *entry) bool {
	now, c := e.lease, t.find(id)
	if c == nil {
		c = t.insert(id, o, now)
	}
	if now-c.last > window || len(c.pollers) == 0 {
		c.since = now
	}
	for b := max(c.last/bucket, now/bucket-buckets) + 1; b <= now/bucket; b++ {
		c.counts[b%buckets] = 0
		for seat, n := range c.seats { // a seat that was down, or had a stale vote, starts afresh
			c.seats[seat] = min(max(n, 0), 1)
		}
	}
	if c.contested <= c.progress {
		c.contested = now
	}
	c.last = now
	if o.Space != fsm.SharedSpace && !c.completesMajority(o.Space, e.majority) {
		return false
	}
	c.counts[now/bucket%buckets]++
	c.noteAttempt(attempt{ownerID(o), c.notePoller(t.pollerID(o.Client, o.Space != fsm.SharedSpace), o, now), now})
	return true
}

func (c *contended) noteAttempt(a attempt) {
	if len(c.attempts) == attemptsKept {
		oldest := c.attempts[0]
		if i := slices.IndexFunc(c.pollers, func(p poller) bool { return p.id == oldest.poller }); i >= 0 {
			c.pollers[i].older = oldest.at
		}
		c.attempts = slices.Delete(c.attempts, 0, 1)
	}
	c.attempts = append(c.attempts, a)
}

// queued withdraws the refusals of an owner that is in the lock's queue.
func (t *contention) queued(id uint64, o *fsm.Observation) {
	c := t.find(id)
	if c == nil {
		return
	}
	owner := ownerID(o)
	for i := len(c.attempts) - 1; i >= 0; i-- {
		if a := c.attempts[i]; a.owner == owner {
			c.attempts = slices.Delete(c.attempts, i, i+1)
			c.withdraw(a)
		}
	}
}

// withdraw undoes a refusal that has been removed from attempts.
func (c *contended) withdraw(a attempt) {
	if n := &c.counts[a.at/bucket%buckets]; *n > 0 && c.last/bucket-a.at/bucket < buckets {
		*n--
	}
	if i := slices.IndexFunc(c.pollers, func(p poller) bool { return p.id == a.poller }); i >= 0 {
		if last, found := c.lastRefusal(&c.pollers[i]); found {
			c.pollers[i].last = last
		} else {
			c.pollers = slices.Delete(c.pollers, i, i+1)
		}
	}
	c.last = c.overflow
	for _, p := range c.pollers {
		c.last = max(c.last, p.last)
	}
}

func (c *contended) lastRefusal(p *poller) (at int64, found bool) {
	for _, a := range slices.Backward(c.attempts) {
		if a.poller == p.id {
			return a.at, true
		}
	}
	return p.older, p.older > 0
}

// completesMajority counts a seat's refusal. A majority takes one from every seat, so those that have yet to refuse go below zero.
func (c *contended) completesMajority(seat uint8, majority int) bool {
	c.seats[seat]++
	for _, n := range c.seats {
		if n > 0 {
			majority--
		}
	}
	if majority > 0 {
		return false
	}
	for i := range c.seats {
		c.seats[i]--
	}
	return true
}

// pollerID identifies a client by its user, its host and its name. Behind a proxy its process counts too, as far as it is known. Without a
// proxy and a name, each connection of the shared port counts as one.
func (t *contention) pollerID(c *fsm.Client, onSeat bool) uint64 {
	addr, from := c.Addr, t.processes.Find(c.Origin)
	if c.Origin != "" || c.Name != "" || onSeat {
		addr = addr[:strings.LastIndexByte(addr, ':')+1]
	}
	return maphash.Comparable(seed, [...]string{c.User, c.Name, addr, from.Host, from.PID, from.OSUser})
}

// notePoller notes the client of a refusal under an id, and returns that.
func (c *contended) notePoller(id uint64, o *fsm.Observation, now int64) uint64 {
	oldest := 0
	for i := range c.pollers {
		if p := &c.pollers[i]; p.id == id {
			p.first, p.pause, p.last = min(p.first, now), now-p.last, now
			if p.pause > pollPauseMax {
				p.first = now
			}
			if p.client.Origin != o.Client.Origin { // the earlier connection may have closed
				p.client = new(o.Client.Clone())
			}
			return id
		}
		if c.pollers[i].last < c.pollers[oldest].last {
			oldest = i
		}
	}
	switch {
	case len(c.pollers) < pollersMax:
		c.pollers = append(c.pollers, poller{id: id, client: new(o.Client.Clone()), first: now, last: now})
	case now-c.pollers[oldest].last > bucket:
		c.overflow = max(c.overflow, c.pollers[oldest].last)
		c.pollers[oldest] = poller{id: id, client: new(o.Client.Clone()), first: now, last: now}
	default:
		c.overflow = now
	}
	return id
}

// polled returns copies of the selected names of the table, and the lease time.
func (r *Recorder) polled(selected func(db uint8, name string) bool) (list []contended, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range &r.contention.names {
		if c != nil && selected(c.db, c.name) {
			list = append(list, *c)
			list[len(list)-1].pollers = slices.Clone(c.pollers)
		}
	}
	return list, r.leaseNow()
}

// Signalled counts the wait that a message on a channel ends. subscribed returns the age of this node's oldest subscription to it, or 0.
func (r *Recorder) Signalled(db uint8, channel string, subscribed func() time.Duration) {
	names := locksOfSignal(channel)
	if names == nil {
		return
	}
	waited := subscribed()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range names {
		if c := r.contention.find(nameID(db, name)); c != nil && waited > 0 {
			r.Ended.Observe(min(waited, micros(max(0, r.leaseNow()-c.progress))).Seconds())
			return
		}
	}
}

func selects(sel *model.Selection, db uint8, name string) bool {
	return sel.HasDB(db) && (name == sel.Name || !sel.Exact && strings.HasPrefix(name, sel.Name)) && sel.Search.Matches(name)
}

// MayRead reports whether a user, which may be nil, may see the records of a lock.
func MayRead(user *acl.User, name string) bool {
	return user != nil && user.PermitsKey(acl.Key{Name: name, Access: acl.Read}, fsm.Match)
}
