package settings

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Advice that applies to several directives of redis.conf.
const (
	adviceDurable  = "remove it: every write is in the Raft log on disk before it is acknowledged"
	adviceSnapshot = "remove it: snapshots are automatic (see --snapshot-bytes), and redfence backup writes a backup"
	adviceReplica  = "use --cluster to list all nodes, or --join to add one to a running cluster"
	adviceNodeAuth = "use --cluster-secret-file or " + ClusterSecretVariable + " to authenticate nodes"
	adviceService  = "remove it: a node runs in the foreground, under systemd or a container runtime"
	adviceQuorum   = "remove it: every write needs a quorum"
	adviceAnnounce = "use --advertise host:port"
	adviceClientCA = "use --tls-client-ca-file; with it, clients must present a certificate"
	adviceRaftTLS  = "use --raft-tls-cert-file, --raft-tls-key-file and --raft-tls-ca-file"
	adviceScripts  = "remove it: --script-budget limits scripts by instructions, not by time"
)

// redisDirectives has the counterparts of the directives of redis.conf that have another name here, or none.
var redisDirectives = map[string]string{
	"requirepass":    "use --password-file or " + PasswordVariable,
	"aclfile":        "use --acl-file",
	"user":           "move the users into a file for --acl-file",
	"bind":           "use --listen host:port",
	"port":           "use --listen host:port",
	"tls-port":       "use --listen tls://host:port",
	"unixsocket":     "use --unix-socket",
	"dir":            "use --data-dir",
	"loglevel":       "use --log-level",
	"logfile":        "remove it: the log goes to standard error (see --log-format)",
	"protected-mode": "remove it: a node refuses open ports without a password, unless it has --insecure",
	"databases":      "remove it: there are always 16 databases",
	"rename-command": "use --acl-file to deny commands to users",
	"include":        "remove it: --config takes one YAML file",

	"maxmemory-policy":     "remove it: keys are never evicted, as with noeviction",
	"cluster-enabled":      "use --redis-mode cluster for clients of Redis Cluster, and --cluster to list the nodes",
	"cluster-node-timeout": "use --heartbeat",
	"sentinel":             "use --sentinel-listen and --sentinel-name: nodes answer as Sentinels themselves",

	"appendonly": adviceDurable, "appendfsync": adviceDurable, "appendfilename": adviceDurable, "appenddirname": adviceDurable,
	"save": adviceSnapshot, "dbfilename": adviceSnapshot,
	"replicaof": adviceReplica, "slaveof": adviceReplica,
	"masterauth": adviceNodeAuth, "masteruser": adviceNodeAuth,
	"daemonize": adviceService, "supervised": adviceService, "pidfile": adviceService,
	"min-replicas-to-write": adviceQuorum, "min-slaves-to-write": adviceQuorum,
	"replica-priority": "use --leader-priority, where a higher number wins", "slave-priority": "use --leader-priority, where a higher number wins",
	"replica-announce-ip": adviceAnnounce, "replica-announce-port": adviceAnnounce,
	"cluster-announce-ip": adviceAnnounce, "cluster-announce-port": adviceAnnounce,
	"tls-ca-cert-file": adviceClientCA, "tls-auth-clients": adviceClientCA,
	"tls-replication": adviceRaftTLS, "tls-cluster": adviceRaftTLS,
	"lua-time-limit": adviceScripts, "busy-reply-threshold": adviceScripts,
}

// redisCLIFlags has the counterparts of the flags of redis-cli, for the commands that have --addr.
var redisCLIFlags = map[string]string{
	"host": "use --addr host:port", "port": "use --addr host:port", "p": "use --addr host:port", "s": "use --addr unix:/path",
	"u": "use --addr URL", "url": "use --addr URL", "uri": "use --addr URL", "tls": "use --addr rediss://host:port",
	"a": redisDirectives["requirepass"], "pass": redisDirectives["requirepass"], "password": redisDirectives["requirepass"],
}

// counterpart returns what to use in place of a directive of redis.conf, or "" if name is not one.
func counterpart(name string) string {
	name = strings.ToLower(strings.ReplaceAll(name, "_", "-"))
	if advice, ok := redisDirectives[name]; ok {
		return name + " is a directive of redis.conf; " + advice
	}
	return ""
}

// FlagError explains an invalid value, and names the counterpart of an unknown flag that redis-server or redis-cli has, or else a similar
// flag. It is for cobra.Command.SetFlagErrorFunc.
func FlagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return valueError(err)
	}
	name, advice := unknown.GetSpecifiedName(), ""
	if unknown.GetSpecifiedShortnames() != "" {
		err = errors.New("unknown flag: -" + name) // the rest of the argument may be a password
	}
	switch {
	case isServe(cmd) && name == "password":
		advice = redisDirectives["requirepass"]
	case isServe(cmd):
		advice = counterpart(name)
	case hasConfig(cmd):
		if name == "user" || strings.HasPrefix(name, "pass") {
			advice = "the proxy has no login of its own: its clients log in"
		}
	case name == "n" && cmd.Flags().Lookup("db") != nil:
		advice = "use --db"
	case cmd.Flags().Lookup("addr") != nil:
		advice = redisCLIFlags[name]
	}
	if advice != "" {
		return fmt.Errorf("%w: %s", err, advice)
	}
	if like, near := nearestFlag(cmd.Flags(), name, func(f *pflag.Flag) bool { return !f.Hidden }); near {
		return fmt.Errorf("%w (did you mean --%s?)", err, like)
	}
	return err
}

// ServeArgs rejects arguments of serve. redis-server takes its configuration file as one.
func ServeArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && (strings.HasSuffix(args[0], ".conf") || isFile(args[0])) {
		return fmt.Errorf("serve takes no arguments: write --%s %s, which must be a YAML file", ConfigFlag, args[0])
	}
	return cobra.NoArgs(cmd, args)
}

// directive matches a line of redis.conf. The group is the name.
var directive = regexp.MustCompile(`^\s*([A-Za-z][A-Za-z0-9-]*)[ \t]+[^\s:]`)

// redisConfError returns an error that lists the counterpart of each directive if text is a redis.conf, else nil. It quotes no values,
// which may be passwords.
func redisConfError(fs *pflag.FlagSet, file, text string) error {
	var seen, lines, others []string
	isRedis := false
	for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		m := directive.FindStringSubmatch(line)
		if m == nil || slices.Contains(seen, strings.ToLower(m[1])) {
			continue
		}
		name := strings.ToLower(m[1])
		seen = append(seen, name)
		advice, known := redisDirectives[name]
		switch flag := fs.Lookup(name); {
		case known:
			isRedis = true
		case flag != nil && flag.Value.Type() == "duration":
			advice = "use --" + name + ", with a unit such as s"
		case flag != nil:
			advice = "use --" + name
		default:
			others = append(others, name)
			continue
		}
		lines = append(lines, fmt.Sprintf("  line %d, %s: %s", i+1, name, advice))
	}
	if !isRedis {
		return nil
	}
	if len(others) > 0 {
		lines = append(lines, "  no equivalent: "+strings.Join(others, ", "))
	}
	return fmt.Errorf("%s looks like a redis.conf, but --config takes YAML: lines of the form \"name: value\", with the names of the flags\n%s",
		file, strings.Join(lines, "\n"))
}
