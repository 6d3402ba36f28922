package stats

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/topology"
	"github.com/redfence/redfence/server/replica"
)

// infoText builds INFO: lines of name:value under headings. Drivers read it, so
// every value is true of this server, or one that means "nothing" in Redis.
type infoText struct {
	strings.Builder
	*Reporter
	view   View
	status replica.Status
}

// infoSections are the sections in the order in which INFO shows them; those
// not shown by default are asked for by name or with "all".
var infoSections = []struct {
	name      string
	heading   string
	byDefault bool
	write     func(*infoText)
}{
	{"server", "Server", true, infoServer},
	{"clients", "Clients", true, infoClients},
	{"memory", "Memory", true, infoMemory},
	{"persistence", "Persistence", true, infoPersistence},
	{"stats", "Stats", true, infoStats},
	{"replication", "Replication", true, infoReplication},
	{"cpu", "CPU", true, infoCPU},
	{"modules", "Modules", true, func(*infoText) {}},
	{"commandstats", "Commandstats", false, infoCommandstats},
	{"errorstats", "Errorstats", true, infoErrorstats},
	{"cluster", "Cluster", true, infoCluster},
	{"redfence", "Redfence", true, infoRedfence},
	{"keyspace", "Keyspace", true, infoKeyspace},
}

// View has the parts of INFO that depend on the connection. The functions are called only for the sections that need them.
type View struct {
	Space         uint8
	Port, Mode    string
	Cluster       bool
	Proxied       bool
	Replication   func() topology.Replication
	ClientAddress func(*replica.MemberStatus) string
	AwaitWrites   func() // waits until the node has applied the connection's writes
}

// Info executes INFO.
func (r *Reporter) Info(view View, args []string) reply.Value {
	wanted := map[string]bool{}
	for _, a := range args[1:] {
		wanted[strings.ToLower(a)] = true
	}
	all, defaults := wanted["all"] || wanted["everything"], wanted["default"] || len(args) == 1
	if all || defaults || wanted["memory"] || wanted["redfence"] || wanted["keyspace"] { // drivers poll the others between their locks
		view.AwaitWrites()
	}
	b := &infoText{Reporter: r, view: view, status: r.Backend.Status()}
	for _, s := range infoSections {
		if !all && !wanted[s.name] && !(defaults && s.byDefault) {
			continue
		}
		if b.Len() > 0 {
			b.WriteString("\r\n")
		}
		b.WriteString("# " + s.heading + "\r\n")
		s.write(b)
	}
	return verbatim(b.String())
}

func (b *infoText) text(name, value string) { b.WriteString(name + ":" + value + "\r\n") }

func (b *infoText) number(name string, n int64) { b.text(name, strconv.FormatInt(n, 10)) }

func (b *infoText) size(name string, n uint64) {
	b.number(name, int64(n))
	b.text(name+"_human", human(n))
}

func (b *infoText) yes(name string, yes bool) { b.number(name, reply.Truth(yes).Int) }

func infoServer(b *infoText) {
	up := time.Since(b.started)
	b.text("redis_version", redlockcompat.RedisVersion)
	b.text("redfence_version", b.Version)
	b.text("redis_git_sha1", "00000000")
	b.text("redis_git_dirty", "0")
	b.text("redis_mode", b.view.Mode)
	b.text("os", runtime.GOOS+" "+runtime.GOARCH)
	b.number("arch_bits", strconv.IntSize)
	b.text("go_version", strings.TrimPrefix(runtime.Version(), "go"))
	b.number("process_id", int64(os.Getpid()))
	node := b.status.Node
	if b.view.Proxied { // a move is no restart
		node = ""
	}
	b.text("run_id", topology.NodeID(b.status.Cluster, node, b.view.Space))
	b.text("tcp_port", b.view.Port)
	b.number("server_time_usec", time.Now().UnixMicro())
	b.number("uptime_in_seconds", int64(up.Seconds()))
	b.number("uptime_in_days", int64(up.Hours()/24))
}

func infoClients(b *infoText) {
	b.number("connected_clients", int64(b.Connections()))
	b.number("cluster_connections", 0)
	b.number("maxclients", b.Admission.Max.Load())
	b.number("blocked_clients", b.Stats.Blocked.Load())
	tracking, _ := b.Notifier.Invalidations.Sizes()
	b.number("tracking_clients", int64(tracking))
	b.number("pubsub_clients", int64(b.Subscribers()))
}

