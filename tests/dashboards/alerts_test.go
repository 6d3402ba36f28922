package dashboards_test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/testenv"
)

const rulesFile = "../../deploy/alerts.yaml"

// series has the values of series for a minute each, in promtool's notation: "2x3" is 2 2 2 2, and "0+5x3" is 0 5 10 15.
type series map[string]string

// trials has for each alert series that make it fire, and such that must not. Node n3 knows a leader if they don't say otherwise.
var trials = []struct {
	alert string
	fires series
	quiet series
}{
	{"RedfenceWithoutLeader", series{`redfence_has_leader{instance="n3"}`: "0x90"}, series{`redfence_has_leader{instance="n1"}`: "0x90"}},
	{
		"RedfenceNoNodeReady",
		series{`redfence_ready{instance="n1"}`: "0x90"},
		series{`redfence_ready{instance="n1"}`: "0x90", `redfence_ready{instance="n2"}`: "1x90"},
	},
	{
		"RedfenceNodeWithoutLeader",
		series{`redfence_leaderless_seconds_total`: "0+6x90"},
		series{`redfence_leaderless_seconds_total`: "0+1x90"},
	},
	{
		"RedfenceNodeGone",
		series{
			`redfence_members{instance="n1"}`: "3x90",
			`redfence_ready{instance="n1"}`:   "1x90",
			`redfence_ready{instance="n2"}`:   "1x90",
		},
		series{
			`redfence_members{instance="n1"}`: "2x90",
			`redfence_ready{instance="n1"}`:   "1x90",
			`redfence_ready{instance="n2"}`:   "1x90",
		},
	},
	{
		"RedfenceLeaderChanges",
		series{`redfence_terms_led_total{instance="n1"}`: "0+0.5x90", `redfence_terms_led_total{instance="n2"}`: "0+0.5x90"},
		series{`redfence_terms_led_total{instance="n1"}`: "0+0.1x90", `redfence_terms_led_total{instance="n2"}`: "0+0.1x90"},
	},
	{
		"RedfenceNodeLags",
		series{`redfence_member_lag_entries{node="n2"}`: "200000x90"},
		series{`redfence_member_lag_entries{node="n2"}`: "0x85 200000x5"},
	},
	{"RedfenceReplicasDiverged", series{`redfence_members_diverged`: "1x90"}, series{`redfence_members_diverged`: "1x80 0x10"}},
	{"RedfenceReplicasDiverged", series{`redfence_hash_mismatches_total`: "0x85 1x5"}, series{`redfence_hash_mismatches_total`: "2x90"}},
	{"RedfenceLosesTime", series{`redfence_lost_time_seconds_total`: "0+2x90"}, series{`redfence_lost_time_seconds_total`: "0+0.5x90"}},
	{
		"RedfenceClockOffset",
		series{`redfence_member_clock_offset_seconds{node="n2"}`: "-20x90"},
		series{`redfence_member_clock_offset_seconds{node="n2"}`: "0.5x90"},
	},
	{
		"RedfenceSlowCommits",
		series{
			`redfence_commit_seconds_bucket{le="0.25"}`: "0+80x90",
			`redfence_commit_seconds_bucket{le="0.5"}`:  "0+100x90",
			`redfence_commit_seconds_bucket{le="+Inf"}`: "0+100x90",
		},
		series{
			`redfence_commit_seconds_bucket{le="0.25"}`: "0+95x90",
			`redfence_commit_seconds_bucket{le="0.5"}`:  "0+100x90",
			`redfence_commit_seconds_bucket{le="+Inf"}`: "0+100x90",
		},
	},
	{
		"RedfenceLongWaits",
		series{
			`redfence_lock_wait_seconds_bucket{le="60"}`:   "0+5x90",
			`redfence_lock_wait_seconds_bucket{le="300"}`:  "0+10x90",
			`redfence_lock_wait_seconds_bucket{le="+Inf"}`: "0+10x90",
		},
		series{
			`redfence_lock_wait_seconds_bucket{le="60"}`:   "0+10x90",
			`redfence_lock_wait_seconds_bucket{le="300"}`:  "0+10x90",
			`redfence_lock_wait_seconds_bucket{le="+Inf"}`: "0+10x90",
		},
	},
	{"RedfenceLockStuck", series{`redfence_lock_oldest_wait_seconds`: "0x82 0+60x7"}, series{`redfence_lock_oldest_wait_seconds`: "0x85 0+60x4"}},
	{"RedfenceLockStuck", nil, series{`redfence_lock_oldest_poll_seconds`: "0+60x90"}}, // a throttle key
	{ // one alert for all nodes
		"RedfenceLockOverrun",
		series{`redfence_lock_overruns_total{instance="n1"}`: "0x85 1x5", `redfence_lock_overruns_total{instance="n2"}`: "0x85 1x5"},
		series{`redfence_lock_overruns_total`: "0x70 1x20"},
	},
	{
		"RedfenceHistoryWritesFail",
		series{`redfence_history_write_errors_total`: "0x85 1x5"},
		series{`redfence_history_write_errors_total`: "7x90", `redfence_history_unsaved_records`: "3x90"},
	},
	{
		"RedfenceHistoryWritesFail",
		restarted("redfence_history_write_errors_total", "_x87 1x3"),
		restarted("redfence_history_write_errors_total", "_x87 0x3"),
	},
	{ // each node counts the locks of the whole cluster
		"RedfenceLeasesRunOut",
		series{
			`redfence_lock_events_total{event="expire",instance="n1"}`: "0+1x90",
			`redfence_lock_events_total{event="expire",instance="n2"}`: "0+1x90",
			`redfence_lock_events_total{event="grant",instance="n1"}`:  "0+8x90",
		},
		series{
			`redfence_lock_events_total{event="expire",instance="n1"}`: "0+1x90",
			`redfence_lock_events_total{event="expire",instance="n2"}`: "0+1x90",
			`redfence_lock_events_total{event="grant",instance="n1"}`:  "0+12x90",
		},
	},
	{ // few locks
		"RedfenceLeasesRunOut",
		nil,
		series{`redfence_lock_events_total{event="expire"}`: "0+0.2x90", `redfence_lock_events_total{event="grant"}`: "0+0.2x90"},
	},
	{"RedfenceUnknownOutcomes", series{`redfence_unknown_outcomes_total`: "0x85 1x5"}, series{`redfence_unknown_outcomes_total`: "7x90"}},
	{"RedfenceRefusesCommands", series{`redfence_too_busy_total`: "0x87 1x3"}, series{`redfence_too_busy_total`: "7x90"}},
	{
		"RedfenceRefusesCommands",
		series{`redfence_connections_refused_total`: "0x87 1x3"},
		series{`redfence_connections_refused_total`: "7x90"},
	},
	{
		"RedfenceMemoryLow",
		series{`redfence_records_bytes`: "85x90", `redfence_records_bytes_max`: "100x90"},
		series{`redfence_records_bytes`: "75x90", `redfence_records_bytes_max`: "100x90"},
	},
	{"RedfenceMemoryLow", nil, series{`redfence_records_bytes`: "85x90", `redfence_records_bytes_max`: "0x90"}}, // no limit
	{
		"RedfenceConnectionsLow",
		series{`redfence_connections`: "85x90", `redfence_connections_max`: "100x90"},
		series{`redfence_connections`: "75x90", `redfence_connections_max`: "100x90"},
	},
	{
		"RedfenceUserMemoryLow",
		series{`redfence_user_memory_bytes{user="a"}`: "95x90", `redfence_user_memory_bytes_max{user="a"}`: "100x90"},
		series{
			`redfence_user_memory_bytes{user="a"}`: "85x90", `redfence_user_memory_bytes_max{user="a"}`: "100x90",
			`redfence_user_memory_bytes{user="b"}`: "5000x90",
		},
	},
	{
		"RedfenceUserConnectionsLow",
		series{`redfence_user_connections{user="a"}`: "10x90", `redfence_user_connections_max{user="a"}`: "10x90"},
		series{`redfence_user_connections{user="a"}`: "5x87 10x2", `redfence_user_connections_max{user="a"}`: "10x90"},
	},
	{
		"RedfenceDiskLow",
		series{`redfence_disk_free_bytes`: "9e9x90", `redfence_disk_size_bytes`: "100e9x90", `redfence_records_bytes`: "1e9x90"},
		series{`redfence_disk_free_bytes`: "11e9x90", `redfence_disk_size_bytes`: "100e9x90", `redfence_records_bytes`: "1e9x90"},
	},
	{"RedfenceDiskLow", series{`redfence_disk_free_bytes`: "2e9x90", `redfence_disk_size_bytes`: "5e9x90", `redfence_records_bytes`: "1e9x90"}, nil},
	{
		"RedfenceMisdirectedLocks",
		series{`redfence_misdirected_locks_total`: "1+1x90"},
		series{`redfence_misdirected_locks_total`: "7x90"},
	},
	{
		"RedfenceCertificateExpires",
		series{`redfence_certificate_expiry_timestamp_seconds{port="raft"}`: "600000x90"},
		series{`redfence_certificate_expiry_timestamp_seconds{port="raft"}`: "700000x90"},
	},
	{
		"RedfenceCertificateRefused",
		series{`redfence_certificate_renewal_refused{port="raft"}`: "1x90"},
		series{`redfence_certificate_renewal_refused{port="raft"}`: "1x5 0x85"},
	},
	{ // the node that made the last backup has restarted since
		"RedfenceBackupOld",
		series{`redfence_last_backup_timestamp_seconds{backups="hourly"}`: "-7200x90"},
		series{`redfence_last_backup_timestamp_seconds{backups="hourly"}`: "-7200x59 3600x10 0x20"},
	},
	{
		"RedfenceBackupOld",
		series{`redfence_last_backup_timestamp_seconds{backups="daily"}`: "-90000x90"},
		series{`redfence_last_backup_timestamp_seconds{backups="daily"}`: "-7200x90", `redfence_last_backup_timestamp_seconds`: "-90000x90"},
	},
	{"RedfenceFault", series{`redfence_faults_total`: "0x60 1x30"}, series{`redfence_faults_total`: "1x90"}},
	{ // a client's first burst; a failed scrape ten minutes ago
		"RedfenceMisdirectedLocks",
		series{`redfence_misdirected_locks_total`: "_x85 9x5"},
		series{`redfence_misdirected_locks_total`: "7x79 stale 7x10"},
	},
	{"RedfenceMisdirectedLocks", restarted("redfence_misdirected_locks_total", "3x90"), nil},
	{"RedfenceUnknownOutcomes", restarted("redfence_unknown_outcomes_total", "_x87 3x3"), restarted("redfence_unknown_outcomes_total", "_x87 0x3")},
	{"RedfenceRefusesCommands", restarted("redfence_too_busy_total", "_x87 3x3"), restarted("redfence_too_busy_total", "_x87 0x3")},
	{"RedfenceRefusesCommands", restarted("redfence_connections_refused_total", "_x87 3x3"), nil},
	{"RedfenceFault", restarted("redfence_faults_total", "_x87 1x3"), restarted("redfence_faults_total", "_x87 0x3")},
	{"RedfenceUnknownOutcomes", series{`redfence_proxy_unknown_outcomes_total`: "0x85 1x5"}, series{`redfence_proxy_unknown_outcomes_total`: "7x90"}},
	{"RedfenceUnknownOutcomes", restarted("redfence_proxy_unknown_outcomes_total", "_x87 3x3"), nil},
	{"RedfenceRefusesCommands", series{`redfence_proxy_rejected_clients_total`: "0x87 1x3"}, series{`redfence_proxy_rejected_clients_total`: "7x90"}},
	{"RedfenceRefusesCommands", restarted("redfence_proxy_rejected_clients_total", "_x87 3x3"), nil},
	{ // its node stays suspected; it has moved
		"RedfenceProxyWithoutNode",
		series{`redfence_proxy_clients`: "0x90", `redfence_proxy_node{node="n1"}`: "1x80 0x10"},
		series{`redfence_proxy_clients`: "0x90", `redfence_proxy_node{node="n1"}`: "1x88 0 stale", `redfence_proxy_node{node="n2"}`: "_x90 1"},
	},
	{ // it never had a node, beside a proxy that has one
		"RedfenceProxyWithoutNode",
		series{`redfence_proxy_clients{instance="a"}`: "0x90", `redfence_proxy_node{instance="b"}`: "1x90"},
		nil,
	},
	{"RedfenceProxyWithoutNode", series{`up{job="redfence-proxy"}`: "1x80 0x10"}, series{`up{job="postgres"}`: "1x80 0x10"}},
	{
		"RedfenceProxyMoves",
		series{`redfence_proxy_moves_total{cause="down"}`: "0+0.5x90", `redfence_proxy_moves_total{cause="silent"}`: "0+0.5x90"},
		series{`redfence_proxy_moves_total{cause="down"}`: "0x85 5x5", `redfence_proxy_moves_total{cause="preferred"}`: "0+1x90"},
	},
}

