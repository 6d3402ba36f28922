package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"syscall"

	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
)

// Exit codes of `redfence run` beside the command's own, as shells and nohup have them.
const (
	exitNotExecutable = 126
	exitNotFound      = 127

	// exitInterrupted is no exit code: it makes main terminate the process by INT, which a shell shows as 130.
	exitInterrupted = -1
)

// exitError is the status that the program ends with. If err is nil nothing is printed.
type exitError struct {
	code int
	err  error
}

func (e exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit status %d", e.code)
	}
	return e.err.Error()
}

func (e exitError) Unwrap() error { return e.err }

// signalled returns the exit code after a signal has ended the wait for a lock.
func signalled(s syscall.Signal) int {
	if s == syscall.SIGINT {
		return exitInterrupted
	}
	return supervisor.SignalStatus(s)
}

// notStarted returns the error of a command that can't be run.
func notStarted(err error) error {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exitError{code: exitNotFound, err: err}
	}
	return exitError{code: exitNotExecutable, err: err}
}
