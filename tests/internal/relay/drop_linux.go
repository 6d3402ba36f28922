package relay

import (
	"cmp"
	"syscall"

	"golang.org/x/sys/unix"
)

// dropPackets attaches a socket filter that accepts nothing. The kernel applies it before TCP sees a packet.
func dropPackets(socket syscall.Conn) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var attached error
	err = raw.Control(func(fd uintptr) {
		program := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 0}}
		attached = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &program)
	})
	return cmp.Or(err, attached)
}
