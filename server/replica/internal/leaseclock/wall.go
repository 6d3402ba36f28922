package leaseclock

import "time"

// Wall returns the time of the wall clock in microseconds since 1970.
func Wall() int64 { return time.Now().UnixMicro() }