func infoMemory(b *infoText) {
	heap, resident := memoryUsed()
	used := uint64(b.status.Memory) // alerts compare used_memory with maxmemory, so both count the same
	b.size("used_memory", used)
	b.size("used_memory_heap", heap)
	b.size("used_memory_rss", resident)
	b.size("used_memory_peak", b.peak(used))
	// Relative to the data, the ratio of a healthy node with few locks would be in the thousands.
	b.text("mem_fragmentation_ratio", strconv.FormatFloat(float64(resident)/float64(heap), 'f', 2, 64))
	b.number("used_memory_dataset", b.status.Memory)
	b.number("used_memory_scripts_eval", int64(b.status.ScriptBytes))
	b.number("number_of_cached_scripts", int64(b.status.Scripts))
	b.number("mem_clients_normal", b.Stats.Traffic.InputHeld.Load()+b.Stats.Traffic.OutputHeld.Load())
	b.size("maxmemory", b.MemoryMax)
	b.text("maxmemory_policy", "noeviction")
	b.text("mem_allocator", "go")
}

// human returns a size as Redis writes it: 1015.37K.
func human(n uint64) string {
	const units = "KMGT"
	if n < 1024 {
		return strconv.FormatUint(n, 10) + "B"
	}
	f, unit := float64(n)/1024, 0
	for f >= 1024 && unit < len(units)-1 {
		f, unit = f/1024, unit+1
	}
	return strconv.FormatFloat(f, 'f', 2, 64) + units[unit:unit+1]
}

func infoPersistence(b *infoText) {
	b.yes("loading", b.Backend.Loading())
	b.number("async_loading", 0)
	b.number("rdb_changes_since_last_save", 0)
	b.number("rdb_bgsave_in_progress", 0)
	b.text("rdb_last_bgsave_status", "ok")
	// Every acknowledged write is in the log and fsynced, as with an
	// append-only file that is always synced.
	b.number("aof_enabled", 1)
	b.number("aof_rewrite_in_progress", 0)
	b.text("aof_last_write_status", "ok")
}

func infoStats(b *infoText) {
	s := b.Stats
	b.number("total_connections_received", s.Accepted.Load())
	b.number("total_commands_processed", s.processed())
	b.number("instantaneous_ops_per_sec", b.perSecond(s.processed()))
	b.number("total_net_input_bytes", b.Stats.Traffic.BytesRead.Load())
	b.number("total_net_output_bytes", b.Stats.Traffic.BytesWritten.Load())
	b.number("rejected_connections", s.Rejected.Load())
	b.number("expired_keys", s.LockEvents["expire"].Load())
	b.number("evicted_keys", 0)
	b.number("keyspace_hits", s.KeyHits.Load())
	b.number("keyspace_misses", s.KeyMisses.Load())
	channels, patterns, shards := b.Notifier.Broker.Sizes()
	b.number("pubsub_channels", int64(channels))
	b.number("pubsub_patterns", int64(patterns))
	b.number("pubsubshard_channels", int64(shards))
	_, keys := b.Notifier.Invalidations.Sizes()
	b.number("tracking_total_keys", int64(keys))
	b.number("total_error_replies", s.errors())
	b.number("acl_access_denied_auth", s.authFailures.Load())
	b.number("acl_access_denied_cmd", s.deniedCommands.Load())
	b.number("acl_access_denied_key", s.deniedKeys.Load())
	b.number("acl_access_denied_channel", s.deniedChannels.Load())
	b.number("protocol_errors", s.ProtocolErrors.Load())
	b.number("grants_answered_late", s.LateGrants.Load())
}

func infoReplication(b *infoText) {
	for _, field := range b.view.Replication().InfoFields() {
		b.text(field[0], field[1])
	}
	b.text("master_failover_state", "no-failover")
	b.text("master_replid", topology.NodeID(b.status.Cluster, "", 0))
	b.text("master_replid2", strings.Repeat("0", 40))
	b.number("master_repl_offset", int64(b.status.CommitIndex))
	b.number("second_repl_offset", -1)
	b.number("repl_backlog_active", 0)
}

