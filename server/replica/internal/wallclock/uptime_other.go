//go:build !linux

package wallclock

import "time"

var processStart = time.Now()

// Uptime returns the time of Go's monotonic clock. Where that stops while the machine is suspended, a suspension looks like a jump.
func Uptime() time.Duration { return time.Since(processStart) }
