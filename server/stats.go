package server

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// stats has the counters of the front end. Each may be read at any time.
type stats struct {
	connections    atomic.Int64 // accepted, refused ones included
	rejected       atomic.Int64 // refused, because there were too many
	acceptErrors   atomic.Int64
	protocolErrors atomic.Int64
	authFailures   atomic.Int64
	deniedCommands atomic.Int64 // by the rules of users, like the next two
	deniedKeys     atomic.Int64
	deniedChannels atomic.Int64
	lateGrants     atomic.Int64               // grants whose leases may have ended before the reply
	keyHits        atomic.Int64               // keys that reads found
	keyMisses      atomic.Int64               // keys that reads did not find
	memoryPeak     atomic.Uint64              // of used_memory, as far as it was measured
	lockEvents     map[string]*atomic.Int64   // by event, since the start; never changes after init
	commands       map[*fsm.Spec]*commandStat // never changes after init
	words          errorWords
}

// denied returns the counter of refusals for a reason of the audit log, nil for "auth".
func (s *stats) denied(reason string) *atomic.Int64 {
	return map[string]*atomic.Int64{"command": &s.deniedCommands, "key": &s.deniedKeys, "channel": &s.deniedChannels}[reason]
}

// peak returns the most memory that was ever measured, now included.
func (s *stats) peak(now uint64) uint64 {
	for {
		before := s.memoryPeak.Load()
		if before >= now || s.memoryPeak.CompareAndSwap(before, now) {
			return max(before, now)
		}
	}
}

// errorWords counts errors by their first word. Scripts choose their own words, so their
// number is bounded.
type errorWords struct {
	mu     sync.Mutex
	counts map[string]int64
}

// note counts an error.
func (e *errorWords) note(v reply.Value) {
	word, _, _ := strings.Cut(v.Str, " ")
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, known := e.counts[word]; !known {
		if len(e.counts) >= ErrorWordsMax || len(word) > ErrorWordMax {
			word = "OTHER"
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

// reset sets the counters to zero for CONFIG RESETSTAT.
func (e *errorWords) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.counts = map[string]int64{}
}

// commandStat has the counters of one row of the command table.
type commandStat struct {
	calls    atomic.Int64
	micros   atomic.Int64 // until answered
	rejected atomic.Int64 // before execution
	failed   atomic.Int64 // answered with an error
	took     histogram    // of those that were executed
}

// ran counts an execution that took so long.
func (c *commandStat) ran(took time.Duration) {
	c.micros.Add(took.Microseconds())
	c.took.observe(took)
}

// lockEventNames are the events of locks: see docs/locks.md.
var lockEventNames = []string{"grant", "release", "expire", "free", "break", "ask", "flush"}

func (s *stats) init() {
	s.lockEvents = map[string]*atomic.Int64{}
	for _, name := range lockEventNames {
		s.lockEvents[name] = new(atomic.Int64)
	}
	s.words.reset()
	s.commands = map[*fsm.Spec]*commandStat{}
	for _, spec := range fsm.Table() {
		s.commands[spec] = &commandStat{}
	}
}

func (s *stats) of(spec *fsm.Spec) *commandStat { return s.commands[spec] }

// processed returns how many commands were executed.
func (s *stats) processed() int64 {
	var n int64
	for _, c := range s.commands {
		n += c.calls.Load()
	}
	return n
}

// errors returns how many commands were answered with an error.
func (s *stats) errors() int64 {
	var n int64
	for _, count := range s.words.all() {
		n += count
	}
	return n
}

// rate measures how many commands are executed a second.
type rate struct {
	mu   sync.Mutex
	at   time.Time
	seen int64
	last int64
}

// perSecond returns the rate since the last call, given the number of commands so far. Within
// a second after a call it returns the same again.
func (r *rate) perSecond(total int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if passed := now.Sub(r.at); passed >= time.Second {
		if !r.at.IsZero() {
			r.last = max(0, int64(float64(total-r.seen)/passed.Seconds()))
		}
		r.at, r.seen = now, total
	}
	return r.last
}

// reset is CONFIG RESETSTAT.
func (s *stats) reset() {
	for _, n := range []*atomic.Int64{
		&s.connections, &s.rejected, &s.acceptErrors, &s.protocolErrors, &s.authFailures, &s.deniedCommands, &s.deniedKeys, &s.deniedChannels,
		&s.lateGrants, &s.keyHits, &s.keyMisses,
	} {
		n.Store(0)
	}
	for _, n := range s.lockEvents {
		n.Store(0)
	}
	s.words.reset()
	for _, c := range s.commands {
		c.calls.Store(0)
		c.micros.Store(0)
		c.rejected.Store(0)
		c.failed.Store(0)
		c.took.reset()
	}
}