func infoCPU(b *infoText) {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // an error leaves zeros
	user, system := time.Duration(u.Utime.Nano()), time.Duration(u.Stime.Nano())
	b.text("used_cpu_sys", strconv.FormatFloat(system.Seconds(), 'f', 6, 64))
	b.text("used_cpu_user", strconv.FormatFloat(user.Seconds(), 'f', 6, 64))
}

func infoCommandstats(b *infoText) {
	for _, spec := range fsm.Table() {
		s := b.Stats.Of(spec)
		calls, micros, rejected, failed := s.Calls.Load(), s.micros.Load(), s.Rejected.Load(), s.Failed.Load()
		if calls+rejected+failed == 0 {
			continue
		}
		each := 0.0
		if calls > 0 {
			each = float64(micros) / float64(calls)
		}
		b.text("cmdstat_"+spec.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, micros, each, rejected, failed))
	}
}

func infoErrorstats(b *infoText) {
	counts := b.Stats.Errors.all()
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		b.text("errorstat_"+word, "count="+strconv.FormatInt(counts[word], 10))
	}
}

// infoCluster says that clients can be in cluster mode, which some ask before they ask for slots.
func infoCluster(b *infoText) { b.yes("cluster_enabled", b.view.Cluster) }

func infoRedfence(b *infoText) {
	st := &b.status
	b.text("node_id", st.Node)
	b.text("cluster_id", st.Cluster)
	b.text("raft_role", st.Role)
	b.text("leader", st.Leader)
	b.yes("raft_voter", slices.ContainsFunc(st.Members, func(m replica.MemberStatus) bool { return m.Node == st.Node && m.Voter }))
	for _, m := range st.Members {
		if m.Leader {
			b.text("leader_address", b.view.ClientAddress(&m))
		}
	}
	b.number("members", int64(len(st.Members)))
	b.number("term", int64(st.Term))
	b.number("last_index", int64(st.LastIndex))
	b.number("commit_index", int64(st.CommitIndex))
	b.number("applied_index", int64(st.AppliedIndex))
	b.text("port", redlockcompat.PortName(b.view.Space))
	b.number("seats", int64(st.Seats))
	b.number("tokens", int64(st.Tokens))
	total := 0
	for _, n := range st.Keys {
		total += n
	}
	b.number("locks", int64(total))
	b.number("locks_without_lease", int64(CountUnleased(b.status.Counts)))
	for space, n := range st.Keys {
		b.number("locks_"+strings.ReplaceAll(redlockcompat.PortName(uint8(space)), " ", ""), int64(n))
	}
	b.number("lease_clock_ms", st.LeaseNow/1000)
	b.number("lost_time_ms", st.LostTime.Milliseconds())
}

// infoKeyspace shows the databases of this port's keyspace, as Redis would.
func infoKeyspace(b *infoText) {
	for _, n := range b.status.Counts {
		if n.Space == b.view.Space {
			b.text("db"+strconv.Itoa(int(n.DB)), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0", n.Keys, n.Leased))
		}
	}
}

// CountUnleased returns the number of keys without a lease, which stay until a client deletes
// them.
func CountUnleased(counts []fsm.Count) int {
	n := 0
	for _, c := range counts {
		n += c.Keys - c.Leased
	}
	return n
}

// SentinelInfo returns INFO on a port for Sentinel clients. That needs no login, so it shows nothing of the host or the data.
func SentinelInfo(s *topology.Sentinel, names []string, port string) reply.Value {
	b := &infoText{}
	b.WriteString("# Server\r\n")
	b.text("redis_version", redlockcompat.RedisVersion)
	b.text("redis_mode", redlockcompat.SentinelMode)
	b.text("run_id", topology.NodeID(s.Cluster, s.Self, 0))
	b.text("tcp_port", port)
	b.WriteString("\r\n# Sentinel\r\n")
	b.number("sentinel_masters", int64(len(names)))
	b.number("sentinel_tilt", 0)
	b.number("sentinel_running_scripts", 0)
	b.number("sentinel_scripts_queue_length", 0)
	b.number("sentinel_simulate_failure_flags", 0)
	for i, name := range names {
		b.text("master"+strconv.Itoa(i), s.InfoFields(name))
	}
	return verbatim(b.String())
}
