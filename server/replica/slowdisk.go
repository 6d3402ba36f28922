package replica

import (
	"time"

	"github.com/redfence/redfence/server/replica/logging"
)

// Raft's main loop waits for each append, while heartbeats go on beside it. So raft doesn't notice a hung disk: a leader keeps its
// followers and its clients' commands, and leases expire although no renewal can be committed. After hungAfter the node therefore neither
// sends nor answers heartbeats, and a leader steps down. It forwards commands if the other nodes have a leader, and takes part again when
// the append ends.

// isHung returns true while an append to the log has run for over hungAfter.
func (n *Node) isHung() bool { return n.watchdog.AppendTime() > hungAfter }

// checkDisk makes a leader with a hung disk step down, and logs slow storage. The clock calls it with each tick.
func (n *Node) checkDisk() {
	n.watchdog.Check()
	if term := n.raft.Term(); n.raft.IsLeaderIn(term) && n.isHung() {
		n.log.Warn("write to the raft log is hung, stepping down as leader", "term", term, "timeout", hungAfter)
		n.endTerm(term, "")
		n.spawn(func() { n.transport.StepDown(term) })
	}
	n.checkHungAlone()
	if fsync := n.watchdog.SyncTime(); fsync >= SlowFsync && n.limiter.Allow("slow storage", logging.RepeatMax) {
		n.log.Warn("slow storage delays commits and elections", "fsync", fsync.Round(time.Millisecond), "dir", n.disk.Path(""))
	}
}

// checkHungAlone calls Config.OnHungAlone. A node whose raft waits for the disk can't check a login, since it may lack changes of the
// users. If no other node serves either, it stays reachable, and its status gives the reason.
func (n *Node) checkHungAlone() {
	h := &n.health
	write, busy := n.watchdog.OldestWrite()
	hung := busy > hungAfter && n.raft.SinceContact() > lapseMin || h.hungAlone && n.slowDisk() != ""
	alone := hung && n.follower.ServedBy() != ""
	if alone == h.hungAlone || n.cfg.OnHungAlone == nil {
		return
	}
	if h.hungAlone = alone; alone {
		n.log.Warn("disk is hung, refusing new client connections so that they fail over", "write", write)
	} else {
		n.log.Info("accepting client connections again")
	}
	n.cfg.OnHungAlone(alone)
}
