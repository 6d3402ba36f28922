package membership

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
)

// A node that starts with an empty disk, with an old image of its disk, or as a copy of another node could serve beside its cluster. Both
// would grant the same locks (split brain), and a quorum doesn't prevent that.
//
// The other nodes have the evidence. The log records each member's disk id and the number of its last start. The leader knows up to which
// entry each member has had the log in its term. So a node that starts with data queries every node that it knows, and its own address.
// It must not serve if it finds another process with its disk, a later start, a lost entry, or another disk under its id. A node that is
// rejected by a supposed member prompts that member to run the same check. rival.go handles two clusters that both serve.
//
// Two cases can't be detected. A disk image from after the node's last start may return when the leader whose entries the node had
// acknowledged no longer leads. That is equivalent to a disk that lies about fsync. And a node that reaches no other node serves the data
// that it has; only the fencing tokens distinguish its grants from those of the other cluster. That includes two nodes of
// which one is before wire.Oldest: they refuse each other before any request.

const (
	// checkTimeout is how long a node that starts waits for each answer.
	checkTimeout = time.Second
	// unsettledTimeout is how long it waits for another cluster that starts at the same time.
	unsettledTimeout = 10 * time.Second
	// aloneTimeout is how long a node that is alone in its cluster waits for a node of its settings that doesn't answer.
	aloneTimeout = 3 * time.Second
)

const emptyIt = "Stop any other process that runs as this node, empty the directory, and start the node with its usual flags and --join " +
	"or --cluster: it will resync from the leader"

var errAlive = errors.New("it is a copy of a running node that is connected to the leader; a copied directory can't join the cluster")

// knowledge is what a node knows of the node that asks it.
type knowledge struct {
	Halted bool   `json:",omitempty"`     // the node that answers serves no clients: nothing is served beside it
	Named  bool   `json:",omitempty"`     // the settings of the node that answers name the one that asks, at its address
	Epoch  uint64 `json:"Boot,omitempty"` // the last producer epoch of its disk
	Alive  bool   `json:",omitempty"`     // a node with its id and disk has a connection to this one, which leads
	Index  uint64 `json:"Had,omitempty"`  // of an entry that it has had in a term of this node
	Term   uint64 `json:",omitempty"`     // that term
}

// knows returns what this node knows of another one.
func (m *Manager) knows(r *fsm.Member) (k knowledge) {
	k.Halted = m.IsHalted() || m.Self.Get().Rival != nil
	if r.Node == "" {
		return k
	}
	k.Named = m.isConfigured(r.Node, r.Raft)
	m.State.View(func(s *fsm.State) { k.Epoch = s.Epoch(r.Node, r.Disk) })
	t := m.Leader.Term()
	if t == nil || m.Peers.Match(r.Node, r.Disk) != peers.SameDisk {
		return k
	}
	k.Alive = m.Leader.IsConnected(r.Node, aliveWithin)
	if p, ok := m.Progress.Member(r.Node, t.Number); ok {
		k.Index, k.Term = p.Index, t.Number
	}
	return k
}

// finding is what a node that starts has learned at an address.
type finding struct {
	addr   string
	answer *answer
	err    error
}

// CheckStart asks every node that this one knows, also at its own addresses, whether this node would serve beside its cluster. It
// returns an error if this node must not start. A node that doesn't answer in time doesn't prevent the start.
func (m *Manager) CheckStart() error {
	id := m.Self.Get()
	if !id.Phase.HasCluster() {
		return nil // it joins, or is bootstrapped with all others
	}
	addrs := m.knownAddresses()
	if id.Rival != nil {
		addrs[id.Rival.Addr] = true
	}
	findings := make(chan finding, len(addrs))
	for addr := range addrs {
		go func() {
			a, err := m.check(addr, true)
			findings <- finding{addr, a, err}
		}()
	}
	resolved, clusterRuns, replaced := id.Rival == nil, false, finding{}
	for range addrs {
		f := <-findings
		switch {
		case errors.Is(f.err, errAlive):
			return f.err
		case errors.As(f.err, new(*replacedError)):
			replaced = f
		case f.err != nil:
			return errors.Join(f.err, m.keepRival(f.addr, f.err))
		case f.answer != nil:
			resolved = resolved || f.addr == id.Rival.Addr && m.isNoRival(&id, f.answer)
			clusterRuns = clusterRuns || f.answer.Cluster == id.Cluster && f.answer.Process != m.process && f.answer.Active
		}
	}
	if replaced.err != nil && !clusterRuns {
		return errors.Join(replaced.err, m.keepRival(replaced.addr, replaced.err))
	}
	if !resolved {
		return fmt.Errorf("%s; this was detected before the node last stopped, and %s has not reported a change. If that cluster is "+
			"permanently lost, create a new one from this directory with redfence recover", id.Rival.Why, id.Rival.Addr)
	}
	if id.Rival != nil {
		if err := m.Self.Update(func(id *peers.Identity) { id.Rival = nil }); err != nil {
			return err
		}
	}
	m.announceAddress(addrs)
	return nil
}

