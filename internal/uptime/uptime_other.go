//go:build !linux

package uptime

import "time"

// Elapsed returns Go's monotonic clock. On some systems it stops while the machine is
// suspended.
func Elapsed() time.Duration { return time.Since(processStart) }

var processStart = time.Now()

// Boot is Elapsed here. Where that stops while the machine is suspended, a suspension looks like a jump of the wall clock.
func Boot() time.Duration { return Elapsed() }
