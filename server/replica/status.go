package replica

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/replica/internal/consensus"
)

// Stats has the counters of a node since its start.
type Stats = counters.Counters

// Histogram counts times by their length.
type Histogram = counters.Histogram

// Stats returns the node's counters.
func (n *Node) Stats() *Stats { return &n.counters }

// Roles of a node.
const (
	RoleStarting  = "starting" // has no cluster yet
	RoleFollower  = "follower"
	RoleCandidate = "candidate"
	RoleLeader    = "leader"
	RoleHalted    = "halted" // serves no commands until an operator has repaired it: see Ready
)

// Status is the state of a node and its cluster, as far as the node knows it without a request to others.
type Status struct {
	Node    string
	Role    string
	Leader  string // node id; "" if none is known
	Term    uint64
	Cluster string // id
	Version string
	Uptime  time.Duration

	LastIndex    uint64 // in the log
	CommitIndex  uint64
	AppliedIndex uint64

	Members []MemberStatus // by node id
	// NotMembers are the nodes of Config.Cluster that are missing from Members, by id. It is empty while no members are known.
	NotMembers []string
	// MembersOnly is true while the node lets no other join, because clients need a login and nodes can't prove themselves.
	MembersOnly bool
	// Diverged is MemberStatus.Diverged of this node, which knows no members if it has started halted.
	Diverged string

	Seats                uint8
	Tokens               uint64      // last granted fencing token
	Keys                 []int       // records of each keyspace, all databases; 0 is the shared port's
	Counts               []fsm.Count // shown by INFO and the metrics
	Memory               int64       // bytes of records as fsm counts them
	Waiting              int         // blocking commands that wait, of all nodes
	Scripts, ScriptBytes int         // number and size of the scripts in the script cache
	LeaseNow             int64       // lease time in microseconds
	LostTime             time.Duration
	DiskBusy             time.Duration // age of the oldest write in progress
	Fsync                time.Duration // how long one takes at present
	FailedElections      int           // since a leader last served this node
}

// MemberStatus is the state of one member, as far as a node knows it.
type MemberStatus struct {
	Node    string
	Voter   bool
	Leader  bool
	Raft    string
	Client  string
	Seats   []string
	HTTP    string
	Version string
	// Lag is the number of entries that the member's log lacks, and Heard the time since its last answer. Both are -1 if this
	// node is not the leader. If the member hasn't answered this leader yet, Lag is -1 and Heard is the time since the
	// leader's term began.
	Lag   int64
	Heard time.Duration
	// Priority is the member's Config.LeaderPriority. It is -1 for another member if this node is not the leader, or has not had a
	// connection from it.
	Priority int
	// ClockOffset is by how much the member's wall clock is ahead of TIME, if HasClockOffset is set. Only the leader knows it.
	ClockOffset    time.Duration
	HasClockOffset bool
	// Diverged is HashDiffers or HashHalted if the member's state is known to differ from the others', else "".
	Diverged string
	// Fault says why a running member can't serve, such as a broken link and its direction, or a slow disk; else it is "". The leader
	// knows it of all members, a follower of itself.
	Fault string
}

// LeaseTTL returns fsm.State.LeaseTTL of this node's state, which may lag behind the leader's. It is safe for concurrent use.
func (n *Node) LeaseTTL(db uint8, name string, token uint64) (ttl time.Duration) {
	n.state.View(func(m *fsm.State) { ttl = time.Duration(m.LeaseTTL(db, name, token)) * time.Millisecond })
	return ttl
}

// View calls look with this node's state, which it must not change or keep. No entry is applied meanwhile.
func (n *Node) View(look func(*fsm.State)) {
	n.state.View(look)
}

// WallTime returns this node's estimate of the cluster's wall time.
func (n *Node) WallTime() time.Time {
	wall, _ := n.wall.Now()
	return time.UnixMicro(wall)
}

