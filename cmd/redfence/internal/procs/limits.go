package procs

import "time"

const (
	// period is how often the load is measured.
	period = 100 * time.Millisecond
	// quietPeriods is how many periods in a row must be quiet before the node goes back to one processor. Each change stops all
	// goroutines for a moment.
	quietPeriods = 20

	// usedMax is the part of one processor that a quiet node uses at most. One client without pauses takes about half.
	usedMax = 0.75
	// waitingMax is how many goroutines of a quiet node wait for a processor at most, on average. Many clients that are answered
	// together wait for each other, also on a node that is idle for most of the time.
	waitingMax = 4
	// lateMax is how late a timer of a quiet node fires at most; the runtime alone may take a millisecond. Beside other busy
	// processes a node can't reach usedMax, however much it has to do, but its timers are late.
	lateMax = 2 * time.Millisecond
	// idleMax is the part of one processor up to which a node's own work can't be why its timers are late.
	idleMax = 0.1
	// heapMax is the largest live heap of a quiet node, in bytes. Garbage collection, snapshots and KEYS take time by the size of
	// the state, and commands must not wait behind them.
	heapMax = 32 << 20
)
