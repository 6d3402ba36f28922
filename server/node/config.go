package node

import (
	"cmp"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/secure"
)

// Config has the settings of a node. Start from DefaultConfig. The fields down to Insecure are the flags of `redfence serve` with the same
// names, which docs/config.md describes; errors name the flag. An address is host:port, or tls://host:port where the flag takes that.
// Port 0 picks a free port.
type Config struct {
	NodeID  string // 1 to 64 of A-Z a-z 0-9 . _ -
	DataDir string // created if missing

	Listen         []string // shared port; at least one address, or UnixSocket
	UnixSocket     string   // path of the shared port as a unix socket, "" for none
	Seats          []string // one address for each seat, in order
	SentinelListen []string // ports for Sentinel clients
	HTTPListen     []string // console, metrics and health
	RaftListen     string   // between nodes

	// These are the addresses at which clients reach the ports above, behind NAT or port mapping. Empty means those that are open.
	Advertise, SeatsAdvertise, SentinelAdvertise, HTTPAdvertise []string
	// RaftAdvertise is where other nodes reach RaftListen. Empty means this node's address in Cluster, or else RaftListen.
	RaftAdvertise string

	SentinelNames []string // of the master, for Sentinel clients; empty accepts any
	RedisMode     string   // one of server.RedisModes

	Cluster    []replica.Peer // all nodes with their raft addresses; empty for a cluster of one
	AutoInit   bool           // create the cluster without `redfence cluster init`, even beyond loopback
	Join       string         // raft address of a member, for a node without data; excludes Cluster
	TokenFloor uint64         // raises the fencing tokens above it, permanently
	Heartbeat  time.Duration  // time without a leader after which a follower starts an election
	// LeaderPriority is 0 to replica.LeaderPriorityMax. A leader hands over to a node with a higher one.
	LeaderPriority int

	LogStore        string // replica.LogStoreWAL or replica.LogStoreBolt
	EntriesInFlight int    // that the leader has proposed and not yet applied; 0 adapts to the network and the disk
	SnapshotBytes   int64  // of log, after which a snapshot is taken; 0 for the default

	TLS                 secure.Files // of addresses with tls://; CA is that of clients, "" to require no certificate
	TLSNames            []string     // further hosts for the certificate that the node issues if TLS has none
	TLSCertificateUsers bool         // a client's certificate names its user
	RaftTLS             secure.Files // of the raft port; all three or none
	RaftTLSOptional     bool         // the raft port also accepts nodes without a certificate

	ClusterSecretOptional bool   // the raft port also accepts nodes without a cluster secret
	ACLFile               string // "" for none
	ACLReplace            bool   // ACLFile replaces the users that the cluster has

	NoLeaderWait         time.Duration // how long a command waits for a leader; 1 ms to 60 s
	MaxClients           int           // connections
	Timeout              time.Duration // closes an idle connection, unless it subscribes or holds an EPHEMERAL lock or session; 0 for never
	MaxMemory            int64         // bytes of records, 0 for no limit
	HashCheckInterval    time.Duration // between two comparisons of the members' states, 0 for the default
	ScriptBudget         uint64        // instructions of one script, 0 for the default
	ReplyMemory          int64         // bytes of replies that are not written yet
	NotifyKeyspaceEvents string        // as in Redis

	MetricsPrefixes []string // of the lock names that get metrics of their own
	StandbyPrefixes []string // of the lock names that the metrics of the oldest wait leave out

	Pprof    bool // serve /debug/pprof on HTTPListen
	Insecure bool // start though other machines can use a port without credentials

	Password       string       // of the default user, "" for none
	ClusterSecrets []string     // this node's own, and at most one more that other nodes may have
	Log            *slog.Logger // nil for none; its handler must not block
	Audit          io.Writer    // receives the audit log as lines of JSON, nil for none; it must not block
	Version        string       // shown by INFO and `redfence status`
	JoinSettings   string       // JSON that `redfence cluster add` reads, "" for none
	// BufferMemory, if not 0, lowers the bounds of the node's buffers and queues to about so many bytes each: at least BufferMemoryMin.
	// docs/limits.md lists them. `redfence serve` derives it from the memory limit of its cgroup.
	BufferMemory int64
	// RaftMetrics adds raft's own metrics to /metrics. They are global to the process, so set it on one node at most.
	RaftMetrics bool
	// ConfigureReplica, if not nil, may change the replica's settings before it starts, to replace its network or clocks in a test.
	ConfigureReplica func(*replica.Config)
}

// BufferMemoryMin is the least Config.BufferMemory and Config.ReplyMemory: the size of the largest command.
const BufferMemoryMin = 16 << 20