// isNoRival returns true if the node at the address of a former rival serves no other cluster any more.
func (m *Manager) isNoRival(id *peers.Identity, a *answer) bool {
	return a.Process == m.process || !a.Phase.HasCluster() || a.Cluster == id.Cluster && !a.isUnproven() || a.You.Halted
}

// keepRival records the reason why this node must not serve, for its next start, too.
func (m *Manager) keepRival(addr string, why error) error {
	return m.Self.Update(func(id *peers.Identity) { id.Rival = &peers.Rival{Addr: addr, Why: why.Error()} })
}

// announceAddress tells the nodes at some addresses where this node is, if it has moved since its address was recorded.
func (m *Manager) announceAddress(addrs map[string]bool) {
	if m.recordForCheck(true).Raft == m.Record.Raft {
		return
	}
	for addr := range addrs {
		// A node that doesn't answer now hears of the address later.
		m.Spawn(func() { _, _ = m.ask("", addr, &request{Op: opState, Member: m.OwnRecord()}) })
	}
}

// knownAddresses returns the addresses at which a node of this node's cluster may be.
func (m *Manager) knownAddresses() map[string]bool {
	addrs := map[string]bool{}
	for _, addr := range m.candidates() {
		addrs[addr] = true
	}
	for node := range m.Peers.All() {
		for _, addr := range m.Peers.Addresses(node) {
			addrs[addr] = true
		}
	}
	addrs[m.Join] = true
	delete(addrs, "")
	return addrs
}

// check asks the node at an address. It returns the answer, nil if there was none, and an error if this node must not serve.
//
// When a node starts it has no connection yet. If the leader has one to a node with its id, that is another process, or the last
// one a moment after its end. If a cluster that starts at the same time would make this node stop, check waits for that one. A
// node that is alone in its cluster also waits a moment for the nodes of its settings.
func (m *Manager) check(addr string, starting bool) (a *answer, err error) {
	for began := time.Now(); ; {
		a, err = m.askWithin(checkTimeout, "", addr, &request{Op: opState, Member: m.recordForCheck(starting)})
		waited := time.Since(began)
		switch {
		case err == nil:
			err = m.mustStop(a, addr, starting)
		case starting && waited < aloneTimeout && slices.Contains(m.foreignAddresses(), addr) && len(m.Peers.All()) <= 1:
			a, err = nil, errUnsettled
		default:
			return nil, nil
		}
		switch {
		case err == errUnsettled && waited > unsettledTimeout:
			return a, nil
		case err != errUnsettled && (!errors.Is(err, errAlive) || waited > aliveWithin):
			return a, err
		}
		if !sleep.For(retryWait, m.Context.Done()) {
			return a, nil
		}
	}
}

// recordForCheck returns this node's record for a check. Until it may start that has the address on record: the others take note
// of a new one, and would dial a copy of a node's directory in the place of the node. See announceAddress.
func (m *Manager) recordForCheck(starting bool) fsm.Member {
	r := m.OwnRecord()
	if recorded := m.Peers.All()[r.Node].Raft; starting && recorded != "" {
		r.Raft = recorded
	}
	return r
}

// mustStop returns an error if this node must not serve, by the answer of another one.
func (m *Manager) mustStop(a *answer, addr string, starting bool) error {
	id := m.Self.Get()
	who, dir := connect.NodeAt(a.Node, addr), m.Disk.Path("")
	switch {
	case a.Process == m.process || !a.Phase.HasCluster():
		return nil
	case a.Node == id.Node && a.Disk == id.Disk && a.You.Halted:
		return nil // a copy that was stopped must not stop the original
	case a.Node == id.Node && a.Disk == id.Disk:
		return fmt.Errorf("%s is a copy of the directory of %s, which is running: a copied directory can't join the cluster. Empty it, and "+
			"give the node its own --node-id",
			dir, who)
	case a.Cluster != id.Cluster && a.You.Halted:
		return nil
	case a.Cluster != id.Cluster:
		return m.isRival(&id, a, addr, starting)
	case a.Members[id.Node].Index > m.Peers.All()[id.Node].Index && a.Members[id.Node].Disk != id.Disk:
		return fmt.Errorf("%s is a former disk of this node: %s has recorded a newer one. If another machine has replaced this one, keep "+
			"this one off. If not: %s", dir, who, emptyIt)
	case a.You.Epoch > id.Epoch:
		return fmt.Errorf("%s is an old copy: %s has recorded %d starts of this node, but the directory only %d. %s", dir, who, a.You.Epoch, id.Epoch, emptyIt)
	case starting && a.You.Alive:
		return errAlive
	case m.leadsAlone() && a.Leader != id.Node && m.isServing(a) && m.leadsAlone():
		return fmt.Errorf("%s is an old copy: it has this node as the only member, but %s leads the cluster. %s", dir, a.Leader, emptyIt)
	}
	return m.lacksEntries(a, who, starting)
}

