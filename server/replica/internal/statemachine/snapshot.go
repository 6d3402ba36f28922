package statemachine

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
)

const (
	// snapshotAge is how old the last snapshot may be when an entry is applied. If a majority is lost for good, a new cluster
	// may be made from the newest snapshot of a node that is left, however little was written.
	snapshotAge = time.Hour
	// memoryPerLog is how many bytes of state there are for each byte of log between two snapshots, where that makes more log
	// than SnapshotBytes. Otherwise a large state would be written again and again for a few changes.
	memoryPerLog = 2
	// stepsPerByte is how many steps of commands (fsm.Result.Steps) count as a byte of log when a snapshot is due: 64 MiB stand
	// for some 5 s of them. A restart applies again what came after the snapshot, and should not take longer for steps than for
	// bytes.
	stepsPerByte = 8
	// commandSteps is added to the steps of each command, since a short one takes longer to apply than its bytes suggest.
	commandSteps = 512
	// entryOverhead is about what an entry takes on disk beside its data.
	entryOverhead = 64

	// writeTurn is how long a snapshot is written before the writer pauses for as long, at most pauseMax. Without the pauses
	// the p99 of an acquire during a snapshot is three to five times as high.
	writeTurn = 500 * time.Microsecond
	pauseMax  = 5 * time.Millisecond
)

var errStopped = errors.New("the node is shutting down")

// pace is how much of the log has been applied since the last snapshot. The machine's lock guards it.
type pace struct {
	bytes    int64
	entries  int64
	average  int64     // size of an entry before the last snapshot
	captured time.Time // when the last snapshot was taken, or this node started
}

func (p *pace) add(size, steps int64) {
	p.bytes += size + entryOverhead + steps/stepsPerByte
	p.entries++
}

// begin begins a new interval.
func (p *pace) begin() {
	if p.entries > 0 {
		p.average = p.bytes / p.entries
	}
	p.bytes, p.entries, p.captured = 0, 0, time.Now()
}

// isSnapshotDue returns true if enough of the log has been applied since the last snapshot, or if that is old.
func (m *Machine) isSnapshotDue() bool {
	return m.pace.bytes >= m.logPerSnapshot() || time.Since(m.pace.captured) >= snapshotAge
}

func (m *Machine) logPerSnapshot() int64 {
	if m.SnapshotsBySize {
		return max(m.SnapshotBytes, m.state.Memory()/memoryPerLog)
	}
	return m.SnapshotBytes
}

// LogPerSnapshot returns how many bytes of the log there are between two snapshots.
func (m *Machine) LogPerSnapshot() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.logPerSnapshot()
}

// EntrySize returns the average size of the latest entries.
func (m *Machine) EntrySize() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.pace.entries > 0 {
		return uint64(m.pace.bytes / m.pace.entries)
	}
	return uint64(max(m.pace.average, entryOverhead))
}

// commandsOf returns how many commands an entry has executed; a MULTI counts as one.
func commandsOf(res *fsm.Result) int64 {
	n := 0
	for i := range res.Batches {
		n += len(res.Batches[i].Answers)
	}
	return int64(n)
}

// Capture returns the present state, without a copy of it. It can be written while later entries are applied.
func (m *Machine) Capture() *fsm.Snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Snapshot()
}

// Snapshot returns the present state for raft.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	if !m.replay.wait() {
		return nil, errStopped
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pace.begin()
	return &snapshot{m.state.Snapshot(), m.Context.Done()}, nil
}

type snapshot struct {
	*fsm.Snapshot
	stop <-chan struct{}
}

// Persist writes the snapshot while later entries are applied. Raft closes the sink, or cancels it after an error.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := s.WriteTo(PausingWriter(sink, s.stop))
	return err
}

// Release does nothing: the garbage collector removes the captured state.
func (s *snapshot) Release() {}

// pausingWriter pauses for as long as it has worked. A snapshot keeps a processor busy, and a goroutine that needs that one
// for a moment, to see that an fsync has ended, would wait for milliseconds.
type pausingWriter struct {
	to    io.Writer
	since time.Time // the last pause
	stop  <-chan struct{}
}

// PausingWriter returns a writer that leaves the processor to others for half of the time, until stop is closed.
func PausingWriter(to io.Writer, stop <-chan struct{}) io.Writer {
	return &pausingWriter{to: to, since: time.Now(), stop: stop}
}

func (w *pausingWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	if worked := time.Since(w.since); worked >= writeTurn {
		sleep.For(min(worked, pauseMax), w.stop)
		w.since = time.Now()
	}
	return n, err
}

// Restore replaces the state with a snapshot. One that can't be read ends the node.
func (m *Machine) Restore(body io.ReadCloser) error {
	defer body.Close()
	if !m.replay.wait() {
		return errStopped
	}
	s, err := fsm.Restore(body)
	if err != nil {
		m.Fatal(fmt.Errorf("a snapshot can't be restored: %w", err))
		return err
	}
	s.TrustLoggedRules()
	index := s.Applied()
	m.mu.Lock()
	m.install(s, m.keyEvents.Load())
	m.pace.bytes, m.pace.entries = 0, 0
	m.noteDeadline()
	m.applied.Store(max(index, s.Membership().Index))
	m.wake(m.applied.Load())
	m.mu.Unlock()
	m.Restored(index)
	return nil
}
