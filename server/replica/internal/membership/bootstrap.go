package membership

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/server/replica/peers"
)

const (
	// enterRetry is how often a node tries to enter a cluster.
	enterRetry = 300 * time.Millisecond
	// defaultSeats is how many seats (keyspaces for Redlock clients) a new cluster has if no node has a setting for them.
	defaultSeats = 3
)

// Enter makes a node without data a member of a cluster: a new one of its own, a new one with the nodes of the --cluster line, or an
// existing one that adds it. It returns false if the node closes first or can't go on.
func (m *Manager) Enter() bool {
	if len(m.Configured) == 0 && m.Join == "" && m.Self.Get().Phase == peers.PhaseNew {
		if err := m.bootstrapAlone(); err != nil {
			m.Fatal(err)
			return false
		}
		return true
	}
	for {
		done, err := m.tryToEnter()
		m.obstacle.Store(nil)
		if err != nil {
			why := strings.ReplaceAll(err.Error(), "\n", "; ")
			m.obstacle.Store(&why)
			m.warn("waiting to bootstrap or join the cluster", why)
		}
		if done {
			return true
		}
		select {
		case <-m.Context.Done():
			return false
		case <-m.begin:
			return true
		case <-time.After(enterRetry):
		}
	}
}

func (m *Manager) tryToEnter() (done bool, err error) {
	defer m.lockEntry()()
	switch {
	case m.hasEntered():
		return true, nil
	case m.Join != "" && m.Self.Get().Phase == peers.PhaseNew:
		done, err = m.join(m.Join)
	default:
		done, err = m.bootstrap()
	}
	if done {
		m.noteEntered()
	}
	return done, err
}

// lockEntry waits until no other attempt to enter or create a cluster runs.
func (m *Manager) lockEntry() (unlock func()) {
	m.entering <- struct{}{}
	return func() { <-m.entering }
}

func (m *Manager) noteEntered() { m.beginOnce.Do(func() { close(m.begin) }) }

// hasEntered returns true once Enter may return. Raft may not run yet.
func (m *Manager) hasEntered() bool {
	select {
	case <-m.begin:
		return true
	default:
		return false
	}
}

// bootstrapAlone begins a cluster of this one node.
func (m *Manager) bootstrapAlone() error {
	floor, err := m.tokenFloor()
	if err != nil {
		return err
	}
	return m.Self.Update(func(id *peers.Identity) {
		id.Cluster, id.Phase, id.Seats = peers.RandomID(), peers.PhaseAgreed, cmp.Or(m.Seats, defaultSeats)
		id.InitialMembers = map[string]peers.Record{id.Node: {Disk: id.Disk, Raft: m.Record.Raft}}
		id.TokenFloor = floor
	})
}

// bootstrap asks every node of the --cluster line for its state. If one of them has data, the cluster exists, and this node asks
// to be added. So it does if a recovered node has invited one of them. Otherwise the first node by id initiates the cluster, unless one of them
// awaits Init. All of them, the initial members, write its id and their disks to disk before any of them begins.
func (m *Manager) bootstrap() (bool, error) {
	id := m.Self.Get()
	states, member, err := m.askCandidates()
	if member != "" {
		return m.enterExisting(&id, states[member], m.candidates()[member])
	}
	if err != nil {
		return false, err
	}
	nodes := sortedKeys(states)
	if addr := invitationIn(nodes, states); addr != "" && id.Phase == peers.PhaseNew {
		return m.join(addr)
	}
	if err := checkLines(nodes, states); err != nil {
		return false, err
	}
	if slices.ContainsFunc(nodes, func(node string) bool { return states[node].AwaitsInit }) {
		m.initiator.Store(nil)
		return false, errAwaitsInit
	}
	if nodes[0] != id.Node {
		m.initiator.Store(&nodes[0])
		return false, nil // that node sends a request
	}
	return m.initiate(nodes, states)
}

// askCandidates returns the states of the nodes of the --cluster line, or an error if one doesn't answer. It stops at another node that
// has a cluster, and returns its id as member.
func (m *Manager) askCandidates() (states map[string]*answer, member string, err error) {
	states = map[string]*answer{m.Record.Node: m.describe()}
	var errs []error
	var absent []string
	for node, addr := range m.candidates() {
		a, err := m.ask(node, addr, &request{Op: opState})
		if err != nil {
			errs, absent = append(errs, err), append(absent, node+" at "+addr)
			continue
		}
		states[node] = a
		if a.Phase.HasCluster() {
			m.absent.Store(nil)
			return states, node, nil
		}
	}
	slices.Sort(absent)
	m.absent.Store(&absent)
	return states, "", errors.Join(errs...)
}

// invitationIn returns the address of a recovered node that has invited one of the nodes, or "".
func invitationIn(nodes []string, states map[string]*answer) (addr string) {
	for _, node := range nodes {
		addr = cmp.Or(addr, states[node].InvitedBy)
	}
	return addr
}

// checkLines returns an error unless all nodes have the same --cluster line.
func checkLines(nodes []string, states map[string]*answer) error {
	for _, node := range nodes {
		if line := states[node].Configured; len(line) > 0 && !slices.Equal(line, nodes) {
			return fmt.Errorf("node %s has a different --cluster list: %v, not %v", node, line, nodes)
		}
	}
	return nil
}

