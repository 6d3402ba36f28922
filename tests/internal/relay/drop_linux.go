package relay

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"syscall"

	"golang.org/x/sys/unix"
)

// randomOffset is SKF_AD_OFF + SKF_AD_RANDOM of linux/filter.h: a load from it returns a random number.
const randomOffset = 0xfffff000 + 56

// Attach replaces the filter of a socket. The kernel applies it before TCP sees a packet, so the sender retransmits and backs off.
func (f Filter) Attach(socket syscall.Conn) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	code := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_LEN},
		{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_K, K: cmp.Or(f.Above, math.MaxInt32), Jt: 4},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: randomOffset},
		{Code: unix.BPF_ALU | unix.BPF_MOD | unix.BPF_K, K: 100},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: f.Percent, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: math.MaxInt32}, // accept
		{Code: unix.BPF_RET | unix.BPF_K, K: 0},             // drop
	}
	var attached error
	err = raw.Control(func(fd uintptr) {
		program := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
		attached = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &program)
	})
	if errors.Is(attached, unix.EPERM) {
		return fmt.Errorf("a filter on a TCP socket needs root (CAP_NET_ADMIN) on this kernel: %w", attached)
	}
	return cmp.Or(err, attached)
}
