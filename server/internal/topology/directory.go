package topology

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/redfence/redfence/server/replica"
)

const (
	// LeaderlessMax is how long a node may be without a leader before it counts as having lost its quorum. An election takes a fraction
	// of it. With a long heartbeat timeout the limit is replica.ElectionHeartbeats of these.
	LeaderlessMax = replica.SilenceMax
	// guessFor is how long a node without a quorum names the same other node as the master.
	// With five nodes its guess alternates between two nodes, since one of them may be cut off, too.
	guessFor = 4 * time.Second
	// freshFor is the age from which on what the other nodes have told is asked again. A client waits for their answers, up to surveyWait,
	// only if it is older than staleAfter.
	freshFor   = time.Second
	staleAfter = 10 * time.Second
	surveyWait = 200 * time.Millisecond
	// surveyMax bounds a survey.
	surveyMax = 3 * time.Second
)

// Query is the question that each node answers with its Announcement.
const Query = "addresses for Redis clients"

// SwitchChannel is the channel on which Sentinel clients hear of another master.
const SwitchChannel = "+switch-master"

// Announcement is what a node tells the others about its ports. An address that speaks TLS begins with tls://.
type Announcement struct {
	Node      string   `json:"node"`
	Clients   []string `json:"clients,omitempty"`   // of the shared port
	Sentinels []string `json:"sentinels,omitempty"` // of the ports for Sentinel clients
	Unready   bool     `json:"unready,omitempty"`   // see Directory.IsUnready
}

// Backend has what a Directory needs of its node; *replica.Node is the real one.
type Backend interface {
	Status() replica.Status
	Leader() (node string, silent time.Duration)
	Survey(ctx context.Context, question string) ([]string, error)
	Ready() error
	KeptAddresses() []byte
	KeepAddresses(data []byte)
}

// Directory knows the addresses of the nodes, and which of them are up.
type Directory struct {
	// Heartbeat is the time without a leader after which the nodes elect another one. It must be set before the first call of a method.
	Heartbeat time.Duration

	self    Announcement
	backend Backend
	elapsed func() time.Duration

	mu     sync.Mutex
	told   map[string]Announcement // by node: what each has told last
	kept   map[string]Announcement // the same from before the start
	up     map[string]bool         // nodes that answered the last survey, false if unready; nil before the first one
	asked  time.Duration           // when the last survey began, by elapsed
	survey chan struct{}           // closed at the end of the survey that runs, nil while none does
	voters []string                // in the last view
	leader string                  // the last one
	named  string                  // the last node that was named in the place of that leader, "" for none
	former string                  // the one before, until it answers; a leader that lost its place is usually dead
}

// New returns a Directory for a node. elapsed is a monotonic clock.
func New(self Announcement, backend Backend, elapsed func() time.Duration) *Directory {
	d := &Directory{self: self, backend: backend, elapsed: elapsed, told: map[string]Announcement{self.Node: self}}
	d.load()
	return d
}

// Answer returns the answer of this node to Query.
func (d *Directory) Answer() string {
	self := d.self
	self.Unready = d.IsUnready()
	text, err := json.Marshal(self)
	if err != nil {
		return "" // texts can always be written
	}
	return string(text)
}

// LeaderChanged returns the former and the present master, and whether clients should be told: the leader is another one since the last
// call, or the first, or another node was named in its place. from is "" for the first. The node calls it when a leader begins to serve it.
func (d *Directory) LeaderChanged() (from, to string, changed bool) {
	d.refresh()
	d.exchange()
	now, _ := d.backend.Leader()
	d.mu.Lock()
	defer d.mu.Unlock()
	from = d.leader
	switch {
	case now == "":
		return from, now, false
	case now != from:
		d.leader, d.former = now, from
	case d.named != "":
		from = d.named
	}
	d.named = ""
	return from, now, from != now
}

// HasLostQuorum reports whether this node has had no leader for longer than an election takes.
func (d *Directory) HasLostQuorum() bool { return d.isLost(d.backend.Leader()) }

func (d *Directory) isLost(leader string, silent time.Duration) bool {
	return leader == "" && silent > d.QuorumTimeout()
}

// IsUnready reports whether this node has a leader and still can't serve, as with a slow disk or a link that drops large packets.
func (d *Directory) IsUnready() bool {
	leader, _ := d.backend.Leader()
	return leader != "" && d.backend.Ready() != nil
}

