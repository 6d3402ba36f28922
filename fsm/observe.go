package fsm

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/fsm/script"
)

// Observations tell a node what commands have tried to do with locks. They are not part of the state, and may differ between replicas.
// So the code in this file changes no record and charges no steps. These limits bound its work for one command or expiry.
const (
	observedKeys    = 64
	observedOwners  = 64
	observedChanges = 256
	observedWaiters = 256
	observedScripts = 4096
)

// Outcome is the kind of an Observation.
type Outcome uint8

const (
	// KeyUsed: a command changed the key, or tried to acquire it and was not refused.
	KeyUsed Outcome = iota
	// AcquireRefused: a command tried to acquire the key, which was taken.
	AcquireRefused
	// OwnerMissed: a command that may be a release or an extend left the key unchanged, or is a SET XX, which compares no owner.
	OwnerMissed
	// SessionMissed: a command tried to renew or close a session that doesn't exist.
	SessionMissed
	// LeaseExpired: a grant expired.
	LeaseExpired
	// GrantBroken: the next "break" event ends a grant, or the newest of several. Client is nil if there was none.
	GrantBroken
)

// Observation is a command's effect on one key, or an expiry.
type Observation struct {
	Outcome   Outcome
	Space, DB uint8
	Reader    bool // of an expiry: other SHARED holders don't conflict with this one
	Release   bool // of OwnerMissed: the command is known to be a release, or has overwritten the key
	Queued    bool // of an acquire: Owners[0] joins the lock's queue, or is in it already
	// PlainAcquire marks the expiry of a string whose acquire could not also be a renewal. Snapshots don't keep that.
	PlainAcquire bool
	// MayRenew marks a script that can acquire the key, but may be a renewal that found its lock gone.
	MayRenew bool
	// Admitted marks a script that can acquire the key and has changed it, as for another reader, or a request within a rate limit.
	Admitted bool
	Events   int // how many of Result.Events came before; a script's own come after
	Key      string
	Command  string
	Owners   []string // of an expired grant, or the arguments of a command that may be owners
	Client   *Client  // the holder of an expired grant, which may be kept, or the sender; nil for KeyUsed, except for MayRenew and EXPIRE
	Session  uint64
	// Of an expiry, and in part of a break: the token, and the microseconds from the grant to its deadline, since then, and of its last lease (0 if unknown).
	Token                uint64
	Held, Overdue, Lease int64
}

// Observed has the observations of an entry. It is valid until the next Apply.
type Observed struct {
	List     []Observation
	Cluster  string
	Majority int // of the seats
	// Previous is the index of the entry before, and PreviousWall the wall time after it.
	Previous                uint64
	PreviousWall, Wall, Now int64
}

// observer collects the observations of an entry in buffers that it reuses.
type observer struct {
	list    []Observation
	owners  []string
	clients []Client
	sender  *Client                // see call.sender
	scripts map[string]*scriptRole // by SHA1
}

// scriptRole is what a node has learned about a script. A refused acquire and a late release look alike: both name the key and an owner,
// and change nothing. But a release never creates the key. Some renewals do, so Observation.PlainAcquire decides those for each grant.
type scriptRole struct {
	acquires uint64 // bit i: it has created KEYS[i+1], or NX has kept it from that
	releases bool   // it has removed KEYS[1]
	// It names a command that writes, one that can create a key, and GET, which a renewal needs to compare the owner.
	writes, creates, compares bool
}

// comparesOwner reports whether the command at hand is a script that may renew a lock as well as acquire it.
func (r *scriptRun) comparesOwner() bool { return r.role != nil && r.role.compares }

func (o *observer) reset() {
	o.list, o.owners, o.clients = emptied(o.list), emptied(o.owners), emptied(o.clients)
}

// emptied returns a buffer for reuse, or nil if it has grown large.
func emptied[T any](buffer []T) []T {
	if cap(buffer) > 16*usualEvents {
		return nil
	}
	clear(buffer)
	return buffer[:0]
}

// keep copies arguments, which are valid only during Apply.
func (o *observer) keep(args []string) []string {
	from := len(o.owners)
	o.owners = append(o.owners, args[:min(len(args), observedOwners)]...)
	return o.owners[from:]
}

func (o *observer) keepClient(c *Client) *Client {
	o.clients = append(o.clients, *c)
	return &o.clients[len(o.clients)-1]
}

func (o *observer) roleOf(p *script.Program) *scriptRole {
	role := o.scripts[p.SHA1]
	if role != nil {
		return role
	}
	if o.scripts == nil || len(o.scripts) == observedScripts {
		o.scripts = map[string]*scriptRole{}
	}
	role, named := &scriptRole{}, map[string]bool{}
	p.EachString(func(name string) {
		role.compares = role.compares || ascii.Is(name, "get")
		if spec := byName[ascii.Lower(name)]; spec != nil && spec.Has(Write) {
			named[spec.Name], role.writes, role.creates = true, true, role.creates || spec.Has(DenyOOM)
		}
	})
	if named["hincrby"] && !named["del"] && !named["unlink"] && !named["hdel"] {
		role.acquires = 1 // a re-entrant lock, which this script may only ever enter again
	}
	o.scripts[p.SHA1] = role
	return role
}

