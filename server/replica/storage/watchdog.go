package storage

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Watchdog ends the node if a write to its disk fails or hangs. Raft's main loop waits for a write while heartbeats go on, so a
// leader with a frozen disk can't step down by itself. It is safe for concurrent use.
type Watchdog struct {
	mu      sync.Mutex
	conf    WatchdogConfig
	writes  map[*diskWrite]struct{} // those that have not ended
	appends atomic.Uint64
}

// WatchdogConfig configures a watchdog, which may call the functions from any goroutine. Clock and Fatal are required.
type WatchdogConfig struct {
	// Clock returns a time with capped steps, so that a process that was stopped doesn't end when it continues.
	Clock func() time.Duration

	Fatal       func(error)                      // ends the node
	Appended    func(since, until time.Duration) // is called after each append to the log
	Snapshotted func()                           // is called after each durable snapshot
	InjectFault func(op string) error            // returns an error to inject into an operation; for tests
}

type diskWrite struct {
	op    string
	start time.Duration // by the clock of the watchdog
	limit time.Duration
}

// NewWatchdog returns a watchdog for one node.
func NewWatchdog(conf WatchdogConfig) *Watchdog {
	if conf.Appended == nil {
		conf.Appended = func(time.Duration, time.Duration) {}
	}
	if conf.Snapshotted == nil {
		conf.Snapshotted = func() {}
	}
	if conf.InjectFault == nil {
		conf.InjectFault = func(string) error { return nil }
	}
	return &Watchdog{conf: conf, writes: map[*diskWrite]struct{}{}}
}

// run runs one write and returns its error, which ends the node. op describes the write in messages. Without a
// watchdog (nil) run only calls f.
func (w *Watchdog) run(op string, f func() error) error { return w.runWithin(WriteTimeMax, op, f) }

// runWithin is run with another limit, for an operation of several writes.
func (w *Watchdog) runWithin(limit time.Duration, op string, f func() error) error {
	if w == nil {
		return f()
	}
	return w.watch(&diskWrite{op, w.conf.Clock(), limit}, f)
}

// watch runs f as a write that has begun.
func (w *Watchdog) watch(write *diskWrite, f func() error) error {
	w.mu.Lock()
	w.writes[write] = struct{}{}
	w.mu.Unlock()
	err := f()
	w.mu.Lock()
	delete(w.writes, write)
	w.mu.Unlock()
	return w.report(write.op, err)
}

// runAppend runs one append to the log, as run does.
func (w *Watchdog) runAppend(op string, f func() error) error {
	if w == nil {
		return f()
	}
	since := w.conf.Clock()
	w.appends.Add(1)
	defer func() {
		w.appends.Add(1)
		w.conf.Appended(since, w.conf.Clock())
	}()
	return w.watch(&diskWrite{op, since, WriteTimeMax}, f)
}

// injectedFault returns the error that a test injects into an operation, or nil.
func (w *Watchdog) injectedFault(op string) error {
	if w == nil {
		return nil
	}
	return w.conf.InjectFault(op)
}

// report ends the node if err isn't nil. It returns err with a description of the operation.
func (w *Watchdog) report(op string, err error) error {
	if err != nil && w != nil {
		err = fmt.Errorf("disk: %s: %w", op, err)
		w.conf.Fatal(err)
	}
	return err
}

// Appends returns how many appends to the log have begun, plus how many have ended. It is odd while raft's main loop is in one.
func (w *Watchdog) Appends() uint64 { return w.appends.Load() }

// OldestWrite returns the write that has run longest, and for how long. It returns zero values if there is none.
func (w *Watchdog) OldestWrite() (op string, runs time.Duration) {
	now := w.conf.Clock()
	w.mu.Lock()
	defer w.mu.Unlock()
	for write := range w.writes {
		if now-write.start >= runs {
			op, runs = write.op, now-write.start
		}
	}
	return op, runs
}

// Check ends the node if a write has taken longer than its limit. The node must call it regularly.
func (w *Watchdog) Check() {
	if op, runs := w.overdue(); runs > 0 {
		w.conf.Fatal(fmt.Errorf("disk: %s has taken %v and has not completed", op, runs.Round(time.Millisecond)))
	}
}

// overdue returns a write that has exceeded its limit, and its duration. It returns zero values if there is none.
func (w *Watchdog) overdue() (op string, runs time.Duration) {
	now := w.conf.Clock()
	w.mu.Lock()
	defer w.mu.Unlock()
	for write := range w.writes {
		if now-write.start > max(write.limit, runs) {
			op, runs = write.op, now-write.start
		}
	}
	return op, runs
}
