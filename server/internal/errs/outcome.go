package errs

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// Outcome says what has become of a command in this attempt, and whether another attempt can help. An error carries it in its unused
// field Int, where it is never positive. No encoding has that field, so a script's error can't pose as one of the front end.
type Outcome int64

const (
	// Replied is the outcome of each value that New has not made: a reply of the state machine, or of a handler or check of the front end.
	Replied Outcome = -iota
	// Refused means that the command has no lasting effect, and that its client must hear why.
	Refused
	// Busy means that it was not executed for lack of time or memory.
	Busy
	// Behind means that it was not executed, because this node has yet to catch up.
	Behind
	// Unserved means that it was not executed, because this node has no leader or is closing.
	Unserved
	// Unknown means that it may have been executed.
	Unknown
)

// New returns an error with an outcome.
func New(o Outcome, text string) reply.Value {
	return reply.Value{Kind: reply.Error, Int: int64(o), Str: text}
}

// OutcomeOf returns the outcome of a reply.
func OutcomeOf(v reply.Value) Outcome {
	if !v.IsError() {
		return Replied
	}
	return Outcome(v.Int)
}

// FromReplica restores the outcome of an answer that the replica gives in place of a reply. It may have come from the leader, as text.
func FromReplica(v reply.Value) reply.Value {
	if v.IsError() {
		switch v.Str {
		case UnknownOutcome.Str:
			return UnknownOutcome
		case fsm.ErrNoRoom.Str, fsm.ErrDeferred.Str:
			return New(Busy, v.Str)
		}
	}
	return v
}
