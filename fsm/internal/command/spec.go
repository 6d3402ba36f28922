package command

import (
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// Flags describe a command. They are Redis's where Redis has them, because COMMAND returns them.
type Flags uint32

const (
	Write        Flags = 1 << iota // changes the state machine: always an entry
	Read                           // reads the state machine: may run beside the log
	DenyOOM                        // refused if it raises the memory above a limit
	NoScript                       // not from scripts
	NoMulti                        // not queued by MULTI but refused
	NoAuth                         // allowed before AUTH
	Blocking                       // may wait
	PubSub                         // allowed while subscribed under RESP2
	Admin                          // for operators
	Fast                           // O(1) or O(log n), as Redis says
	Loading                        // answered while the node starts
	MayReplicate                   // writes though it is no write of keys (PUBLISH, EVAL)
	MovableKeys                    // keys can't be told from First, Last and Step
	Script                         // runs a script: its cost is not known before
	Walks                          // visits the whole keyspace: a node runs few of them at once
	Pins                           // gives its connection a state that a proxy can't take to another node
	Unrepeatable                   // of the front end, with an effect beyond its connection: a proxy's second attempt doesn't run it
)

// Where tells which part of a node executes a command.
type Where uint8

const (
	// StateMachine: package fsm, at the same index of the log on every replica, or as a read on the leader.
	StateMachine Where = iota + 1
	// FrontEnd: the node that read it; nothing of it enters the log.
	FrontEnd
	// Absent: Redis has it and Redfence doesn't; Text is the reply.
	Absent
)

// Spec is one row of the command table, the only place that says which commands
// there are. Dispatch, COMMAND, docs/commands.md and the differential test come from it.
type Spec struct {
	Name  string // lower case; "container|sub" for a subcommand
	Arity int    // as Redis counts: with the name, negative for "at least"
	Flags Flags
	Where Where // set by NewTable
	// First, Last and Step say which arguments are keys, as COMMAND does; 0 for none.
	First, Last, Step int
	Group             string        // as in COMMAND DOCS: string, generic, lock, ...
	Since             string        // the Redis version that brought it, or "redfence"
	Args              string        // how its arguments are written
	Summary           string        // one line
	Text              string        // of an Absent one: the error, "" for unknown command
	contains          bool          // it is named by its first argument, too: "script" has the rows "script|load", ...
	Added             rule.Rule     // in older entries the command is unknown, as to nodes that lack it; scripts get Text
	Widened           rule.Rule     // in older entries the command takes exactly as many arguments as Arity says at least
	id                int           // in Table.ACL
	access            [2]acl.Access // to its first key and to the others
	impliedBy         [2]*Spec      // a permission for either includes this command; an array keeps Spec comparable
}

// Has reports whether all of the flags are set.
func (s *Spec) Has(f Flags) bool { return s.Flags&f == f }

// KnownTo reports whether the command is known to nodes whose newest entry version is version.
func (s *Spec) KnownTo(version byte) bool { return s.Added.In(version) }

// ArityFits reports whether the command takes n arguments, including its name.
func (s *Spec) ArityFits(n int) bool {
	if s.Arity < 0 {
		return n >= -s.Arity
	}
	return n == s.Arity
}
