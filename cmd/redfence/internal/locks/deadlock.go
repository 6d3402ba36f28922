package locks

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// queuedLocks returns the locks whose queues have waited longest, or none after an error.
func queuedLocks(ctx context.Context, c *operator.Conn) (locks []*model.Lock) {
	v, _ := c.Do(ctx, "lock.contention", "count", countMax)
	var commands [][]any
	for _, name := range model.LongestQueues(model.ParseContention(operator.Value(v))) {
		commands = append(commands, []any{"lock.info", name})
	}
	replies, _ := c.DoAll(ctx, commands)
	for _, v := range replies {
		locks = append(locks, model.ParseLock(operator.Value(v)))
	}
	return locks
}

// deadlock is a model.Deadlock that can be printed.
type deadlock model.Deadlock

func findDeadlock(start *model.Lock, queued []*model.Lock) *deadlock {
	return (*deadlock)(model.FindDeadlock(start, queued))
}

// text describes the deadlock. d may be nil.
func (d *deadlock) text() string {
	if d == nil {
		return ""
	}
	var b strings.Builder
	b.WriteString("Possible deadlock:\n")
	for _, w := range slices.Concat(d.Path, d.Cycle) {
		fmt.Fprintf(&b, "  %s holds %s and waits for %s (matched by %s)\n",
			clientName(*w.Holder), printable.Name(w.Holds.Key), printable.Name(w.Wants.Key), strings.ReplaceAll(w.Match, "-", " "))
	}
	fmt.Fprintf(&b, "Threads can share a name or a session, so check that it persists. It ends when a wait times out,\n"+
		"or when a lock of the cycle, such as %s, expires or is broken.\n", printable.Name(d.Cycle[0].Holds.Key))
	return b.String()
}

// object returns the deadlock for programs. d may be nil.
func (d *deadlock) object() any {
	if d == nil {
		return nil
	}
	list := func(waits []model.Wait) (out []any) {
		for _, w := range waits {
			out = append(out, map[any]any{"holder": clientObject(w.Holder), "holds": w.Holds.Key, "waits-for": w.Wants.Key, "match": w.Match})
		}
		return out
	}
	return map[any]any{"path": list(d.Path), "cycle": list(d.Cycle)}
}