// Status returns the status of this node. It blocks only for other readers of the state machine.
func (n *Node) Status() Status {
	id := n.self.Get()
	s := Status{
		Node: id.Node, Role: RoleStarting, Cluster: id.Cluster, Seats: id.Seats, Version: n.cfg.Version,
		Uptime: time.Since(n.started), LostTime: n.clock.Lost(), AppliedIndex: n.state.Applied(), Diverged: string(n.hashes.Divergence(id.Node)),
	}
	s.MembersOnly = n.admitsMembersOnly()
	_, s.DiskBusy = n.watchdog.OldestWrite()
	s.Fsync, s.FailedElections = n.watchdog.SyncTime(), n.health().Failures
	var records []fsm.Member
	n.state.View(func(m *fsm.State) {
		records = m.Members()
		s.Tokens, s.Memory, s.LeaseNow = m.Tokens(), m.Memory(), m.Now()
		s.Counts, s.Waiting = m.Counts(), m.Waiting()
		s.Scripts, s.ScriptBytes = m.Scripts()
		for space := range m.Cluster().Seats + 1 {
			s.Keys = append(s.Keys, m.Keys(space))
		}
	})
	if n.halted.Load() != nil {
		s.Role = RoleHalted
	} else if n.raft.HasStarted() {
		s.Role = n.raft.Role()
	}
	if !n.raft.HasStarted() {
		return s
	}
	s.Leader, s.Term = n.raft.Leader(), n.raft.Term()
	if n.health().Hung { // raft notices no change of the leader
		s.Leader, s.Fsync = n.servedBy(), n.watchdog.AppendTime()
	}
	s.LastIndex, s.CommitIndex = n.raft.LastIndex(), n.raft.CommitIndex()
	for _, server := range n.raft.Members() {
		s.Members = append(s.Members, n.memberStatus(server, records, &s))
	}
	slices.SortFunc(s.Members, func(a, b MemberStatus) int { return strings.Compare(a.Node, b.Node) })
	for _, node := range slices.Sorted(maps.Keys(n.cfg.configured())) {
		if len(s.Members) > 0 && !slices.ContainsFunc(s.Members, func(m MemberStatus) bool { return m.Node == node }) {
			s.NotMembers = append(s.NotMembers, node)
		}
	}
	return s
}

// Position says how far a node has applied the log of which cluster.
type Position struct {
	Cluster      string
	Seats        uint8
	Applied      uint64
	EntryVersion byte // the newest so far
	Members      int  // 0 until raft has started
}

// Position returns the node's position. Unlike Status it doesn't wait while an entry is applied.
func (n *Node) Position() Position {
	id := n.self.Get()
	return Position{id.Cluster, id.Seats, n.state.Applied(), n.state.EntryVersion(), len(n.raft.Members())}
}

// MemoryByUser returns the memory of each user that has any, as far as the node has applied the log.
func (n *Node) MemoryByUser() (all []fsm.UserMemory) {
	n.state.View(func(m *fsm.State) { all = m.MemoryByUser() })
	return all
}

func (n *Node) memberStatus(server consensus.Member, records []fsm.Member, s *Status) MemberStatus {
	m := MemberStatus{Node: server.ID, Voter: server.Voter, Lag: -1, Heard: -1, Priority: -1}
	m.Leader, m.Diverged = m.Node == s.Leader, string(n.hashes.Divergence(m.Node))
	if a := n.peers.Addresses(m.Node); len(a) > 0 {
		m.Raft = a[0]
	}
	for i := range records {
		if rec := &records[i]; rec.Node == m.Node {
			m.Raft, m.Client, m.Seats, m.HTTP, m.Version = rec.Raft, rec.Client, rec.Seats, rec.HTTP, rec.Version
		}
	}
	if t := n.leader.Term(); t != nil {
		m.ClockOffset, m.HasClockOffset = t.ClockOffset(m.Node)
		m.Fault = t.MemberFault(m.Node)
	}
	switch {
	case m.Node == n.cfg.NodeID:
		m.Lag, m.Heard, m.Priority, m.Fault = 0, 0, n.cfg.LeaderPriority, n.health().Fault
		if s.CommitIndex > s.AppliedIndex {
			m.Lag = int64(s.CommitIndex - s.AppliedIndex)
		}
	case s.Role == RoleLeader:
		m.Priority = n.leader.MemberPriority(m.Node)
		if p, ok := n.progress.Member(m.Node, s.Term); ok {
			// The log of a restored cluster has a gap before its first entry.
			m.Lag, m.Heard = max(0, int64(s.LastIndex)-int64(p.Index))%fsm.RefoundGap, time.Since(p.Answered)
		} else if t := n.leader.Term(); t != nil {
			m.Heard = time.Since(t.Began)
		}
	}
	return m
}
