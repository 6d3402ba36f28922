//go:build !linux

package terminal

import "golang.org/x/sys/unix"

// The ioctl requests for the modes of a terminal, on macOS and the BSDs.
const (
	getModes = unix.TIOCGETA
	setModes = unix.TIOCSETA
)
