package server

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/memory"
	"github.com/redfence/redfence/server/replica"
)

// errClosing is why a node that closes isn't ready.
var errClosing = errors.New("the server is closing")

// Error replies of the front end. Where Redis has the error the text is Redis's, since clients
// match on it.
var (
	errSyntax            = reply.Err("ERR syntax error")
	errNotInteger        = reply.Err("ERR value is not an integer or out of range")
	errNoAuth            = reply.Err("NOAUTH Authentication required.")
	errWrongPass         = reply.Err("WRONGPASS invalid username-password pair or user is disabled.")
	errNoPassword        = reply.Err("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
	errHelloNoAuth       = reply.Err("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
	errNoProto           = reply.Err("NOPROTO unsupported protocol version")
	errProtoVersion      = reply.Err("ERR Protocol version is not an integer or out of range")
	errClientName        = reply.Err("ERR Client names cannot contain spaces, newlines or special characters.")
	errCluster           = reply.Err(redlockcompat.ClusterDisabled)
	errNestedMulti       = reply.Err("ERR MULTI calls can not be nested")
	errWatchInMulti      = reply.Err("ERR WATCH inside MULTI is not allowed")
	errExecNoMulti       = reply.Err("ERR EXEC without MULTI")
	errDiscardNone       = reply.Err("ERR DISCARD without MULTI")
	errExecAbort         = reply.Err("EXECABORT Transaction discarded because of previous errors.")
	errNotAllowedInMulti = reply.Err("ERR Command not allowed inside a transaction")
	errLoading           = reply.Err("LOADING Redis is loading the dataset in memory")
	errMaxClients        = reply.Err("ERR max number of clients reached")
	errNoScriptRuns      = reply.Err("NOTBUSY No scripts in execution right now.")
	errNotUpgraded       = reply.Err("ERR an option of this command can't be used before all nodes of the cluster are upgraded to this version")
	errLeaseEnded        = reply.Err("ERR lease ended before the grant could be answered")
	errHeldTooMuch       = heldTooMuch(HeldMax)
	errNameTooLong       = reply.Err(fmt.Sprintf("ERR the name is longer than %d bytes", NameMax))
	errTooManyPatterns   = reply.Err("ERR too many names for one command of a user with so many patterns: send them in several")
	errTooManyNames      = reply.Err(fmt.Sprintf("ERR more than %d commands are asked for at once", CommandNamesMax))
	errInternal          = reply.Err("ERR internal error: the backend answered less than it was asked")

	// These errors guarantee that nothing was executed: drivers may send the command again.
	errNoLeader  = reply.Err("CLUSTERDOWN no leader: not executed")
	errUncounted = reply.Err("CLUSTERDOWN a node does not answer: its subscribers can't be counted")
	errTooBusy   = reply.Err("TRYAGAIN too many commands wait: not executed")
	errTooLarge  = reply.Err("ERR the command is too large for the log: not executed")
	errClosed    = reply.Err("CLUSTERDOWN this node is closing: not executed")
)

// shown returns a client's word for an error: up to its first NUL, as Redis prints it.
func shown(word string) string {
	word, _, _ = strings.Cut(word, "\x00")
	return word
}

func heldTooMuch(limit int) reply.Value {
	return reply.Err(fmt.Sprintf("ERR too much is queued, watched or listened to: the limit is %d bytes a connection, or less while the input buffers of the node are full", limit))
}

// errorReply returns the reply to a command that got an error instead of an answer. If the command
// may have been executed, that is an unknown outcome, never a failure.
func errorReply(err error) reply.Value {
	var halted *replica.HaltedError
	switch {
	case errors.As(err, &halted):
		return reply.Err("CLUSTERDOWN " + halted.Error())
	case errors.Is(err, replica.ErrNoLeader):
		return errNoLeader
	case errors.Is(err, replica.ErrSilentNode):
		return errUncounted
	case errors.Is(err, replica.ErrTooBusy):
		return errTooBusy
	case errors.Is(err, memory.ErrFull):
		return fsm.ErrNoRoom
	case errors.Is(err, replica.ErrTooLarge):
		return errTooLarge
	case errors.Is(err, replica.ErrClosed), errors.Is(err, context.Canceled):
		return errClosed
	}
	return fsm.ErrUnknownOutcome
}