// observe adds an observation of the command at hand, and returns it. owners is a result of keep.
func (c *call) observe(outcome Outcome, key string, owners []string) *Observation {
	o := &c.s.observer
	o.list = append(o.list, Observation{
		Outcome: outcome, Space: c.db.space, DB: c.db.num, Events: len(c.s.events), Key: key, Command: c.spec.Name, Owners: owners,
	})
	x := &o.list[len(o.list)-1]
	if outcome != KeyUsed {
		x.Client = o.keepClient(c.client)
	}
	return x
}

// observeCommand observes a write that is no script and has succeeded. v is its reply, changed says whether it changed anything,
// and events is the number of events before it.
func (c *call) observeCommand(v *reply.Value, changed bool, events int) {
	args, outcome := c.args, KeyUsed
	null, waits := v.IsNull(), v.Kind == Waits.Kind && v.Str == Waits.Str
	switch name := c.spec.Name; {
	case name == "lock.acquireall":
		names, _ := c.spec.Keys(args)
		owner := c.s.observer.keep(args[1:2])
		queued := waits || null && c.isQueued(names[0], args[1])
		for _, key := range names {
			outcome = KeyUsed
			if null && c.isTaken(key) {
				outcome = AcquireRefused
			}
			c.observe(outcome, key, owner).Queued = queued
		}
		return
	case !changed && (name == "session.keepalive" || name == "session.close"):
		id, _ := ParseInt(args[1])
		c.observe(SessionMissed, "", nil).Session = uint64(id)
		return
	case c.spec.First != 1 || len(args) < 3:
		return
	case name == "lock.acquire" && null:
		c.observe(AcquireRefused, args[1], c.s.observer.keep(args[2:])).Queued = c.isQueued(args[1], args[2])
		return
	case name == "lock.acquire" && waits:
		c.observe(KeyUsed, args[1], c.s.observer.keep(args[2:])).Queued = true
		return
	case name == "set" && optionAt(args, 3, "xx") > 0 && optionAt(args, 3, "ifeq") == 0:
		o := c.observe(OwnerMissed, args[1], c.s.observer.keep(args[2:3]))
		o.Release, o.Events = changed, events // its own grant is not that of a rival
		return
	case changed && (name == "expire" || name == "pexpire"):
		c.observe(KeyUsed, args[1], c.s.observer.keep(args[2:])).Client = c.s.observer.keepClient(c.client)
		return
	case changed:
	case name == "setnx", name == "set" && optionAt(args, 3, "nx") > 0:
		outcome = AcquireRefused
	case name == "lock.release", name == "lock.extend", name == "delifeq", name == "zrem", name == "hdel":
		c.observe(OwnerMissed, args[1], c.s.observer.keep(args[2:3])).Release = name != "lock.extend"
		return
	case name == "set", name == "delex":
		if i := optionAt(args, 2, "ifeq"); i > 0 && i+1 < len(args) {
			c.observe(OwnerMissed, args[1], c.s.observer.keep(args[i+1:i+2])).Release = name == "delex"
		}
		return
	}
	c.observe(outcome, args[1], c.s.observer.keep(args[2:]))
}

// optionAt returns the index of an option in args[from:], or 0.
func optionAt(args []string, from int, option string) int {
	if i := slices.IndexFunc(args[from:], func(a string) bool { return ascii.Is(a, option) }); i >= 0 {
		return from + i
	}
	return 0
}

// isTaken is call.taken without its cost.
func (c *call) isTaken(key string) bool {
	return c.s.get(c.db, key) != nil || c.awaited(key) || c.s.other(c.db, key) != nil
}

// isQueued reports whether an owner is among the first observedWaiters waiters of a lock.
func (c *call) isQueued(key, owner string) (found bool) {
	if q := c.s.waiters.queues[queueID{place{c.db.order, key}, lockQueue}]; q != nil {
		left := observedWaiters
		q.Scan(func(_ uint64, w *waiter) bool {
			found, left = ownerOfWait(w) == owner, left-1
			return !found && left > 0
		})
	}
	return found
}

