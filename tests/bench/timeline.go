package main

import (
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"golang.org/x/exp/trace"
)

// timeline is what the goroutines of one process did while the Go runtime traced it.
// On Linux all processes of a machine share the clock of these traces.
type timeline struct {
	node        string // client, leader or follower
	begin, end  trace.Time
	activations map[trace.GoID][]*activation // by time
	regions     []region                     // by time
}

// activation is the time of a goroutine from its wake-up to the next one.
type activation struct {
	woken  trace.Time
	by     trace.GoID // trace.NoGoroutine if the network poller or a timer woke it
	name   string     // the function that the goroutine runs
	waited string     // what it had waited for
	states []state    // by time; the last one is the wait for the next wake-up
}

type state struct {
	since trace.Time
	is    trace.GoState
	why   string // the system call, or what the goroutine waits for
}

// region is a stretch of a goroutine that the program marked by trace.WithRegion.
type region struct {
	goroutine  trace.GoID
	begin, end trace.Time
}

// onNetwork is the reason that the runtime gives for a wait for the network poller.
const onNetwork = "network"

// readTimeline parses a trace of the Go runtime.
func readTimeline(node string, r io.Reader) (*timeline, error) {
	in, err := trace.NewReader(r)
	if err != nil {
		return nil, err
	}
	l := &timeline{node: node, activations: map[trace.GoID][]*activation{}}
	for {
		e, err := in.ReadEvent()
		if errors.Is(err, io.EOF) {
			return l, nil
		}
		if err != nil {
			return nil, err
		}
		if l.begin == 0 {
			l.begin = e.Time()
		}
		l.end = e.Time()
		switch e.Kind() {
		case trace.EventRegionBegin:
			l.regions = append(l.regions, region{goroutine: e.Goroutine(), begin: e.Time()})
		case trace.EventRegionEnd:
			if n := len(l.regions); n > 0 {
				l.regions[n-1].end = e.Time()
			}
		case trace.EventStateTransition:
			if t := e.StateTransition(); t.Resource.Kind == trace.ResourceGoroutine {
				l.add(t, e.Time(), e.Goroutine())
			}
		}
	}
}

// add appends a goroutine's new state, which the goroutine by caused.
func (l *timeline) add(t trace.StateTransition, at trace.Time, by trace.GoID) {
	from, to := t.Goroutine()
	if from == to { // the runtime repeats the states of all goroutines from time to time
		return
	}
	g := t.Resource.Goroutine()
	all := l.activations[g]
	if len(all) == 0 {
		all = append(all, &activation{woken: at, by: by})
	} else if last := all[len(all)-1]; from == trace.GoWaiting {
		all = append(all, &activation{woken: at, by: by, name: last.name, waited: last.states[len(last.states)-1].why})
	}
	l.activations[g] = all
	a, s := all[len(all)-1], state{since: at, is: to}
	switch to {
	case trace.GoSyscall:
		s.why = systemCall(t.Stack)
	case trace.GoWaiting:
		a.name, s.why = place(t.Stack, t.Reason)
	}
	a.states = append(a.states, s)
}

// systemCall returns the function that made the system call.
func systemCall(s trace.Stack) string {
	for f := range s.Frames() {
		return path.Base(f.Func)
	}
	return "?"
}

// place returns the function that a goroutine runs, and the reason of its wait with
// the function that waits. Closures and the standard library name neither.
func place(s trace.Stack, reason string) (runs, waits string) {
	var named []string
	for f := range s.Frames() {
		module, _, _ := strings.Cut(f.Func, "/")
		if strings.Contains(module, ".") && strings.Contains(f.Func, "/") && !strings.Contains(f.Func, ".func") {
			named = append(named, path.Base(f.Func))
		}
	}
	if len(named) == 0 {
		return "?", reason
	}
	runs = named[len(named)-1]
	if reason != onNetwork && named[0] != runs {
		reason += " in " + named[0]
	}
	return runs, reason
}

// before returns the last activation of g that began before t, or nil.
func (l *timeline) before(g trace.GoID, t trace.Time) *activation {
	all := l.activations[g]
	i, _ := slices.BinarySearchFunc(all, t, func(a *activation, t trace.Time) int {
		if a.woken < t {
			return -1
		}
		return 1
	})
	if i == 0 {
		return nil
	}
	return all[i-1]
}

// usesNetwork reports whether g has waited for the network poller.
func (l *timeline) usesNetwork(g trace.GoID) bool {
	return slices.ContainsFunc(l.activations[g], func(a *activation) bool { return a.waited == onNetwork })
}
