package main

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/secure"
)

// config has the settings of `redfence serve`. Each field is a flag, a
// REDFENCE_* variable and a key of the file, all with the flag's name.
type config struct {
	NodeID  string // 1 to 64 of A-Z a-z 0-9 . _ -
	DataDir string // created if missing

	Listen     addrList // shared port; at least one address or a unix socket
	UnixSocket string   // shared port on a unix socket, "" for none
	Seats      addrList // one address a seat, in order; none closes the seat ports
	RaftListen string   // between nodes
	// RaftAdvertise is where other nodes reach RaftListen: "" means the node's
	// address on the --cluster line, or RaftListen itself.
	RaftAdvertise string
	Advertise     addrList // of the shared port, as clients reach it; none for the addresses of Listen
	Sentinel      addrList // ports for Sentinel clients
	SentinelNames nameList // that they may call the master by; none for any
	RedisMode     string   // the kind of Redis server that the shared port appears as
	HTTPListen    addrList // console, metrics and health; none for no HTTP

	// These are to Sentinel, Seats and HTTPListen what Advertise is to Listen.
	SentinelAdvertise, SeatsAdvertise, HTTPAdvertise addrList

	Cluster peerList // all nodes with their raft addresses; empty is a cluster of this one node
	// Join is a member's raft address, for a node without data; "" for none. It
	// excludes Cluster and requires an explicit NodeID.
	Join string

	TokenFloor uint64 // above which the fencing tokens of a new cluster begin

	Heartbeat time.Duration // time without a leader after which a follower starts an election

	LogStore      string   // wal or bolt
	InFlight      int      // entries that the leader has proposed and not yet applied
	SnapshotBytes byteSize // of log, after which a snapshot is taken

	TLS         secure.Files // of addresses with tls://; CA is of clients, "" to ask for none
	TLSUsers    bool         // a client's certificate names its user
	RaftTLS     secure.Files // of the raft port; all three or none
	RaftTLSOpen bool         // the raft port also accepts connections without TLS

	ClusterSecretFile string // "" for none
	ClusterSecretOpen bool   // nodes without a cluster secret are accepted, too

	NoLeaderWait time.Duration // how long a command waits for a leader; 1 ms to 60 s
	PasswordFile string        // "" for none
	ACLFile      string        // "" for none
	ACLReplace   bool          // ACLFile replaces the users that the cluster has
	AuditLog     string        // a file, "stdout", "stderr", or "" for none
	MaxClients   int           // connections of clients
	Timeout      time.Duration // after which an idle connection is closed, unless it subscribes or holds an EPHEMERAL lock or session; 0 for never
	MaxMemory    byteSize      // of the records, 0 is no limit
	ReplyMemory  byteSize      // of replies that are not written yet
	KeyEvents    string        // as Redis's notify-keyspace-events

	Profiles bool // /debug/pprof over HTTP
	Insecure bool // ports may be open to everyone on other machines

	LogFormat string // text or json
	LogLevel  string // debug, info, warn or error

	// nodeIDGiven says that NodeID is not the default.
	nodeIDGiven bool
	// password is from REDFENCE_PASSWORD or PasswordFile, "" for none. It has no
	// flag: arguments can be read by everyone on the machine.
	password string
	// clusterSecrets are from REDFENCE_CLUSTER_SECRET or ClusterSecretFile, this node's own first; nil for none.
	clusterSecrets []string
	// identities are the certificates of TLS and RaftTLS.
	identities identities
	// aclLines are the users of ACLFile, nil without one: see server.ReadACLFile.
	aclLines []string
	// audit is the log that AuditLog names, nil for none.
	audit *auditLog
}

func defaultConfig() config {
	return config{
		NodeID:       "n1",
		DataDir:      "redfence-data",
		Listen:       addrList{"127.0.0.1:6379"},
		Seats:        addrList{"127.0.0.1:6381", "127.0.0.1:6382", "127.0.0.1:6383"},
		RaftListen:   "127.0.0.1:7379",
		HTTPListen:   addrList{"127.0.0.1:8379"},
		RedisMode:    server.RedisModeAuto,
		Heartbeat:    replica.DefaultHeartbeat,
		LogStore:     replica.LogStoreWAL,
		InFlight:     1,
		NoLeaderWait: replica.DefaultNoLeaderWait,
		MaxClients:   server.DefaultMaxClients,
		ReplyMemory:  replica.RepliesMax,
		LogFormat:    "text",
		LogLevel:     "info",
	}
}