// DefaultConfig returns the defaults of `redfence serve`: a cluster of one node on fixed ports of 127.0.0.1, with its data in ./redfence-data.
func DefaultConfig() Config {
	return Config{
		NodeID:            "n1",
		DataDir:           "redfence-data",
		Listen:            []string{"127.0.0.1:6379"},
		Seats:             []string{"127.0.0.1:6381", "127.0.0.1:6382", "127.0.0.1:6383"},
		RaftListen:        "127.0.0.1:7379",
		HTTPListen:        []string{"127.0.0.1:8379"},
		RedisMode:         server.RedisModeAuto,
		Heartbeat:         replica.DefaultHeartbeat,
		LogStore:          replica.LogStoreWAL,
		NoLeaderWait:      replica.DefaultNoLeaderWait,
		MaxClients:        server.DefaultMaxClients,
		ScriptBudget:      fsm.ScriptBudgetDefault,
		HashCheckInterval: replica.DefaultHashCheckInterval,
		ReplyMemory:       replica.RepliesMax,
		Version:           "embedded",
	}
}

// raftAddress returns the address at which other nodes reach this one.
func (c *Config) raftAddress() string {
	if c.RaftAdvertise != "" {
		return c.RaftAdvertise
	}
	for _, p := range c.Cluster {
		if p.ID == c.NodeID {
			return p.Addr
		}
	}
	return c.RaftListen
}

// awaitsInit reports whether the node creates a cluster only at an operator's command.
func (c *Config) awaitsInit() bool {
	return !c.AutoInit && len(c.Cluster) > 1 && slices.ContainsFunc(c.Cluster, func(p replica.Peer) bool { return address.IsExternal(p.Addr) })
}

// replicaConfig returns the settings of the replica, without its callbacks.
func (c *Config) replicaConfig(advertised Addrs, raftTLS *secure.Identity) replica.Config {
	r := replica.Config{
		NodeID: c.NodeID, Dir: c.DataDir, RaftListen: c.RaftListen, RaftAdvertise: c.raftAddress(), Cluster: c.Cluster, Join: c.Join, TokenFloor: c.TokenFloor,
		TLS: raftTLS, TLSOptional: c.RaftTLSOptional, Secrets: c.ClusterSecrets, SecretOptional: c.ClusterSecretOptional,
		HasLogins: c.Password != "" || c.ACLFile != "" || c.TLS.CA != "", Insecure: c.Insecure,
		Seats: uint8(len(c.Seats)), Version: c.Version,
		Addresses: replica.Addresses{Client: cmp.Or(advertised.Shared...), Seats: advertised.Seats, HTTP: cmp.Or(advertised.HTTP...)},
		LogStore:  c.LogStore, EntriesInFlight: c.EntriesInFlight, SnapshotBytes: c.SnapshotBytes, MemoryMax: uint64(c.MaxMemory), ReplyMemory: c.ReplyMemory,
		ScriptBudget: c.ScriptBudget, HashCheckInterval: c.HashCheckInterval,
		Heartbeat: c.Heartbeat, NoLeaderWait: c.NoLeaderWait, KeyEvents: c.NotifyKeyspaceEvents != "", ScriptLog: scriptLog(c.Log), Log: c.Log,
		LeaderPriority: c.LeaderPriority, AwaitsInit: c.awaitsInit(),
	}
	r.QueueBytes = min(c.BufferMemory, replica.QueueBytesMax)
	if strings.HasSuffix(c.RaftListen, ":0") {
		r.RaftAdvertise = c.RaftAdvertise // the port is known once it is open
	}
	return r
}

// serverConfig returns the settings of the server. clientTLS is nil without TLS.
func (c *Config) serverConfig(advertised Addrs, clientTLS *secure.Identity) server.Config {
	s := server.Config{
		NodeID: c.NodeID, Version: c.Version, Password: c.Password, MaxClients: c.MaxClients, IdleTimeout: c.Timeout,
		NotifyKeyspaceEvents: c.NotifyKeyspaceEvents, MemoryMax: uint64(c.MaxMemory), Profiles: c.Pprof, DataDir: c.DataDir, Log: c.Log,
		ScriptBudget: c.ScriptBudget,
		Advertised:   advertised.Shared, Sentinels: advertised.Sentinel, SentinelNames: c.SentinelNames, Heartbeat: c.Heartbeat,
		ExactAddresses: len(c.Advertise) > 0, JoinSettings: c.JoinSettings, RedisMode: c.RedisMode,
		ACLFile: c.ACLFile, ACLReplace: c.ACLReplace, CertificateUsers: c.TLSCertificateUsers, Audit: c.Audit, BufferMemory: c.BufferMemory,
	}
	if c.TLS.CA != "" {
		s.VerifyClient = clientTLS.Verifies
	}
	return s
}
