package fsm

import (
	"math"
	"slices"
	"strconv"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Ephemeral locks and sessions end with the connection that took them. The node of the connection gives it an id, and names it in a command
// of its own when the connection has closed. An owner that asks again through another connection has the lock by that one from then on, so
// that a node which notices the end of the first one late ends nothing.

var ephemeralRows = []row{
	{run: runDisconnect, Spec: &Spec{
		Name: "_disconnect", Arity: 2, Flags: Write, Added: rule.HoldsNamed, Text: command.UnknownInScript,
		Group: "lock", Since: "redfence", Args: "connection",
		Summary: "For the server: ends the ephemeral locks and sessions of a connection that has closed, and returns how many are left for a repetition",
	}},
}

// ephemeral has the locks and sessions of connections.
type ephemeral struct {
	locks *btree.BTreeG[sessionLock] // session is the id of a connection here
	count map[uint64]int             // locks by connection
}

func newEphemeral() ephemeral {
	return ephemeral{btree.NewBTreeGOptions(sessionLockBefore, btree.Options{NoLocks: true}), map[uint64]int{}}
}

func (t *ephemeral) join(l sessionLock) {
	if l.session == 0 {
		return
	}
	if _, there := t.locks.Set(l); !there {
		t.count[l.session]++
	}
}

func (t *ephemeral) leave(l sessionLock) {
	if l.session == 0 {
		return
	}
	if _, there := t.locks.Delete(l); !there {
		return
	}
	t.count[l.session]--
	if t.count[l.session] == 0 {
		delete(t.count, l.session)
	}
}

// HoldsEphemeral reports whether a connection holds an ephemeral lock or session. connection is the id that BindLock was given.
func (s *State) HoldsEphemeral(connection uint64) bool { return s.ephemeral.count[connection] > 0 }

// BindLock returns the arguments of a LOCK command as the log has them: behind EPHEMERAL stands the id of the client's connection. It
// returns false if the command has no such option. It requires that Resolve has accepted the command.
func BindLock(args []string, connection uint64) ([]string, bool) {
	at := lockOptionAt(args, "ephemeral")
	if at == 0 {
		return args, false
	}
	return slices.Insert(slices.Clone(args), at+1, strconv.FormatUint(connection, 10)), true
}

// lockOptionAt returns the index of an option of LOCK.ACQUIRE, LOCK.ACQUIREALL or SESSION.OPEN as the client sent it, or 0.
func lockOptionAt(args []string, option string) int {
	at := 0
	switch args[0] {
	case "lock.acquire":
		at = 4
	case "session.open":
		at = 2
	case "lock.acquireall":
		if n, ok := ParseInt(args[3]); ok && n > 0 && n <= int64(len(args)-4) {
			at = 4 + int(n)
		}
	}
	for ; at > 0 && at < len(args); at += 2 {
		if ascii.Is(args[at], option) {
			return at
		}
		if ascii.Is(args[at], "shared") || ascii.Is(args[at], "reentrant") || ascii.Is(args[at], "ephemeral") { // these have no value
			at--
		}
	}
	return 0
}

// parseConnection reads the id that BindLock has added. Scripts have no connection, so that they can't name one.
func parseConnection(text string) (uint64, reply.Value) {
	id, err := strconv.ParseUint(text, 10, 64)
	if err != nil || id == 0 {
		return 0, errSyntax
	}
	return id, reply.Value{}
}

// checkConnection refuses EPHEMERAL for locks where it can't be. A full connection can ask again for the locks that it has.
func (c *call) checkConnection(id uint64, owner string, names ...string) reply.Value {
	switch {
	case id == 0:
		return reply.Value{}
	case c.Budget != nil:
		return errSyntax
	case c.s.ephemeral.count[id] < SessionLocksMax || len(names) > 0 && c.hasByConnection(id, owner, names):
		return reply.Value{}
	}
	return errEphemeralMax
}

// hasByConnection reports whether an owner has all of the locks by a connection.
func (c *call) hasByConnection(id uint64, owner string, names []string) bool {
	c.Visit(len(names))
	return !slices.ContainsFunc(names, func(name string) bool {
		x, _ := c.lock(name).holder(owner)
		return x.options.connectionID() != id
	})
}

// sessionPlace stands for the database in the entry of an ephemeral session, whose id is there as the owner.
const sessionPlace = math.MaxUint16

// ofConnection returns the entry of a session among the locks of its connection.
func (x *session) ofConnection() sessionLock {
	return sessionLock{session: x.connection, db: sessionPlace, owner: strconv.FormatUint(x.id, 10)}
}

// runDisconnect ends the locks and sessions of a connection as if their leases had ended now: the client may have died, and a DELAY protects
// its last writes. Other holds may be of other connections, and stay. After SessionLocksMax locks, and all of one session, it leaves the
// rest for a repetition, and returns their number.
func runDisconnect(c *call) reply.Value {
	id, bad := parseConnection(c.args[1])
	if bad.IsError() {
		return bad
	}
	var all []sessionLock
	c.s.ephemeral.locks.Ascend(sessionLock{session: id}, func(l sessionLock) bool {
		if l.session == id {
			all = append(all, l)
		}
		return l.session == id
	})
	ended := 0
	for len(all) > 0 && ended < SessionLocksMax {
		ended++
		if all[0].db == sessionPlace {
			ended += c.disconnectSession(all[0].owner)
		} else {
			c.disconnectLock(all[0])
		}
		all = all[1:]
	}
	c.Visit(ended)
	return reply.Integer(int64(c.s.ephemeral.count[id]))
}

// disconnectSession ends an ephemeral session, and returns the number of its locks.
func (c *call) disconnectSession(id string) int {
	n, _ := strconv.ParseUint(id, 10, 64)
	x, _ := c.s.sessions.find(n)
	fresh := *x
	fresh.deadline = min(x.deadline, c.s.clock.now)
	c.s.putSession(x, &fresh)
	return c.s.endSession(&fresh, true)
}

// disconnectLock ends one ephemeral lock, unless it has ended with a session before it.
func (c *call) disconnectLock(at sessionLock) {
	if _, there := c.s.ephemeral.locks.Get(at); !there {
		return
	}
	d := c.s.databases[at.db]
	l := lockOf(d.keys.Get(at.key))
	owner := at.owner
	if l.holders == nil {
		owner = l.record.str
	}
	x, _ := l.holder(owner)
	c.in(d, func() {
		if len(x.options.holdIDs()) > 1 {
			c.releaseHold(l, x, plainHold)
			return
		}
		x.deadline = min(x.deadline, c.s.clock.now)
		c.s.endHolder(d, c.renewHolder(l, x), owner, true)
	})
}
