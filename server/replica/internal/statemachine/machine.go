package statemachine

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/internal/counters"
)

// Config has the settings of a Machine, and what it needs of its node.
type Config struct {
	KeyEvents bool // make KeyChanged events
	Observes  bool // set Result.Observed
	Origins   fsm.Origins
	ScriptLog func(level int, text string)
	// ReplayBytes is how much of the log a starting node has read and not yet applied; 0 is 128 MiB.
	ReplayBytes int
	// SnapshotBytes is after how many bytes of the log a snapshot is due, or with SnapshotsBySize the least such number.
	SnapshotBytes   int64
	SnapshotsBySize bool
	ReadTimeout     time.Duration // of a read that takes long: see read.go
	Counters        *counters.Counters

	Context context.Context // ends when the node begins to close
	Spawn   func(func())    // starts a goroutine of the node
	// SnapshotDue is called when a snapshot should be taken. It must return at once.
	SnapshotDue func()
	// HashDue takes the state at each fsm.HashCheck that wasn't in the log at the start. It must return at once, and may be nil.
	HashDue func(*fsm.Snapshot)
	Listener
}

// Listener is told what the state machine does, by the goroutine that applies entries.
type Listener interface {
	// EntryApplied takes the result of an entry with size bytes. keyEvents says whether KeyChanged events were made.
	EntryApplied(size int, res *fsm.Result, keyEvents bool)
	// MembersChanged is called after an entry that has changed the members, their records, or how many seats (keyspaces for
	// Redlock clients) the cluster has. index is that of a change of raft's configuration, else 0.
	MembersChanged(index uint64)
	// ProducerOpened is called after an entry that has opened a producer: a node has started, and numbers its batches of commands
	// anew.
	ProducerOpened()
	// UsersChanged is called after an entry that has changed the users of the cluster.
	UsersChanged()
	// Restored is called after a snapshot up to index has replaced the state.
	Restored(index uint64)
	// Fatal ends the node.
	Fatal(error)
}

// Machine is the state machine. Entries are applied under its lock, and reads share it.
type Machine struct {
	Config
	mu      sync.RWMutex
	state   *fsm.State
	pace    pace
	waiters []waiter
	failed  error // once an entry could not be applied

	applied   atomic.Uint64 // index of the last command or configuration
	deadline  atomic.Int64  // lease time at which the next lease ends, noDeadline if there is none
	version   atomic.Uint32 // newest version of an entry so far
	keyEvents atomic.Bool
	users     atomic.Pointer[acl.Users]

	slowReads chan struct{} // has an element for each slow read
	replay    *replay       // applies the entries that were in the log when the node started
	result    fsm.Result    // for EntryApplied: a local variable would be allocated on the heap for each entry
	committed time.Time     // see Result.Committed
}

// waiter waits until an entry is applied.
type waiter struct {
	index uint64
	done  chan struct{}
}

const noDeadline = int64(-1)

// Result is the result of an entry for its proposer.
type Result struct {
	Term     uint64 // of the entry
	Now      int64  // lease time after it
	Producer uint64 // id that the entry has opened
	// Committed is when raft gave the entry to this node's state machine, which it does once the entry is committed.
	Committed time.Time
	// StoppedScript reports whether a script of the entry exceeded its budget.
	StoppedScript bool
}

var _ raft.BatchingFSM = (*Machine)(nil)

// New returns a machine with an empty state.
func New(c Config) *Machine {
	m := &Machine{Config: c, slowReads: make(chan struct{}, slowReadsMax), pace: pace{captured: time.Now()}}
	m.replay = newReplay(c.Context, c.ReplayBytes, m.applyOne, c.Spawn)
	m.deadline.Store(noDeadline)
	m.install(fsm.New(), c.KeyEvents)
	return m
}

// install makes s the state, with the settings of this node.
func (m *Machine) install(s *fsm.State, keyEvents bool) {
	s.KeyEvents, s.ScriptLog, s.Observes, s.Origins = keyEvents, m.ScriptLog, m.Observes, m.Origins
	m.state = s
	m.users.Store(s.Users())
	m.version.Store(uint32(s.Format()))
	m.keyEvents.Store(keyEvents)
}

// SetKeyEvents turns KeyChanged events on or off, for later entries.
func (m *Machine) SetKeyEvents(on bool) {
	if on == m.keyEvents.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.KeyEvents = on
	m.keyEvents.Store(on)
}

// View calls f with the state. f must not change it, and holds up all entries.
func (m *Machine) View(f func(*fsm.State)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.state)
}

// Applied returns the index of the last entry that was applied.
func (m *Machine) Applied() uint64 { return m.applied.Load() }

// Deadline returns the lease time at which the next lease ends, in microseconds, and false if there is no lease.
func (m *Machine) Deadline() (int64, bool) {
	at := m.deadline.Load()
	return at, at != noDeadline
}

// EntryVersion returns the newest version of an entry so far.
func (m *Machine) EntryVersion() byte { return byte(m.version.Load()) }

// Users returns the users of the cluster as of the last entry that was applied.
func (m *Machine) Users() *acl.Users { return m.users.Load() }

