package producer

import "errors"

// Errors of Execute and Block. Only after ErrUnknownOutcome may a command have been executed.
var (
	// ErrNoLeader is returned if no leader was found in time.
	ErrNoLeader = errors.New("replica: no leader; not executed")
	// ErrUnknownOutcome is returned if commands were sent and their result did not arrive in time.
	ErrUnknownOutcome = errors.New("replica: outcome unknown")
	// ErrTooBusy is returned if too many commands wait already.
	ErrTooBusy = errors.New("replica: too many commands wait; not executed")
	// ErrTooLarge is returned for a command that is larger than CommandMax.
	ErrTooLarge = errors.New("replica: the command is too large; not executed")
	// ErrClosed is returned once the node has begun to close.
	ErrClosed = errors.New("replica: node is closed; not executed")
)
