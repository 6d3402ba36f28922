package stats

import (
	"context"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/replica"
)

// Metric describes one metric of /metrics.
type Metric struct {
	Name   string
	Kind   string // "gauge" or "counter"
	Labels string // names, separated by commas
	Help   string
}

// reading is what one request for /metrics reads.
type reading struct {
	*Reporter
	status replica.Status
	stats  *replica.Stats
}

// plainMetric is a metric without labels.
type plainMetric struct {
	name  string
	help  string
	value func(*reading) float64
}

func asFloat[T int | int64 | uint64](read func(*reading) T) func(*reading) float64 {
	return func(r *reading) float64 { return float64(read(r)) }
}

func asOne(read func(*reading) bool) func(*reading) float64 {
	return func(r *reading) float64 { return float64(reply.Truth(read(r)).Int) }
}

func countDiverged(r *reading) (n int) {
	if r.status.Diverged != "" {
		n++
	}
	for _, m := range r.status.Members {
		if m.Diverged != "" && m.Node != r.status.Node {
			n++
		}
	}
	return n
}

var gauges = []plainMetric{
	{"redfence_is_leader", "1 on the leader.", asOne(func(r *reading) bool { return r.status.Role == replica.RoleLeader })},
	{"redfence_has_leader", "1 while this node knows a leader.", asOne(func(r *reading) bool { return r.status.Leader != "" })},
	{"redfence_ready", "1 while this node can serve, and /readyz answers 200.", asOne(func(r *reading) bool { return r.Ready(context.Background()) == nil })},
	{"redfence_loading", "1 while this node replays or restores.", asOne(func(r *reading) bool { return r.Backend.Loading() })},
	{"redfence_term", "Raft's term.", asFloat(func(r *reading) uint64 { return r.status.Term })},
	{"redfence_members", "Members of the cluster.", asFloat(func(r *reading) int { return len(r.status.Members) })},
	{"redfence_members_diverged", "Members whose state differs from the others', or that have halted for it, as far as this node knows.", asFloat(countDiverged)},
	{"redfence_last_index", "Index of the last entry in this node's log.", asFloat(func(r *reading) uint64 { return r.status.LastIndex })},
	{"redfence_commit_index", "Index up to which entries are committed.", asFloat(func(r *reading) uint64 { return r.status.CommitIndex })},
	{"redfence_applied_index", "Index up to which entries are applied.", asFloat(func(r *reading) uint64 { return r.status.AppliedIndex })},
	{"redfence_tokens", "The last fencing token given.", asFloat(func(r *reading) uint64 { return r.status.Tokens })},
	{"redfence_records_bytes", "Memory of the records, as the memory limit counts it.", asFloat(func(r *reading) int64 { return r.status.Memory })},
	{"redfence_records_bytes_max", "This node's --maxmemory, which applies while it leads; 0 for no limit.", asFloat(func(r *reading) uint64 { return r.MemoryMax })},
	{"redfence_keys_without_lease", "Keys without an expiry.", asFloat(func(r *reading) int { return CountUnleased(r.status.Counts) })},
	{"redfence_lease_clock_seconds", "The lease clock.", func(r *reading) float64 { return float64(r.status.LeaseNow) / 1e6 }},
	{"redfence_last_backup_timestamp_seconds", "When a backup from this node was last saved; 0 after a start.", asFloat(func(r *reading) int64 { return r.Stats.BackupSaved.Load() })},
	{"redfence_disk_busy_seconds", "Duration of the longest write to the log that is still in progress.", func(r *reading) float64 { return r.status.DiskBusy.Seconds() }},
	{"redfence_queue_commands", "Commands of this node that wait for an answer.", asFloat(func(r *reading) int64 { return r.stats.QueueCommands.Load() })},
	{"redfence_queue_bytes", "Bytes of the commands that wait.", asFloat(func(r *reading) int64 { return r.stats.QueueBytes.Load() })},
	{"redfence_connections", "Open client connections.", asFloat(func(r *reading) int { return r.Connections() })},
	{"redfence_connections_max", "Maximum number of client connections.", asFloat(func(r *reading) int64 { return r.Admission.Max.Load() })},
	{"redfence_blocked_connections", "Connections of this node whose command waits.", asFloat(func(r *reading) int64 { return r.Stats.Blocked.Load() })},
	{"redfence_waiters", "Commands of all nodes that wait for a lock or for an element of a list or sorted set.", asFloat(func(r *reading) int { return r.status.Waiting })},
	{"redfence_listeners", "Connections that are subscribed to channels.", asFloat(func(r *reading) int { return r.Subscribers() })},
	{"redfence_output_held_bytes", "Messages that wait for clients to read them.", asFloat(func(r *reading) int64 { return r.Stats.Traffic.OutputHeld.Load() })},
	{"redfence_replies_held_bytes", "Replies that are not yet written; --reply-memory bounds them.", asFloat(func(r *reading) int64 { return r.Backend.Replies().Used() })},
	{"redfence_input_held_bytes", "Memory held for clients: unfinished commands, transactions, watched keys, channels.", asFloat(func(r *reading) int64 { return r.Stats.Traffic.InputHeld.Load() })},
}

