package leaseclock

import (
	"testing"

	"golang.org/x/sys/unix"
)

// TestSteadyClock checks that NTP clients don't slew the lease clock. `make slew` slews the others.
func TestSteadyClock(t *testing.T) {
	raw := func() int64 {
		var ts unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &ts); err != nil {
			t.Fatal(err)
		}
		return ts.Nano()
	}
	before, got, after := raw(), int64(Steady()), raw()
	if got < before || got > after {
		t.Errorf("Steady returned %d, want a time between %d and %d of CLOCK_MONOTONIC_RAW", got, before, after)
	}
}
