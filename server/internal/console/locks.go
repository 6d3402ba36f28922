package console

import (
	"strconv"
	"time"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/model"
)

// lockView is what the page shows of a lock.
type lockView struct {
	Name, Link  string
	Kind        string
	Held        string
	Left        leaseView
	Delay, Free string      // the delay after an expiry, and what is left of it; "" for none
	Grants      []grantView // empty without a known holder
	More        int64       // holders beyond Grants
	Votes       []grantView
	Waiting     int64
	Waiters     []clientView // in the queue
	Unqueued    []waiterView
	Fields      []string // the first members of a collection
	Value       bool     // the key doesn't look like a lock, so the console doesn't break it
	Collection  bool     // a break deletes members that the page doesn't show

	Token   uint64          // the highest token that LOCK.INFO reports, which ties a link to the present holders
	Members map[string]bool // see readMembers; only for a break

	breakToken uint64 // see model.Lock.BreakToken
	newest     uint64 // the highest token of any holder, listed or not; see findTarget for that of members
	valueType  string // see model.Lock.Type
}

// Others returns the number of holders after the first.
func (l *lockView) Others() int64 { return max(0, int64(len(l.Grants))+l.More-1) }

// Listed returns the number of waiters that the view has.
func (l *lockView) Listed() int { return len(l.Waiters) + len(l.Unqueued) }

// grantView is one holder of a lock, or a vote of a seat.
type grantView struct {
	clientView
	Token, Held   string
	Left          leaseView
	Session, Note string
	Seat          int64
	Offered       bool

	token uint64
	held  time.Duration
}

// clientView is a client that holds a lock or waits for it. Client is its name, and User is "" for the default user.
// Waited is "" unless it is a waiter whose time is known. For a proxy's client, Addr has the process and the host, and Find
// may have the command that finds the process.
type clientView struct{ Client, User, Owner, Addr, Library, Node, Waited, Find string }

// viewLock returns the view of a lock, with up to limit holders, votes and waiters each.
func (c *Console) viewLock(m *model.Lock, db uint8, limit int) lockView {
	l := lockView{
		Name: lockName(m.Key, textMax), Link: lockLink(db, m.Key), Kind: kindOf(m), Held: duration(m.Held),
		Left: viewLease(m.Left, c.leaseTTL(db, m.Key, &m.Grant)), Waiting: m.Waiting, Votes: c.viewGrants(db, m.Key, m.Votes, limit),
		newest: uint64(max(m.Token, m.NewestVote())), valueType: m.Type,
		Value: m.State() == model.Value, Collection: m.HasMembers() || m.Type == "list", breakToken: uint64(m.BreakToken()),
	}
	l.Token = l.newest
	if m.Delay > 0 {
		l.Delay = duration(m.Delay)
	}
	if m.DelayLeft > 0 {
		l.Free = duration(m.DelayLeft)
	}
	if m.State() != model.Undecided {
		l.Grants = c.viewGrants(db, m.Key, m.Holders, limit)
		l.More = m.Holding - int64(len(l.Grants))
	}
	for _, w := range m.Waiters[:min(len(m.Waiters), limit)] {
		l.Waiters = append(l.Waiters, viewClient(w))
	}
	l.Unqueued = viewWaiters(c.waits[m.Key].Waiters)
	for _, member := range m.Members {
		l.Fields = append(l.Fields, optional(member)+model.ThreadOf(member))
	}
	return l
}

// kindOf returns the label for the kind of a lock.
func kindOf(m *model.Lock) string {
	switch {
	case m.OnSeats():
		return "Redlock on seats"
	case m.Mode == model.ModeShared:
		return "shared lock"
	case m.Mode == model.ModePermits:
		return "semaphore, limit " + grouped(m.Permits)
	case m.Mode == model.ModeDelay:
		return "in lock delay"
	case m.Mode == "":
		return m.Type + " key"
	}
	return "exclusive lock"
}

// optional returns a user's text for a page, "" if it is empty.
func optional(text string) string {
	if text == "" {
		return ""
	}
	return visible(text, textMax)
}

// leaseView is what a lease has left. An open page counts it down.
type leaseView struct {
	Text       string
	Runs       bool  // there is an end
	Milli, TTL int64 // the time left and the length of the lease, which fills the bar, in milliseconds
}

func viewLease(left, ttl time.Duration) leaseView {
	if left < 0 {
		return leaseView{Text: "no lease"}
	}
	return leaseView{duration(left), true, left.Milliseconds(), max(left, ttl).Milliseconds()}
}

// leaseTTL returns the length of a grant's lease. If the node doesn't know it, the lease is assumed to run since the grant.
func (c *Console) leaseTTL(db uint8, name string, g *model.Grant) time.Duration {
	if g.Left >= 0 {
		if ttl := c.cfg.LeaseTTL(db, name, uint64(g.Token)); ttl > 0 {
			return ttl
		}
	}
	return g.Held + g.Left
}

func viewClient(c model.Client) clientView {
	v := clientView{Client: optional(c.Name), Owner: optional(c.Owner), Addr: optional(c.Addr), Library: optional(c.Library), Node: optional(c.Node)}
	if process := c.Origin.Describe(); process != "" {
		v.Addr, v.Node, v.Find = process, "", shellLine(c.Origin.FindCommand())
	}
	if c.User != acl.Default {
		v.User = optional(c.User)
	}
	if c.HasWaited {
		v.Waited = duration(c.Waited)
	}
	return v
}

// viewGrants returns the views of the first holders or votes of a lock.
func (c *Console) viewGrants(db uint8, name string, grants []model.Grant, limit int) (views []grantView) {
	for _, g := range grants[:min(len(grants), limit)] {
		v := grantView{
			clientView: viewClient(g.Client), Left: viewLease(g.Left, c.leaseTTL(db, name, &g)), Note: optional(g.Note), Seat: g.Seat, Offered: g.Reserved,
			Token: tokenText(uint64(g.Token)), token: uint64(g.Token), held: g.Held,
		}
		if g.Seat == 0 { // the age of a vote is unknown
			v.Held = duration(g.Held)
		}
		if g.Session != 0 {
			v.Session = strconv.FormatInt(g.Session, 10)
		}
		views = append(views, v)
	}
	return views
}

// tokenText returns a fencing token without commas, since tokens are compared, or "" for 0.
func tokenText(token uint64) string {
	if token == 0 {
		return ""
	}
	return strconv.FormatUint(token, 10)
}
