package procs

import (
	"context"
	"runtime"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// Adapt sets GOMAXPROCS by the load until ctx ends, and to the runtime's default then. It begins with all processors, since a node
// that starts applies its log.
func Adapt(ctx context.Context) {
	// The default follows the limit of the container, also if that changes.
	adapt(ctx, newMeter().next, func() { runtime.GOMAXPROCS(1) }, runtime.SetDefaultGOMAXPROCS)
}

// adapt calls measure once a period, with the time at which the call was due. It calls useOne and useAll in turns.
func adapt(ctx context.Context, measure func(due time.Time) load, useOne, useAll func()) {
	quiet := 0 // periods in a row
	endQuiet := func() {
		if quiet >= quietPeriods {
			useAll()
		}
		quiet = 0
	}
	defer endQuiet()
	for due := range sleep.Every(period, ctx.Done()) {
		if !measure(due).isQuiet() {
			endQuiet()
			continue
		}
		quiet++
		if quiet == quietPeriods {
			useOne()
		}
	}
}

// load is what the process has done in one period.
type load struct {
	used    float64       // processors, on average
	waiting float64       // goroutines that waited for a processor, on average
	late    time.Duration // how long the measurement itself waited for a processor
	heap    uint64        // bytes that the last garbage collection left
}

// isQuiet returns true if one processor is enough for the load.
func (l load) isQuiet() bool {
	starved := l.late > lateMax && l.used > idleMax
	return !starved && l.used <= usedMax && l.waiting <= waitingMax && l.heap <= heapMax
}
