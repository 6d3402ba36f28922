package node

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/internal/secretcheck"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/replica"
)

// ClusterSecretMin is the minimum number of characters of a cluster secret: a peer can try one guess after another.
const ClusterSecretMin = secretcheck.ClusterSecretMin

var nodeIDForm = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// IsValidID reports whether id can be the NodeID of a node.
func IsValidID(id string) bool { return nodeIDForm.MatchString(id) }

// Validate returns an error if a setting can't be used. It reads no file.
func (c *Config) Validate() error {
	return cmp.Or(c.checkIdentity(), c.checkAddresses(), c.checkAdvertised(), c.checkTLS(), c.checkCluster(), c.checkLimits(), c.checkCredentials(), c.checkKeyEvents(),
		checkPrefixes("--metrics-prefixes", c.MetricsPrefixes), checkPrefixes("--standby-prefixes", c.StandbyPrefixes))
}

func checkPrefixes(flag string, prefixes []string) error {
	if len(prefixes) > incident.PrefixesMax {
		return fmt.Errorf("%s has %d prefixes, at most %d", flag, len(prefixes), incident.PrefixesMax)
	}
	for _, p := range prefixes {
		if p == "" || !utf8.ValidString(p) || strings.Contains(p, "*") {
			return fmt.Errorf("%s %q: expected the beginning of a name in UTF-8, not a pattern", flag, p)
		}
	}
	return nil
}

func (c *Config) checkIdentity() error {
	if !IsValidID(c.NodeID) {
		return fmt.Errorf("--node-id %q: expected 1 to 64 of A-Z a-z 0-9 . _ -", c.NodeID)
	}
	if c.DataDir == "" {
		return errors.New("--data-dir must not be empty")
	}
	return nil
}

func (c *Config) checkAddresses() error {
	if len(c.Listen) == 0 && c.UnixSocket == "" {
		return errors.New("--listen is none and there is no --unix-socket: nothing could reach this node")
	}
	if len(c.Seats) > fsm.SeatsMax {
		return fmt.Errorf("--seats has %d addresses, at most %d", len(c.Seats), fsm.SeatsMax)
	}
	if err := address.Check(c.RaftListen); err != nil {
		return fmt.Errorf("--raft-listen: %w", err)
	}
	if err := address.Check(c.RaftAdvertise); err != nil && c.RaftAdvertise != "" {
		return fmt.Errorf("--raft-advertise: %w", err)
	}
	if address.IsWildcard(c.raftAddress()) {
		return fmt.Errorf("--raft-listen %s is not an address that other nodes can reach: give --raft-advertise or --cluster", c.RaftListen)
	}
	return c.checkDistinct()
}

// listenFlag is a flag with addresses to listen on.
type listenFlag struct {
	flag  string
	addrs []string
}

func (c *Config) listenFlags() []listenFlag {
	return []listenFlag{
		{"--listen", c.Listen}, {"--seats", c.Seats}, {"--raft-listen", []string{c.RaftListen}}, {"--http-listen", c.HTTPListen}, {"--sentinel-listen", c.SentinelListen},
	}
}

// checkListenHosts returns an error if a host name would put a port on loopback. It asks the resolver, so it is no part of Validate.
func (c *Config) checkListenHosts() error {
	for _, use := range c.listenFlags() {
		for _, addr := range use.addrs {
			if err := address.CheckListen(addr); err != nil {
				return fmt.Errorf("%s %w", use.flag, err)
			}
		}
	}
	return nil
}

// checkDistinct returns an error if an address is malformed, or if two ports have the same. Port 0 stands for any free port.
func (c *Config) checkDistinct() error {
	seen := map[string]string{}
	for _, use := range c.listenFlags() {
		for _, addr := range use.addrs {
			addr = address.Plain(addr)
			if err := address.Check(addr); err != nil {
				return fmt.Errorf("%s: %w", use.flag, err)
			}
			if other := seen[addr]; other != "" && !strings.HasSuffix(addr, ":0") {
				return fmt.Errorf("%s and %s both listen on %s", other, use.flag, addr)
			}
			seen[addr] = use.flag
		}
	}
	return nil
}

func (c *Config) checkCluster() error {
	switch {
	case c.Join != "" && len(c.Cluster) > 0:
		return errors.New("--join and --cluster are mutually exclusive: a node joins a running cluster, or creates a new one with the others")
	case c.Join != "" && address.Check(c.Join) != nil:
		return fmt.Errorf("--join: %w", address.Check(c.Join))
	case len(c.Cluster) == 0:
		return nil
	}
	ids, addrs := map[string]bool{}, map[string]bool{}
	for _, p := range c.Cluster {
		if !IsValidID(p.ID) {
			return fmt.Errorf("--cluster: node id %q: expected 1 to 64 of A-Z a-z 0-9 . _ -", p.ID)
		}
		if ids[p.ID] || addrs[p.Addr] {
			return fmt.Errorf("--cluster names %s=%s twice", p.ID, p.Addr)
		}
		if address.Check(p.Addr) != nil || address.IsWildcard(p.Addr) || strings.HasSuffix(p.Addr, ":0") {
			return fmt.Errorf("--cluster: %s is not an address that other nodes can reach", p.Addr)
		}
		ids[p.ID], addrs[p.Addr] = true, true
	}
	if !ids[c.NodeID] {
		return fmt.Errorf("--cluster does not name this node: --node-id is %s", c.NodeID)
	}
	return nil
}