var counters = []plainMetric{
	{"redfence_lost_time_seconds_total", "Time by which leases became longer because the leader's process was paused.", func(r *reading) float64 { return r.status.LostTime.Seconds() }},
	{"redfence_leaderless_seconds_total", "Time in which no leader served this node, so that its clients waited.", func(r *reading) float64 { return float64(r.stats.LeaderlessMicros.Load()) / 1e6 }},
	{"redfence_entries_proposed_total", "Entries proposed by this node.", asFloat(func(r *reading) uint64 { return r.stats.EntriesProposed.Load() })},
	{"redfence_proposed_bytes_total", "Bytes of the entries proposed by this node.", asFloat(func(r *reading) uint64 { return r.stats.BytesProposed.Load() })},
	{"redfence_commands_proposed_total", "Commands in the entries proposed by this node.", asFloat(func(r *reading) uint64 { return r.stats.CommandsProposed.Load() })},
	{"redfence_checkpoints_total", "Entries that only moved the lease clock.", asFloat(func(r *reading) uint64 { return r.stats.Checkpoints.Load() })},
	{"redfence_expiry_entries_total", "Entries proposed because a lease had expired.", asFloat(func(r *reading) uint64 { return r.stats.Expiries.Load() })},
	{"redfence_entries_applied_total", "Entries applied.", asFloat(func(r *reading) uint64 { return r.stats.EntriesApplied.Load() })},
	{"redfence_applied_bytes_total", "Bytes of the entries applied.", asFloat(func(r *reading) uint64 { return r.stats.BytesApplied.Load() })},
	{"redfence_batches_sent_total", "Batches sent to the leader, resent ones included.", asFloat(func(r *reading) uint64 { return r.stats.BatchesSent.Load() })},
	{"redfence_batches_resent_total", "Batches sent again after a leader change or a broken connection.", asFloat(func(r *reading) uint64 { return r.stats.BatchesResent.Load() })},
	{"redfence_batches_cancelled_total", "Batches given up.", asFloat(func(r *reading) uint64 { return r.stats.BatchesCancelled.Load() })},
	{"redfence_batches_forwarded_total", "Batches received from other nodes.", asFloat(func(r *reading) uint64 { return r.stats.BatchesForwarded.Load() })},
	{"redfence_early_replies_total", "Commands that this follower answered by an early commit, before the leader's result arrived.", asFloat(func(r *reading) uint64 { return r.stats.EarlyReplies.Load() })},
	{"redfence_reads_local_total", "Reads that this node answered from its state machine as the leader.", asFloat(func(r *reading) uint64 { return r.stats.ReadsLocal.Load() })},
	{"redfence_reads_forwarded_total", "Reads sent to the leader.", asFloat(func(r *reading) uint64 { return r.stats.ReadsForwarded.Load() })},
	{"redfence_read_rounds_total", "Quorum confirmations (ReadIndex rounds) for reads.", asFloat(func(r *reading) uint64 { return r.stats.ReadRounds.Load() })},
	{"redfence_no_leader_total", "Commands answered with CLUSTERDOWN.", asFloat(func(r *reading) uint64 { return r.stats.NoLeader.Load() })},
	{"redfence_unknown_outcomes_total", "Commands answered with an unknown outcome.", asFloat(func(r *reading) uint64 { return r.stats.UnknownOutcomes.Load() })},
	{"redfence_too_busy_total", "Commands refused because too many waited.", asFloat(func(r *reading) uint64 { return r.stats.TooBusy.Load() })},
	{"redfence_terms_led_total", "How often this node became the leader.", asFloat(func(r *reading) uint64 { return r.stats.TermsLed.Load() })},
	{"redfence_early_elections_total", "Elections that this node began because a quorum found the leader down, hung, or unable to commit.", asFloat(func(r *reading) uint64 { return r.stats.EarlyElections.Load() })},
	{"redfence_snapshots_total", "Snapshots taken.", asFloat(func(r *reading) uint64 { return r.stats.Snapshots.Load() })},
	{"redfence_snapshots_loaded_total", "Snapshots restored from disk or from the leader.", asFloat(func(r *reading) uint64 { return r.stats.SnapshotsLoaded.Load() })},
	{"redfence_hash_checks_total", "Checks in which this node compared the members' state hashes.", asFloat(func(r *reading) uint64 { return r.stats.HashChecks.Load() })},
	{"redfence_hash_mismatches_total", "Checks in which the state hashes differed.", asFloat(func(r *reading) uint64 { return r.stats.HashMismatches.Load() })},
	{"redfence_links_made_total", "Connections made to the leader.", asFloat(func(r *reading) uint64 { return r.stats.LinksMade.Load() })},
	{"redfence_links_refused_total", "Connections between nodes that were refused.", asFloat(func(r *reading) uint64 { return r.stats.LinksRefused.Load() })},
	{"redfence_faults_total", "Commands that ended in a bug of Redfence and were undone.", asFloat(func(r *reading) uint64 { return r.stats.Faults.Load() })},
	{"redfence_connections_total", "Connections accepted.", asFloat(func(r *reading) int64 { return r.Stats.Accepted.Load() })},
	{"redfence_connections_refused_total", "Connections refused because there were too many.", asFloat(func(r *reading) int64 { return r.Stats.Rejected.Load() })},
	{"redfence_accept_errors_total", "Failed accepts, as without a free file descriptor.", asFloat(func(r *reading) int64 { return r.Stats.AcceptErrors.Load() })},
	{"redfence_protocol_errors_total", "Connections closed for breaking the protocol.", asFloat(func(r *reading) int64 { return r.Stats.ProtocolErrors.Load() })},
	{"redfence_denied_commands_total", "Commands that their user may not run, or not on these keys and channels.", asFloat(func(r *reading) int64 {
		s := r.Stats
		return s.deniedCommands.Load() + s.deniedKeys.Load() + s.deniedChannels.Load()
	})},
	{"redfence_auth_failures_total", "Wrong passwords.", asFloat(func(r *reading) int64 { return r.Stats.authFailures.Load() })},
	{"redfence_late_grants_total", "Grants that had expired before they could be answered.", asFloat(func(r *reading) int64 { return r.Stats.LateGrants.Load() })},
	{"redfence_messages_total", "Messages delivered to subscribers.", asFloat(func(r *reading) int64 { return r.Notifier.Broker.Delivered.Load() })},
	{"redfence_messages_dropped_total", "Messages dropped for subscribers that were too slow and were disconnected.", asFloat(func(r *reading) int64 { return r.Notifier.Broker.Dropped.Load() })},
	{"redfence_input_bytes_total", "Bytes read from clients.", asFloat(func(r *reading) int64 { return r.Stats.Traffic.BytesRead.Load() })},
	{"redfence_output_bytes_total", "Bytes written to clients.", asFloat(func(r *reading) int64 { return r.Stats.Traffic.BytesWritten.Load() })},
}

