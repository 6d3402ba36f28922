package leaseclock

import "time"

const (
	// driftMax is the error of the rate that docs/safety.md allows. Drift reports a larger one after driftWindows windows
	// of driftWindow in a row: a shorter difference comes from an NTP client that makes up for a pause.
	driftMax     = 0.001
	driftWindow  = time.Hour
	driftWindows = 3
)

var processStart = time.Now()

// Drift compares the source of the lease clock with the two clocks that an NTP client keeps near true time. No NTP client
// corrects that source, so only this comparison shows a wrong hardware clock.
type Drift struct {
	begun bool
	last  readings
	off   int // number of windows in a row in which the source was fast, negative if slow
}

// readings are the times of three clocks at one moment.
type readings struct {
	source    time.Duration
	monotonic time.Duration // Go's monotonic clock, whose rate an NTP client corrects
	wall      time.Duration
}

// Check returns the relative error of source, negative if it is slow, or 0 while the error is small or new. source and
// wall are the present times of the two clocks. It is to be called often.
func (d *Drift) Check(source, wall time.Duration) float64 {
	return d.check(readings{source, time.Since(processStart), wall})
}

func (d *Drift) check(now readings) float64 {
	passed := now.source - d.last.source
	if d.begun && passed < driftWindow {
		return 0
	}
	monotonic, wall := now.monotonic-d.last.monotonic, now.wall-d.last.wall
	slack := time.Duration(float64(passed) * driftMax)
	switch {
	case d.begun && passed-max(monotonic, wall) > slack:
		d.off = max(d.off, 0) + 1
	case d.begun && min(monotonic, wall)-passed > slack:
		d.off = min(d.off, 0) - 1
	default:
		d.off = 0
	}
	d.begun, d.last = true, now
	if d.off < driftWindows && -d.off < driftWindows {
		return 0
	}
	return float64(passed)/float64(monotonic) - 1
}
