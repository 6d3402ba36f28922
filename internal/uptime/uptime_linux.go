package uptime

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Elapsed returns the time since the machine's start. It has a steady rate and goes on while the machine is suspended.
// Go's own clock stands still then, so that a lease which ran out would look as if it ran, and NTP clients slew it, chrony by
// up to 8.3 %.
func Elapsed() time.Duration {
	for {
		before, boot, after, raw := read(unix.CLOCK_MONOTONIC), read(unix.CLOCK_BOOTTIME), read(unix.CLOCK_MONOTONIC), read(unix.CLOCK_MONOTONIC_RAW)
		// The two slewed clocks differ by the time of all suspensions, if they are read at one moment.
		if after-before < time.Millisecond {
			return raw + boot - before
		}
	}
}

// read returns the time of a clock that each Linux has.
func read(clock int32) time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(clock, &ts); err != nil {
		panic(err)
	}
	return time.Duration(ts.Nano())
}

// Boot returns the time of CLOCK_BOOTTIME. It differs from the wall clock only by that clock's jumps: NTP corrects its rate, and it runs
// while the machine is suspended.
func Boot() time.Duration {
	var ts unix.Timespec
	// A raw call doesn't wake the runtime's monitor thread.
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		panic(errno) // every kernel that Go supports has this clock
	}
	return time.Duration(ts.Nano())
}
