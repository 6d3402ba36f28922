package locks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// lock is a name that exists.
type lock struct {
	*model.Lock
	fields     map[any]any      // the whole reply, for --json
	contention model.Contention // set by the commands that list locks
}

// parseLock decodes a lock in a reply of go-redis, with the oldest holder first. It returns nil if the name is free.
func parseLock(v any) *lock {
	m := model.ParseLock(operator.Value(v))
	if m == nil {
		return nil
	}
	slices.SortStableFunc(m.Holders, func(a, b model.Grant) int { return cmp.Or(cmp.Compare(b.Held, a.Held), cmp.Compare(a.Token, b.Token)) })
	fields, _ := v.(map[any]any)
	return &lock{Lock: m, fields: fields}
}

// mode returns how the lock is held, or the type of a key that libraries or other clients fill.
func (l *lock) mode() string { return cmp.Or(l.Mode, l.Type) }

// first returns the oldest holder. During a delay there is none, and only Left is set.
func (l *lock) first() model.Grant {
	if len(l.Holders) == 0 {
		return model.Grant{Left: l.Left}
	}
	return l.Holders[0]
}

// matches reports whether a text is a part of a holder's owner, client, user or note, in any letter case. An empty one matches each lock, also
// one without a holder during its delay.
func (l *lock) matches(part string) bool {
	part = strings.ToLower(part)
	return part == "" || slices.ContainsFunc(l.Holders, func(h model.Grant) bool {
		return slices.ContainsFunc([]string{h.Owner, h.Name, h.Addr, h.Library, h.Node, h.User, h.Note, h.Origin.Short(), h.Origin.Socket}, func(text string) bool {
			return strings.Contains(strings.ToLower(text), part)
		})
	})
}

// clientName returns the name that a client has given itself, else the owner, which is random in most libraries.
func clientName(c model.Client) string {
	if name := cmp.Or(c.Name, c.Owner); name != "" {
		return printable.Name(name)
	}
	return "-"
}

// holderName is clientName, but prefers the process to the owner.
func holderName(c model.Client) string {
	if c.Name == "" && c.Origin.PID != "" {
		return c.Origin.Describe()
	}
	return clientName(c)
}

// clientText returns the name of a client and its origin, as far as they are known.
func clientText(c *model.Client) string {
	from := cmp.Or(origin(*c), "unknown address")
	if c.Name == "" {
		return from
	}
	return printable.Name(c.Name) + " (" + from + ")"
}

// clientObject returns a client for programs, with the fields of LOCK.HISTORY. c may be nil.
func clientObject(c *model.Client) any {
	if c == nil {
		return nil
	}
	object := map[any]any{"client-name": c.Name, "client-addr": c.Addr, "client-library": c.Library, "node": c.Node, "user": c.User}
	for name, value := range c.Origin.Fields {
		object[name] = value
	}
	return object
}

// leftText returns what a lease has left, "none" if there is no lease.
func leftText(left time.Duration) string {
	if left < 0 {
		return "none"
	}
	return terminal.Span(left)
}

// tokenText returns a fencing token, "-" for none.
func tokenText[T int64 | uint64](token T) string {
	if token == 0 {
		return "-"
	}
	return fmt.Sprint(token)
}

// waiting returns the number of waiters, in the queue or otherwise.
func (l *lock) waiting() int64 {
	if len(l.contention.Waiters) == 0 {
		return l.Waiting
	}
	return l.contention.Waiting
}

// waitedText returns the longest wait, "-" if there is none or the node doesn't know.
func (l *lock) waitedText() string {
	switch {
	case len(l.contention.Waiters) > 0:
		return terminal.Span(l.contention.Waited)
	case len(l.Waiters) == 0 || !l.Waiters[0].HasWaited:
		return "-"
	}
	return terminal.Span(l.Waiters[0].Waited)
}
