package counters

import (
	"slices"
	"sync/atomic"
	"time"
)

// Bounds are the upper bounds of a histogram's buckets, in seconds: from a commit on a fast disk to a lock that is held all day.
var Bounds = [...]float64{
	.00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 3600, 6 * 3600, 24 * 3600,
}

// Histogram counts times by their length. The zero value is ready. It may be used from any goroutine.
type Histogram struct {
	buckets [len(Bounds) + 1]atomic.Uint64 // the last one has the times above all bounds
	micros  atomic.Int64                   // their sum
}

// Observe counts a time.
func (h *Histogram) Observe(took time.Duration) {
	i, _ := slices.BinarySearch(Bounds[:], took.Seconds())
	h.buckets[i].Add(1)
	h.micros.Add(took.Microseconds())
}

// Read returns how many times were counted, their sum in seconds, and for each bound the number of those up to it.
func (h *Histogram) Read() (count uint64, sum float64, upTo map[float64]uint64) {
	upTo = make(map[float64]uint64, len(Bounds))
	sum = float64(h.micros.Load()) / 1e6
	for i := range h.buckets {
		count += h.buckets[i].Load()
		if i < len(Bounds) {
			upTo[Bounds[i]] = count
		}
	}
	return count, sum, upTo
}
