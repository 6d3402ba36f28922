//go:build !linux

package leaseclock

import "time"

// Steady returns the time of Go's monotonic clock. On macOS that is mach_absolute_time, which is CLOCK_UPTIME_RAW: no NTP client changes
// its rate, unlike that of the system's CLOCK_MONOTONIC. No release is built for another system.
func Steady() time.Duration { return time.Since(processStart) }
