package server

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/resp"
	"github.com/redfence/redfence/server/tracking"
)

// settings has what CONFIG SET can change while the node runs. Each field may be read at any
// time.
type settings struct {
	clients    atomic.Int64 // at most
	idle       atomic.Int64 // seconds; 0 is for ever
	eventFlags atomic.Uint32
	slowMicros atomic.Int64 // time from which on a command is slow; negative logs none
	slowMax    atomic.Int64 // entries of the slow log
	// latencyMillis is the time from which on a command is a latency event; 0 keeps none.
	latencyMillis atomic.Int64

	// waiting and operators are the places beyond maxclients. They don't change.
	waiting, operators int
}

func (s *settings) init(cfg *Config, log *slog.Logger) {
	n := cfg.MaxClients
	if n <= 0 {
		n = DefaultMaxClients
	}
	s.waiting, s.operators = min(waitingMax, max(2, openable()/8)), min(operatorsMax, max(2, openable()/32))
	if most := s.clientsPossible(); most < n {
		log.Warn("fewer clients than --maxclients can connect: the process may open too few files (ulimit -n)", "maxclients", n, "clients", most)
		n = most
	}
	s.clients.Store(int64(n))
	s.idle.Store(int64(math.Ceil(cfg.IdleTimeout.Seconds())))
	s.slowMicros.Store(10_000)
	s.slowMax.Store(SlowLogDefault)
}

// clientsPossible returns the largest maxclients for which the process may open enough files.
func (s *settings) clientsPossible() int { return max(1, openable()-s.waiting-s.operators) }

func (s *settings) maxClients() int { return int(s.clients.Load()) }

func (s *settings) idleTimeout() time.Duration { return time.Duration(s.idle.Load()) * time.Second }

// setEventFlags sets notify-keyspace-events. The state machine makes such events only while a
// client could get them.
func (s *Server) setEventFlags(flags uint32) {
	s.settings.eventFlags.Store(flags)
	classes := uint32(1<<keyspaceLetter - 1)
	s.keyEvents.setNotify(flags&(keyspaceBit|keyeventBit) != 0 && flags&classes != 0)
}

// parameter is one name of CONFIG. Names are Redis's, since drivers and tools ask for them.
type parameter struct {
	name string
	get  func(*connection) string
	set  func(*Server, string) error // nil: it can't be changed
}

// fixed returns a parameter of Redis that has one value here. Setting it to that value is no
// error.
func fixed(name, value string) parameter {
	return parameter{name: name, get: func(*connection) string { return value }}
}

// number returns a parameter that holds a number from min to max.
func number(name string, min, max int64, field func(*settings) *atomic.Int64) parameter {
	return parameter{
		name: name,
		get:  func(c *connection) string { return strconv.FormatInt(field(&c.server.settings).Load(), 10) },
		set: func(s *Server, text string) error {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return errors.New("argument couldn't be parsed into an integer")
			}
			if n < min || n > max {
				return errors.New("argument must be between " + strconv.FormatInt(min, 10) + " and " +
					strconv.FormatInt(max, 10) + " inclusive")
			}
			field(&s.settings).Store(n)
			return nil
		},
	}
}

// maxClientsParameter returns maxclients, which the process's own limit bounds, too.
func maxClientsParameter() parameter {
	p := number("maxclients", 1, math.MaxUint32, func(s *settings) *atomic.Int64 { return &s.clients })
	change := p.set
	p.set = func(s *Server, text string) error {
		old := s.settings.clients.Load()
		if err := change(s, text); err != nil {
			return err
		}
		if limit := int64(s.settings.clientsPossible()); s.settings.clients.Load() > limit {
			s.settings.clients.Store(old)
			return errors.New("The operating system is not able to handle the specified number of clients, try with " +
				strconv.FormatInt(limit, 10))
		}
		return nil
	}
	return p
}

// timeoutParameter returns timeout, which also applies to connections that are idle already.
func timeoutParameter() parameter {
	p := number("timeout", 0, math.MaxInt32, func(s *settings) *atomic.Int64 { return &s.idle })
	change := p.set
	p.set = func(s *Server, text string) error {
		if err := change(s, text); err != nil {
			return err
		}
		for _, c := range s.allConnections() {
			if c.handshakeDone.Load() { // a deadline in the past would end a handshake
				c.conn.Interrupt()
			}
		}
		return nil
	}
	return p
}

// parameters has the parameters of CONFIG GET and SET, in the order in which they are shown.
var parameters = []parameter{
	{name: "maxmemory", get: func(c *connection) string { return strconv.FormatUint(c.server.cfg.MemoryMax, 10) }},
	fixed("maxmemory-policy", "noeviction"),
	{name: "script-budget", get: func(c *connection) string {
		return strconv.FormatUint(cmp.Or(c.server.cfg.ScriptBudget, fsm.ScriptBudgetDefault), 10)
	}},
	maxClientsParameter(),
	timeoutParameter(),
	number("slowlog-log-slower-than", -1, math.MaxInt64, func(s *settings) *atomic.Int64 { return &s.slowMicros }),
	number("slowlog-max-len", 0, SlowLogMax, func(s *settings) *atomic.Int64 { return &s.slowMax }),
	{
		name: "notify-keyspace-events",
		get:  func(c *connection) string { return eventFlagsText(c.server.settings.eventFlags.Load()) },
		set: func(s *Server, text string) error {
			flags, ok := parseEventFlags(text)
			if !ok {
				return errors.New("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
			}
			s.setEventFlags(flags)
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
	number("latency-monitor-threshold", 0, math.MaxInt64, func(s *settings) *atomic.Int64 { return &s.latencyMillis }),
	fixed("enable-debug-command", "no"),
	fixed("tracking-table-max-keys", strconv.Itoa(tracking.KeysMax)),
	{name: "port", get: func(c *connection) string { return c.server.portText(false) }},
	{name: "tls-port", get: func(c *connection) string { return c.server.portText(true) }},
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
