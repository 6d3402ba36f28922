package replica

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"strings"
	"time"

	gometrics "github.com/hashicorp/go-metrics"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/uptime"
	"github.com/redfence/redfence/server/replica/internal/leaseclock"
	"github.com/redfence/redfence/server/replica/internal/producer"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/server/secure"
)

// Peer is one entry of the --cluster line.
type Peer struct {
	ID   string
	Addr string // host:port of its raft port
}

// Addresses has the addresses at which a node serves, as other nodes and operators see them.
type Addresses struct {
	Client string
	Seats  []string
	HTTP   string
}

// Values of Config.LogStore.
const (
	LogStoreWAL  = storage.WAL
	LogStoreBolt = storage.Bolt
)

// Config has the settings of a node. Start replaces a zero value by the default; only NodeID and Dir are required.
type Config struct {
	NodeID string // unique in the cluster
	Dir    string // data directory, created if necessary

	// RaftListen is the address (host:port) for the connections of other nodes; port 0 picks one. RaftAdvertise is the
	// address that they are given, by default the one of RaftListen.
	RaftListen    string
	RaftAdvertise string
	// TLS has the certificate of the raft port and the authority that it trusts; nil means none. With TLSOptional the port
	// also accepts nodes without a certificate, so that a running cluster can change over.
	TLS         *secure.Identity
	TLSOptional bool
	// Secrets are the cluster secrets that other nodes may have; this node proves itself with the first. None means that nodes
	// prove nothing. With SecretOptional, nodes without a secret are accepted, so that a running cluster can change over.
	Secrets        []string
	SecretOptional bool
	// HasLogins says that the node's settings have a password, an ACL file or a CA for clients. Without Secrets and TLS, such a node admits
	// no new member unless Insecure is set. Nor does one whose default user is restricted.
	HasLogins, Insecure bool
	// Cluster is the --cluster line, the same on every node. Join is the raft address of a member. Without both, a node
	// without data bootstraps a cluster of its own.
	Cluster []Peer
	Join    string
	// AwaitsInit makes the nodes of Cluster create their cluster only when Init is called.
	AwaitsInit bool
	// TokenFloor is a number above which the fencing tokens continue once this node bootstraps or leads a cluster. See
	// membership.TokenFloor.
	TokenFloor uint64
	// SkipUnreadable makes RestoreBackup and Recover leave out and log the unreadable records of a snapshot: see fsm.Salvage. A node
	// ignores it, since its state would diverge.
	SkipUnreadable bool
	// PlanWait is called by RestoreBackup and Recover before they write anything, with the results of fsm.State.Leases and
	// RemembersLeases. They return its error, or else call wait at their end: no node can start on the new cluster's data until that has
	// returned. Nil means no wait.
	PlanWait func(leases iter.Seq[fsm.Lease], isRemembered bool) (wait func(), err error)
	// Seats is the number of this node's seat ports. 0 means none, which fits any cluster.
	Seats     uint8
	Addresses Addresses
	Version   string // of the binary, shown in Status

	LogStore      string // LogStoreWAL or LogStoreBolt; empty is wal
	SnapshotBytes int64  // of log between two snapshots; 0 is 64 MiB, and more if the state is large
	MemoryMax     uint64 // bytes of records as fsm counts them; 0 is no limit
	ScriptBudget  uint64 // instructions of one script; 0 is fsm.ScriptBudgetDefault
	ReplyMemory   int64  // bytes of replies that are not written yet; 0 is RepliesMax

	// Heartbeat is the time without a leader after which a follower asks for votes; 0 is 300 ms. The leader's own lease is as
	// long.
	Heartbeat time.Duration
	// HashCheckInterval is the time between two comparisons of the members' states while this node leads; 0 is a minute. It grows in
	// proportion to a state of over 64 MiB.
	HashCheckInterval time.Duration
	// LeaderPriority is 0 to LeaderPriorityMax. A leader hands over to a voter with a higher one.
	LeaderPriority int
	// NoLeaderWait is how long a command waits for a leader; 0 is 3 s. AnswerWait is how much longer a command that was sent
	// waits for its answer while there is a leader; 0 is 10 s.
	NoLeaderWait time.Duration
	AnswerWait   time.Duration
	// EntriesInFlight limits the entries that the leader has proposed and not yet applied; 0 adapts to the network and the disk.
	// BatchesInFlight limits the batches that a node sends to the leader while a result is overdue; 0 is two more than
	// EntriesInFlight, from 3 to 48. The maximum is fsm.CachedBatches.
	EntriesInFlight int
	BatchesInFlight int
	// QueueBytes and QueueCommands limit the commands that wait on this node; 0 is 256 MiB and 200,000.
	QueueBytes    int64
	QueueCommands int

	// OnEvents receives events in log order, once each. It must return soon and not call the Node. OnMissedEvents is called
	// after a snapshot was installed: events may have been missed. OnOutOfTouch is called after 2 s without a leader,
	// OnCutOff after 4 s, each once until the node is in touch again: events arrive late or never, and no command that waits
	// here is served. KeyEvents requests KeyChanged events.
	//
	// OnEarlyEvents receives events that arrive before earlier ones; OnEvents receives them again in their turn. It is for
	// caches: a client must receive the invalidations of its own write before the reply.
	OnEvents       func([]fsm.Event)
	OnEarlyEvents  func([]fsm.Event)
	OnMissedEvents func()
	OnOutOfTouch   func()
	OnCutOff       func()
	// OnRepeatedEvents receives the events of this node's state machine if OnEvents has had the leader's copy, which lacks
	// fsm.Event.Holder. It may be nil.
	OnRepeatedEvents func([]fsm.Event)
	// OnApplied, if not nil, receives the result of each entry with its observations, before any reply. replayed says that the entry was
	// in the log at the start. It must return soon, not keep the result, and not call the Node.
	OnApplied func(res *fsm.Result, replayed bool)
	// Origins, if not nil, lets reads show the hosts and processes of the clients of proxies.
	Origins fsm.Origins
	// OnLeader is called after a leader has begun to serve this node, or this node to lead: see Leader.
	OnLeader func()
	// OnHungAlone, if not nil, is called with true when this node's disk hangs while the other nodes serve, so that new clients should go
	// to them, and with false when that ends. It must return soon.
	OnHungAlone func(hung bool)
	// OnMembersChanged is called when this node has changed the members. The event is "cluster.create" with the id of a cluster that Init
	// has created, or "member.add" or "member.replace" with a node and its raft address. It must return soon.
	OnMembersChanged func(event, object, addr string)
	// OnUsersChanged is called after Users returns other users. It must return soon.
	OnUsersChanged func()
	KeyEvents      bool
	ScriptLog      func(level int, text string)
	// OnSurvey returns this node's answer to another node's Survey. It must return soon and not call the Node.
	OnSurvey func(question string) string
	// CountsSubscribers returns true for a question whose answers must cover every node that may serve subscribers: see Survey.
	CountsSubscribers func(question string) bool
	// Fatal is called once, from any goroutine, if the node can't go on. The process should log the error and end. If Fatal
	// returns, raft gets the error of a store, and panics after some of them.
	Fatal func(error)
	Log   *slog.Logger
	// Metrics receives raft's own metrics. They are global in the process: the first node with a sink sets it.
	Metrics gometrics.MetricSink

	// For simulations. Nil means the real network, clock or random source.
	Listen func(addr string) (net.Listener, error)
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Mono   func() time.Duration // monotonic clock with a steady rate, any start
	Wall   func() int64         // microseconds since 1970
	Seed   func() uint64
	// Held, if not nil, is a disk in memory that outlives the Node. See storage.NewMemory.
	Held *storage.Memory

	uptime          func() time.Duration  // monotonic clock of the cluster time
	snapshotsBySize bool                  // SnapshotBytes is not set: it grows with the state
	testFault       func(op string) error // a fault of the log store, in this package's tests
	replaced        []string              // see peers.Identity.Replaced
	testVersion     wire.Version          // of the protocol between nodes, in this package's tests
}

