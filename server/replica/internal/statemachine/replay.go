package statemachine

import (
	"cmp"
	"context"
	"sync"

	"github.com/hashicorp/raft"
)

// replayBytes is the default of Config.ReplayBytes.
const replayBytes = 128 << 20

// replay applies the entries that were in the log when the node started, in a goroutine of its own. Raft gives its state
// machine all committed entries at once, and can't answer a vote while more than some 2,000 of them wait: a node that replays
// its log would keep the others from electing a leader. No client waits for the results of these entries, since this process
// has proposed none of them.
type replay struct {
	mu      sync.Mutex
	changed sync.Cond // queue, bytes, running or closed
	queue   []*raft.Log
	bytes   int // of queue
	running bool
	closed  bool

	limit int    // of bytes
	until uint64 // index of the last entry in the log at the start
	apply func(*raft.Log) any
	spawn func(func())
}

// newReplay returns a replay that ends with ctx.
func newReplay(ctx context.Context, limit int, apply func(*raft.Log) any, spawn func(func())) *replay {
	r := &replay{limit: cmp.Or(limit, replayBytes), apply: apply, spawn: spawn}
	r.changed.L = &r.mu
	context.AfterFunc(ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.closed, r.queue = true, nil
		r.changed.Broadcast()
	})
	return r
}

// ReplayUntil sets the index of the last entry that was in the log at the start. It must be called before raft starts.
func (m *Machine) ReplayUntil(index uint64) { m.replay.until = index }

// IsReplaying returns true while entries from before the start are applied.
func (m *Machine) IsReplaying() bool {
	m.replay.mu.Lock()
	defer m.replay.mu.Unlock()
	return m.replay.running
}

// take queues entries and returns true if all of them were in the log at the start.
func (r *replay) take(logs []*raft.Log) bool {
	if len(logs) == 0 || logs[len(logs)-1].Index > r.until {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.bytes > r.limit && !r.closed {
		r.changed.Wait()
	}
	if r.closed {
		return true
	}
	r.queue = append(r.queue, logs...)
	for _, l := range logs {
		r.bytes += len(l.Data)
	}
	if !r.running {
		r.running = true
		r.spawn(r.run)
	}
	return true
}

// run applies the queue.
func (r *replay) run() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) > 0 {
		l := r.queue[0]
		r.queue[0], r.queue = nil, r.queue[1:]
		r.bytes -= len(l.Data)
		r.mu.Unlock()
		r.apply(l)
		r.mu.Lock()
		r.changed.Broadcast()
	}
	r.running = false
	r.changed.Broadcast()
}

// wait waits until the queue is applied. It returns false if the node closes first: then entries may be missing, and nothing
// may be applied any more.
func (r *replay) wait() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.running && !r.closed {
		r.changed.Wait()
	}
	return !r.closed
}
