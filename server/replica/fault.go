package replica

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica/leader"
	"github.com/redfence/redfence/server/replica/storage"
)

// A node has a fault if it knows a leader and still can't serve. Faults are judged by progress, not by latency: under an overload that all
// nodes share, they stay ready, so that holders can release.

const (
	// stuckCommits is how long work may make no progress before the node is not ready, in slow commits. It is longer than a trial and an
	// election, so that the followers of a stalled leader stay ready.
	stuckCommits = 8
	// progressCheckInterval is how often a node at which work waits asks for trials.
	progressCheckInterval = time.Second
	// faultLogInterval limits the log of a fault that comes and goes.
	faultLogInterval = 10 * time.Second
)

// meter measures how long some work has waited without progress. It is safe for concurrent use.
type meter struct {
	mu       sync.Mutex
	waits    bool
	position uint64
	since    time.Duration
}

// stuckFor records the state of the work, and returns how long it has waited at this position.
func (m *meter) stuckFor(now time.Duration, position uint64, waits bool) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !waits || !m.waits || position != m.position {
		m.since = now
	}
	m.waits, m.position = waits, position
	return now - m.since
}

// health is what a node measures of its own progress.
type health struct {
	commands, commits, entries, catchUp meter

	slowAppendAt atomic.Int64 // when the last append ended if it took over slowWriteShown, else 0
	faulty       atomic.Bool  // at the clock's last tick

	// Only the clock uses the rest.
	checked   time.Duration // when it last asked for trials
	reported  string        // the fault at the last tick
	logged    bool
	hungAlone bool // see Config.OnHungAlone
}

// delays says how long each kind of work has made no progress.
type delays struct {
	commands time.Duration // of this node's clients
	commits  time.Duration // of a leader's entries
	entries  time.Duration // which a follower gets every second, if only as an empty message
	catchUp  time.Duration // for which new clients wait
}

func (n *Node) delays() delays {
	h, now, applied := &n.health, n.clock.Elapsed(), n.state.Applied()
	leads, hasLeader := n.raft.IsLeader(), n.raft.Leader() != ""
	batch, inFlight := n.producer.OldestBatch()
	return delays{
		commands: h.commands.stuckFor(now, batch, inFlight && hasLeader),
		commits:  h.commits.stuckFor(now, applied, leads && (applied < n.raft.LastIndex() || n.watchdog.Appends()%2 == 1)),
		entries:  h.entries.stuckFor(now, n.transport.Deliveries()+n.transport.Inflow(), hasLeader && !leads),
		catchUp:  h.catchUp.stuckFor(now, 0, hasLeader && !leads && n.settled.Load() != n.lapses.Load()),
	}
}

// isForwardingStuck returns true if this node is a follower whose commands have long had no result.
func (n *Node) isForwardingStuck() bool {
	return !n.raft.IsLeader() && n.delays().commands > stuckCommits*n.slowCommit()
}

// noteAppend records how long an append to the log has taken.
func (n *Node) noteAppend(since, until time.Duration) {
	if until-since >= slowWrite {
		n.noteUnfit()
	}
	if until-since <= slowWriteShown {
		until = 0
	}
	n.health.slowAppendAt.Store(int64(until))
}

// slowDisk returns the write that is slow now or has just been, "" if there is none.
func (n *Node) slowDisk() string {
	if what, busy := n.watchdog.OldestWrite(); busy > slowWriteShown {
		return what
	}
	if at := time.Duration(n.health.slowAppendAt.Load()); at > 0 && n.clock.Elapsed()-at < hungAfter {
		return "append to the log " + n.disk.Path(storage.LogName(n.cfg.LogStore))
	}
	return ""
}

// fault returns this node's fault, "" if it has none. The text stays the same while the fault lasts.
func (n *Node) fault() string {
	if !n.raft.HasStarted() || n.isClosed() {
		return ""
	}
	d, limit, leader, self := n.delays(), stuckCommits*n.slowCommit(), n.raft.Leader(), n.cfg.NodeID
	switch write := n.slowDisk(); {
	case write != "" && n.isHung():
		return fmt.Sprintf("the disk is slow or hung: %s has taken over %v", write, hungAfter)
	case write != "" && (leader != self || d.commits > limit): // a slow leader is replaced, unless all disks are slow
		return fmt.Sprintf("the disk is slow: %s has taken over %v", write, slowWriteShown)
	case d.commits > limit:
		return fmt.Sprintf("the leader has committed no entry for over %v", limit)
	case d.entries > limit && n.transport.Deliveries()%2 == 1:
		return fmt.Sprintf("it is behind: a snapshot or an entry has taken over %v", limit)
	case d.entries > limit:
		return fmt.Sprintf("the link %s -> %s carries heartbeats but no entries: check its MTU and its packet loss", leader, self)
	case n.isForwardingStuck():
		return fmt.Sprintf("commands on the link %s -> %s have had no result for over %v", self, leader, limit)
	case d.catchUp > limit/2:
		return "it is behind: new clients wait until it has caught up"
	}
	return ""
}

// checkHealth asks for trials while work waits, and reports a change of this node's fault. The clock calls it with each tick.
func (n *Node) checkHealth() {
	if !n.raft.HasStarted() || n.isClosed() {
		return
	}
	h, d, now := &n.health, n.delays(), n.clock.Elapsed()
	// A node that the leader doesn't serve is not ready, and gets no work that could wait.
	delay := max(d.commands, d.commits, n.follower.ReadDelay(), n.leaderlessFor())
	waits := delay >= n.slowCommit()-clockTick || n.follower.Silence() > leader.SilenceMax
	if waits && n.raft.Leader() != "" && now-h.checked >= progressCheckInterval {
		h.checked = now
		n.transport.CheckProgress()
	}
	fault := n.fault()
	if fault != h.reported {
		h.reported = fault
		h.faulty.Store(fault != "")
		n.spawn(n.follower.SendInfo) // it may wait for the disk
	}
	if fault == "" && !h.logged && n.longLeaderless.Load() && n.served.Load() {
		if err := n.Ready(); err != nil {
			fault = err.Error()
		}
	}
	switch {
	case fault != "" && !h.logged && n.limiter.Allow("fault", faultLogInterval):
		h.logged = true
		n.log.Warn("this node can't serve clients", "reason", fault)
	case fault == "" && h.logged && n.leaderlessFor() < clockTick:
		h.logged = false
		n.log.Info("this node is serving clients again")
	}
}
