package dashboards_test

// row is a row of the dashboard with its panels, from left to right.
type row struct {
	title  string
	panels []panel
}

// panel is a panel of the dashboard.
type panel struct {
	title string
	about string // the description that Grafana shows beside the title
	page  string // of docs, with its heading
	// stat shows only the present value. Otherwise the panel is a graph.
	stat    bool
	names   bool // a stat shows the names of the series instead of their values
	unit    string
	width   uint32 // of 24
	warn    float64
	alarm   float64 // with warn: orange and red from here on, or down to here if alarm is less
	empty   string  // shown without a series
	queries []query
}

// query is an expression and the name of its series. In an expression $cluster stands for the selected clusters and $nodes for the
// selected nodes.
type query struct{ expr, name string }

// quantiles returns the queries for three quantiles of a histogram, the median first.
func quantiles(histogram, selected string) []query {
	of := func(q string) string {
		return "histogram_quantile(" + q + ", sum by (le) (rate(" + histogram + "_bucket{" + selected + "}[$__rate_interval])))"
	}
	return []query{{of("0.5"), "median"}, {of("0.9"), "90 %"}, {of("0.99"), "99 %"}}
}

// clusterRate returns the query for the rate of a counter in which each node counts the whole cluster.
func clusterRate(counter, name string) query {
	return query{"sum(max by (cluster) (rate(" + counter + "{$cluster}[$__rate_interval])))", name}
}

const (
	statWidth  = 6
	graphWidth = 12
	thirdWidth = 8

	graphHeight = 8
)