// bind adds a flag for each field, with the present value as the default.
func (c *config) bind(fs *pflag.FlagSet) {
	fs.StringVar(&c.NodeID, "node-id", c.NodeID, "name of this node, the same at every start; 1 to 64 of A-Z a-z 0-9 . _ -")
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "directory of this node's data, created if missing; one process uses it at a time")
	fs.Var(&c.Listen, "listen", "addresses of the shared port for Redis clients; tls://host:port speaks TLS, here and for --seats and --http-listen")
	fs.StringVar(&c.UnixSocket, "unix-socket", c.UnixSocket, "path of a unix socket that serves like the shared port; empty for none")
	fs.Var(&c.Seats, "seats", "addresses of the seat ports for Redlock clients, seat 1 first, or none; their number is fixed when the cluster is created")
	fs.Var(&c.SeatsAdvertise, "seats-advertise", "addresses at which clients reach --seats, in the same order, as the console, the status and hints show them; none for the addresses of --seats itself")
	fs.StringVar(&c.RaftListen, "raft-listen", c.RaftListen, "address for the other nodes")
	fs.StringVar(&c.RaftAdvertise, "raft-advertise", c.RaftAdvertise, "where other nodes reach --raft-listen; empty for this node's address on the --cluster line")
	fs.Var(&c.Advertise, "advertise", "addresses at which clients reach --listen, one plain and one with tls://, as SENTINEL and CLUSTER report them on every node; none for the addresses of --listen itself")
	fs.Var(&c.Sentinel, "sentinel-listen", "addresses of a port that answers as a Redis Sentinel, without a login, or none; with --redis-mode auto or replicated the shared port answers as one, too")
	fs.Var(&c.SentinelAdvertise, "sentinel-advertise", "addresses at which clients reach --sentinel-listen, one plain and one with tls://; none for its own ports, on the host of --advertise if that is given")
	fs.Var(&c.SentinelNames, "sentinel-name", "names by which clients of Sentinels may ask for the master; empty for any name")
	fs.Var(choice{&c.RedisMode, server.RedisModes()}, "redis-mode", "the kind of Redis server that the shared port appears as: auto, standalone, replicated or cluster; the same on each node")
	fs.Var(&c.HTTPListen, "http-listen", "addresses for the console, /metrics, /healthz and /readyz, or none")
	fs.Var(&c.HTTPAdvertise, "http-advertise", "address at which browsers reach --http-listen, for links to the console; none for the first address of --http-listen itself")
	fs.Var(&c.Cluster, "cluster", "all nodes with their raft addresses, the same on each node at every start; empty for a cluster of one")
	fs.StringVar(&c.Join, "join", c.Join, "raft address of a member, for a new node of a running cluster; ignored once the node has data")
	fs.Uint64Var(&c.TokenFloor, "token-floor", 0, "a number above which the fencing tokens of a new cluster begin, on top of 32768 for each second since 2026. Without it they begin above 32768 for each second since 1970"+roundedHelp)
	fs.DurationVar(&c.Heartbeat, "heartbeat", c.Heartbeat, fmt.Sprintf("time without a leader after which a follower starts an election; %s to %s, the same on each node", replica.HeartbeatMin, replica.HeartbeatMax))
	fs.IntVar(&c.InFlight, "entries-in-flight", c.InFlight, fmt.Sprintf("uncommitted log entries that a leader has at a time, 1 to %d; more than 1 may help if each node has its own disk", replica.EntriesInFlightMax))
	fs.Var(choice{&c.LogStore, logStores}, "log-store", "format of the log: wal or bolt; fixed when the node's data is created")
	fs.Var(&c.SnapshotBytes, "snapshot-bytes", "bytes of log after which a snapshot is taken, at least 1mb; 0 for 64mb, or half of the memory that the records take if that is more")
	fs.StringVar(&c.TLS.Cert, "tls-cert-file", "", "certificate of addresses with tls://, PEM; read again when it changes")
	fs.StringVar(&c.TLS.Key, "tls-key-file", "", "private key of --tls-cert-file, PEM, without a passphrase")
	fs.StringVar(&c.TLS.CA, "tls-client-ca-file", "", "authorities, PEM: clients of --listen and --seats must show a certificate of one of them; empty to ask for none")
	fs.BoolVar(&c.TLSUsers, "tls-certificate-users", false, "log a client in as the user that its certificate names, by a URI SAN or else by the common name; needs --tls-client-ca-file")
	fs.StringVar(&c.RaftTLS.Cert, "raft-tls-cert-file", "", "certificate that this node shows to other nodes, PEM; empty for no TLS between nodes")
	fs.StringVar(&c.RaftTLS.Key, "raft-tls-key-file", "", "private key of --raft-tls-cert-file, PEM, without a passphrase")
	fs.StringVar(&c.RaftTLS.CA, "raft-tls-ca-file", "", "authorities, PEM, that sign the nodes' certificates and nothing else: a holder of such a certificate can write to the log")
	fs.BoolVar(&c.RaftTLSOpen, "raft-tls-optional", false, "the raft port also accepts connections without TLS: for a running cluster that changes to TLS or back, one node after the other")
	fs.StringVar(&c.ClusterSecretFile, "cluster-secret-file", "", "file with a secret that all nodes have, and by which they know each other, or set REDFENCE_CLUSTER_SECRET; a second line is accepted, too. Empty for none")
	fs.BoolVar(&c.ClusterSecretOpen, "cluster-secret-optional", false, "the raft port also accepts nodes without a cluster secret: for a running cluster that gets one or gives it up, one node after the other")
	fs.DurationVar(&c.NoLeaderWait, "no-leader-wait", c.NoLeaderWait, "how long a command waits for a leader before CLUSTERDOWN; 1ms to 60s")
	fs.StringVar(&c.PasswordFile, "password-file", c.PasswordFile, "file whose first line is the clients' password, or set REDFENCE_PASSWORD; empty for no password")
	fs.StringVar(&c.ACLFile, "acl-file", "", "users of a new cluster, as lines of Redis's ACL file; a cluster that has users keeps them, until ACL LOAD")
	fs.BoolVar(&c.ACLReplace, "acl-replace", false, "at this start replace the users of the cluster by those of --acl-file: for a cluster whose operators can't log in any more")
	fs.StringVar(&c.AuditLog, "audit-log", "", "file for the audit log, lines of JSON, or stdout or stderr; empty for none. ACL LOG shows the last entries in any case")
	fs.IntVar(&c.MaxClients, "maxclients", c.MaxClients, "maximum number of client connections; 1 to 1000000")
	fs.DurationVar(&c.Timeout, "timeout", c.Timeout, "time after which an idle connection is closed; 0 for never, else at least 1s")
	fs.Var(&c.MaxMemory, "maxmemory", "bytes of records above which writes are refused with OOM; 0 for no limit, else at least 1mb")
	fs.Var(&c.ReplyMemory, "reply-memory", "bytes of replies that clients have not read yet, above which large reads wait; at least 16mb")
	fs.StringVar(&c.KeyEvents, "notify-keyspace-events", c.KeyEvents, "keyspace events that this node publishes, with Redis's letters; empty for none")
	fs.BoolVar(&c.Profiles, "pprof", c.Profiles, "serve /debug/pprof on --http-listen, without a password: it shows what the process does, and can keep it busy")
	fs.BoolVar(&c.Insecure, "insecure", c.Insecure, "start though other machines can use a port without a password, a cluster secret or TLS: only where a network keeps everyone else out")
	fs.Var(choice{&c.LogFormat, []string{"text", "json"}}, "log-format", "text or json, on standard error")
	fs.Var(choice{&c.LogLevel, []string{"debug", "info", "warn", "error"}}, "log-level", "debug, info, warn or error")
	addReaders(fs)
}

