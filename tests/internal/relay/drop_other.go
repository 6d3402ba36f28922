//go:build !linux

package relay

import (
	"errors"
	"syscall"
)

func dropPackets(syscall.Conn) error { return errors.ErrUnsupported }
