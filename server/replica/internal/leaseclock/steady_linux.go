package leaseclock

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Steady returns the time of CLOCK_MONOTONIC_RAW, whose rate no NTP client changes. NTP clients slew Go's monotonic clock,
// chrony by up to 8.3 % after the pause of a virtual machine, and leases would end early.
func Steady() time.Duration {
	var ts unix.Timespec
	// The call never blocks. One that the scheduler knows of would wake the runtime's monitor thread.
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_MONOTONIC_RAW, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		return time.Since(processStart) // every kernel since 2.6.28 has this clock
	}
	return time.Duration(ts.Nano())
}
