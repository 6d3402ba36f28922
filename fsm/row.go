package fsm

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// row is a command of the table with the functions that execute it in the state machine. Both are nil unless Where is StateMachine.
type row struct {
	*Spec
	run         func(*call) reply.Value
	want        func(args []string) (want, reply.Value) // of a command that may wait
	subcommands map[string]*row                         // by the name after the bar; nil unless the command is a container
}

// table and byName are filled once, before anything runs.
var (
	table  *command.Table
	byName = map[string]*row{}
)

// rowOf returns the row for a command of the log, or nil. The name is in lower case, and may be one that is not for clients.
func rowOf(args []string) *row { return byName[args[0]].named(args) }

// named returns the row of the subcommand that args name if r is a container, else r.
func (r *row) named(args []string) *row {
	if r != nil && r.subcommands != nil && len(args) > 1 {
		return r.subcommands[ascii.Lower(args[1])]
	}
	return r
}

// arityFits reports whether n arguments, with the name, are as many as a command takes by the rules of the entry at hand.
func (s *State) arityFits(x *row, n int) bool {
	if x.Widened != 0 && !s.has(x.Widened) {
		return n == -x.Arity
	}
	return x.ArityFits(n)
}
