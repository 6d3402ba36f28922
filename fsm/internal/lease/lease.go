// Package lease computes with deadlines, which are microseconds on the lease clock. It reads no clock, and no result overflows.
package lease

import "math"

const (
	// Never is the deadline of a key or field without a lease.
	Never = math.MaxInt64
	// Keep, given as a new deadline, keeps the current one, which is Never for a new key or field.
	Keep = -1
)

// After returns the deadline of a lease of millis that begins at now. A lease too long to count in microseconds ends just before Never.
func After(now, millis int64) int64 {
	if millis > (Never-1-now)/1000 {
		return Never - 1
	}
	return now + millis*1000
}

// MillisLeft returns the milliseconds from now until deadline, rounded up, and at least 1.
func MillisLeft(deadline, now int64) int64 {
	left := deadline - now
	return max(1, left/1000+min(1, left%1000))
}
