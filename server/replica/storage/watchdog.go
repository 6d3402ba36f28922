package storage

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Watchdog measures the writes to a node's disk, and ends the node if one fails or exceeds WriteTimeMax. It is safe for concurrent use.
type Watchdog struct {
	mu          sync.Mutex
	conf        WatchdogConfig
	writes      map[*diskWrite]struct{} // those that have not ended
	syncs       [2]time.Duration        // of the last two writes that were measured
	appends     atomic.Uint64
	appendBegan atomic.Int64
}

// WatchdogConfig configures a watchdog, which may call the functions from any goroutine. Clock and Fatal are required.
type WatchdogConfig struct {
	// Clock returns a time with capped steps, so that a process that was stopped doesn't end when it continues.
	Clock func() time.Duration

	Fatal       func(error)                      // ends the node
	Appended    func(since, until time.Duration) // is called after each append to the log
	Voted       func(took time.Duration)         // is called after each write of term and vote
	Snapshotted func()                           // is called after each durable snapshot
	InjectFault func(op string) error            // returns an error to inject into an operation; for tests
}

type diskWrite struct {
	op    string
	start time.Duration // by the clock of the watchdog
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
func (w *Watchdog) run(op string, f func() error) error { return w.runSyncs(0, op, f) }

// runSyncs is run for a write with a known number of fsyncs, which counts for SyncTime. 0 means unknown.
func (w *Watchdog) runSyncs(syncs int, op string, f func() error) error {
	if w == nil {
		return f()
	}
	write := &diskWrite{op, w.conf.Clock()}
	w.mu.Lock()
	w.writes[write] = struct{}{}
	w.mu.Unlock()
	err := f()
	took := w.conf.Clock() - write.start
	w.mu.Lock()
	delete(w.writes, write)
	if syncs > 0 {
		w.syncs = [2]time.Duration{took / time.Duration(syncs), w.syncs[0]}
	}
	w.mu.Unlock()
	return w.report(write.op, err)
}

// runAppend runs one append to the log, as runSyncs does.
func (w *Watchdog) runAppend(syncs int, op string, f func() error) error {
	if w == nil {
		return f()
	}
	since := w.conf.Clock()
	w.appendBegan.Store(int64(since))
	w.appends.Add(1)
	defer func() {
		w.appends.Add(1)
		w.conf.Appended(since, w.conf.Clock())
	}()
	return w.runSyncs(syncs, op, f)
}

// runVote runs one write of term and vote, as run does.
func (w *Watchdog) runVote(op string, f func() error) error {
	if w != nil && w.conf.Voted != nil {
		since := w.conf.Clock()
		defer func() { w.conf.Voted(w.conf.Clock() - since) }()
	}
	return w.runSyncs(smallFileSyncs, op, f)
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

// AppendTime returns how long the present append to the log has run, 0 if there is none.
func (w *Watchdog) AppendTime() time.Duration {
	if w.Appends()%2 == 0 {
		return 0
	}
	return w.conf.Clock() - time.Duration(w.appendBegan.Load())
}

// SyncTime returns how long an fsync takes, by the faster of the last two writes of entries or votes. So a single stall doesn't count,
// and one fast write shows that the disk has recovered.
func (w *Watchdog) SyncTime() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(w.syncs[0], w.syncs[1])
}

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

// Check ends the node if a write has taken longer than WriteTimeMax. The node must call it regularly.
func (w *Watchdog) Check() {
	if op, runs := w.OldestWrite(); runs > WriteTimeMax {
		w.conf.Fatal(fmt.Errorf("disk: %s has taken %v and has not completed", op, runs.Round(time.Millisecond)))
	}
}
