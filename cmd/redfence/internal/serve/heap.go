package serve

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// A floor is the amount of garbage, in bytes, below which no collection starts. Go by itself
// collects when the heap has doubled. A node with few locks uses some megabytes, and would
// spend an eighth of its time on collections under load.
const (
	heapFloor      = 64 << 20
	proxyHeapFloor = 16 << 20 // each host of an application has a proxy
)

// collectRarely applies a floor from now on. GOGC in the environment overrides it, and
// the limit of limitHeap holds in any case.
func collectRarely(floor uint64) {
	if _, given := os.LookupEnv("GOGC"); given {
		return
	}
	percent := percentFor(floor, inUse())
	debug.SetGCPercent(percent)
	afterEachCollection(func() {
		// Setting it stops all goroutines for a moment.
		if want := percentFor(floor, inUse()); want*10 > percent*11 || want*10 < percent*9 {
			percent = want
			debug.SetGCPercent(percent)
		}
	})
}

// leastHeap is the heap at which Go collects first with a percentage of 100. It grows with the percentage.
const leastHeap = 4 << 20

// percentFor returns Go's GC percentage for a number of bytes in use.
func percentFor(floor, used uint64) int {
	return int(max(100, floor*100/max(used, leastHeap)))
}

// inUse returns the bytes that the last collection left, with the stacks and globals that it
// scanned: Go's percentage refers to all of them.
func inUse() uint64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	metrics.Read(samples)
	sum := uint64(0)
	for i := range samples {
		if samples[i].Value.Kind() == metrics.KindUint64 {
			sum += samples[i].Value.Uint64()
		}
	}
	return sum
}

// afterEachCollection calls f after each garbage collection, one call at a time.
func afterEachCollection(f func()) {
	type sentinel struct{ _ [16]byte }
	var again func(*sentinel)
	again = func(s *sentinel) {
		f()
		runtime.SetFinalizer(s, again)
	}
	runtime.SetFinalizer(&sentinel{}, again)
}