// candidates returns the addresses of the other nodes of the --cluster line, or if that setting is gone of the initial members.
func (m *Manager) candidates() map[string]string {
	out := maps.Clone(m.Configured)
	if len(out) == 0 {
		out = map[string]string{}
		for node, r := range m.Self.Get().InitialMembers {
			out[node] = r.Raft
		}
	}
	delete(out, m.Record.Node)
	return out
}

// enterExisting enters a cluster that has data.
func (m *Manager) enterExisting(id *peers.Identity, a *answer, addr string) (bool, error) {
	if id.Phase == peers.PhaseAgreed && id.Cluster == a.Cluster && a.Members[id.Node].Disk == id.Disk {
		return true, nil // the others have begun while this node was away. It had no data yet, so it has lost none
	}
	if id.Phase == peers.PhaseAgreed && id.Cluster != a.Cluster {
		return false, fmt.Errorf("node %s belongs to cluster %s, but this node is bootstrapping cluster %s", a.Node, a.Cluster, id.Cluster)
	}
	return m.join(addr)
}

// initiate bootstraps the cluster, on the first node by id. It returns true once every initial member has agreed.
func (m *Manager) initiate(nodes []string, states map[string]*answer) (bool, error) {
	r := request{Op: opPrepare, InitialMembers: map[string]peers.Record{}}
	addrs := m.candidates()
	addrs[m.Record.Node] = m.Record.Raft
	for _, node := range nodes {
		a := states[node]
		if err := m.checkVersion(a); err != nil {
			return false, err
		}
		if a.Cluster != "" && r.Cluster != "" && a.Cluster != r.Cluster {
			return false, fmt.Errorf("node %s is bootstrapping another cluster, %s", node, a.Cluster)
		}
		if a.Cluster != "" {
			r.Cluster = a.Cluster
		}
		if r.Seats == 0 {
			r.Seats = a.Seats // of the first node that has any
		}
		r.InitialMembers[node] = peers.Record{Disk: a.Disk, Raft: addrs[node]}
	}
	r.TokenFloor = initialFloor(states)
	if r.TokenFloor == 0 { // no node has a clock that is set
		_, err := m.tokenFloor()
		return false, err
	}
	r.Seats = cmp.Or(r.Seats, defaultSeats)
	if r.Cluster == "" {
		r.Cluster = peers.RandomID()
	}
	r.Version = m.Version
	if err := m.prepare(&r); err != nil {
		return false, fmt.Errorf("this node can't be an initial member: %w", err)
	}
	for _, node := range nodes[1:] {
		if _, err := m.ask(node, addrs[node], &r); err != nil {
			return false, fmt.Errorf("node %s can't be an initial member: %w", node, err)
		}
	}
	m.Log.Info("created a cluster", "cluster", r.Cluster, "nodes", nodes, "seats", r.Seats)
	for _, node := range nodes[1:] {
		// A node that misses this request sees that the others have begun.
		if _, err := m.ask(node, addrs[node], &request{Op: opBegin, Cluster: r.Cluster}); err != nil {
			m.Log.Info("an initial member didn't answer; it will find the new cluster by itself", "member", node, "error", err)
		}
	}
	return true, nil
}

func (m *Manager) checkVersion(a *answer) error {
	if a.Version < m.Version {
		return fmt.Errorf("node %s has an older version of Redfence: bootstrap needs the same version on all nodes", a.Node)
	}
	return nil
}

// prepare agrees to become an initial member and writes that to disk. Its error is for the initiator: "it" is this node.
func (m *Manager) prepare(r *request) error {
	id := m.Self.Get()
	switch {
	case r.Version < m.Version:
		return errors.New("it has a newer version of Redfence: bootstrap needs the same version on all nodes")
	case m.Raft.HasStarted() || id.Phase.HasCluster():
		return errors.New("it has data of cluster " + id.Cluster)
	case id.Phase == peers.PhaseAgreed && id.Cluster != r.Cluster:
		return errors.New("it is bootstrapping another cluster, " + id.Cluster)
	case r.InitialMembers[id.Node].Disk != id.Disk:
		return errors.New("its node id and disk id match no initial member")
	case m.Seats != 0 && m.Seats != r.Seats:
		return fmt.Errorf("it has %d seats, but the node that bootstraps the cluster has %d", m.Seats, r.Seats)
	}
	err := m.Self.Update(func(id *peers.Identity) {
		id.Cluster, id.Phase, id.Seats = r.Cluster, peers.PhaseAgreed, r.Seats
		id.InitialMembers, id.TokenFloor = r.InitialMembers, r.TokenFloor
	})
	if err != nil {
		return err
	}
	m.learn(r.InitialMembers)
	return nil
}

// beginBootstrap makes Enter return: every initial member is prepared.
func (m *Manager) beginBootstrap(r *request) error {
	if id := m.Self.Get(); id.Phase != peers.PhaseAgreed || id.Cluster != r.Cluster {
		return errors.New("it has not agreed to bootstrap this cluster")
	}
	m.noteEntered()
	return nil
}

// NoteStarted records that this directory has had a log.
func (m *Manager) NoteStarted() error {
	if m.Self.Get().Phase == peers.PhaseStarted {
		return nil
	}
	return m.Self.Update(func(id *peers.Identity) { id.Phase = peers.PhaseStarted })
}
