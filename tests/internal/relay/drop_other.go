//go:build !linux

package relay

import (
	"errors"
	"syscall"
)

// Attach returns errors.ErrUnsupported: socket filters need Linux.
func (Filter) Attach(syscall.Conn) error { return errors.ErrUnsupported }