func (c *Config) setDefaults() {
	c.LogStore = cmp.Or(c.LogStore, LogStoreWAL)
	c.testVersion = cmp.Or(c.testVersion, wire.Latest)
	c.RaftListen = cmp.Or(c.RaftListen, "127.0.0.1:0")
	c.snapshotsBySize = c.SnapshotBytes == 0
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, defaultSnapshotBytes)
	c.ReplyMemory = cmp.Or(c.ReplyMemory, RepliesMax)
	c.Heartbeat = cmp.Or(c.Heartbeat, DefaultHeartbeat)
	c.HashCheckInterval = cmp.Or(c.HashCheckInterval, DefaultHashCheckInterval)
	c.NoLeaderWait = cmp.Or(c.NoLeaderWait, DefaultNoLeaderWait)
	c.AnswerWait = cmp.Or(c.AnswerWait, defaultAnswerWait)
	c.BatchesInFlight = cmp.Or(c.BatchesInFlight, min(max(c.EntriesInFlight, 1)+spareBatches, producer.SeatBatchesMax))
	c.QueueBytes = cmp.Or(c.QueueBytes, QueueBytesMax)
	c.QueueCommands = cmp.Or(c.QueueCommands, defaultQueueCommands)
	if c.OnEvents == nil {
		c.OnEvents = func([]fsm.Event) {}
	}
	if c.OnEarlyEvents == nil {
		c.OnEarlyEvents = func([]fsm.Event) {}
	}
	for _, hook := range []*func(){&c.OnMissedEvents, &c.OnOutOfTouch, &c.OnCutOff, &c.OnLeader, &c.OnUsersChanged} {
		if *hook == nil {
			*hook = func() {}
		}
	}
	if c.OnMembersChanged == nil {
		c.OnMembersChanged = func(string, string, string) {}
	}
	if c.CountsSubscribers == nil {
		c.CountsSubscribers = func(string) bool { return false }
	}
	if c.OnSurvey == nil {
		c.OnSurvey = func(string) string { return "" }
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Listen == nil {
		c.Listen = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	}
	if c.Dial == nil {
		// The name is resolved on each dial, so that a node that moved is found again.
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return (&net.Dialer{KeepAlive: 5 * time.Second}).DialContext(ctx, "tcp", addr)
		}
	}
	if c.Mono == nil {
		c.Mono, c.uptime = leaseclock.Steady, uptime.Boot
	} else if c.uptime == nil {
		c.uptime = c.Mono
	}
	if c.Wall == nil {
		c.Wall = leaseclock.Wall
	}
	if c.Seed == nil {
		c.Seed = cryptoSeed
	}
}