// restarted returns the series of a counter on a node that restarted at minute 87, together with the node's start time. Prometheus's
// increase() misses events before the first scrape, so the alert must detect them by the start time.
func restarted(counter, values string) series {
	return series{counter: values, "process_start_time_seconds": "0x86 5220x3"}
}

// ruleTest is a test in the form of `promtool test rules`.
type ruleTest struct {
	Interval string            `yaml:"interval"`
	Series   []ruleTestSeries  `yaml:"input_series"`
	Checks   []ruleTestSamples `yaml:"promql_expr_test"`
}

type ruleTestSeries struct {
	Series string `yaml:"series"`
	Values string `yaml:"values"`
}

type ruleTestSamples struct {
	Expr    string           `yaml:"expr"`
	Time    string           `yaml:"eval_time"`
	Samples []map[string]any `yaml:"exp_samples"`
}

// firing is the query of a test for the alerts that fire after 90 minutes.
func firing(alerts []map[string]any) []ruleTestSamples {
	return []ruleTestSamples{{Expr: `count by (alertname, cluster) (ALERTS{alertstate="firing"})`, Time: "90m", Samples: alerts}}
}

// ruleTests returns a test in which each trial has two clusters of its own, one whose alert must fire and one without any alert, and a test
// without any node.
func ruleTests() []ruleTest {
	var all ruleTest
	var alerts []map[string]any
	add := func(cluster string, given series) {
		given[`redfence_has_leader{instance="n3"}`] = cmp.Or(given[`redfence_has_leader{instance="n3"}`], "1x90")
		for name, values := range given {
			metric, labels, _ := strings.Cut(strings.TrimSuffix(name, "}"), "{")
			all.Series = append(all.Series, ruleTestSeries{fmt.Sprintf("%s{cluster=%q,%s}", metric, cluster, labels), values})
		}
	}
	for i, x := range trials {
		if x.fires != nil {
			cluster := fmt.Sprintf("%d, fires", i)
			add(cluster, x.fires)
			alerts = append(alerts, map[string]any{"labels": fmt.Sprintf("{alertname=%q,cluster=%q}", x.alert, cluster), "value": 1})
		}
		if x.quiet != nil {
			add(fmt.Sprintf("%d, quiet", i), x.quiet)
		}
	}
	all.Interval, all.Checks = "1m", firing(alerts)
	gone := ruleTest{Interval: "1m", Series: []ruleTestSeries{{"redfence_has_leader", "1x10"}}}
	gone.Checks = firing([]map[string]any{{"labels": `{alertname="RedfenceWithoutLeader"}`, "value": 1}})
	return []ruleTest{all, gone}
}

