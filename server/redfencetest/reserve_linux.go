package redfencetest

import (
	"syscall"

	"github.com/redfence/redfence/internal/address"
)

// reserve replaces anyPort with a port that the kernel assigns to no other socket until the test ends. Other addresses stay as they are.
//
// It binds a socket that never listens. With SO_REUSEADDR, Linux lets the node listen on the same port, and refuses connections while the
// node is stopped.
func (c *Cluster) reserve(addr string) string {
	c.tb.Helper()
	if address.Plain(addr) != anyPort {
		return addr
	}
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	c.must(err)
	c.tb.Cleanup(func() { _ = syscall.Close(socket) })
	c.must(syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	c.must(syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := syscall.Getsockname(socket)
	c.must(err)
	return address.With(addr, address.Host(addr), bound.(*syscall.SockaddrInet4).Port)
}
