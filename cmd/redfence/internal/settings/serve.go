package settings

import (
	"fmt"

	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

// RoundedHelp ends the help of each --token-floor.
const RoundedHelp = ". Lua's tostring, .. and cjson round tokens from 10^14 on"

// Serve has the settings of `redfence serve`. Each is a flag, a REDFENCE_* variable and a key of the file, all with the flag's name. The
// secrets have no flag, since every user of the machine can read arguments.
type Serve struct {
	node.Config
	PasswordFile      string // "" for none
	ClusterSecretFile string // "" for none
	AuditLog          string // a file, Stdout, Stderr, or "" for none
	LogFormat         string // text or json
	LogLevel          string // debug, info, warn or error

	flags    *pflag.FlagSet
	priority priority
}

// NewServe returns the default settings, and adds a flag for each of them to fs.
func NewServe(fs *pflag.FlagSet) *Serve {
	c := &Serve{Config: node.DefaultConfig(), LogFormat: "text", LogLevel: "info", flags: fs}
	InGroup(fs, groupNode, c.nodeFlags)
	InGroup(fs, groupClients, c.clientFlags)
	InGroup(fs, groupCluster, c.clusterFlags)
	InGroup(fs, groupAuth, c.authFlags)
	InGroup(fs, groupTLS, c.tlsFlags)
	InGroup(fs, groupLimits, c.limitFlags)
	InGroup(fs, groupStorage, c.storageFlags)
	InGroup(fs, groupMonitor, c.monitorFlags)
	AddReaders(fs)
	return c
}

func (c *Serve) nodeFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.NodeID, "node-id", c.NodeID, "name of this node, the same at every start; 1 to 64 characters of A-Z a-z 0-9 . _ -")
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "data directory, created if missing; only one process can use it at a time")
}

func (c *Serve) clientFlags(fs *pflag.FlagSet) {
	fs.Var((*AddrList)(&c.Listen), "listen", "addresses of the shared port for Redis clients; tls://host:port enables TLS, here and for --seats and --http-listen")
	fs.Var((*AddrList)(&c.Advertise), "advertise", "addresses at which clients reach --listen, one plain and one with tls://, as SENTINEL and CLUSTER report them on every node; none for those of --listen")
	fs.StringVar(&c.UnixSocket, "unix-socket", c.UnixSocket, "path of a Unix socket that serves like the shared port; empty for none")
	fs.Var((*AddrList)(&c.Seats), "seats", "addresses of the seat ports for Redlock clients, seat 1 first, or none; their number is fixed when the cluster is created")
	fs.Var((*AddrList)(&c.SeatsAdvertise), "seats-advertise", "addresses at which clients reach --seats, in the same order, as shown by the console, status and error messages; none for those of --seats")
	fs.Var(Choice(&c.RedisMode, server.RedisModes()...), "redis-mode", "kind of Redis server that the shared port presents itself as: auto, standalone, replicated or cluster; the same on each node")
	fs.Var((*AddrList)(&c.SentinelListen), "sentinel-listen", "addresses of a port that answers as a Redis Sentinel, without authentication, or none; with --redis-mode auto or replicated the shared port answers as one, too")
	fs.Var((*AddrList)(&c.SentinelAdvertise), "sentinel-advertise", "addresses at which clients reach --sentinel-listen, one plain and one with tls://; none for its own ports, on the host of --advertise if that is set")
	fs.Var((*nameList)(&c.SentinelNames), "sentinel-name", "master names that Sentinel clients may ask for; empty for any name, but redis-py then needs mymaster")
	fs.StringVar(&c.NotifyKeyspaceEvents, "notify-keyspace-events", c.NotifyKeyspaceEvents, "keyspace notifications that this node publishes, with the same flag characters as in Redis; empty for none")
}

