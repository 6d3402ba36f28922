package leaseclock

import (
	"testing"
	"time"
)

// TestDrift checks that an error is reported only if it lasts for hours, and not if another clock is set or slewed.
func TestDrift(t *testing.T) {
	const always = 1_000
	for name, c := range map[string]struct {
		source, monotonic, wall float64 // rates
		hours                   int     // during which they hold; the clocks are right afterwards
		jump                    time.Duration
		want                    float64
	}{
		"right":                        {source: 1, monotonic: 1, wall: 1, hours: always},
		"error of ordinary quartz":     {source: 1.0002, monotonic: 1, wall: 1, hours: always},
		"slewed after a pause":         {source: 1, monotonic: 1.08, wall: 1.08, hours: 2},
		"wall clock set":               {source: 1, monotonic: 1, wall: 1, hours: always, jump: 24 * time.Hour},
		"fast":                         {source: 1.01, monotonic: 1, wall: 1, hours: always, want: 0.01},
		"slow":                         {source: 0.99, monotonic: 1, wall: 1, hours: always, want: -0.01},
		"without an NTP client":        {source: 1.01, monotonic: 1.01, wall: 1.01, hours: always},
		"wall clock with a wrong rate": {source: 1, monotonic: 1, wall: 0.9, hours: always},
	} {
		var d Drift
		var now readings
		reported := 0.0
		for hour := range 10 {
			if off := d.check(now); off != 0 {
				reported = off
			}
			if hour >= c.hours {
				c.source, c.monotonic, c.wall = 1, 1, 1
			}
			now.source += time.Duration(c.source * float64(time.Hour+time.Minute))
			now.monotonic += time.Duration(c.monotonic * float64(time.Hour+time.Minute))
			now.wall += time.Duration(c.wall*float64(time.Hour+time.Minute)) + c.jump
		}
		if diff := reported - c.want; diff > 0.0001 || diff < -0.0001 {
			t.Errorf("%s: reported %v, want %v", name, reported, c.want)
		}
	}
}
