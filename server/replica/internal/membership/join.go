package membership

import (
	"errors"
	"fmt"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/peers"
)

// leaderHops is how many times a node that joins goes on to the leader that the last node has named.
const leaderHops = 3

// join asks the node at an address, or the leader that it knows, to add this node. It returns true if that was done.
func (m *Manager) join(addr string) (bool, error) {
	id := m.Self.Get()
	a, err := m.ask("", addr, &request{Op: opState})
	if err != nil {
		return false, err
	}
	// Seats are keyspaces for Redlock clients, which lock a majority of them. All nodes have the same number.
	if a.Cluster != "" && m.Seats != 0 && m.Seats != a.Seats {
		return false, fmt.Errorf("the cluster has %d seats, not %d", a.Seats, m.Seats)
	}
	r := request{Op: opJoin, Cluster: id.Cluster, Member: m.OwnRecord()}
	a, err = m.ask("", addr, &r)
	for hop := 0; err != nil && a != nil && a.Leader != "" && a.Leader != a.Node && hop < leaderHops; hop++ {
		from := a
		for _, addr := range from.LeaderAddrs {
			a, err = m.ask(from.Leader, addr, &r)
			if a != nil {
				break
			}
		}
	}
	if err != nil && a != nil && a.Leader == "" {
		return false, fmt.Errorf("node %s knows no leader: a new node can join only while a quorum of the members is running with its data", a.Node)
	}
	if err != nil {
		return false, err
	}
	m.learn(a.Members) // first: a node that has joined finds no leader without them
	// The token floor is the number above which the fencing tokens of the cluster began. Of two clusters that serve side by side by
	// mistake, it tells the older one: see yieldsTo.
	err = m.Self.Update(func(id *peers.Identity) {
		id.Cluster, id.Phase, id.Seats, id.InitialMembers = a.Cluster, peers.PhaseJoined, a.Seats, nil
		id.ReplacedClusters, id.TokenFloor = a.ReplacedClusters, a.TokenFloor
	})
	if err != nil {
		return false, err
	}
	m.Log.Info("joined a cluster", "cluster", a.Cluster, "by", a.Node)
	return true, nil
}

// add adds a node without data, if this node leads.
func (m *Manager) add(r *request) error {
	t := m.Leader.Term()
	if t == nil {
		return errors.New("it is not the leader")
	}
	if id := m.Self.Get(); r.Cluster != "" && r.Cluster != id.Cluster {
		return fmt.Errorf("it belongs to cluster %s, not to %s", id.Cluster, r.Cluster)
	}
	if node := r.Member.Node; node == "" || r.Member.Disk == "" || node == m.Record.Node {
		return fmt.Errorf("node id %q can't join: it is empty or the leader's own, or the request has no disk id", node)
	}
	if r.Version.EntryVersion() < m.State.EntryVersion() {
		return errors.New("its version of Redfence can't read the cluster's log: upgrade it first")
	}
	select {
	case m.changing <- struct{}{}:
		defer func() { <-m.changing }()
	default:
		return errors.New("another node is joining")
	}
	return m.edit(t, func() error { return m.addMember(t, &r.Member) })
}

// addMember adds a node, without a vote until it has the log. If a member has its id and another disk, that member has lost its
// log: it must not vote as if it remembered, so its vote is taken away before any other node knows the new disk.
func (m *Manager) addMember(t *leader.Term, r *fsm.Member) error {
	member, isMember := m.Raft.Member(r.Node)
	if isMember && m.Peers.Match(r.Node, r.Disk) == peers.SameDisk {
		return nil // a repeated request
	}
	switch {
	case isMember && m.isAlive(t, r.Node):
		return fmt.Errorf("a node %s with a different data directory has answered within the last %v: this one joins once that has stopped, "+
			"and needs another --node-id only if both are meant to run", r.Node, aliveWithin)
	case isMember && time.Since(t.Began) < aliveWithin:
		return fmt.Errorf("it has not led long enough to know whether another node %s is alive", r.Node)
	}
	if member.Voter {
		m.Log.Warn("member rejoined without its data, demoting it to non-voter until it has caught up", "member", r.Node)
		if err := m.Raft.DemoteVoter(r.Node); err != nil {
			return fmt.Errorf("demote %s to non-voter: %w", r.Node, err)
		}
	}
	if err := propose(t, fsm.Entry{Kind: fsm.RecordMember, Member: *r}); err != nil {
		return fmt.Errorf("record %s: %w", r.Node, err)
	}
	event := "member.replace"
	if !isMember {
		event = "member.add"
		if err := m.Raft.AddLearner(r.Node); err != nil {
			return fmt.Errorf("add %s as non-voter: %w", r.Node, err)
		}
	}
	m.Log.Info("added member as non-voter", "member", r.Node)
	m.OnChange(event, r.Node, r.Raft)
	m.due.Notify()
	return nil
}

// isAlive returns true if a member has answered this leader lately.
func (m *Manager) isAlive(t *leader.Term, node string) bool {
	p, ok := m.Progress.Member(node, t.Number)
	return ok && time.Since(p.Answered) < aliveWithin
}
