package consensus

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// What raft sends, and when.
const (
	// EntriesPerMessage is how many entries raft puts into a message and applies at once. Where more entries wait, package
	// transport fills the message up.
	EntriesPerMessage = 16
	// CommitTimeout is how often raft sends a follower an empty message, which tells it of the last commit when no entry
	// follows. It takes up to twice as long. A member whose connection ended hears nothing before that. So the leader itself
	// sends events and replies, and proposes an empty entry after a reply that it doesn't send. Only a LOCK.WATCH AFTER the
	// last event may get TRYAGAIN for so long.
	CommitTimeout = 500 * time.Millisecond
	// TrailingMax is how many entries stay in the log behind a snapshot at most, so that a node that was away for a moment
	// needs no snapshot.
	TrailingMax = 10_000
	// heartbeatFactor is how many times the followers' timeout a leader's raft is configured with. Its own heartbeats, one
	// in 0.35 to 0.7 of the followers' timeout, are then sent only where the node's clock sends none: while raft's main loop
	// hangs in a slow disk.
	heartbeatFactor = 3.5
	// slowAppendDivisor gives the part of the followers' timeout above which appends delay too many of the clock's heartbeats. With a
	// round trip between them, raft's rare ones would miss the timeout, so heartbeatFactor doesn't apply then.
	slowAppendDivisor = 6
	// restartPercent is how long a new election timeout must be, compared with the last, to restart a candidate's timer.
	restartPercent = 125
	// never is the timeout of a node that abstains.
	never = 10 * 365 * 24 * time.Hour
)

// Start starts raft on what the stores hold. It returns when the newest snapshot is restored; raft applies the log once
// a leader says what is committed. heartbeat is how long a follower hears nothing from a leader before it asks for votes.
func (r *Raft) Start(heartbeat time.Duration, log hclog.Logger, sm raft.FSM,
	entries raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore, trans raft.Transport,
) error {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.id)
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = heartbeat, heartbeat, heartbeat
	held := r.abstains()
	if held {
		c.HeartbeatTimeout, c.ElectionTimeout = never, never
	}
	c.CommitTimeout = CommitTimeout
	c.MaxAppendEntries = EntriesPerMessage
	c.TrailingLogs = TrailingMax // until the first Snapshot
	// Snapshots are taken by the size of the log. Raft would count entries.
	c.SnapshotThreshold, c.SnapshotInterval = 1<<62, 24*time.Hour
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = log
	in, err := raft.NewRaft(c, sm, entries, stable, snapshots, trans)
	if err != nil {
		return err
	}
	if held { // a shorter timeout begins an election at once if no leader has been heard, so it waits as long as raft's own timer
		r.heldUntil = time.Now().Add(heartbeat + rand.N(heartbeat))
	}
	r.running.Store(in)
	return nil
}

func (r *Raft) abstains() bool { return r.Voter != nil && r.Voter.Abstains() }

// SetTimeouts sets after how long a follower asks for votes, and a candidate retries. The latter also limits a leadership transfer.
// fsync is how long one takes on this node. Call it again after each change of the role.
func (r *Raft) SetTimeouts(follower, candidate, fsync time.Duration) error {
	if !r.HasStarted() {
		return nil
	}
	if r.abstains() || time.Now().Before(r.heldUntil) {
		return r.setTimeouts(false, never, never)
	}
	leads := r.IsLeader()
	if leads { // a transfer's timeout must not shrink when heartbeatFactor ceases to apply
		candidate += time.Duration((heartbeatFactor - 1) * float64(follower))
		candidate += time.Duration(r.extension.Load())
	}
	return r.setTimeouts(leads && fsync < follower/slowAppendDivisor, follower, candidate)
}

// ExtendTransfers adds to the timeout of leadership transfers, until undo and then SetTimeouts are called. Raft must have started.
func (r *Raft) ExtendTransfers(by time.Duration) (undo func()) {
	r.extension.Add(int64(by))
	_ = r.tune(func(c *raft.ReloadableConfig) { c.ElectionTimeout += by }) // a longer one is always valid
	return func() { r.extension.Add(-int64(by)) }
}

// setTimeouts sets raft's timeouts. A leader's raft sends heartbeats at a tenth of the first one, so it is raised if the node's clock
// sends them.
func (r *Raft) setTimeouts(clockSends bool, heartbeat, election time.Duration) error {
	if clockSends {
		heartbeat = time.Duration(heartbeatFactor * float64(heartbeat))
	}
	return r.tune(func(c *raft.ReloadableConfig) {
		c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, max(heartbeat, election)
	})
}

// tune changes a part of raft's configuration.
func (r *Raft) tune(change func(*raft.ReloadableConfig)) error {
	r.tuning.Lock()
	defer r.tuning.Unlock()
	in := r.running.Load()
	conf := in.ReloadableConfig()
	before := conf
	change(&conf)
	if conf == before {
		return nil
	}
	// A candidate keeps the election timeout with which it began, unless the heartbeat timeout is lowered.
	if in.State() == raft.Candidate && conf.ElectionTimeout > before.ElectionTimeout*restartPercent/100 {
		raised := conf
		raised.HeartbeatTimeout, raised.ElectionTimeout = conf.HeartbeatTimeout+1, conf.ElectionTimeout+1
		if err := in.ReloadConfig(raised); err != nil {
			return err
		}
	}
	return in.ReloadConfig(conf)
}

// Voters returns the configuration of a cluster in which all of the nodes have a vote.
func Voters[V any](nodes map[string]V) raft.Configuration {
	var c raft.Configuration
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(node), Address: raft.ServerAddress(node)})
	}
	return c
}

// Bootstrap writes the first entry of a cluster, as raft.BootstrapCluster does. That function would refuse to go on after a
// crash between its two steps. beginTerm sets raft's term to 1.
func Bootstrap(log raft.LogStore, beginTerm func() error, c raft.Configuration) error {
	if err := beginTerm(); err != nil {
		return err
	}
	return log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)})
}