// outages has the ways in which all three nodes of a cluster go away, as the values of up and of their own metrics, and a time at which
// the alert must fire or not.
var outages = []struct {
	job, up, metrics, at string
	fires                bool
}{
	{"redfence", "1x5 0x25", "1x5 stale", "8m", true},           // the nodes die
	{"redfence", "1x5 0x1600", "1x5 stale", "26h", true},        // and stay dead
	{"redfence", "0x30", "", "8m", true},                        // they never ran
	{"redfence", "1x5 stale", "1x5 stale", "8m", true},          // they leave service discovery
	{"redfence", "1x5 stale", "1x5 stale", "23h", true},         // and stay away
	{"redfence", "1x5 stale", "1x5 stale", "26h", false},        // until the cluster counts as removed
	{"pods", "1x5 0x25", "1x5 stale", "8m", true},               // the job has another name
	{"postgres", "1x5 0x25", "", "8m", false},                   // the targets are no nodes
	{"redfence", "1x5 0 0 1x9", "1x5 stale _ 1x9", "9m", false}, // they come back
}

// TestDeadCluster checks each outage beside a healthy cluster whose nodes have the same names, an outage of the only cluster, and a
// Prometheus without targets.
func TestDeadCluster(t *testing.T) {
	tests := map[string][]ruleTest{} // by the interval of evaluations: a day of minutes would take seconds
	cluster := func(name, job, up, metrics string) (all []ruleTestSeries) {
		for _, node := range []string{"n1", "n2", "n3"} {
			labels := fmt.Sprintf("{job=%q,cluster=%q,instance=%q}", job, name, node)
			all = append(all, ruleTestSeries{"up" + labels, up})
			if metrics != "" {
				all = append(all, ruleTestSeries{"redfence_has_leader" + labels, metrics})
			}
		}
		return all
	}
	add := func(given []ruleTestSeries, at string, fires bool, labels string) {
		var alerts []map[string]any
		if fires {
			alerts = append(alerts, map[string]any{"labels": `{alertname="RedfenceWithoutLeader"` + labels + "}", "value": 1})
		}
		checks := firing(alerts)
		checks[0].Time = at
		every := "1" + at[len(at)-1:]
		tests[every] = append(tests[every], ruleTest{Interval: "1m", Series: given, Checks: checks})
	}
	for _, o := range outages {
		add(append(cluster("well", "redfence", "1x1600", "1x1600"), cluster("dead", o.job, o.up, o.metrics)...), o.at, o.fires, `,cluster="dead"`)
	}
	add(cluster("dead", "redfence", "1x5 0x25", "1x5 stale"), "8m", true, `,cluster="dead"`)
	add(nil, "8m", true, "")
	for every, some := range tests {
		testRules(t, every, some)
	}
}

// TestAlertsFire checks with promtool that each rule is valid, fires when it should, and doesn't otherwise.
func TestAlertsFire(t *testing.T) {
	promtool := testenv.Program(t, "promtool")
	if out, err := exec.Command(promtool, "check", "rules", rulesFile).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	fires, quiet := map[string]bool{}, map[string]bool{}
	for _, x := range trials {
		fires[x.alert] = fires[x.alert] || x.fires != nil
		quiet[x.alert] = quiet[x.alert] || x.quiet != nil
	}
	for _, r := range readRules(t) {
		if !fires[r.Alert] || !quiet[r.Alert] {
			t.Errorf("%s lacks series that make it fire, or such that don't", r.Alert)
		}
		delete(fires, r.Alert)
	}
	if len(fires) > 0 {
		t.Errorf("there are no rules for %v", fires)
	}
	testRules(t, "1m", ruleTests())
}

// testRules runs tests with promtool, which evaluates the rules at an interval.
func testRules(t *testing.T, every string, tests []ruleTest) {
	t.Helper()
	promtool := testenv.Program(t, "promtool")
	rules, err := filepath.Abs(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "test.yaml")
	text, err := yaml.Marshal(map[string]any{"rule_files": []string{rules}, "evaluation_interval": every, "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
