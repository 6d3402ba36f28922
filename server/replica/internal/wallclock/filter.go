package wallclock

import "time"

const (
	// slewPart: the filtered clock gains or loses at most one part in a hundred.
	slewPart = 100
	// backAfter is how long the wall clock must stay behind the filtered clock before that steps back.
	backAfter = 10 * time.Second
	// setFrom is the beginning of 2026, since 1970. An earlier wall clock is not set.
	setFrom = 1_767_225_600 * second
)

// filter is a node's wall clock without its jumps.
type filter struct {
	origin  int64
	updated int64 // monotonic time
	behind  int64 // for how long the wall clock has been behind
}

// update moves the filtered clock towards the origin of the wall clock. now is the monotonic time.
func (f *filter) update(now, wall int64) {
	passed := max(now-f.updated, 0)
	f.updated = now
	f.behind += passed
	if wall >= f.origin-tolerance {
		f.behind = 0
	}
	if f.behind > backAfter.Microseconds() || now+f.origin < setFrom {
		f.origin = wall
	}
	f.origin = clamp(wall, f.origin-passed/slewPart, f.origin+passed/slewPart)
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

func clamp(x, low, high int64) int64 { return min(max(x, low), high) }