var rows = []row{
	{"Health", []panel{
		{
			title: "Leader", about: "The node that leads. Without one no lock is granted, extended or released.",
			page: "operations.md#redfencewithoutleader",
			stat: true, names: true, width: statWidth, empty: "none",
			queries: []query{{`redfence_is_leader{$cluster} == 1`, "{{instance}}"}},
		},
		{
			title: "Nodes that serve",
			about: "Part of the members that can serve clients. With half of them or less the cluster has no leader.",
			page:  "operations.md#redfencenodegone", stat: true, unit: "percentunit", width: statWidth, warn: 1, alarm: 0.51,
			queries: []query{{
				`sum by (cluster) (redfence_ready{$cluster}) / max by (cluster) (redfence_members{$cluster})`,
				"{{cluster}}",
			}},
		},
		{
			title: "Longest time without a leader",
			about: "Of the selected time, on the node that was without a leader for longest. A failover takes less than a second.",
			page:  "operations.md#redfencenodewithoutleader", stat: true, unit: "s", width: statWidth, warn: 5, alarm: 30,
			queries: []query{{`max(increase(redfence_leaderless_seconds_total{$nodes}[$__range]))`, ""}},
		},
		{
			title: "Leader changes", about: "In the selected time. A restart of the leader is one.",
			page: "operations.md#redfenceleaderchanges",
			stat: true, unit: "none", width: statWidth, warn: 3, alarm: 10,
			queries: []query{{`round(sum(increase(redfence_terms_led_total{$cluster}[$__range])))`, ""}},
		},
		{
			title: "Entries behind", about: "What each member's log lacks, as the leader knows it.",
			page: "operations.md#redfencenodelags",
			unit: "short", width: graphWidth, warn: 10_000, alarm: 100_000,
			queries: []query{{`max by (cluster, node) (redfence_member_lag_entries{$cluster})`, "{{node}}"}},
		},
		{
			title: "Time without a leader", about: "Part of the time in which no leader served a node, so that its clients waited.",
			page: "operations.md#redfencenodewithoutleader",
			unit: "percentunit", width: graphWidth,
			queries: []query{{`rate(redfence_leaderless_seconds_total{$nodes}[$__rate_interval])`, "{{instance}}"}},
		},
	}},
	{"Locks", []panel{
		{
			title: "Held", about: "Names that exist, by kind of port.", page: "locks.md", unit: "short", width: thirdWidth,
			queries: []query{{`sum by (port) (max by (cluster, port) (redfence_locks{$cluster}))`, "{{port}}"}},
		},
		{
			title: "Waiting",
			about: "Commands that wait in line for a lock or an element. Clients that ask again and again are not in it.",
			page:  "operations.md#redfencelongwaits", unit: "short", width: thirdWidth,
			queries: []query{{`sum(max by (cluster) (redfence_waiters{$cluster}))`, "waiting"}},
		},
		{
			title: "Granted and released", about: "Locks a second.", page: "locks.md#watching", unit: "ops", width: thirdWidth,
			queries: []query{{
				`sum by (event) (max by (cluster, event) (rate(redfence_lock_events_total{event=~"grant|release",$cluster}[$__rate_interval])))`,
				"{{event}}",
			}},
		},
		{
			title: "How long locks are held", about: "From the grant until the release or the end of the lease.",
			page: "operations.md#redfencelongwaits",
			unit: "s", width: thirdWidth, queries: quantiles("redfence_lock_held_seconds", "$cluster"),
		},
		{
			title: "How long clients wait",
			about: "Of those that wait in line: until they get the lock or give up. A lock that is granted at once is not in it.",
			page:  "operations.md#redfencelongwaits", unit: "s", width: thirdWidth,
			queries: quantiles("redfence_lock_wait_seconds", "$nodes"),
		},
		{
			title: "Expired without a release",
			about: "Locks a second whose lease ran out. Their holders crashed, took too long, or never release.",
			page:  "operations.md#redfenceleasesrunout", unit: "ops", width: thirdWidth,
			queries: []query{{
				`sum(max by (cluster) (rate(redfence_lock_events_total{event="expire",$cluster}[$__rate_interval])))`,
				"expired",
			}},
		},
	}},
	{"Incidents", []panel{
		{
			title: "Overruns and deletes",
			about: "Locks a second that were used after their lease, or deleted by another client. redfence history names them.",
			page:  "operations.md#redfencelockoverrun", unit: "ops", width: thirdWidth,
			queries: []query{
				clusterRate("redfence_lock_overruns_total", "overruns"),
				clusterRate("redfence_lock_overlaps_total", "overruns with an overlap"),
				clusterRate("redfence_lock_foreign_deletes_total", "deleted by another client"),
			},
		},
		{
			title: "Contention", about: "Acquires a second. Clients that poll cause refusals. redfence top ranks the locks.",
			page: "incidents.md", unit: "ops", width: thirdWidth,
			queries: []query{clusterRate("redfence_lock_acquires_total", "granted"), clusterRate("redfence_lock_refusals_total", "refused")},
		},
		{
			title: "Oldest wait", about: "Of the clients that still wait, except for the locks of --standby-prefixes.",
			page: "operations.md#redfencelockstuck", unit: "s", width: thirdWidth, warn: 60, alarm: 300,
			queries: []query{
				{`max(redfence_lock_oldest_wait_seconds{$cluster})`, "in a queue"},
				{`max(redfence_lock_oldest_poll_seconds{$cluster})`, "polling"},
			},
		},
	}},
	{"Latency", []panel{
		{
			title: "Commit", about: "From the proposal of an entry until a majority has it on disk.",
			page: "operations.md#redfenceslowcommits",
			unit: "s", width: thirdWidth, warn: 0.05, alarm: 0.25, queries: quantiles("redfence_commit_seconds", "$cluster"),
		},
		{
			title: "Commands",
			about: "From sending a pipeline's commands to the state machine until their replies, on the node that the client uses.",
			page:  "performance.md", unit: "s", width: thirdWidth, warn: 0.05, alarm: 0.25,
			queries: quantiles("redfence_run_seconds", "$nodes"),
		},
		{
			title: "Commands a second", about: "By command.", page: "commands.md", unit: "ops", width: thirdWidth,
			queries: []query{{`topk(10, sum by (command) (rate(redfence_commands_total{$nodes}[$__rate_interval])))`, "{{command}}"}},
		},
		{
			title: "Errors a second", about: "Errors that clients got, by their first word.",
			page: "clients.md#errors",
			unit: "ops", width: graphWidth,
			queries: []query{{`sum by (word) (rate(redfence_errors_total{$nodes}[$__rate_interval]))`, "{{word}}"}},
		},
		{
			title: "Lost time",
			about: "Part of the time in which a process stood still. While the leader does, leases last longer by that.",
			page:  "operations.md#redfencelosestime", unit: "percentunit", width: graphWidth,
			queries: []query{{`rate(redfence_lost_time_seconds_total{$nodes}[$__rate_interval])`, "{{instance}}"}},
		},
	}},
	{"Resources", []panel{
		{
			title: "Memory", about: "Of each process, and what --maxmemory counts of it: the records.", page: "limits.md#memory",
			unit: "bytes", width: thirdWidth,
			queries: []query{
				{`process_resident_memory_bytes{$nodes} and on (job, instance) redfence_build_info`, "{{instance}}"},
				{`max by (cluster) (redfence_records_bytes{$cluster})`, "records"},
			},
		},
		{
			title: "Written to the log", about: "Bytes a second.",
			page: "limits.md#disk", unit: "Bps", width: thirdWidth,
			queries: []query{{`rate(redfence_applied_bytes_total{$nodes}[$__rate_interval])`, "{{instance}}"}},
		},
		{
			title: "Slow writes", about: "How long a write to the log that still runs has taken. After a minute the node exits.",
			page: "limits.md#disk", unit: "s", width: thirdWidth,
			warn: 0.5, alarm: 2, queries: []query{{`redfence_disk_busy_seconds{$nodes}`, "{{instance}}"}},
		},
		{
			title: "Connections", about: "Part of --maxclients that is in use.", page: "limits.md#connections", unit: "percentunit",
			width: thirdWidth,
			warn:  0.8, alarm: 0.95, queries: []query{{`redfence_connections{$nodes} / redfence_connections_max{$nodes}`, "{{instance}}"}},
		},
		{
			title: "CPU", about: "Processors that each process keeps busy.", page: "performance.md", unit: "short",
			width: thirdWidth,
			queries: []query{{
				`rate(process_cpu_seconds_total{$nodes}[$__rate_interval]) and on (job, instance) redfence_build_info`,
				"{{instance}}",
			}},
		},
		{
			title: "Certificates end in", about: "Of the certificates in use. A node reads renewed files without a restart.",
			page: "operations.md#redfencecertificateexpires",
			stat: true, unit: "s", width: thirdWidth, warn: 14 * 86400, alarm: 7 * 86400, empty: "no TLS",
			queries: []query{{`redfence_certificate_expiry_timestamp_seconds{$nodes} - time()`, "{{instance}}, {{port}}"}},
		},
	}},
}