var logStores = []string{replica.LogStoreWAL, replica.LogStoreBolt}

var nodeIDForm = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// validate returns an error that names the flag if a setting can't be used.
func (c *config) validate() error {
	for _, check := range []func() error{c.checkIdentity, c.checkAddresses, c.checkAdvertised, c.checkTLS, c.checkCluster, c.checkLimits, c.checkUsers, c.checkKeyEvents} {
		if err := check(); err != nil {
			return usageError{err}
		}
	}
	return nil
}

func (c *config) checkIdentity() error {
	if !nodeIDForm.MatchString(c.NodeID) {
		return fmt.Errorf("--node-id %q: want 1 to 64 of A-Z a-z 0-9 . _ -", c.NodeID)
	}
	if c.DataDir == "" {
		return fmt.Errorf("--data-dir must not be empty")
	}
	return nil
}

func (c *config) checkAddresses() error {
	if len(c.Listen) == 0 && c.UnixSocket == "" {
		return fmt.Errorf("--listen is none and there is no --unix-socket: nothing could reach this node")
	}
	if len(c.Seats) > fsm.SeatsMax {
		return fmt.Errorf("--seats has %d addresses, at most %d", len(c.Seats), fsm.SeatsMax)
	}
	if err := checkAddr(c.RaftListen); err != nil {
		return fmt.Errorf("--raft-listen: %w", err)
	}
	if c.RaftAdvertise != "" {
		if err := checkAddr(c.RaftAdvertise); err != nil {
			return fmt.Errorf("--raft-advertise: %w", err)
		}
	}
	if isWildcard(c.raftAddress()) {
		return fmt.Errorf("--raft-listen %s is no address that other nodes can reach: give --raft-advertise or --cluster", c.RaftListen)
	}
	return c.checkDistinct()
}