// histograms are those that the replica counts.
var histograms = []struct {
	name  string
	help  string
	value func(*replica.Stats) *replica.Histogram
}{
	{"redfence_commit_seconds", "Time from the proposal of an entry until it was committed. The leader counts it.", func(s *replica.Stats) *replica.Histogram { return &s.CommitTimes }},
	{"redfence_lock_held_seconds", "How long locks were held that were released or expired. The leader counts them.", func(s *replica.Stats) *replica.Histogram { return &s.HoldTimes }},
}

// Metrics with labels.
var (
	locksMetric       = Metric{"redfence_locks", "gauge", "port", "Keys by port: shared, seat 1, seat 2 and so on."}
	lagMetric         = Metric{"redfence_member_lag_entries", "gauge", "node", "How many entries a member is behind; only the leader knows."}
	faultMetric       = Metric{"redfence_member_fault", "gauge", "node", "1 while a running member can't serve, as with a broken link or a slow disk; only the leader knows."}
	clockOffsetMetric = Metric{"redfence_member_clock_offset_seconds", "gauge", "node", "By how much a member's wall clock is ahead of TIME, negative if it is behind; only the leader knows."}
	lockEventsMetric  = Metric{"redfence_lock_events_total", "counter", "event", "Lock events, as LOCK.WATCH reports them: grant, release, expire and others. Each node counts those of the whole cluster."}
	commandsMetric    = Metric{"redfence_commands_total", "counter", "command", "Commands executed."}
	failuresMetric    = Metric{"redfence_command_failures_total", "counter", "command", "Commands answered with an error, refused ones included."}
	errorsMetric      = Metric{"redfence_errors_total", "counter", "word", "Errors answered, by their first word if it is a code: a capital, then capitals, digits or _. The rest are summed as \"OTHER\"."}
	misdirectedMetric = Metric{"redfence_misdirected_locks_total", "counter", "client", "Locks that a client asked of the same port of several nodes, shared or a seat, as if they were masters of their own."}
	closedMetric      = Metric{"redfence_connections_closed_total", "counter", "reason", "Client connections closed, by reason."}
	versionMetric     = Metric{"redfence_build_info", "gauge", "version,node", "1; the binary's version is a label."}
)

