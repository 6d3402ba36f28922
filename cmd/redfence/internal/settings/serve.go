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
	fs.StringVar(&c.NodeID, "node-id", c.NodeID, "name of this node, the same at every start; 1 to 64 of A-Z a-z 0-9 . _ -")
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "directory of this node's data, created if missing; one process uses it at a time")
	fs.Var((*AddrList)(&c.Listen), "listen", "addresses of the shared port for Redis clients; tls://host:port speaks TLS, here and for --seats and --http-listen")
	fs.StringVar(&c.UnixSocket, "unix-socket", c.UnixSocket, "path of a unix socket that serves like the shared port; empty for none")
	fs.Var((*AddrList)(&c.Seats), "seats", "addresses of the seat ports for Redlock clients, seat 1 first, or none; their number is fixed when the cluster is created")
	fs.Var((*AddrList)(&c.SeatsAdvertise), "seats-advertise", "addresses at which clients reach --seats, in the same order, as the console, the status and hints show them; none for the addresses of --seats itself")
	fs.StringVar(&c.RaftListen, "raft-listen", c.RaftListen, "address for the other nodes")
	fs.StringVar(&c.RaftAdvertise, "raft-advertise", c.RaftAdvertise, "where other nodes reach --raft-listen; empty for this node's address on the --cluster line")
	fs.Var((*AddrList)(&c.Advertise), "advertise", "addresses at which clients reach --listen, one plain and one with tls://, as SENTINEL and CLUSTER report them on every node; none for the addresses of --listen itself")
	fs.Var((*AddrList)(&c.SentinelListen), "sentinel-listen", "addresses of a port that answers as a Redis Sentinel, without a login, or none; with --redis-mode auto or replicated the shared port answers as one, too")
	fs.Var((*AddrList)(&c.SentinelAdvertise), "sentinel-advertise", "addresses at which clients reach --sentinel-listen, one plain and one with tls://; none for its own ports, on the host of --advertise if that is given")
	fs.Var((*nameList)(&c.SentinelNames), "sentinel-name", "names by which clients of Sentinels may ask for the master; empty for any name")
	fs.Var(Choice(&c.RedisMode, server.RedisModes()...), "redis-mode", "the kind of Redis server that the shared port appears as: auto, standalone, replicated or cluster; the same on each node")
	fs.Var((*AddrList)(&c.HTTPListen), "http-listen", "addresses for the console, /metrics, /healthz and /readyz, or none")
	fs.Var((*AddrList)(&c.HTTPAdvertise), "http-advertise", "address at which browsers reach --http-listen, for links to the console; none for the first address of --http-listen itself")
	fs.Var((*peerList)(&c.Cluster), "cluster", "all nodes with their raft addresses, the same on each node at every start; empty for a cluster of one")
	fs.StringVar(&c.Join, "join", c.Join, "raft address of a member, for a new node of a running cluster; ignored once the node has data")
	fs.Uint64Var(&c.TokenFloor, "token-floor", 0, "a number above which the fencing tokens of a new cluster begin, on top of 32768 for each second since 2026. Without it they begin above 32768 for each second since 1970"+RoundedHelp)
	fs.DurationVar(&c.Heartbeat, "heartbeat", c.Heartbeat, fmt.Sprintf("time without a leader after which a follower starts an election; %s to %s, the same on each node", replica.HeartbeatMin, replica.HeartbeatMax))
	c.priority.own = &c.LeaderPriority
	fs.Var(&c.priority, PriorityFlag, fmt.Sprintf("preference for this node as the leader, 0 to %d: a leader hands over to a healthy node with a higher one. Nodes that share their settings take a list, as in n1=2,n2=1", replica.LeaderPriorityMax))
	fs.IntVar(&c.EntriesInFlight, "entries-in-flight", c.EntriesInFlight, fmt.Sprintf("uncommitted log entries that a leader has at a time, 1 to %d. Nodes may differ: the value of the leader applies. Use 64 on all nodes if they are several milliseconds apart", replica.EntriesInFlightMax))
	fs.Var(Choice(&c.LogStore, replica.LogStoreWAL, replica.LogStoreBolt), "log-store", "format of the log: wal or bolt; fixed when the node's data is created")
	fs.Var((*bytesize.Size)(&c.SnapshotBytes), "snapshot-bytes", "bytes of log after which a snapshot is taken, at least 1mb; 0 for 64mb, or half of the memory that the records take if that is more")
	fs.StringVar(&c.TLS.Cert, "tls-cert-file", "", "certificate of addresses with tls://, PEM; read again when it changes")
	fs.StringVar(&c.TLS.Key, "tls-key-file", "", "private key of --tls-cert-file, PEM, without a passphrase")
	fs.StringVar(&c.TLS.CA, "tls-client-ca-file", "", "authorities, PEM: clients of --listen and --seats must show a certificate of one of them; empty to ask for none")
	fs.BoolVar(&c.TLSCertificateUsers, "tls-certificate-users", false, "log a client in as the user that its certificate names, by a URI SAN or else by the common name; needs --tls-client-ca-file")
	fs.StringVar(&c.RaftTLS.Cert, "raft-tls-cert-file", "", "certificate that this node shows to other nodes, PEM; empty for no TLS between nodes")
	fs.StringVar(&c.RaftTLS.Key, "raft-tls-key-file", "", "private key of --raft-tls-cert-file, PEM, without a passphrase")
	fs.StringVar(&c.RaftTLS.CA, "raft-tls-ca-file", "", "authorities, PEM, that sign the nodes' certificates and nothing else: a holder of such a certificate can write to the log")
	fs.BoolVar(&c.RaftTLSOptional, "raft-tls-optional", false, "the raft port also accepts connections without TLS: for a running cluster that changes to TLS or back, one node after the other")
	fs.StringVar(&c.ClusterSecretFile, "cluster-secret-file", "", "file with a secret that all nodes have, and by which they know each other, or set REDFENCE_CLUSTER_SECRET; a second line is accepted, too. Empty for none")
	fs.BoolVar(&c.ClusterSecretOptional, "cluster-secret-optional", false, "the raft port also accepts nodes without a cluster secret: for a running cluster that gets one or gives it up, one node after the other")
	fs.DurationVar(&c.NoLeaderWait, "no-leader-wait", c.NoLeaderWait, "how long a command waits for a leader before CLUSTERDOWN; 1ms to 60s")
	fs.StringVar(&c.PasswordFile, "password-file", c.PasswordFile, "file whose first line is the clients' password, or set REDFENCE_PASSWORD; empty for no password")
	fs.StringVar(&c.ACLFile, "acl-file", "", "users of a new cluster, as lines of Redis's ACL file; a cluster that has users keeps them, until ACL LOAD")
	fs.BoolVar(&c.ACLReplace, "acl-replace", false, "at this start replace the users of the cluster by those of --acl-file: for a cluster whose operators can't log in any more")
	fs.StringVar(&c.AuditLog, "audit-log", "", "file for the audit log, lines of JSON, or stdout or stderr; empty for none. ACL LOG shows the last entries in any case")
	fs.IntVar(&c.MaxClients, "maxclients", c.MaxClients, "maximum number of client connections; operators get a few more; 1 to 1000000")
	fs.DurationVar(&c.Timeout, "timeout", c.Timeout, "time after which an idle connection is closed; 0 for never, else at least 1s")
	fs.Var((*bytesize.Size)(&c.MaxMemory), "maxmemory", "bytes of records above which commands that need more are refused with OOM; 0 for no limit, else at least 1mb. If not set, a quarter of the memory limit of the cgroup, if that has one")
	fs.Var((*bytesize.Size)(&c.ReplyMemory), "reply-memory", "bytes of replies that clients have not read yet, above which large reads wait; at least 16mb")
	fs.StringVar(&c.NotifyKeyspaceEvents, "notify-keyspace-events", c.NotifyKeyspaceEvents, "keyspace events that this node publishes, with Redis's letters; empty for none")
	fs.BoolVar(&c.Pprof, "pprof", c.Pprof, "serve /debug/pprof on --http-listen, without a password: it shows what the process does, and can keep it busy")
	fs.BoolVar(&c.Insecure, "insecure", c.Insecure, "start though other machines can use a port without a password, a cluster secret or TLS: only where a network keeps everyone else out")
	fs.Var(Choice(&c.LogFormat, "text", "json"), "log-format", "text or json, on standard error")
	fs.Var(Choice(&c.LogLevel, "debug", "info", "warn", "error"), "log-level", "debug, info, warn or error")
	addReaders(fs)
	return c
}

// Validate returns a usage error that names the flag if a setting can't be used.
func (c *Serve) Validate() error {
	if err := c.priority.choose(c.NodeID, c.Cluster); err != nil {
		return exit.Usagef("--%s: %w", PriorityFlag, err)
	}
	if err := c.Config.Validate(); err != nil {
		return exit.Usagef("%w", err)
	}
	if c.Join != "" && !c.flags.Changed("node-id") {
		return exit.Usagef("--join needs --node-id: the default n1 is a member already")
	}
	return nil
}