// checkDistinct returns an error if two ports have one address. Port 0 stands for any free port.
func (c *config) checkDistinct() error {
	seen := map[string]string{}
	for _, use := range []struct {
		flag  string
		addrs []string
	}{
		{"--listen", c.Listen}, {"--seats", c.Seats}, {"--raft-listen", []string{c.RaftListen}}, {"--http-listen", c.HTTPListen}, {"--sentinel-listen", c.Sentinel},
	} {
		for _, addr := range use.addrs {
			addr, _ = secure.Address(addr)
			if strings.HasSuffix(addr, ":0") {
				continue
			}
			if other := seen[addr]; other != "" {
				return fmt.Errorf("%s and %s both want %s", other, use.flag, addr)
			}
			seen[addr] = use.flag
		}
	}
	return nil
}

func (c *config) checkCluster() error {
	switch {
	case c.Join != "" && len(c.Cluster) > 0:
		return fmt.Errorf("--join and --cluster exclude each other: a node joins a running cluster, or creates a new one with the others")
	case c.Join != "" && !c.nodeIDGiven:
		return fmt.Errorf("--join needs --node-id: the default n1 is a member already")
	case c.Join != "" && checkAddr(c.Join) != nil:
		return fmt.Errorf("--join: %w", checkAddr(c.Join))
	case len(c.Cluster) == 0:
		return nil
	}
	ids, addrs := map[string]bool{}, map[string]bool{}
	for _, p := range c.Cluster {
		if !nodeIDForm.MatchString(p.id) {
			return fmt.Errorf("--cluster: node id %q: want 1 to 64 of A-Z a-z 0-9 . _ -", p.id)
		}
		if ids[p.id] || addrs[p.addr] {
			return fmt.Errorf("--cluster names %s=%s twice", p.id, p.addr)
		}
		if isWildcard(p.addr) || strings.HasSuffix(p.addr, ":0") {
			return fmt.Errorf("--cluster: %s is no address that other nodes can reach", p.addr)
		}
		ids[p.id], addrs[p.addr] = true, true
	}
	if !ids[c.NodeID] {
		return fmt.Errorf("--cluster does not name this node: --node-id is %s", c.NodeID)
	}
	return nil
}

func (c *config) checkLimits() error {
	switch {
	case c.TokenFloor > replica.TokenFloorMax:
		return fmt.Errorf("--token-floor %d: at most %d", c.TokenFloor, uint64(replica.TokenFloorMax))
	case c.SnapshotBytes != 0 && c.SnapshotBytes < 1<<20:
		return fmt.Errorf("--snapshot-bytes %s: at least 1mb, or 0", c.SnapshotBytes.String())
	case c.NoLeaderWait < time.Millisecond || c.NoLeaderWait > time.Minute:
		return fmt.Errorf("--no-leader-wait %s: want 1ms to 60s", c.NoLeaderWait)
	case c.InFlight < 1 || c.InFlight > replica.EntriesInFlightMax:
		return fmt.Errorf("--entries-in-flight %d: want 1 to %d", c.InFlight, replica.EntriesInFlightMax)
	case c.Heartbeat < replica.HeartbeatMin || c.Heartbeat > replica.HeartbeatMax:
		return fmt.Errorf("--heartbeat %s: want %s to %s", c.Heartbeat, replica.HeartbeatMin, replica.HeartbeatMax)
	case c.MaxClients < 1 || c.MaxClients > 1_000_000:
		return fmt.Errorf("--maxclients %d: want 1 to 1000000", c.MaxClients)
	case c.Timeout < 0 || c.Timeout > 0 && c.Timeout < time.Second:
		return fmt.Errorf("--timeout %s: want 0 for never, or at least 1s", c.Timeout)
	case c.MaxMemory != 0 && c.MaxMemory < 1<<20:
		return fmt.Errorf("--maxmemory %s: want 0 for no limit, or at least 1mb", c.MaxMemory.String())
	case c.ReplyMemory < 16<<20:
		return fmt.Errorf("--reply-memory %s: at least 16mb", c.ReplyMemory.String())
	}
	return nil
}

func (c *config) checkUsers() error {
	if c.ACLReplace && c.ACLFile == "" {
		return fmt.Errorf("--acl-replace needs --acl-file: the users that it puts in the place of the others")
	}
	return nil
}

func (c *config) checkKeyEvents() error {
	if i := strings.IndexFunc(c.KeyEvents, func(r rune) bool { return !strings.ContainsRune(server.KeyspaceEventLetters, r) }); i >= 0 {
		return fmt.Errorf("--notify-keyspace-events %q: %q is none of the letters %s", c.KeyEvents, c.KeyEvents[i], server.KeyspaceEventLetters)
	}
	return nil
}

// raftAddress returns the address at which other nodes reach this one.
func (c *config) raftAddress() string {
	if c.RaftAdvertise != "" {
		return c.RaftAdvertise
	}
	for _, p := range c.Cluster {
		if p.id == c.NodeID {
			return p.addr
		}
	}
	return c.RaftListen
}

func isWildcard(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// isOpen reports whether another machine can reach the address.
func isOpen(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host != "localhost" && (ip == nil || !ip.IsLoopback())
}