// observeScript observes a script that began at start.
func (c *call) observeScript(keys, args []string, start savepoint) {
	run, role := &c.s.script, c.s.script.role
	if !role.writes && !run.wrote {
		return
	}
	owners, changes, decided := c.s.observer.keep(args), c.s.undo[start.changes:], false
	// Until a script has released a key, one that stops after EXISTS has found a key counts as an acquire.
	probed := role.creates && !role.releases && !run.wrote && run.found != nil
	for i, key := range keys[:min(len(keys), observedKeys)] {
		// A vote that completes a majority changes the other seats first.
		at := slices.IndexFunc(changes[:min(len(changes), observedChanges)], func(x change) bool {
			return x.db != nil && x.db.space == c.db.space && x.key == key
		})
		if at >= 0 && changes[at].old == nil || run.inner.conflict == key && key != "" {
			role.acquires |= 1 << i
		}
		outcome := KeyUsed
		switch {
		case at >= 0 || len(changes) > observedChanges:
			decided = true
			role.releases = role.releases || i == 0 && role.acquires&1 == 0 && c.db.keys.Get(key) == nil
		case role.acquires&(1<<i) == 0 && !probed:
			outcome = OwnerMissed
		case !decided && c.isTaken(key): // later keys are often the lock's queue or counter
			outcome, decided = AcquireRefused, true
		}
		o := c.observe(outcome, key, owners)
		o.Release, o.Events = role.releases, start.events
		o.Admitted = at >= 0 && role.acquires&(1<<i) != 0 && !role.compares
		if role.compares && outcome != OwnerMissed && (at < 0 || changes[at].old == nil) {
			o.MayRenew, o.Client = true, c.s.observer.keepClient(c.client)
		}
	}
}

// observeBreak observes the grant that a break ends. x is zero if there is none.
func (c *call) observeBreak(key string, x *holder) {
	if !c.s.Observes {
		return
	}
	o := c.observe(GrantBroken, key, nil)
	o.Client = nil
	if x.client != nil {
		o.Client, o.Token, o.Held = &x.client.Client, x.token, c.s.clock.now-x.since
	}
}

// observeExpiry observes the expiry of a grant.
func (s *State) observeExpiry(num uint8, key string, x *holder, reader bool, owners ...string) {
	if s.Observes {
		end := min(s.clock.now, max(x.since, s.endOfHolder(x)))
		s.observer.list = append(s.observer.list, Observation{
			Outcome: LeaseExpired, DB: num, Reader: reader, Events: len(s.events), Key: key, Owners: s.observer.keep(owners),
			Client: &x.client.Client, Session: x.options.sessionID(), Token: x.token, Held: end - x.since, Overdue: s.clock.now - end,
			Lease: s.ttlOf(x.ttl, x.options) * 1000,
		})
	}
}

// observeExpiredRecord is observeExpiry for a record, if it can be a lock.
func (s *State) observeExpiredRecord(num uint8, r *record, token uint64) {
	if owners := r.owners(); len(owners) > 0 && s.Observes {
		x := holder{token: token, since: r.since, deadline: r.deadline, client: r.client, options: r.options, ttl: r.ttl}
		s.observeExpiry(num, r.key, &x, false, owners...)
		if isString(r) {
			s.observer.list[len(s.observer.list)-1].PlainAcquire = r.plain
		}
	}
}

// owners returns the value of a string, or the members of a small hash or sorted set. Any other record is not a library's lock.
func (r *record) owners() (owners []string) {
	if isString(r) && len(r.str) <= OwnerMax {
		return []string{r.str}
	}
	if r.obj == nil || r.obj.Len() > observedOwners {
		return nil
	}
	add := func(name string, _ uint64) bool { owners = append(owners, name); return true }
	switch v := r.obj.(type) {
	case *collection.Hash:
		v.EachToken(add)
	case *collection.SortedSet:
		v.EachToken(add)
	}
	return owners
}

// isStranger reports whether the command at hand deletes the lock r of another client. Within a user, a command that names
// the owner is the holder's: applications pass locks between processes.
func (c *call) isStranger(r *record) bool {
	if c.client.User == r.client.User && c.client.Name == r.client.Name && !c.deletesFromAnotherHost(r) || c.client.User == System {
		return false
	}
	args, inScript := c.args[min(2, len(c.args)):], c == &c.s.script.inner
	if inScript {
		args = c.s.script.args
	}
	// A collection knows only the client that created it. The last of its holders may remove itself, and then the key.
	if !isString(r) && (!r.leased() || inScript && r.version > c.s.script.version) {
		return false
	}
	owners := r.owners()
	named := slices.ContainsFunc(args[:min(len(args), observedOwners)], func(a string) bool { return slices.Contains(owners, a) })
	return len(owners) > 0 && (!named || isString(r) && c.client.User != r.client.User)
}

// deletesFromAnotherHost tells unnamed clients apart. Only a lease shows that the key is no shared data, and any client may prune a
// collection. One host may use a unix socket, loopback, IPv4 and IPv6 at once, so only addresses of one kind are compared.
func (c *call) deletesFromAnotherHost(r *record) bool {
	a, b := hostOf(c.client), hostOf(&r.client.Client)
	return c.client.Name == "" && a != b && hostKind(a) != "" && hostKind(a) == hostKind(b) &&
		r.leased() && (isString(r) || c.spec.Name == "del" || c.spec.Name == "unlink")
}

// hostKind returns the kind of an IP address, or "" if it can't tell hosts apart, as the path of a unix socket.
func hostKind(host string) string {
	switch {
	case strings.HasPrefix(host, "127."):
		return "loopback"
	case strings.HasPrefix(host, "[") && host != "[::1]":
		return "IPv6"
	case host != "" && strings.Trim(host, "0123456789.") == "":
		return "IPv4"
	}
	return ""
}