// Validate returns an error that describes the first wrong setting, or nil.
func (c *Config) Validate() error {
	switch {
	case c.NodeID == "" || len(c.NodeID) > 128 || strings.ContainsAny(c.NodeID, " \t\r\n,=/"):
		return fmt.Errorf("node id %q: expected 1 to 128 characters without spaces, commas, slashes and equals signs", c.NodeID)
	case c.Dir == "" && c.Held == nil:
		return errors.New("no data directory given")
	case c.Join != "" && len(c.Cluster) > 0:
		return errors.New("--join and --cluster are mutually exclusive")
	case c.LogStore != LogStoreWAL && c.LogStore != LogStoreBolt:
		return fmt.Errorf("log store %q: expected %q or %q", c.LogStore, LogStoreWAL, LogStoreBolt)
	case c.SnapshotBytes < 0 || c.ReplyMemory < 0 || c.QueueBytes < 0 || c.QueueCommands < 0 || c.NoLeaderWait < 0 || c.AnswerWait < 0:
		return errors.New("sizes and durations must not be negative")
	case c.Heartbeat < HeartbeatMin || c.Heartbeat > HeartbeatMax:
		return fmt.Errorf("heartbeat %v: expected %v to %v", c.Heartbeat, HeartbeatMin, HeartbeatMax)
	case c.HashCheckInterval < HashCheckIntervalMin:
		return fmt.Errorf("hash check interval %v: at least %v", c.HashCheckInterval, HashCheckIntervalMin)
	case c.LeaderPriority < 0 || c.LeaderPriority > LeaderPriorityMax:
		return fmt.Errorf("leader priority %d: expected 0 to %d", c.LeaderPriority, LeaderPriorityMax)
	case c.EntriesInFlight < 0 || c.EntriesInFlight > EntriesInFlightMax:
		return fmt.Errorf("%d entries in flight: expected 0 to %d", c.EntriesInFlight, EntriesInFlightMax)
	case c.BatchesInFlight < 1 || c.BatchesInFlight > fsm.CachedBatches:
		return fmt.Errorf("%d batches in flight: expected 1 to %d", c.BatchesInFlight, fsm.CachedBatches)
	case c.TokenFloor > TokenFloorMax:
		return fmt.Errorf("token floor %d: at most %d", c.TokenFloor, uint64(TokenFloorMax))
	case c.Seats > fsm.SeatsMax:
		return fmt.Errorf("%d seats: at most %d", c.Seats, fsm.SeatsMax)
	}
	return c.validateCluster()
}

func (c *Config) validateCluster() error {
	seen := map[string]bool{}
	for _, p := range c.Cluster {
		if p.ID == "" || p.Addr == "" || seen[p.ID] {
			return fmt.Errorf("--cluster: node %q has an empty id, has no address, or is listed twice", p.ID)
		}
		seen[p.ID] = true
	}
	if len(c.Cluster) > 0 && !seen[c.NodeID] {
		return fmt.Errorf("--cluster does not name this node, %q", c.NodeID)
	}
	return nil
}

// configured returns the addresses of the --cluster line by node id.
func (c *Config) configured() map[string]string {
	line := map[string]string{}
	for _, p := range c.Cluster {
		line[p.ID] = p.Addr
	}
	return line
}

func cryptoSeed() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}