func (c *Serve) clusterFlags(fs *pflag.FlagSet) {
	fs.Var((*peerList)(&c.Cluster), "cluster", "all nodes with their Raft addresses, the same on each node at every start; empty for a single-node cluster")
	fs.BoolVar(&c.AutoInit, "auto-init", false, "create the cluster without redfence cluster init; only for throwaway clusters, which then grant held locks after losing all disks")
	fs.StringVar(&c.Join, "join", c.Join, "Raft address of a member, for a new node of a running cluster; ignored once the node has data")
	fs.StringVar(&c.RaftListen, "raft-listen", c.RaftListen, "address on which this node listens for the other nodes")
	fs.StringVar(&c.RaftAdvertise, "raft-advertise", c.RaftAdvertise, "address at which other nodes reach --raft-listen; empty for this node's address in --cluster")
	fs.DurationVar(&c.HashCheckInterval, "hash-check-interval", c.HashCheckInterval, fmt.Sprintf("time between two comparisons of the replicas' state hashes, at least %s; it grows in proportion to data over 64 MiB, and the leader's value applies", replica.HashCheckIntervalMin))
	fs.DurationVar(&c.Heartbeat, "heartbeat", c.Heartbeat, fmt.Sprintf("heartbeat timeout: a follower starts an election after one to three times this duration without a leader, or sooner while commands wait; %s to %s, the same on each node", replica.HeartbeatMin, replica.HeartbeatMax))
	c.priority.own = &c.LeaderPriority
	fs.Var(&c.priority, PriorityFlag, fmt.Sprintf("preference for this node as the leader, 0 to %d: a leader transfers leadership to a healthy node with a higher one. Nodes that share their settings take a list, as in n1=2,n2=1", replica.LeaderPriorityMax))
	fs.IntVar(&c.EntriesInFlight, "entries-in-flight", c.EntriesInFlight, fmt.Sprintf("maximum number of uncommitted log entries, 1 to %d; the leader's value applies. 0 adapts to the latency of the network and the disk", replica.EntriesInFlightMax))
	fs.Uint64Var(&c.TokenFloor, "token-floor", 0, "raise fencing tokens above this number: in a new cluster at once, in an existing one when this node leads. This is permanent, so pass it to restore and recover too"+RoundedHelp)
}

func (c *Serve) authFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.PasswordFile, "password-file", c.PasswordFile, "file with the clients' password, read at startup; or set REDFENCE_PASSWORD; a start applies its change to the whole cluster")
	fs.StringVar(&c.ACLFile, "acl-file", "", "users, in the format of a Redis ACL file; a start applies its changes once for the whole cluster")
	fs.BoolVar(&c.ACLReplace, "acl-replace", false, "replace the cluster's users with those of --acl-file at this start; for operators who are locked out")
	fs.StringVar(&c.ClusterSecretFile, "cluster-secret-file", "", "file with the shared secret that authenticates nodes to each other, read at startup; or set REDFENCE_CLUSTER_SECRET; a secret on a second line is accepted, too, for rotation. Empty for none")
	fs.BoolVar(&c.ClusterSecretOptional, "cluster-secret-optional", false, "also accept nodes without a cluster secret on the Raft port; for a rolling restart that adds or removes the secret")
	fs.BoolVar(&c.Insecure, "insecure", c.Insecure, "start even if other machines can use a port without a password, a cluster secret or TLS, and let any node join; only for isolated networks")
}

func (c *Serve) tlsFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.TLS.Cert, "tls-cert-file", "", "certificate (PEM) for addresses with tls://; reloaded when it changes. Empty to issue one from the cluster secret")
	fs.StringVar(&c.TLS.Key, "tls-key-file", "", "private key (PEM) of --tls-cert-file, without a passphrase")
	fs.Var((*nameList)(&c.TLSNames), "tls-names", "further host names and IP addresses for an issued certificate")
	fs.StringVar(&c.TLS.CA, "tls-client-ca-file", "", "CA certificates (PEM) for mTLS: clients of --listen and --seats must present a certificate signed by one of them; empty to require none")
	fs.BoolVar(&c.TLSCertificateUsers, "tls-certificate-users", false, "log a client in as the user that its certificate names, by a URI SAN or else by the common name; needs --tls-client-ca-file")
	fs.StringVar(&c.RaftTLS.Cert, "raft-tls-cert-file", "", "certificate (PEM) for mTLS between nodes; empty for TLS by the cluster secret")
	fs.StringVar(&c.RaftTLS.Key, "raft-tls-key-file", "", "private key (PEM) of --raft-tls-cert-file, without a passphrase")
	fs.StringVar(&c.RaftTLS.CA, "raft-tls-ca-file", "", "certificates (PEM) of CAs that sign the nodes' certificates and nothing else: any certificate of theirs can write to the log")
	fs.BoolVar(&c.RaftTLSOptional, "raft-tls-optional", false, "also accept nodes without a certificate on the Raft port; for a rolling restart that turns mTLS on or off")
}