// Metrics that only a node with a data directory has.
var (
	diskFreeMetric = Metric{"redfence_disk_free_bytes", "gauge", "", "Free space on the file system of the data directory."}
	diskSizeMetric = Metric{"redfence_disk_size_bytes", "gauge", "", "Size of the file system of the data directory."}
)

var scriptsStoppedMetric = Metric{"redfence_scripts_over_budget_total", "counter", "sha1",
	"Scripts that exceeded --script-budget while this node led. The first 20 scripts have series; the rest are summed as \"other\"."}

// OptionalMetrics are those that a node shows only once it has a value for them.
var OptionalMetrics = []Metric{
	locksMetric, lagMetric, faultMetric, clockOffsetMetric, lockEventsMetric, commandsMetric, failuresMetric, errorsMetric, misdirectedMetric, versionMetric,
	userMemoryMetric, userMaxMemoryMetric, userConnectionsMetric, userMaxClientsMetric, diskFreeMetric, diskSizeMetric, scriptsStoppedMetric, closedMetric,
	namesMetric,
}

// Describe sends nothing: the labels change with the cluster.
func (*Reporter) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (r *Reporter) Collect(out chan<- prometheus.Metric) {
	(&reading{r, r.Backend.Status(), r.Backend.Stats()}).collect(out)
}

func (r *reading) collect(out chan<- prometheus.Metric) {
	for _, m := range gauges {
		emit(out, Metric{Name: m.name, Kind: "gauge", Help: m.help}, m.value(r))
	}
	for _, m := range counters {
		emit(out, Metric{Name: m.name, Kind: "counter", Help: m.help}, m.value(r))
	}
	for _, m := range histograms {
		count, sum, upTo := m.value(r.stats).Read()
		out <- prometheus.MustNewConstHistogram(prometheus.NewDesc(m.name, m.help, nil, nil), count, sum, upTo)
	}
	if free, total, err := r.DiskSpace(); err == nil {
		emit(out, diskFreeMetric, float64(free))
		emit(out, diskSizeMetric, float64(total))
	}
	for label, n := range r.stats.ScriptsStopped.Read() {
		emit(out, scriptsStoppedMetric, float64(n), label)
	}
	emit(out, versionMetric, 1, r.Version, r.status.Node)
	for space, n := range r.status.Keys {
		emit(out, locksMetric, float64(n), redlockcompat.PortName(uint8(space)))
	}
	for why, n := range r.Stats.Closed {
		emit(out, closedMetric, float64(n.Load()), why.Label)
	}
	for _, name := range lockEventNames {
		emit(out, lockEventsMetric, float64(r.Stats.LockEvents[name].Load()), name)
	}
	for _, m := range r.status.Members {
		if m.HasClockOffset {
			emit(out, clockOffsetMetric, m.ClockOffset.Seconds(), m.Node)
		}
		if m.Fault != "" {
			emit(out, faultMetric, 1, m.Node)
		} else if m.Heard >= 0 {
			emit(out, faultMetric, 0, m.Node)
		}
		if m.Lag >= 0 {
			emit(out, lagMetric, float64(m.Lag), m.Node)
		}
	}
	for _, spec := range fsm.Table() {
		s := r.Stats.Of(spec)
		if calls := s.Calls.Load(); calls > 0 {
			emit(out, commandsMetric, float64(calls), spec.Name)
		}
		if failed := s.Failed.Load() + s.Rejected.Load(); failed > 0 {
			emit(out, failuresMetric, float64(failed), spec.Name)
		}
	}
}

// emitCounts emits counts by texts that clients chose. Texts with the same label are summed, since a series must be unique.
func (s Scrape) emitCounts(out chan<- prometheus.Metric, m Metric, counts map[string]int64, label func(string) string) {
	sums := map[string]int64{}
	for text, n := range counts {
		sums[label(text)] += n
	}
	for text, n := range sums {
		emit(out, m, float64(n), s.show(out, m.Labels, text))
	}
}

// clientLabel returns the name of a client, with escapes unless it is valid UTF-8.
func clientLabel(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	return printable.Name(name)
}

var errorCode = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// errorLabel returns the first word of an error if it looks like a code. A script's error often begins with the name of a lock,
// which would make a series of its own.
func errorLabel(word string) string {
	if errorCode.MatchString(word) {
		return word
	}
	return otherErrors
}

func emit(out chan<- prometheus.Metric, m Metric, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if m.Kind == "counter" {
		kind = prometheus.CounterValue
	}
	var names []string
	if m.Labels != "" {
		names = strings.Split(m.Labels, ",")
	}
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc(m.Name, m.Help, names, nil), kind, value, labels...)
}
