package membership

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/peers"
)

// gossipInterval is how often a node asks the other members while it has no leader.
const gossipInterval = time.Second

// UnknownNode is called when a node connects that isn't on record: another member may know it.
func (m *Manager) UnknownNode() { m.unseen.Notify() }

// Gossip asks the other members for what they know, after an unknown node has connected and while there is no leader. It runs
// until the node closes.
func (m *Manager) Gossip() {
	ticker := time.NewTicker(gossipInterval)
	defer ticker.Stop()
	for {
		unknown := false
		select {
		case <-m.Context.Done():
			return
		case <-m.unseen:
			unknown = true
		case <-ticker.C:
		}
		if !unknown && (m.Raft.Leader() != "" || !m.Raft.HasStarted()) {
			continue
		}
		m.askMembers()
		if m.Raft.Leader() == "" && m.Raft.HasStarted() && m.isRemoved() {
			m.warn("this node can't serve clients", m.removal().Error())
		}
		if unknown && !sleep.Until(ticker.C, m.Context.Done()) { // no more often than the ticker
			return
		}
	}
}

// askMembers asks every other member for its state. It records which ones don't answer, and the leader that another one knows.
func (m *Manager) askMembers() {
	id := m.Self.Get()
	var absent []string
	leader := ""
	for _, node := range sortedKeys(m.Peers.All()) {
		if node == id.Node {
			continue
		}
		a := m.askMember(node, "")
		switch {
		case a == nil:
			absent = append(absent, node)
		case a.Cluster == id.Cluster && a.Leader != "" && a.Leader != id.Node:
			leader = a.Leader
		}
	}
	if slices.Contains(absent, leader) {
		leader = ""
	}
	m.absent.Store(&absent)
	m.otherLeader.Store(&leader)
}

// askMember asks a member at each of its addresses and learns from the first answer. It returns nil if there is none.
func (m *Manager) askMember(node, padding string) *answer {
	id, searches := m.Self.Get(), m.Raft.HasStarted() && m.Raft.Leader() == "" && !m.IsHalted()
	for _, addr := range m.Peers.Addresses(node) {
		a, err := m.ask(node, addr, &request{Op: opState, Member: m.OwnRecord(), Searches: searches, Padding: padding})
		if err != nil {
			continue
		}
		if a.Cluster == id.Cluster && m.Peers.Match(a.Node, a.Disk) == peers.SameDisk {
			m.learn(a.Members)
		}
		if a.Cluster == id.Cluster && a.Removed {
			m.removed.Store(true)
		}
		return a
	}
	return nil
}

// learn takes over the records of another member. If that one is behind, it still has members that have left.
func (m *Manager) learn(members map[string]peers.Record) {
	var membership fsm.Membership
	m.State.View(func(s *fsm.State) { membership = s.Membership() })
	members = maps.Clone(members)
	maps.DeleteFunc(members, func(node string, r peers.Record) bool { return peers.HasLeft(&membership, node, r) })
	changed, err := m.Peers.Merge(members, nil)
	if err != nil {
		m.Fatal(fmt.Errorf("disk: %w", err))
	}
	m.forget(changed)
}
