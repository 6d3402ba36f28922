package locks

import (
	"context"
	"fmt"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/server/model"
)

// countMax is the highest COUNT of LOCK.CONTENTION and LOCK.HISTORY.
const countMax = 10_000

// contended is a lock of LOCK.CONTENTION.
type contended struct {
	model.Contention
	fields any // the whole reply, for --json
}

// askContention returns the result of LOCK.CONTENTION by name.
func askContention(ctx context.Context, c *operator.Conn, options ...any) (map[string]contended, error) {
	v, err := c.Do(ctx, append([]any{"lock.contention"}, options...)...)
	replies, _ := v.([]any)
	byName := map[string]contended{}
	for i, l := range model.ParseContention(operator.Value(v)) {
		byName[l.Name] = contended{l, replies[i]}
	}
	return byName, err
}

// readContention adds the waiters, the refusals and a possible deadlock. The user may lack LOCK.CONTENTION.
func (x *explanation) readContention(ctx context.Context, c *operator.Conn) {
	found, err := askContention(ctx, c, "name", x.name)
	x.contention, x.contentionErr = found[x.name], err
	if err == nil && x.state() == model.Held {
		x.deadlock = findDeadlock(x.lock.Lock, queuedLocks(ctx, c))
	}
}

// otherWaiters describes the waiters outside the queue, or says how far the node can tell that there are none.
func (x *explanation) otherWaiters() string {
	c := x.contention
	switch {
	case !x.mayBeHeld() && len(c.Waiters) == 0:
		return ""
	case x.contentionErr != nil:
		return "Clients that poll, subscribe or block for it are unknown: " + terminal.Safe(x.contentionErr.Error()) + "\n"
	case c.Waiting+c.Refusals == 0:
		return "No waiter is known: its queue is empty, and it has refused no client in the last minute.\n"
	case len(c.Waiters) == 0:
		return ""
	}
	var b strings.Builder
	b.WriteString("Waiting outside its queue, in no order:\n")
	for _, w := range c.Waiters {
		fmt.Fprintf(&b, "  %s: %s, for %s\n", clientText(&w.Client), terminal.Safe(w.How), terminal.Span(w.Waited))
	}
	return b.String()
}

// pollers describes the refused attempts, and their clients other than the waiters.
func (x *explanation) pollers() string {
	c := x.contention
	if c.Refusals == 0 {
		return ""
	}
	shown := map[string]bool{} // a process may have many connections
	for _, w := range c.Waiters {
		shown[clientText(&w.Client)] = true
	}
	var clients strings.Builder
	for _, client := range c.Clients {
		if text := clientText(&client); !shown[text] {
			shown[text] = true
			fmt.Fprintf(&clients, "  %s\n", text)
		}
	}
	if c.MoreClients {
		clients.WriteString("  and more\n")
	}
	text := fmt.Sprintf("%s to acquire it in the last minute, the last one %s ago.\n",
		terminal.Plural(c.Refusals, "refused attempt"), terminal.Span(c.LastRefusal))
	if clients.Len() == 0 {
		return text
	}
	return text + "Refused clients that aren't known to wait:\n" + clients.String()
}

// readContended returns the most contended locks by name, or none after an error. NOPERM is final, as in readUsers.
func (s *sampler) readContended(ctx context.Context) map[string]contended {
	if s.contentionRefused {
		return nil
	}
	found, err := askContention(ctx, &s.Conn, "count", topLocks)
	s.contentionRefused = err != nil && strings.Contains(err.Error(), errtext.NoPerm)
	return found
}
