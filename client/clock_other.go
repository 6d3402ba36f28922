//go:build !linux

package client

import "time"

// elapsed returns Go's monotonic clock. On some systems it stops while the machine is
// suspended.
func elapsed() time.Duration { return time.Since(processStart) }

var processStart = time.Now()
