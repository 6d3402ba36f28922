package wallclock

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Uptime returns the time of CLOCK_BOOTTIME. It differs from the wall clock only by that clock's jumps: NTP corrects its rate, and it runs
// while the machine is suspended.
func Uptime() time.Duration {
	var ts unix.Timespec
	// A raw call doesn't wake the runtime's monitor thread.
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		panic(errno) // every kernel that Go supports has this clock
	}
	return time.Duration(ts.Nano())
}
