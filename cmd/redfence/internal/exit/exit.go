// Package exit has the exit statuses of redfence, as docs/cli.md lists them, and the errors that carry them.
package exit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// Exit statuses.
const (
	OK     = 0
	Failed = 1 // the command was tried and failed: the store, the network, a node that isn't ready
	Usage  = 2 // invalid flags, environment or configuration file

	// Interrupted is not a status: it makes main terminate the process by SIGINT, which a shell shows as 130.
	Interrupted = -1
)

// Error makes the program exit with Status. If Err is nil, nothing is printed.
type Error struct {
	Status int
	Err    error
}

// Error returns the text of Err, or else the status.
func (e Error) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit status %d", e.Status)
	}
	return e.Err.Error()
}

// Unwrap returns Err.
func (e Error) Unwrap() error { return e.Err }

// Usagef formats an error with the status Usage.
func Usagef(format string, args ...any) error { return Error{Usage, fmt.Errorf(format, args...)} }

// StatusOf returns the exit status for the result of a command.
func StatusOf(err error) int {
	var e Error
	switch {
	case err == nil:
		return OK
	case errors.As(err, &e):
		return e.Status
	}
	return Failed
}

// OnSignal returns a context that SIGINT, SIGTERM and the other signals cancel. After stop they have their default effect again.
func OnSignal(parent context.Context, others ...os.Signal) (ctx context.Context, stop func()) {
	return signal.NotifyContext(parent, append(others, syscall.SIGINT, syscall.SIGTERM)...)
}
