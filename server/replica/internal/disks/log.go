package disks

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// Log is raft's log store, and tracks the member records that pass through it. It is safe for concurrent use.
type Log struct {
	*storage.Log
	self   *peers.Self
	unread atomic.Uint64 // the next entry that raft reads as it starts; 0 once the log has changed

	mu       sync.Mutex
	snapshot []record // in the snapshot that was restored last
	entries  []record // in the entries behind that, in their order
}

// record says that a node has a disk, at an index of the log.
type record struct {
	node, disk string
	index      uint64
}

// New returns the log of a node whose newest snapshot ends at an index. It knows the records on disk once raft has started.
func New(log *storage.Log, self *peers.Self, snapshot uint64) *Log {
	l := &Log{Log: log, self: self}
	l.unread.Store(snapshot + 1)
	return l
}

// Has returns true if the log records a disk for a node.
func (l *Log) Has(node, disk string) bool { return disk != "" && l.find(node).disk == disk }

// Abstains returns true unless the log records this node's own disk.
func (l *Log) Abstains() bool {
	id := l.self.Get()
	return !l.Has(id.Node, id.Disk)
}

// Index returns an index from which on the log has a node's record.
func (l *Log) Index(node string) uint64 { return l.find(node).index }

// find returns the newest record of a node.
func (l *Log) find(node string) record {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, records := range [...][]record{l.entries, l.snapshot} {
		for _, r := range slices.Backward(records) {
			if r.node == node {
				return r
			}
		}
	}
	return record{node: node, disk: l.self.Get().InitialMembers[node].Disk}
}

// Restored takes the members of a snapshot that the state machine has restored. One that a leader has installed replaces all entries.
func (l *Log) Restored(index uint64, members []fsm.Member, installed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.snapshot = nil
	for i := range members {
		l.snapshot = append(l.snapshot, record{members[i].Node, members[i].Disk, index})
	}
	if installed {
		l.unread.Store(0)
		l.entries = nil
	}
}

// GetLog reads an entry. Before raft runs, it reads those behind the snapshot in their order, so a start needs no further pass over them.
func (l *Log) GetLog(index uint64, entry *raft.Log) error {
	err := l.Log.GetLog(index, entry)
	if err == nil && l.unread.CompareAndSwap(index, index+1) {
		l.note(entry)
	}
	return err
}

// StoreLog appends one entry, as StoreLogs does.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs appends entries. Their records count before they are sent, so a replaced disk never acknowledges its successor's record. An
// error ends the node.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	l.unread.Store(0)
	l.note(entries...)
	return l.Log.StoreLogs(entries)
}

// note makes entries the end of the log. That covers truncations: raft truncates the end only to append other entries in the same step.
func (l *Log) note(entries ...*raft.Log) {
	if len(entries) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := len(l.entries); n > 0 && l.entries[n-1].index >= entries[0].Index; n-- {
		l.entries = l.entries[:n-1]
	}
	for _, e := range entries {
		if e.Type != raft.LogCommand {
			continue
		}
		if m, ok := fsm.DecodeMember(e.Data); ok { // at a corrupt one, the state machine ends the node
			l.entries = append(l.entries, record{m.Node, m.Disk, e.Index})
		}
	}
}