// QuorumTimeout returns how long this node may be without a leader before HasLostQuorum is true.
func (d *Directory) QuorumTimeout() time.Duration {
	return max(LeaderlessMax, replica.ElectionHeartbeats*d.Heartbeat)
}

// View returns the cluster as this node sees it now. It may wait for the other nodes, until ctx ends or for surveyWait.
func (d *Directory) View(ctx context.Context) *View {
	leader, silent := d.backend.Leader()
	st := d.backend.Status()
	if leader != "" { // there is nobody to ask without one
		d.noteVoters(st.Members)
		d.await(ctx)
	}
	v := &View{
		Self: d.self.Node, Cluster: st.Cluster, Term: st.Term, Index: st.CommitIndex, Master: leader,
		Serves: len(st.Members) > 0 && !d.isLost(leader, silent), unready: d.IsUnready(),
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range st.Members {
		v.add(d.node(&st.Members[i], leader, v), st.Members[i].Voter)
	}
	if leader == "" {
		if v.Serves {
			v.Master = v.substitute(d.leader)
		} else {
			v.Master = v.guess(d.leader, int(silent/guessFor))
		}
		d.named = v.Master
	}
	slices.SortStableFunc(v.Nodes, func(a, b Node) int { return cmp.Compare(v.rank(&a), v.rank(&b)) })
	return v
}

// node returns a member with the addresses that it has told. leader is the present one, "" for none. The lock is held.
func (d *Directory) node(m *replica.MemberStatus, leader string, v *View) Node {
	ready := d.isUp(m.Node, leader)
	if m.Node == v.Self {
		ready = !v.unready
	}
	// An unready leader stays the master until it is replaced: all other nodes commit through it.
	n := Node{Name: m.Node, Raft: m.Raft, Up: m.Node == leader || ready && m.Fault == ""}
	a, told := d.told[m.Node]
	if !told && !v.Serves { // they may be out of date, which only a guess can afford
		a = d.kept[m.Node]
	}
	if len(a.Clients) == 0 && m.Client != "" { // the node has not been up since this one started
		a.Clients = []string{m.Client}
	}
	n.Clients, n.Sentinels = endpoints(a.Clients), endpoints(a.Sentinels)
	return n
}

// isUp reports whether a node has answered lately, and is no leader whose place is empty or taken. The lock is held.
func (d *Directory) isUp(node, leader string) bool {
	return (d.up == nil || d.up[node]) && node != d.former && (leader != "" || node != d.leader)
}

// noteVoters makes the last survey stale if the voters have changed. A node that has joined since would count as down, and many drivers
// keep the first list that they get.
func (d *Directory) noteVoters(members []replica.MemberStatus) {
	var voters []string
	for i := range members {
		if members[i].Voter {
			voters = append(voters, members[i].Node)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.Equal(voters, d.voters) {
		d.voters, d.asked = voters, d.elapsed()-2*staleAfter
	}
}

// await starts a survey if one is due, and waits for it if the last one is stale.
func (d *Directory) await(ctx context.Context) {
	running, isStale := d.refresh()
	if !isStale {
		return
	}
	select {
	case <-running:
	case <-time.After(surveyWait):
	case <-ctx.Done():
	}
}

// refresh starts a survey if the last one is too old. It returns a channel that is closed at the end of the survey that runs, and
// whether what is known is stale until then.
func (d *Directory) refresh() (running <-chan struct{}, isStale bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	isStale = d.up == nil || d.elapsed()-d.asked > staleAfter
	for _, ready := range d.up { // each node is unready for a moment after its start
		isStale = isStale || !ready && d.elapsed()-d.asked > freshFor
	}
	if d.survey == nil && (d.up == nil || d.elapsed()-d.asked > freshFor) {
		d.asked, d.survey = d.elapsed(), make(chan struct{})
		go d.ask(d.survey)
	}
	return d.survey, isStale && d.survey != nil
}

// ask asks the other nodes for their addresses.
func (d *Directory) ask(ended chan struct{}) {
	ctx, cancel := context.WithTimeout(context.Background(), surveyMax)
	defer cancel()
	answers, err := d.backend.Survey(ctx, Query)
	d.mu.Lock()
	defer d.mu.Unlock()
	defer close(ended)
	d.survey = nil
	if err != nil {
		return // there is no leader: what was known stays
	}
	d.up = map[string]bool{}
	for _, text := range answers {
		node := d.learn(text) // "" for a node that doesn't serve clients yet, which is unready too
		d.up[node] = node != "" && !d.told[node].Unready
		if node == d.former {
			d.former = ""
		}
	}
}
