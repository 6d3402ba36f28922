// Package stats counts what the front end does (Stats), and reports it in INFO, MEMORY, SLOWLOG, LATENCY and /metrics (Reporter).
package stats

import (
	"maps"
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/console"
	"github.com/redfence/redfence/server/internal/resp"
)

// ErrorWordsMax and ErrorWordMax bound the number and the length of the first words by which errors are counted.
const ErrorWordsMax, ErrorWordMax = 128, 64

// Stats has the counters of the front end. It is safe for concurrent use: its maps never change.
type Stats struct {
	Accepted, Rejected           atomic.Int64 // connections; Accepted includes those that were rejected for a limit
	Closed                       map[*closing.Reason]*atomic.Int64
	Blocked                      atomic.Int64 // connections whose command waits
	AcceptErrors, ProtocolErrors atomic.Int64
	LateGrants                   atomic.Int64 // grants whose leases may have expired before the reply
	BackupSaved                  atomic.Int64 // Unix time at which a client last reported that
	KeyHits, KeyMisses           atomic.Int64
	LockEvents                   map[string]*atomic.Int64
	Traffic                      resp.Totals
	Errors                       errorWords
	SlowLog                      SlowLog
	Latency                      Latency
	Misdirected                  Misdirected

	authFailures, deniedCommands, deniedKeys, deniedChannels atomic.Int64

	commands         map[*fsm.Spec]*Command
	runTime, runSize prometheus.Histogram
	runs, runNanos   atomic.Int64 // count and sum of runTime, for the console's charts
}

// New returns Stats with the default settings of Redis.
func New() *Stats {
	s := &Stats{
		Closed: byKey[atomic.Int64](closing.All), LockEvents: byKey[atomic.Int64](lockEventNames), commands: byKey[Command](fsm.Table()),
		SlowLog: SlowLog{lastID: -1}, Latency: Latency{events: map[string]latencyEvent{}},
		runTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "redfence_run_seconds",
			Help: "Time from sending a pipeline's commands to the state machine until their replies.",
			// From what one commit on a fast disk takes up to the timeouts of clients.
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}),
		runSize: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "redfence_run_commands",
			Help:    "Commands that a pipeline sent to the state machine together.",
			Buckets: []float64{1, 2, 4, 8, 16, 32, 64, 128, 256, 1024},
		}),
	}
	s.SlowLog.Micros.Store(10_000)
	s.SlowLog.MaxLen.Store(SlowLogDefault)
	s.Errors.reset()
	return s
}

// byKey returns a map with a new V for each key.
func byKey[V any, K comparable](keys []K) map[K]*V {
	m := map[K]*V{}
	for _, k := range keys {
		m[k] = new(V)
	}
	return m
}

// NoteBatch records commands that the state machine has answered together.
func (s *Stats) NoteBatch(cmds []fsm.Command, addr, name string, start time.Time, took time.Duration) {
	if len(cmds) == 0 {
		return
	}
	if senders := cmds[0].Senders; senders != nil {
		addr, name = senders[0].Addr, senders[0].Name
	}
	s.SlowLog.Note(cmds[0].Args, addr, name, took)
	s.Latency.note(cmds, took, start)
	s.runTime.Observe(took.Seconds())
	s.runSize.Observe(float64(len(cmds)))
	s.runs.Add(1)
	s.runNanos.Add(int64(took))
}

// NoteDenied counts a refusal by its reason in ACL LOG.
func (s *Stats) NoteDenied(reason string) {
	counters := map[string]*atomic.Int64{"auth": &s.authFailures, "command": &s.deniedCommands, "key": &s.deniedKeys, "channel": &s.deniedChannels}
	if n := counters[reason]; n != nil {
		n.Add(1)
	}
}

// ChartTotals returns the counters of the console's charts.
func (s *Stats) ChartTotals() console.Totals {
	return console.Totals{
		Grants: s.LockEvents["grant"].Load(), Commands: s.processed(), Requests: uint64(s.runs.Load()), RequestTime: time.Duration(s.runNanos.Load()),
	}
}

// otherErrors stands for the words that aren't counted by themselves.
const otherErrors = "OTHER"

// errorWords counts errors by their first word. Scripts choose their own words, so their
// number is bounded.
type errorWords struct {
	mu     sync.Mutex
	counts map[string]int64
}

// Note counts an error.
func (e *errorWords) Note(v reply.Value) {
	word, _, _ := strings.Cut(v.Str, " ")
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, known := e.counts[word]; !known {
		if len(e.counts) >= ErrorWordsMax || len(word) > ErrorWordMax {
			word = otherErrors
		}
		word = strings.Clone(word)
	}
	e.counts[word]++
}

func (e *errorWords) all() map[string]int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.counts)
}

func (e *errorWords) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.counts = map[string]int64{}
}

// Command has the counters of one row of the command table.
type Command struct {
	Calls    atomic.Int64
	micros   atomic.Int64     // until answered
	Rejected atomic.Int64     // before execution
	Failed   atomic.Int64     // answered with an error
	took     [31]atomic.Int64 // bucket i counts durations below 2^i microseconds, the last one also all longer ones
}

// Ran counts an execution and its duration.
func (c *Command) Ran(took time.Duration) {
	c.micros.Add(took.Microseconds())
	c.took[min(len(c.took)-1, bits.Len64(uint64(max(0, took.Microseconds()))))].Add(1)
}

// lockEventNames are the events of locks: see docs/locks.md.
var lockEventNames = []string{"grant", "release", "expire", "free", "break", "ask", "flush"}

// Of returns the counters of a command.
func (s *Stats) Of(spec *fsm.Spec) *Command { return s.commands[spec] }

// processed returns how many commands were executed.
func (s *Stats) processed() int64 {
	var n int64
	for _, c := range s.commands {
		n += c.Calls.Load()
	}
	return n
}

// errors returns how many commands were answered with an error.
func (s *Stats) errors() int64 {
	var n int64
	for _, count := range s.Errors.all() {
		n += count
	}
	return n
}

// Reset executes CONFIG RESETSTAT.
func (s *Stats) Reset() {
	for _, n := range []*atomic.Int64{
		&s.Accepted, &s.Rejected, &s.AcceptErrors, &s.ProtocolErrors, &s.authFailures, &s.deniedCommands, &s.deniedKeys, &s.deniedChannels,
		&s.LateGrants, &s.KeyHits, &s.KeyMisses, &s.Traffic.BytesRead, &s.Traffic.BytesWritten,
	} {
		n.Store(0)
	}
	for _, n := range s.LockEvents {
		n.Store(0)
	}
	for _, n := range s.Closed {
		n.Store(0)
	}
	s.Errors.reset()
	for _, c := range s.commands {
		c.Calls.Store(0)
		c.micros.Store(0)
		c.Rejected.Store(0)
		c.Failed.Store(0)
		for i := range c.took {
			c.took[i].Store(0)
		}
	}
}
