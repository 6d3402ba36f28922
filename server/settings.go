package server

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/notify"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/server/internal/stats"
	"github.com/redfence/redfence/server/internal/tracking"
)

// parameter is one name of CONFIG. Names are Redis's, since drivers and tools ask for them.
type parameter struct {
	name string
	get  func(*connection) string
	set  func(*Server, string) error // nil: it can't be changed while the node runs
}

// fixed returns a parameter of Redis that has one value here. Setting it to that value is no
// error.
func fixed(name, value string) parameter {
	return parameter{
		name: name,
		get:  func(*connection) string { return value },
		set: func(_ *Server, text string) error {
			if !strings.EqualFold(text, value) {
				return fmt.Errorf("can't be changed: it is always '%s' in Redfence", value)
			}
			return nil
		},
	}
}

// number returns a parameter that holds a number from min to max. The optional apply is called after a change, and its error undoes it.
func number(name string, min, max int64, field func(*Server) *atomic.Int64, apply func(*Server) error) parameter {
	return parameter{
		name: name,
		get:  func(c *connection) string { return strconv.FormatInt(field(c.server).Load(), 10) },
		set: func(s *Server, text string) error {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return errors.New("argument couldn't be parsed into an integer")
			}
			if n < min || n > max {
				return fmt.Errorf("argument must be between %d and %d inclusive", min, max)
			}
			if old := field(s).Swap(n); apply != nil {
				err = apply(s)
				if err != nil {
					field(s).Store(old)
				}
			}
			return err
		},
	}
}

// checkMaxClients returns Redis's error if the open file limit is too low for maxclients.
func checkMaxClients(s *Server) error {
	if limit := s.admission.MaxPossible(); s.admission.Max.Load() > int64(limit) {
		return fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d", limit)
	}
	return nil
}

// applyTimeout applies a new timeout to connections that are idle already. It would abort a TLS handshake.
func applyTimeout(s *Server) error {
	for _, c := range s.conns.matching(func(c *connection) bool { return c.handshakeDone.Load() }) {
		c.conn.Interrupt()
	}
	return nil
}

// parameters has the parameters of CONFIG GET and SET, in the order in which they are shown.
var parameters = []parameter{
	{name: "maxmemory", get: func(c *connection) string { return strconv.FormatUint(c.server.cfg.MemoryMax, 10) }},
	fixed("maxmemory-policy", "noeviction"),
	{name: "script-budget", get: func(c *connection) string {
		return strconv.FormatUint(cmp.Or(c.server.cfg.ScriptBudget, fsm.ScriptBudgetDefault), 10)
	}},
	number("maxclients", 1, math.MaxUint32, func(s *Server) *atomic.Int64 { return &s.admission.Max }, checkMaxClients),
	number("timeout", 0, math.MaxInt32, func(s *Server) *atomic.Int64 { return &s.idleSeconds }, applyTimeout),
	number("slowlog-log-slower-than", -1, math.MaxInt64, func(s *Server) *atomic.Int64 { return &s.stats.SlowLog.Micros }, nil),
	number("slowlog-max-len", 0, stats.SlowLogMax, func(s *Server) *atomic.Int64 { return &s.stats.SlowLog.MaxLen }, nil),
	{
		name: "notify-keyspace-events",
		get:  func(c *connection) string { return c.server.notifier.KeyspaceEvents() },
		set: func(s *Server, text string) error {
			if !s.notifier.SetKeyspaceEvents(text) {
				return errors.New("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
			}
			return nil
		},
	},
	fixed("databases", strconv.Itoa(fsm.Databases)),
	fixed("proto-max-bulk-len", strconv.Itoa(resp.BulkMax)),
	fixed("tcp-keepalive", strconv.Itoa(int(KeepAlive.Seconds()))),
	fixed("client-output-buffer-limit", outputLimits),
	fixed("save", ""),
	fixed("appendonly", "yes"),
	fixed("appendfsync", "always"),
	fixed("replica-read-only", "no"),
	fixed("slave-read-only", "no"),
	fixed("min-replicas-to-write", "0"),
	fixed("min-slaves-to-write", "0"),
	{name: "replicaof", get: replicaOf},
	{name: "slaveof", get: replicaOf},
	{name: "cluster-enabled", get: clusterEnabled},
	number("latency-monitor-threshold", 0, math.MaxInt64, func(s *Server) *atomic.Int64 { return &s.stats.Latency.Millis }, nil),
	fixed("enable-debug-command", "no"),
	fixed("tracking-table-max-keys", strconv.Itoa(tracking.KeysMax)),
	{name: "port", get: func(c *connection) string { return c.server.conns.portText(false) }},
	{name: "tls-port", get: func(c *connection) string { return c.server.conns.portText(true) }},
	{name: "join-settings", get: func(c *connection) string { return c.server.cfg.JoinSettings }},
}

func replicaOf(c *connection) string { return c.replication().ReplicaOf() }

func clusterEnabled(c *connection) string {
	if c.redisMode() == RedisModeCluster {
		return "yes"
	}
	return "no"
}

var outputLimits = fmt.Sprintf("normal 0 0 0 slave 0 0 0 pubsub %d %d %d", resp.UnreadMax, resp.UnreadSoftMax, int(resp.UnreadSoftTime.Seconds()))

// change sets the parameter, or returns why it can't.
func (p *parameter) change(c *connection, text string) error {
	if p.set != nil {
		return p.set(c.server, text)
	}
	if strings.EqualFold(text, p.get(c)) {
		return nil
	}
	return errors.New("can't be changed while the node runs")
}

// KeyspaceEventLetters are all letters that Config.NotifyKeyspaceEvents may have.
const KeyspaceEventLetters = "A" + notify.Letters
