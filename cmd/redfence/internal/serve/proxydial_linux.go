package serve

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// userTimeout is how long a node's host may acknowledge nothing before Linux closes a connection to it. Its default is 15 minutes.
const userTimeout = 10 * time.Second

// setUserTimeout is a net.Dialer.Control that applies userTimeout.
func setUserTimeout(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		// A sandbox may lack the option, and the proxy works without it.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(userTimeout.Milliseconds()))
	})
}