// Apply applies one entry. Raft calls ApplyBatch instead.
func (m *Machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies entries in the order of the log. It returns a *Result or an error for each, and nil for a change of the
// configuration and for entries that were in the log at the start. It takes the lock for each entry, so that reads come between.
func (m *Machine) ApplyBatch(logs []*raft.Log) []any {
	committed := time.Now()
	out := make([]any, len(logs))
	if m.replay.take(logs) || !m.replay.wait() {
		return out
	}
	m.committed = committed
	for i, l := range logs {
		out[i] = m.applyOne(l)
	}
	return out
}

func (m *Machine) applyOne(l *raft.Log) any {
	if err := m.failure(); err != nil {
		return err
	}
	if l.Type == raft.LogConfiguration {
		m.applyConfiguration(l)
		return nil
	}
	return m.applyCommand(l)
}

func (m *Machine) applyCommand(l *raft.Log) any {
	m.mu.Lock()
	seats := m.state.Cluster().Seats
	res, err := m.state.Apply(l.Index, l.Term, l.Data)
	if err != nil {
		m.mu.Unlock()
		m.fail(l, err)
		return err
	}
	out := &Result{l.Term, m.state.Now(), res.Producer, m.committed, len(res.StoppedScripts) > 0}
	keyEvents := m.state.KeyEvents
	seatsChanged := m.state.Cluster().Seats != seats
	usersChanged := m.users.Load() != m.state.Users()
	if usersChanged {
		m.users.Store(m.state.Users())
	}
	m.version.Store(uint32(m.state.Format()))
	m.noteDeadline()
	m.mu.Unlock()

	if res.HashCheck && l.Index > m.replay.until && m.HashDue != nil {
		m.HashDue(m.Capture())
	}
	m.finish(l, res.Steps+commandSteps*commandsOf(&res))
	m.result = res
	m.EntryApplied(len(l.Data), &m.result, keyEvents)
	m.result = fsm.Result{} // its replies may be large
	switch kind := fsm.EntryKind(l.Data[1]); {
	case kind == fsm.RecordMember || seatsChanged:
		m.MembersChanged(0)
	case kind == fsm.OpenProducer:
		m.ProducerOpened()
	}
	if usersChanged {
		m.UsersChanged()
	}
	return out
}

// fail ends the node. From then on nothing is applied and no snapshot is taken, not even while the node closes.
func (m *Machine) fail(l *raft.Log, err error) {
	m.mu.Lock()
	m.failed = err
	m.mu.Unlock()
	kind := "an entry too short to have a kind"
	if len(l.Data) >= 2 {
		kind = fmt.Sprintf("entry of version %d and kind %d", l.Data[0], l.Data[1])
	}
	m.Fatal(fmt.Errorf("log index %d, term %d: %s can't be applied: %w", l.Index, l.Term, kind, err))
	<-m.Context.Done()
}

func (m *Machine) failure() error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.failed
}

// applyConfiguration applies a change of raft's configuration.
func (m *Machine) applyConfiguration(l *raft.Log) {
	members := Membership(raft.DecodeConfiguration(l.Data), l.Index)
	m.mu.Lock()
	m.state.SetMembership(members)
	m.noteDeadline() // waits of a node that has left end, and that may free locks
	m.mu.Unlock()
	m.finish(l, 0)
	m.MembersChanged(l.Index)
}

// Membership returns the members of a configuration that has an index in the log.
func Membership(c raft.Configuration, index uint64) fsm.Membership {
	members := fsm.Membership{Index: index}
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			members.Voters = append(members.Voters, string(s.ID))
		} else {
			members.Others = append(members.Others, string(s.ID))
		}
	}
	slices.Sort(members.Voters)
	slices.Sort(members.Others)
	return members
}

func (m *Machine) noteDeadline() {
	if at, ok := m.state.NextDeadline(); ok {
		m.deadline.Store(at)
	} else {
		m.deadline.Store(noDeadline)
	}
}

// finish counts an applied entry, and wakes the goroutines that wait for it.
func (m *Machine) finish(l *raft.Log, steps int64) {
	m.Counters.EntriesApplied.Add(1)
	m.Counters.BytesApplied.Add(uint64(len(l.Data)))
	m.mu.Lock()
	m.applied.Store(l.Index)
	m.pace.add(int64(len(l.Data)), steps)
	if m.isSnapshotDue() {
		m.SnapshotDue()
	}
	m.wake(l.Index)
	m.mu.Unlock()
}

// wake wakes the goroutines that wait for entries up to index. The lock is held.
func (m *Machine) wake(index uint64) {
	m.waiters = slices.DeleteFunc(m.waiters, func(w waiter) bool {
		if w.index > index {
			return false
		}
		close(w.done)
		return true
	})
}

// WaitApplied waits until the entry at index is applied. It returns false if giveUp is closed or the node closes first.
func (m *Machine) WaitApplied(index uint64, giveUp <-chan struct{}) bool {
	if m.applied.Load() >= index {
		return true
	}
	m.mu.Lock()
	if m.applied.Load() >= index {
		m.mu.Unlock()
		return true
	}
	w := waiter{index, make(chan struct{})}
	m.waiters = append(m.waiters, w)
	m.mu.Unlock()
	select {
	case <-w.done:
		return true
	case <-giveUp:
		return false
	case <-m.Context.Done():
		return false
	}
}
