package counters

import (
	"testing"
	"time"
)

// TestHistogram checks that a time is in the first bucket whose bound it doesn't exceed, and that each bucket has those before it.
func TestHistogram(t *testing.T) {
	var h Histogram
	for _, took := range []time.Duration{0, time.Millisecond, time.Millisecond + time.Microsecond, 48 * time.Hour} {
		h.Observe(took)
	}
	count, sum, upTo := h.Read()
	if want := 48*3600 + 0.002001; count != 4 || sum != want {
		t.Errorf("%d times of %v s together, want 4 of %v s", count, sum, want)
	}
	for bound, want := range map[float64]uint64{.00025: 1, .0005: 1, .001: 2, .0025: 3, 24 * 3600: 3} {
		if got := upTo[bound]; got != want {
			t.Errorf("%d times up to %v s, want %d", got, bound, want)
		}
	}
	if len(upTo) != len(Bounds) {
		t.Errorf("%d buckets, want %d", len(upTo), len(Bounds))
	}
}
