package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/replica/internal/health"
)

// monitor has the node's health. Package health decides; this file observes and acts.
type monitor struct {
	state        atomic.Pointer[health.State]
	savesMembers atomic.Bool

	mu sync.Mutex
	health.Monitor
}

// health returns the last state, which is one tick old at most unless the process was paused.
func (n *Node) health() *health.State { return n.monitor.state.Load() }

func (n *Node) noteVote(took time.Duration) { n.assess(health.Event{Vote: took}) }

func (n *Node) noteAppend(since, until time.Duration) {
	if t := n.leader.Term(); t != nil {
		t.Written(until - since)
	}
	if until-since >= health.SlowWrite {
		n.assess(health.Event{Append: until - since})
	}
}

func (n *Node) observe(e health.Event) health.Observation {
	o := health.Observation{
		Event: e, Now: n.clock.Elapsed(), Mono: n.cfg.Mono(), Running: n.raft.HasStarted() && !n.isClosed(),
		Term: n.raft.Term(), Leader: n.raft.Leader(), ServedBy: n.servedBy(), Silence: n.raft.SinceContact(),
		LinkSilence: n.follower.Silence(), ReadDelay: n.follower.ReadDelay(),
		Applied: n.state.Applied(), Queued: n.raft.AppliedIndex(), Last: n.raft.LastIndex(),
		Loading: n.Loading(), Replaying: n.state.IsReplaying(), OutOfMemory: n.replies.Exhausted(), SavesMembers: n.monitor.savesMembers.Load(),
	}
	o.Batch, _ = n.producer.OldestBatch()
	o.Write, o.WriteTime = n.watchdog.OldestWrite()
	o.Appends, o.AppendTime, o.Fsync = n.watchdog.Appends(), n.watchdog.AppendTime(), n.watchdog.SyncTime()
	if o.Running {
		o.Deliveries, o.Inflow = n.transport.Deliveries(), n.transport.Inflow()
	}
	return o
}

// assess brings the state up to date, acts on what has changed, and returns the state.
func (n *Node) assess(e health.Event) *health.State {
	n.monitor.mu.Lock()
	s := n.monitor.Observe(n.observe(e))
	before := n.monitor.state.Swap(&s)
	err := n.raft.SetTimeouts(s.Follower, s.Candidate, max(s.Fsync, s.AppendTime))
	n.monitor.mu.Unlock()
	if err != nil && n.limiter.Allow("timeouts", faultLogInterval) {
		n.log.Error("internal error: failed to set the election timeout; please report it", "error", err)
	}
	if s.Failures > before.Failures && n.limiter.AllowBackoff("election failed") {
		n.log.Warn("election failed, retrying", "failures", s.Failures, "term", s.Term,
			"timeout", s.Candidate.Round(time.Millisecond), "fsync", s.Fsync.Round(time.Millisecond))
	}
	if s.Hung && !before.Hung && n.raft.IsLeaderIn(s.Term) {
		n.log.Warn("write to the raft log is hung, stepping down as leader", "term", s.Term, "timeout", health.HungAfter)
		n.endTerm(s.Term, "")
		n.spawn(func() { n.transport.StepDown(s.Term) })
	}
	if s.Resign {
		n.spawn(func() { n.resign(&s) })
	}
	if s.OutOfTouch && !before.OutOfTouch {
		n.log.Warn("lost contact with the leader", "silent", s.Silence.Round(time.Millisecond))
		n.spawn(n.cfg.OnOutOfTouch)
	}
	if s.CutOff && !before.CutOff {
		n.spawn(n.cfg.OnCutOff)
	}
	if s.Fault != before.Fault || s.Fit != before.Fit {
		n.spawn(n.follower.SendInfo) // it may wait for the disk
	}
	return &s
}

// checkHealth does the work that is repeated while a state lasts, or must stay in order. The clock calls it with each tick, and with the
// state that it returned last.
func (n *Node) checkHealth(before *health.State) *health.State {
	s := n.assess(health.Event{})
	if s.ServedAt != s.Now {
		n.counters.LeaderlessMicros.Add((s.Now - before.Now).Microseconds())
	}
	if s.CatchUp {
		n.catchUpDue.Notify()
	}
	if s.WorkWaits {
		n.transport.CheckProgress()
	}
	if s.Fsync >= SlowFsync && n.limiter.Allow("slow storage", ratelog.RepeatMax) {
		n.log.Warn("slow storage delays commits and elections", "fsync", s.Fsync.Round(time.Millisecond), "dir", n.disk.Path(""))
	}
	if s.HungAlone != before.HungAlone && n.cfg.OnHungAlone != nil {
		if s.HungAlone {
			n.log.Warn("disk is hung, refusing new client connections so that they fail over", "write", s.Write)
		} else {
			n.log.Info("accepting client connections again")
		}
		n.cfg.OnHungAlone(s.HungAlone)
	}
	return s
}

// logOutage logs when the node ceases to serve, and when it serves again. It returns true in between, and takes its last result.
func (n *Node) logOutage(s *health.State, logged bool) bool {
	switch {
	case !s.Running:
	case !logged && (s.Fault != "" || s.Leaderless && n.served.Load()):
		if err := n.Ready(); err != nil && n.limiter.Allow("fault", faultLogInterval) {
			n.log.Warn("this node can't serve clients", "reason", err.Error())
			return true
		}
	case logged && s.Fault == "" && s.ServedAt == s.Now:
		n.log.Info("this node is serving clients again")
		return false
	}
	return logged
}
