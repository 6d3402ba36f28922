package hangup

import "golang.org/x/sys/unix"

// Received reports whether the peer has closed or reset the socket, even if bytes that it sent before are unread.
func Received(fd uintptr) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	return err == nil && n > 0
}
