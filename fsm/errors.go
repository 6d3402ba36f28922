package fsm

import (
	"fmt"

	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/reply"
)

// limited is an error that names limits of limits.go.
func limited(text string, limits ...any) reply.Value { return reply.Err(fmt.Sprintf(text, limits...)) }

// execAborted precedes the error for which a whole MULTI is refused.
const execAborted = "EXECABORT Transaction discarded because of: "

// Errors that the state machine answers. Their texts are Redis's own where Redis has
// the error; clients match on them (docs/commands.md).
var (
	errSyntax        = datatype.ErrSyntax
	errNotInteger    = datatype.ErrNotInteger
	errNotInt32      = reply.Err("ERR value is out of range, value must between -2147483648 and 2147483647")
	errSameObject    = reply.Err("ERR source and destination objects are the same")
	errCursor        = datatype.ErrCursor
	errPatternCost   = datatype.ErrPatternCost
	errWrongType     = datatype.ErrWrongType
	errNoKey         = datatype.ErrNoKey
	errExecNoMemory  = reply.Err(execAborted + errOutOfMemory.Str)
	errOutOfMemory   = reply.Err("OOM command not allowed when used memory > 'maxmemory'.")
	errDatabase      = reply.Err("ERR DB index is out of range")
	errNoScript      = reply.Err("NOSCRIPT No matching script. Please use EVAL.")
	errObjectTooBig  = limited("ERR value exceeds the limit of %d elements or %d bytes", ElementsMax, ObjectBytesMax)
	errReplyTooLong  = limited("ERR reply exceeds the limit of %d bytes", ReplyMax)
	errNoSuchSeat    = reply.Err("ERR this cluster has no such seat")
	errSeatsSyntax   = reply.Err("ERR syntax error: REDFENCE SEATS number CLIENTS-STOPPED, once all clients of the seat ports are stopped")
	errSeatsHeld     = reply.Err("ERR the number of seats can't change while a seat holds anything")
	errHeldSeats     = reply.Err("ERR held through the seat ports")
	errVoteTaken     = reply.Err("ERR another value has taken an earlier vote of this one: try again, or use a new value")
	errHeldShared    = reply.Err("ERR held through the shared port")
	errUnknownScript = reply.Err(command.UnknownInScript)
	errScriptArity   = reply.Err("ERR Wrong number of args calling Redis command from script")
	errNotInScript   = reply.Err("ERR This Redis command is not allowed from script")
	// A script can store this text, so changing it needs a new entry version.
	errDebugInScript = reply.Err("ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", " +
		"you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.")
	errExecCost      = limited("ERR the scripts of this MULTI exceeded their budget of %d instructions together, nothing was changed", ExecInstructionsMax)
	errTooFar        = reply.Err("ERR the command visits more elements than one command, script or MULTI may, nothing was changed")
	errOwnerFinal    = reply.Err("ERR this owner has released the lock with FINAL: use a new owner")
	errNoOwner       = reply.Err("ERR the owner of a lock must not be empty")
	errOwnerTooLong  = limited("ERR owner exceeds the limit of %d bytes", OwnerMax)
	errNoteTooLong   = limited("ERR note exceeds the limit of %d bytes", NoteMax)
	errHoldID        = limited("ERR the id of a HOLD must have 1 to %d bytes, and not be a single NUL", HoldIDMax)
	errHoldsMax      = limited("ERR the owner has the limit of %d holds of the lock", HoldsMax)
	errEphemeralHold = reply.Err("ERR EPHEMERAL excludes REENTRANT and HOLD")
	errEphemeralMax  = limited("ERR the connection has the limit of %d ephemeral locks and sessions", SessionLocksMax)
	errLockDelay     = limited("ERR DELAY must be between 0 and %d milliseconds", LockDelayMax)
	errLockWait      = limited("ERR WAIT must be between 0 and %d milliseconds", int64(LeaseMillisMax))
	errOfferLost     = reply.Err("WAITLOST the lock was offered and not taken in time, or passed on: nothing was taken")
	errPermits       = limited("ERR PERMITS must be between 1 and %d", PermitsMax)
	errHoldersMax    = limited("ERR the lock has the limit of %d holders", HoldersMax)
	errOtherMode     = reply.Err("ERR this owner holds the lock in another mode: release it first")
	errOtherSession  = reply.Err("ERR this owner holds the lock with another session or without one: release it first")
	errHeldAsShared  = reply.Err("ERR the lock is held SHARED, not by PERMITS")
	errHeldAsPermits = reply.Err("ERR the lock is a semaphore with another number of PERMITS")
	errSessionTTL    = reply.Err("ERR with SESSION the ttl must be 0: the lease is the session's")
	errNoSession     = reply.Err("ERR no such session: it has ended or was never opened")
	errSessionFull   = limited("ERR the session has the limit of %d locks", SessionLocksMax)
	errSessionsMax   = limited("ERR the limit of %d sessions is reached", SessionsMax)
	errSessionName   = limited("ERR session name exceeds the limit of %d bytes", NoteMax)
	errExtendSession = reply.Err("ERR the lease is a session's: SESSION.KEEPALIVE extends it")
	errLockNames     = limited("ERR the number of names must be between 1 and %d, and as many must follow", LockNamesMax)
	errPageCount     = limited("ERR COUNT must be between 1 and %d", PageMax)
	errWaitTooLarge  = limited("ERR the command is too large to wait: the limit is %d bytes of arguments", WaiterBytesMax)
	errWaitLost      = reply.Err("WAITLOST the node was out of touch with the cluster: the wait has ended, nothing was taken")
	errRequestTwice  = reply.Err("ERR internal error: the ticket waits already")
	errReadOnly      = reply.Err("ERR Write commands are not allowed from read-only scripts.")
)

// ErrLockOnSeat is answered on a seat port to what concerns native locks.
var ErrLockOnSeat = reply.Err("ERR native locks and sessions are of the shared port: a seat port stands for one of several masters")

// ErrNoRoom is answered for a command that was not executed, because the replies that
// clients have not read yet take all of --reply-memory.
var ErrNoRoom = reply.Err("TRYAGAIN replies wait for clients to read them: not executed")

// ErrDeferred is answered for a command that was not executed, because its entry
// has no time left for it; and for what the same client sent behind it.
var ErrDeferred = reply.Err("TRYAGAIN the commands that came together take too long: not executed")

// ErrUnknownOutcome is answered for a command that may or may not have been
// executed: never "failed".
var ErrUnknownOutcome = reply.Err("ERR outcome unknown: the command may or may not have been executed")

// ErrWaitFull refuses a wait beyond WaitersMax, WaitersKeyMax or WaitersBytesMax.
var ErrWaitFull = reply.Err("TRYAGAIN too many commands wait for the key, or in all: not executed")
