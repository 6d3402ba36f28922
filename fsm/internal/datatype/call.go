package datatype

import (
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Call is one command while it runs.
type Call struct {
	*cost.Meter
	Keyspace Keyspace
	Name     string   // as in the command table
	Args     []string // with the name; their number fits the row's arity
	ReadOnly bool     // the row has the flag Read, so other commands may run concurrently
	Version  byte     // of the entry
	// Applied is the lease clock as of the last entry, which decides what has expired. Now is the running lease clock and Wall the time since
	// 1970, for replies. All are in microseconds.
	Applied, Now, Wall int64
}

// has reports whether the entry has a rule.
func (c *Call) has(r rule.Rule) bool { return r.In(c.Version) }

// remove deletes a key and sends the event.
func (c *Call) remove(key string) {
	c.Keyspace.Delete(key)
	c.Keyspace.Notify('g', "del", key)
}

// Row is a command of the table with its function. A blocking command has Want instead of Run.
type Row struct {
	Spec *command.Spec
	Run  func(*Call) reply.Value
	// Want parses the arguments when the command arrives, and again for a waiter that is stored or restored.
	Want func(args []string) (Want, reply.Value)
}

// with returns the command that is one variant of a function.
func with[T any](run func(*Call, T) reply.Value, variant T) func(*Call) reply.Value {
	return func(c *Call) reply.Value { return run(c, variant) }
}

// Want describes the value that a blocking command waits for.
type Want struct {
	Keys []string
	Kind Kind
	// Take serves the command from one of Keys that has a value of Kind.
	Take func(c *Call, key string) reply.Value
}

// element returns an element of a reply, and charges for it.
func (c *Call) element(s string) reply.Value {
	c.Visit(1)
	c.Grow(cost.ReplyBytes)
	return reply.String(s)
}