func (c *Config) checkLimits() error {
	switch {
	case c.LogStore != replica.LogStoreWAL && c.LogStore != replica.LogStoreBolt:
		return fmt.Errorf("--log-store %q: expected wal or bolt", c.LogStore)
	case !slices.Contains(server.RedisModes(), c.RedisMode):
		return fmt.Errorf("--redis-mode %q: expected %s", c.RedisMode, strings.Join(server.RedisModes(), " or "))
	case c.TokenFloor > replica.TokenFloorMax:
		return fmt.Errorf("--token-floor %d: at most %d", c.TokenFloor, uint64(replica.TokenFloorMax))
	case c.SnapshotBytes != 0 && c.SnapshotBytes < 1<<20:
		return fmt.Errorf("--snapshot-bytes %s: at least 1mb, or 0", bytesize.Size(c.SnapshotBytes))
	case c.NoLeaderWait < time.Millisecond || c.NoLeaderWait > time.Minute:
		return fmt.Errorf("--no-leader-wait %s: expected 1ms to 60s", c.NoLeaderWait)
	case c.EntriesInFlight < 0 || c.EntriesInFlight > replica.EntriesInFlightMax:
		return fmt.Errorf("--entries-in-flight %d: expected 1 to %d, or 0 for automatic", c.EntriesInFlight, replica.EntriesInFlightMax)
	case c.LeaderPriority < 0 || c.LeaderPriority > replica.LeaderPriorityMax:
		return fmt.Errorf("--leader-priority %d: expected 0 to %d; the highest leads, so raise it on the nodes that should", c.LeaderPriority, replica.LeaderPriorityMax)
	case c.Heartbeat < replica.HeartbeatMin || c.Heartbeat > replica.HeartbeatMax:
		return fmt.Errorf("--heartbeat %s: expected %s to %s", c.Heartbeat, replica.HeartbeatMin, replica.HeartbeatMax)
	case c.MaxClients < 1 || c.MaxClients > 1_000_000:
		return fmt.Errorf("--maxclients %d: expected 1 to 1000000", c.MaxClients)
	case c.Timeout < 0 || c.Timeout > 0 && c.Timeout < time.Second:
		return fmt.Errorf("--timeout %s: expected 0 for never, or at least 1s", c.Timeout)
	case c.MaxMemory != 0 && c.MaxMemory < 1<<20:
		return fmt.Errorf("--maxmemory %s: expected 0 for no limit, or at least 1mb", bytesize.Size(c.MaxMemory))
	case c.HashCheckInterval != 0 && c.HashCheckInterval < replica.HashCheckIntervalMin:
		return fmt.Errorf("--hash-check-interval %s: expected at least %s", c.HashCheckInterval, replica.HashCheckIntervalMin)
	case c.ScriptBudget != 0 && (c.ScriptBudget < fsm.ScriptBudgetMin || c.ScriptBudget > fsm.ScriptBudgetMax):
		return fmt.Errorf("--script-budget %d: expected %d to %d instructions", c.ScriptBudget, fsm.ScriptBudgetMin, fsm.ScriptBudgetMax)
	case c.BufferMemory != 0 && c.BufferMemory < BufferMemoryMin:
		return fmt.Errorf("BufferMemory %s: expected 0, or at least 16mb", bytesize.Size(c.BufferMemory))
	case c.ReplyMemory < BufferMemoryMin:
		return fmt.Errorf("--reply-memory %s: at least 16mb", bytesize.Size(c.ReplyMemory))
	}
	return nil
}

func (c *Config) checkCredentials() error {
	if err := secretcheck.Password(c.Password); err != nil && c.Password != "" {
		return fmt.Errorf("Config.Password: %w", err)
	}
	if err := secretcheck.ClusterSecrets(c.ClusterSecrets); err != nil {
		return fmt.Errorf("Config.ClusterSecrets: %w", err)
	}
	if c.ACLReplace && c.ACLFile == "" {
		return errors.New("--acl-replace needs --acl-file, whose users replace the existing ones")
	}
	return nil
}

func (c *Config) checkKeyEvents() error {
	if i := strings.IndexFunc(c.NotifyKeyspaceEvents, func(r rune) bool { return !strings.ContainsRune(server.KeyspaceEventLetters, r) }); i >= 0 {
		return fmt.Errorf("--notify-keyspace-events %q: %q is not one of the letters %s",
			c.NotifyKeyspaceEvents, c.NotifyKeyspaceEvents[i], server.KeyspaceEventLetters)
	}
	return nil
}
