package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/peers"
)

// An operator can create a second cluster by mistake: from a node that was started alone, from a backup, or from a disk whose
// cluster still serves. Both grant the same locks, so one of them must stop, and the nodes of both must agree on which one.

// rivalInterval is how often a node asks the nodes of its settings that are no members.
const rivalInterval = time.Second

// errUnsettled is returned while another cluster, for which this node would stop, may begin to serve in a moment.
var errUnsettled = errors.New("another cluster is starting at the same time")

// replacedError is returned for the data of a cluster that an operator gave up. It counts only if no other member of that cluster
// runs.
type replacedError struct{ error }

// isRival returns an error if this node must not serve beside the cluster of another one. The two are no rivals if neither knows
// the other at its address: settings with a wrong address must not stop a cluster.
func (m *Manager) isRival(id *peers.Identity, a *answer, addr string, starting bool) error {
	members := m.Peers.All()
	known := m.isConfigured(a.Node, addr) || m.isAt(members[a.Node], addr)
	knowsUs := m.isAt(a.Members[id.Node], m.Record.Raft)
	isReplaced, hasReplaced := slices.Contains(a.ReplacedClusters, id.Cluster), slices.Contains(id.ReplacedClusters, a.Cluster)
	if !known && !knowsUs && !isReplaced && !hasReplaced {
		return nil
	}
	mutual := known && (knowsUs || a.You.Named)
	yields := len(members) <= 1 && !mutual || mutual && yieldsTo(id, a, len(members))
	why := m.rivalError(id, a, addr)
	switch {
	case starting && isReplaced:
		return &replacedError{why}
	case starting && len(members) > 1, !starting && !m.HasLeader():
		return nil // it has no majority yet, and gets none among nodes of another cluster
	case starting && id.Phase == peers.PhaseRestored && !hasReplaced:
		return why
	case m.isServing(a):
		if starting || yields {
			return why
		}
		m.warn("split brain: another cluster is also serving clients", why.Error())
		return nil
	case !starting || !yields && !hasReplaced:
		return nil
	case len(a.Members) > 1:
		return errUnsettled
	}
	return why
}

// yieldsTo returns true if this node's cluster stops when both serve. The cluster with more members stays. Of equal ones the one
// stays that replaces the other, or else the older one, whose fencing tokens began lower.
func yieldsTo(id *peers.Identity, a *answer, members int) bool {
	switch {
	case members != len(a.Members):
		return members < len(a.Members)
	case slices.Contains(a.ReplacedClusters, id.Cluster):
		return true
	case slices.Contains(id.ReplacedClusters, a.Cluster):
		return false
	case id.TokenFloor != a.TokenFloor:
		return id.TokenFloor > a.TokenFloor
	}
	return id.Cluster > a.Cluster
}

// rivalError describes the two clusters, and what an operator can do.
func (m *Manager) rivalError(id *peers.Identity, a *answer, addr string) error {
	dir, who := m.Disk.Path(""), connect.NodeAt(a.Node, addr)
	const keepOne = "both would grant the same locks. Empty this directory if that cluster is the one to keep, and start the node with its usual flags " +
		"and --join or --cluster. Otherwise stop its nodes, empty their directories, start them with a --cluster list " +
		"that includes this node, and then restart this node"
	_, isMember := a.Members[id.Node]
	switch {
	case slices.Contains(a.ReplacedClusters, id.Cluster):
		return fmt.Errorf("%s has data of cluster %s, which an operator has replaced: %s belongs to the new cluster %s. %s",
			dir, id.Cluster, who, a.Cluster, emptyIt)
	case slices.Contains(id.ReplacedClusters, a.Cluster):
		return fmt.Errorf("%s was recovered from cluster %s, which still serves clients according to %s: %s", dir, a.Cluster, who, keepOne)
	case len(id.ReplacedClusters) > 0 && len(a.ReplacedClusters) == 0:
		return fmt.Errorf("%s has the recovered data, and %s belongs to cluster %s, which lacks it: both would grant the same locks. Keep this "+
			"directory. If empty nodes have bootstrapped that cluster, stop them and their clients, whose locks are then lost. Empty their "+
			"directories, start them with --join %s instead of --cluster, and restart this node", dir, who, a.Cluster, m.Record.Raft)
	case id.Phase == peers.PhaseRestored:
		return fmt.Errorf("%s was restored from a backup, and %s has data of cluster %s: %s", dir, who, a.Cluster, keepOne)
	case isMember:
		return fmt.Errorf("%s makes this node a cluster of its own, %s, but it is a member of cluster %s according to %s: both would grant the same locks. %s",
			dir, id.Cluster, a.Cluster, who, emptyIt)
	}
	return fmt.Errorf("%s makes this node a cluster of its own, %s, and %s belongs to cluster %s: %s; or leave them out of --cluster and --join",
		dir, id.Cluster, who, a.Cluster, keepOne)
}

// WatchOtherClusters asks the nodes of the settings that are no members, again and again, whether they serve another cluster. If all
// nodes start at once, neither of two clusters serves yet while they ask each other. It also starts the invitations of a
// recovered node, and runs until the node closes.
func (m *Manager) WatchOtherClusters() {
	m.startInvitations()
	for range sleep.Every(rivalInterval, m.Context.Done()) {
		if m.IsHalted() || !m.HasLeader() {
			continue
		}
		for _, addr := range m.foreignAddresses() {
			if _, err := m.check(addr, false); err != nil {
				m.stop(addr, err)
				return
			}
		}
	}
}

// foreignAddresses returns the addresses in the settings at which there is no member on record.
func (m *Manager) foreignAddresses() (addrs []string) {
	members, join := m.Peers.All(), m.Join
	for node, addr := range m.Configured {
		if _, ok := members[node]; !ok && node != m.Record.Node {
			addrs = append(addrs, addr)
		}
	}
	for node := range members {
		if slices.Contains(m.Peers.Addresses(node), join) {
			join = ""
		}
	}
	if join != "" && join != m.Record.Raft {
		addrs = append(addrs, join)
	}
	return addrs
}

// isServing returns true if the leader that another node knows has a majority. A node that has just lost its leader doesn't know
// that yet.
func (m *Manager) isServing(a *answer) bool {
	for _, addr := range a.LeaderAddrs {
		if _, err := m.askWithin(checkTimeout, a.Leader, addr, &request{Op: opReached}); err == nil {
			return true
		}
	}
	return false
}

// isConfigured returns true if the settings have a node at an address.
func (m *Manager) isConfigured(node, addr string) bool {
	return m.isAt(peers.Record{Raft: m.candidates()[node]}, addr) || m.isAt(peers.Record{Raft: m.Join}, addr)
}

// isAt returns true if a record has an address, which may be written in another way.
func (m *Manager) isAt(r peers.Record, addr string) bool {
	if r.Raft == addr || r.Raft == "" || addr == "" {
		return r.Raft != "" && r.Raft == addr
	}
	host, port, _ := net.SplitHostPort(r.Raft)
	otherHost, otherPort, _ := net.SplitHostPort(addr)
	if port != otherPort {
		return false
	}
	ctx, cancel := context.WithTimeout(m.Context, checkTimeout)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupHost(ctx, host)
	others, _ := net.DefaultResolver.LookupHost(ctx, otherHost)
	return slices.ContainsFunc(ips, func(ip string) bool { return slices.Contains(others, ip) })
}