func (c *Serve) limitFlags(fs *pflag.FlagSet) {
	fs.Var((*bytesize.Size)(&c.MaxMemory), "maxmemory", "size of the data above which commands that need more memory fail with OOM; 0 for no limit, else at least 1mb. If not set, a quarter of the cgroup's memory limit, or else of the machine's memory")
	fs.Var((*bytesize.Size)(&c.ReplyMemory), "reply-memory", "total size of unread replies above which large reads wait; at least 16mb")
	fs.Uint64Var(&c.ScriptBudget, "script-budget", c.ScriptBudget, "instructions after which a script is stopped and rolled back, 1000000 to 50000000; the leader's value applies. All other commands wait while a script runs")
	fs.IntVar(&c.MaxClients, "maxclients", c.MaxClients, "maximum number of client connections, 1 to 1000000; operators get a few more")
	fs.DurationVar(&c.Timeout, "timeout", c.Timeout, "idle timeout of client connections; 0 for none, else at least 1s")
	fs.DurationVar(&c.NoLeaderWait, "no-leader-wait", c.NoLeaderWait, "how long a command waits for a leader before it fails with CLUSTERDOWN; 1ms to 60s")
}

func (c *Serve) storageFlags(fs *pflag.FlagSet) {
	fs.Var(Choice(&c.LogStore, replica.LogStoreWAL, replica.LogStoreBolt), "log-store", "format of the Raft log: wal or bolt; fixed when the data directory is created")
	fs.Var((*bytesize.Size)(&c.SnapshotBytes), "snapshot-bytes", "size of the Raft log after which a snapshot is taken, at least 1mb; 0 for 64mb or half the size of the data, whichever is larger")
}

func (c *Serve) monitorFlags(fs *pflag.FlagSet) {
	fs.Var((*AddrList)(&c.HTTPListen), "http-listen", "addresses for the console, /metrics, /healthz and /readyz, or none")
	fs.Var((*AddrList)(&c.HTTPAdvertise), "http-advertise", "address at which browsers reach --http-listen, for links to the console; none for the first address of --http-listen")
	fs.Var((*prefixList)(&c.MetricsPrefixes), "metrics-prefixes", "prefixes of lock names that get metrics of their own, as in order:,job: (quoted in YAML). They appear in /metrics, which needs no login")
	fs.Var((*prefixList)(&c.StandbyPrefixes), "standby-prefixes", "prefixes of lock names whose clients wait for ever by design, as in a leader election; the metrics of the oldest wait leave them out")
	fs.BoolVar(&c.Pprof, "pprof", c.Pprof, "serve /debug/pprof on --http-listen, without authentication: it exposes the internals of the process and can use much CPU")
	fs.Var(Choice(&c.LogFormat, "text", "json"), "log-format", "format of the log on standard error: text or json")
	fs.Var(Choice(&c.LogLevel, "debug", "info", "warn", "error"), "log-level", "debug, info, warn or error")
	fs.StringVar(&c.AuditLog, "audit-log", "", "file for the audit log (JSON lines), or stdout or stderr; empty for none. ACL LOG shows the latest entries in any case")
}

// Validate returns a usage error that names the flag if a setting can't be used.
func (c *Serve) Validate() error {
	if err := c.priority.choose(c.NodeID, c.Cluster); err != nil {
		return exit.Usagef("--%s: %w", PriorityFlag, err)
	}
	if err := c.Config.Validate(); err != nil {
		return exit.Usagef("%w", err)
	}
	if c.HashCheckInterval == 0 {
		return exit.Usagef("--hash-check-interval 0: the check can't be turned off; to run it rarely, use an interval such as 24h")
	}
	if c.ScriptBudget == 0 { // the default for package node, but "no limit" in other flags
		return exit.Usagef("--script-budget 0: scripts can't be unlimited; expected 1000000 to 50000000 instructions")
	}
	if c.Join != "" && !c.flags.Changed("node-id") {
		return exit.Usagef("--join needs --node-id: the default n1 is already a member")
	}
	return nil
}
