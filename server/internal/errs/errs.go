// Package errs has the error replies of the front end. Where Redis has the error, the text is Redis's, since clients match on it.
package errs

import (
	"context"
	"errors"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica"
)

var (
	Syntax            = reply.Err("ERR syntax error")
	NotInteger        = reply.Err("ERR value is not an integer or out of range")
	NoAuth            = reply.Err("NOAUTH Authentication required.")
	WrongPass         = reply.Err("WRONGPASS invalid username-password pair or user is disabled.")
	NoPassword        = reply.Err("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
	HelloNoAuth       = reply.Err("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
	NoProto           = reply.Err("NOPROTO unsupported protocol version")
	ProtoVersion      = reply.Err("ERR Protocol version is not an integer or out of range")
	ClientName        = reply.Err("ERR Client names cannot contain spaces, newlines or special characters.")
	Cluster           = reply.Err(redlockcompat.ClusterDisabled)
	NestedMulti       = reply.Err("ERR MULTI calls can not be nested")
	WatchInMulti      = reply.Err("ERR WATCH inside MULTI is not allowed")
	ExecNoMulti       = reply.Err("ERR EXEC without MULTI")
	DiscardNone       = reply.Err("ERR DISCARD without MULTI")
	ExecAbort         = reply.Err("EXECABORT Transaction discarded because of previous errors.")
	NotAllowedInMulti = reply.Err("ERR Command not allowed inside a transaction")
	MaxClients        = reply.Err("ERR max number of clients reached")
	NoScriptRuns      = reply.Err("NOTBUSY No scripts in execution right now.")
	TooManyPatterns   = reply.Err("ERR too many names for one command of a user with so many patterns: send them in several")
	Internal          = reply.Err("ERR internal error: reply count does not match command count")

	UnknownOutcome = New(Unknown, fsm.ErrUnknownOutcome.Str)
	LeaseEnded     = New(Refused, "ERR lease ended before the grant could be answered")

	// These errors guarantee that nothing was executed: drivers may send the command again.
	Loading   = New(Behind, "LOADING Redis is loading the dataset in memory")
	NoLeader  = New(Unserved, "CLUSTERDOWN no leader: not executed")
	Uncounted = New(Refused, "CLUSTERDOWN a node does not answer: its subscribers can't be counted")
	TooBusy   = New(Busy, "TRYAGAIN too many commands wait: not executed")
	TooLarge  = New(Refused, "ERR the command is too large for the log: not executed")
	Closed    = New(Unserved, "CLUSTERDOWN this node is closing: not executed")
)

// Shown returns a client's word for an error: up to its first NUL, as Redis prints it.
func Shown(word string) string {
	word, _, _ = strings.Cut(word, "\x00")
	return word
}

// For returns the reply to a command that got an error instead of an answer. If the command
// may have been executed, that is an unknown outcome, never a failure.
func For(err error) reply.Value {
	var halted *replica.HaltedError
	var removal *replica.RemovalError
	var transfer *replica.TransferError
	switch {
	case errors.As(err, &removal):
		return New(Refused, "ERR "+removal.Error())
	case errors.As(err, &transfer):
		return New(Refused, "ERR "+transfer.Error())
	case errors.As(err, &halted):
		return New(Unserved, "CLUSTERDOWN "+halted.Error())
	case errors.Is(err, replica.ErrNoLeader):
		return NoLeader
	case errors.Is(err, replica.ErrSilentNode):
		return Uncounted
	case errors.Is(err, replica.ErrTooBusy):
		return TooBusy
	case errors.Is(err, memory.ErrFull):
		return New(Busy, fsm.ErrNoRoom.Str)
	case errors.Is(err, replica.ErrTooLarge):
		return TooLarge
	case errors.Is(err, replica.ErrClosed), errors.Is(err, context.Canceled):
		return Closed
	}
	return UnknownOutcome
}

// Subcommand returns Redis's error for a subcommand with the wrong arguments.
func Subcommand(args []string) reply.Value {
	return reply.Err("ERR unknown subcommand or wrong number of arguments for '" + Shown(args[1]) + "'. Try " +
		strings.ToUpper(args[0]) + " HELP.")
}

// Line returns an ERR reply with a text that may contain a client's line breaks.
func Line(text string) reply.Value {
	return reply.Err("ERR " + strings.NewReplacer("\r", " ", "\n", " ").Replace(text))
}
