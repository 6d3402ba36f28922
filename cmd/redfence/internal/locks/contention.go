package locks

import (
	"context"
	"fmt"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/model"
)

// countMax is the highest COUNT of LOCK.CONTENTION and LOCK.HISTORY.
const countMax = 10_000

// readContention adds the refusals and a possible deadlock. It adds nothing after an error: the node may be older than LOCK.CONTENTION, or
// the user may lack it.
func (x *explanation) readContention(ctx context.Context, c *operator.Conn) {
	v, err := c.Do(ctx, "lock.contention", "name", x.name)
	if list, _ := v.([]any); len(list) > 0 {
		x.contention, x.contentionFields = model.ParseContention(operator.Value(v))[0], list[0]
	}
	if err == nil && x.state() == model.Held {
		x.deadlock = findDeadlock(x.lock.Lock, queuedLocks(ctx, c))
	}
}

// pollers describes the refused attempts and their clients.
func (x *explanation) pollers() string {
	c := x.contention
	if c.Refusals == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s to acquire it in the last minute, the last one %s ago.\nRefused clients:\n",
		terminal.Plural(c.Refusals, "refused attempt"), terminal.Span(c.LastRefusal))
	for _, client := range c.Clients {
		fmt.Fprintf(&b, "  %s\n", clientText(&client))
	}
	if c.MoreClients {
		b.WriteString("  and more\n")
	}
	return b.String()
}

// readContended returns the refusals of the most contended locks by name, or none after an error. NOPERM is final, as in readUsers.
func (s *sampler) readContended(ctx context.Context) map[string]int64 {
	if s.contentionRefused {
		return nil
	}
	v, err := s.Do(ctx, "lock.contention", "count", topLocks)
	s.contentionRefused = err != nil && strings.Contains(err.Error(), errtext.NoPerm)
	refusals := map[string]int64{}
	for _, c := range model.ParseContention(operator.Value(v)) {
		refusals[c.Name] = c.Refusals
	}
	return refusals
}
