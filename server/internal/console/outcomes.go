package console

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// outcomes has what the latest forms did. A page reports an outcome only if it is here, since a URL can claim anything.
type outcomes struct {
	turn   chan struct{}                 // held while a form is executed, so that the second of a double click finds the first
	latest atomic.Pointer[[]formOutcome] // the newest first
}

// formOutcome is what one form did. done is a key of actions, or "free".
type formOutcome struct {
	user, lockLink, done, text string
	token                      uint64
}

// remember records an outcome. l is the lock before the action, or nil if it was free. The caller holds the turn.
func (c *Console) remember(q *query, done string, l *lockView) {
	at := time.Now().UTC().Format(time.DateTime) + " UTC"
	o := formOutcome{c.source().User, q.Self, done, "The lock was already free at " + at + ".", q.Token}
	switch done {
	case "ask":
		o.text = fmt.Sprintf("The release was requested at %s%s. Only a holder that watches the lock receives the request.", at, l.fromHolder())
	case "break":
		o.text = fmt.Sprintf("The lock was broken at %s%s. A former holder may keep working until it notices.", at, l.fromHolder())
	}
	earlier := *c.outcomes.latest.Load()
	c.outcomes.latest.Store(new(append([]formOutcome{o}, earlier[:min(len(earlier), outcomesMax-1)]...)))
}

// recall returns the text of the visitor's latest such outcome for the lock and the token of a query, or "" if there is none. A
// confirmation page without a token gets that of any holder.
func (c *Console) recall(q *query, done string) string {
	list := *c.outcomes.latest.Load()
	i := slices.IndexFunc(list, func(o formOutcome) bool {
		return o.user == c.source().User && o.lockLink == q.Self && o.done == done && (o.token == q.Token || q.Token == 0 && q.Doing != "")
	})
	if i < 0 {
		return ""
	}
	return list[i].text
}

// fromHolder names the holders in the text of an outcome. It returns "" if none is known.
func (l *lockView) fromHolder() string {
	if len(l.Grants) == 0 {
		return ""
	}
	g := &l.Grants[0]
	text := ", while " + cmp.Or(g.Client, g.Addr, "an unknown client") + " held it"
	if g.Token != "" {
		text += " with token " + g.Token
	}
	if n := l.Others(); n > 0 {
		text += ", along with " + grouped(n) + " more"
	}
	return text
}
