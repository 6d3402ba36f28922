package stats

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/catalog"
)

// LatencySamplesMax bounds the samples of one kind of latency event.
const LatencySamplesMax = 160

// Latency has the times at which commands took longer than latency-monitor-threshold,
// by kind of event. It is safe for concurrent use.
type Latency struct {
	mu     sync.Mutex
	events map[string]latencyEvent

	Millis atomic.Int64 // latency-monitor-threshold; 0 records nothing
}

// latencyEvent is one kind of event, with at most one sample a second: the longest.
type latencyEvent struct {
	samples []latencySample // the oldest first
	longest int64           // milliseconds, since the last reset
}

type latencySample struct {
	at     int64 // unix seconds
	millis int64
}

// The kinds of events.
const (
	eventWrite = "command"      // a batch that may have changed something
	eventRead  = "read-command" // one that only read
)

// note adds a batch that took longer than the threshold.
func (l *Latency) note(cmds []fsm.Command, took time.Duration, now time.Time) {
	millis, threshold := took.Milliseconds(), l.Millis.Load()
	if threshold <= 0 || millis < threshold {
		return
	}
	event := eventRead
	for i := range cmds {
		if spec, _ := fsm.Resolve(cmds[i].Args); spec == nil || !spec.Has(fsm.Read) {
			event = eventWrite
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.events[event]
	e.longest = max(e.longest, millis)
	if n := len(e.samples); n > 0 && e.samples[n-1].at == now.Unix() {
		e.samples[n-1].millis = max(e.samples[n-1].millis, millis)
	} else {
		e.samples = append(e.samples[max(0, n+1-LatencySamplesMax):], latencySample{now.Unix(), millis})
	}
	l.events[event] = e
}

// of returns a copy of an event.
func (l *Latency) of(event string) latencyEvent {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.events[strings.ToLower(event)]
	return latencyEvent{append([]latencySample(nil), e.samples...), e.longest}
}

// Latest executes LATENCY LATEST.
func (l *Latency) Latest(_ []string) reply.Value {
	out := reply.List()
	for _, event := range []string{eventWrite, eventRead} {
		e := l.of(event)
		if len(e.samples) == 0 {
			continue
		}
		last := e.samples[len(e.samples)-1]
		out.Elems = append(out.Elems, reply.List(
			reply.String(event), reply.Integer(last.at), reply.Integer(last.millis), reply.Integer(e.longest)))
	}
	return out
}

// History executes LATENCY HISTORY.
func (l *Latency) History(args []string) reply.Value {
	out := reply.List()
	for _, s := range l.of(args[2]).samples {
		out.Elems = append(out.Elems, reply.List(reply.Integer(s.at), reply.Integer(s.millis)))
	}
	return out
}

// Doctor executes LATENCY DOCTOR.
func (l *Latency) Doctor(_ []string) reply.Value {
	const also = "The time that commands take is in LATENCY HISTOGRAM and in redfence_run_seconds of /metrics, " +
		"and single slow ones are in SLOWLOG.\n"
	threshold := l.Millis.Load()
	if threshold == 0 {
		return verbatim("I'm sorry, latency events are not kept here: CONFIG SET latency-monitor-threshold <milliseconds> keeps them. " + also)
	}
	var b strings.Builder
	for _, event := range []string{eventWrite, eventRead} {
		e := l.of(event)
		if len(e.samples) == 0 {
			continue
		}
		sum := int64(0)
		for _, s := range e.samples {
			sum += s.millis
		}
		n := int64(len(e.samples))
		fmt.Fprintf(&b, "%s: %d seconds with a command above %d ms, %d ms on average, %d ms at most. A command waits for the disks of a majority: "+
			"look at redfence_run_seconds on each node, and at the disks of the slowest.\n", event, n, threshold, sum/n, e.longest)
	}
	if b.Len() == 0 {
		return verbatim("No command took " + strconv.FormatInt(threshold, 10) + " ms or more. " + also)
	}
	return verbatim(b.String() + also)
}

// Histogram executes LATENCY HISTOGRAM. It returns how many executions took at most so many microseconds, for all
// commands or the named ones with their subcommands.
func (s *Stats) Histogram(args []string) reply.Value {
	rows, refusal := catalog.Select(args[2:])
	if refusal.IsError() {
		return refusal
	}
	out := reply.Pairs()
	for _, spec := range rows {
		stat := s.Of(spec)
		calls, buckets := int64(0), reply.Pairs()
		for i := range stat.took {
			n := stat.took[i].Load()
			if n == 0 {
				continue
			}
			calls += n
			buckets.Elems = append(buckets.Elems, reply.Integer(1<<i), reply.Integer(calls))
		}
		if calls == 0 {
			continue
		}
		out.Elems = append(out.Elems, reply.String(spec.Name), reply.Pairs(
			reply.String("calls"), reply.Integer(calls), reply.String("histogram_usec"), buckets))
	}
	return out
}

// Reset executes LATENCY RESET.
func (l *Latency) Reset(args []string) reply.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.events)
	maps.DeleteFunc(l.events, func(name string, _ latencyEvent) bool { return len(args) == 2 || slices.Contains(args[2:], name) })
	return reply.Integer(int64(before - len(l.events)))
}