// leadsAlone returns true if this node leads, and is the only voter.
func (m *Manager) leadsAlone() bool {
	_, others := m.Raft.Voters()
	return m.Leader.Term() != nil && len(others) == 0
}

// lacksEntries returns an error if another node of the cluster knows that this one has had entries which it lacks now. The only
// voter has every entry first. Another node may lack entries that were never committed, and were removed in a later term.
func (m *Manager) lacksEntries(a *answer, who string, starting bool) error {
	last, term := m.Raft.LastIndex(), m.Raft.Term()
	if !m.Raft.HasStarted() {
		last, term = m.History.End(), m.History.Term
	}
	had := uint64(0)
	if starting && a.You.Term >= term {
		had = a.You.Index
	}
	if _, others := m.Raft.Voters(); len(m.Peers.All()) <= 1 && len(others) == 0 {
		had = max(had, a.Applied)
	}
	if had > last {
		return fmt.Errorf("%s is an old copy: it ends at entry %d, but this node had reached entry %d according to %s. %s",
			m.Disk.Path(""), last, had, who, emptyIt)
	}
	return nil
}

// Refused takes a refusal between this node and another one. If one of the two seems to have lost its record of the other, it
// makes the other one check whether it may serve.
func (m *Manager) Refused(r *connect.Refusal, purpose byte) {
	m.warn("peer handshake rejected", r.Error())
	m.noteRefusal(r)
	isForgotten := r.Verdict == wire.OtherCluster || r.Verdict == wire.OtherDisk || r.Verdict == wire.UnknownNode
	if purpose == wire.ForControl || !isForgotten || !m.Limiter.Allow("protest to "+r.Node+r.Addr, time.Second) {
		return
	}
	m.Spawn(func() {
		a, err := m.ask("", r.Addr, &request{Op: opRefused, Member: m.OwnRecord(), YourDisk: m.Peers.All()[r.Node].Disk})
		if err != nil || !slices.Contains(a.ReplacedClusters, m.Self.Get().Cluster) {
			return
		}
		if why := m.mustStop(a, r.Addr, false); why != nil {
			m.stop(r.Addr, why)
		}
	})
}

// askBack checks whether this node may serve beside one that takes it for a member of its cluster. If both are of one cluster, it learns
// from that node, which may be the only one left that knows of an addition or a new disk. The only voter has nothing to learn.
func (m *Manager) askBack(r *request) {
	if !m.Self.Get().Phase.HasCluster() || !m.visiting.TryLock() {
		return
	}
	m.Spawn(func() {
		defer m.visiting.Unlock()
		m.admit(r.Member.Raft, r.YourDisk)
		switch a, err := m.check(r.Member.Raft, false); {
		case err != nil:
			m.stop(r.Member.Raft, err)
		case a != nil && a.Cluster == m.Self.Get().Cluster && !a.isUnproven() && !m.leadsAlone():
			m.learn(a.Members)
		}
	})
}

// stop ends the service of this node because of what the node at an address knows, and records that.
func (m *Manager) stop(addr string, why error) {
	if err := m.keepRival(addr, why); err != nil {
		m.Fatal(err)
	}
	m.Halt(why)
}

// CheckEpoch ends the service of this node if the log has a later epoch of it than its disk: then a copy of its directory has run.
func (m *Manager) CheckEpoch() {
	recorded, disk := uint64(0), m.Self.Get().Disk
	m.State.View(func(s *fsm.State) { recorded = s.Epoch(m.Record.Node, disk) })
	if id := m.Self.Get(); recorded > id.Epoch {
		m.Halt(fmt.Errorf("%s is older than a copy of it that has run since: the cluster has recorded %d starts of this node, but the directory %d. %s",
			m.Disk.Path(""), recorded, id.Epoch, emptyIt))
	}
}
