package console

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/model"
)

// lockView is what the page shows of a lock.
type lockView struct {
	Name, Link    string // Link is "" if the name is too long for one
	Kind, Through string
	Since         time.Time
	Held          string
	Left          leaseView
	Delay, Free   string      // the delay after an expiry, and what is left of it; "" for none
	Grants        []grantView // empty without a holder
	More          int64       // holders beyond Grants
	Votes         []grantView
	Waiting       int64
	Waiters       []clientView
}

// grantView is one holder of a lock, or a vote of a seat.
type grantView struct {
	clientView
	Token, Held   string
	Left          leaseView
	Session, Note string
	Seat          int64
	Offered       bool
}

// clientView is a client that holds a lock or waits for it.
type clientView struct{ Owner, Client, Library, Node string }

// viewLock returns the view of a lock, with up to limit holders, votes and waiters each.
func viewLock(m *model.Lock, db uint8, limit int) lockView {
	l := lockView{
		Name: visible(m.Key, textMax), Link: lockLink(db, m.Key), Kind: cmp.Or(m.Mode, m.Type+" of a library"), Through: m.Through,
		Since: time.Now().Add(-m.Held), Held: duration(m.Held), Left: viewLease(m.Left), Waiting: m.Waiting, Votes: viewGrants(m.Votes, limit),
	}
	if m.Delay > 0 {
		l.Delay = duration(m.Delay)
	}
	if m.DelayLeft > 0 {
		l.Free = duration(m.DelayLeft)
	}
	if m.State() != model.Undecided {
		l.Grants = viewGrants(m.Holders, limit)
		l.More = m.Holding - int64(len(l.Grants))
	}
	for _, w := range m.Waiters[:min(len(m.Waiters), limit)] {
		l.Waiters = append(l.Waiters, viewClient(w))
	}
	return l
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
	Text  string
	Runs  bool  // there is an end
	Milli int64 // left, in milliseconds
}

// BarMost returns the time left that fills a bar, in milliseconds.
func (leaseView) BarMost() int64 { return barMost.Milliseconds() }

// Bar returns the time left as the bar shows it.
func (l leaseView) Bar() int64 { return min(l.Milli, l.BarMost()) }

func viewLease(left time.Duration) leaseView {
	if left < 0 {
		return leaseView{Text: "no lease"}
	}
	return leaseView{duration(left), true, left.Milliseconds()}
}

func viewClient(c model.Client) clientView {
	return clientView{
		Owner: optional(c.Owner), Client: strings.TrimSpace(optional(c.Name) + " " + optional(c.Addr)), Library: optional(c.Library), Node: optional(c.Node),
	}
}

// viewGrants returns the views of the first holders or votes.
func viewGrants(grants []model.Grant, limit int) (views []grantView) {
	for _, g := range grants[:min(len(grants), limit)] {
		v := grantView{clientView: viewClient(g.Client), Left: viewLease(g.Left), Note: optional(g.Note), Seat: g.Seat, Offered: g.Reserved}
		if g.Token != 0 {
			v.Token = strconv.FormatInt(g.Token, 10) // without commas, since tokens are compared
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
