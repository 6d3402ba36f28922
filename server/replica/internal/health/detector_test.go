package health

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// script drives the Detector of n3, which follows n1 in term 5, and records its actions.
type script struct {
	d            Detector
	v            View
	began, wake  time.Time
	poll         Poll    // the last one that it sent
	probe, trial Actions // the last ones that had one
	asked        *Poll   // that waits for Actions.Found
	candidate    string
	log          []string
}

var opinions = map[string]Opinion{"abstains": Abstains, "agrees": Agrees, "objects": Objects}

func (r *script) note(is bool, what string) {
	if is {
		r.log = append(r.log, fmt.Sprint(r.v.Now.Sub(r.began), " ", what))
	}
}

func (r *script) step(event func(*Detector)) {
	a := r.d.Step(r.v, event)
	r.wake = r.v.Now.Add(a.Wake)
	r.note(a.Probe, "probe")
	if a.Probe {
		r.probe = a
	}
	r.note(a.Trial, "trial")
	if a.Trial {
		r.trial = a
	}
	for _, r.poll = range a.Polls {
		r.note(r.poll.Number == 0, "request")
		r.note(r.poll.Number != 0, "poll")
	}
	r.note(len(a.Won) > 0, "ELECT")
	r.note(a.Backoff > 0, "backoff "+a.Backoff.String())
	r.note(a.Replaced != "", "replaced "+a.Replaced)
	if r.asked != nil && a.Found != Undecided {
		r.answer(*r.asked, a.Found)
	}
}

func (r *script) answer(p Poll, o Opinion) {
	r.asked = nil
	if o == Undecided {
		r.asked = &p
	} else if o == Agrees {
		r.step(func(d *Detector) { o = d.Answer(p, r.candidate, 0) })
	}
	for name, value := range opinions {
		r.note(o == value, name)
	}
}

// do runs one event of a table.
func (r *script) do(event, arg string) {
	d, _ := time.ParseDuration(arg)
	switch event {
	case "wait":
		end := r.v.Now.Add(d)
		for r.wake.After(r.v.Now) && !r.wake.After(end) {
			r.v.Now = r.wake
			r.step(func(*Detector) {})
		}
		r.v.Now = end
	case "paused":
		r.v.Now = r.v.Now.Add(d)
	case "rtt":
		r.d.roundTrips = roundTrips{measured: true, fastest: d}
	case "cost":
		r.v.Cost = d
	case "voters":
		r.v.Voter, r.v.Others = strings.Contains(arg, "n3"), strings.Fields(strings.ReplaceAll(arg, "n3", ""))
	case "heartbeat":
		r.v.Contacts++
	case "term":
		r.v.Leadership = Leadership{arg, r.v.Term + 1}
	case "leads":
		r.v.Leader, r.v.Others = arg, []string{"n2", arg}
	case "measure":
		r.step((*Detector).Measure)
	case "suspect":
		r.step(func(d *Detector) { d.CheckLeader("n1") })
	case "stuck":
		r.step((*Detector).CheckProgress)
	case "leader": // answers the probe
		r.step(func(d *Detector) { d.Probed(r.probe, opinions[arg]) })
	case "voter":
		r.step(func(d *Detector) { d.Count(r.poll, opinions[arg]) })
	case "trial":
		r.step(func(d *Detector) { d.Tried(r.trial, arg == "fails") })
	case "down?", "stalled?":
		p, o := Poll{Leadership: Leadership{r.v.Leader, 5}, Failure: map[string]Failure{"stalled?": Stalled}[event]}, Undecided
		r.candidate = arg
		r.step(func(d *Detector) { o = d.Examine(p) })
		r.answer(p, o)
	case "future?":
		r.step(func(d *Detector) { d.Examine(Poll{Leadership: Leadership{"n2", 99}}) })
	case "pre-vote":
		r.step(func(d *Detector) { r.note(d.Bars(arg), "bars "+arg) })
	case "START": // the actions so far don't count
		r.began, r.log = r.v.Now, nil
	default:
		panic("unknown event " + event)
	}
	r.step(func(*Detector) {})
}

func TestDetector(t *testing.T) {
	const (
		five    = "voters n1 n2 n3 n4 n5, "
		crashed = "suspect, leader agrees, START, "
		stalled = "stuck, leader objects, wait 2s, trial fails, "
		again   = "term n2, wait 1s, START, stuck, wait 2s, trial fails"
	)
	for _, c := range []struct{ name, events, want string }{
		{"crash", "suspect, leader agrees, voter agrees", "0s probe, 0s poll, 0s ELECT"},
		{"the leader answers", "suspect, wait 5ms, leader objects, wait 1s", "0s probe"},
		{"hang", "rtt 1ms, suspect, wait 30ms, voter agrees, wait 1s", "0s probe, 20ms poll, 120ms ELECT"},
		{"a distant leader", "rtt 70ms, suspect, wait 220ms, voter agrees", "0s probe, 210ms poll, 220ms ELECT"},
		{"an unknown round trip", "suspect, wait 30ms, voter agrees, wait 1s", "0s probe, 20ms poll"},
		{"a heartbeat arrives", "rtt 1ms, suspect, wait 100ms, voter agrees, heartbeat, wait 1s", "0s probe, 20ms poll, 220ms ELECT"},
		{"one arrives after the timeout", "rtt 1ms, suspect, wait 200ms, heartbeat, voter agrees, wait 1s", "0s probe, 20ms poll"},
		{"this node is paused", "rtt 1ms, suspect, wait 20ms, voter agrees, paused 150ms, wait 1s", "0s probe, 20ms poll, 255ms ELECT"},
		{"hang on slow disks", "rtt 1ms, cost 250ms, suspect, wait 30ms, voter agrees, wait 1s", "0s probe, 20ms poll, 250ms ELECT"},
		{"crash on slow disks", "cost 3s, " + crashed + "voter agrees", "0s ELECT"},
		{"a late agreement", crashed + "wait 1s, voter agrees", ""},
		{"a newer term", crashed + "term, voter agrees", ""},
		{"a non-voter", "voters n1 n2, suspect", ""},
		{"two voters", "voters n1 n3, " + crashed + "wait 1s", ""},
		{"a minority", five + crashed + "voter agrees, voter abstains, wait 1s", ""},
		{"a silent voter", five + crashed + "voter agrees, voter agrees, wait 1s", "40ms ELECT"},
		{"an objection", five + crashed + "voter agrees, voter agrees, wait 30ms, voter objects, wait 1s", ""},
		{"a voter probes itself", "down? n4, leader objects", "0s probe, 0s objects"},
		{"a voter ignores its disk", "rtt 1ms, cost 3s, down? n4, wait 1s", "0s probe, 120ms agrees"},
		{"the better candidate", "rtt 1ms, down? n2, wait 120ms, voter agrees", "0s probe, 120ms poll, 120ms objects, 120ms ELECT"},
		{"a new leader during a probe", "down? n4, term n2", "0s probe, 0s abstains"},
		{"a lost probe", "rtt 1ms, suspect, wait 130ms, heartbeat, wait 180ms, START, down? n4, leader objects", "0s probe, 0s objects"},
		{"a poll about a term that never comes", "future?, leader abstains, " + crashed + "voter agrees", "0s ELECT"},
		{"measurement", "measure, leader objects, leader objects, wait 1s, leader objects, wait 1s", "0s probe, 0s probe, 300ms probe"},

		{"stall", stalled + "voter agrees", "0s probe, 0s trial, 0s request, 2s trial, 2s poll, 2s ELECT"},
		{"it ends during the poll", stalled + "START, trial succeeds, voter agrees", ""},
		{"the leader requests trials", "term n3, stuck, wait 900ms, stuck, wait 100ms, stuck", "0s request, 1s request"},
		{"the leader is more distant", "stuck, wait 150ms, leader objects, START, trial fails", "0s trial"},
		{"a voter tries itself", "stalled? n4", "0s probe, 0s trial, 0s abstains"},
		{"the higher id is first", stalled + "START, stalled? n4, stalled? n2, wait 1200ms, stalled? n2", "0s agrees, 0s poll, 0s objects, 1.2s agrees"},
		{"a candidate writes its term", stalled + "wait 2s, stuck, START, voter agrees, stalled? n4, stalled? n2", "0s ELECT, 0s abstains, 0s abstains"},
		{"its trial ends meanwhile", stalled + "voter agrees, START, trial succeeds, term, pre-vote n1", "0s replaced n1, 0s bars n1"},
		{"polls cross, and it yields", stalled + "wait 2s, stuck, START, stalled? n4, voter agrees", "0s agrees"},
		{"polls cross, and it wins", stalled + "wait 2s, stuck, START, stalled? n2, voter agrees", "0s agrees, 0s ELECT"},
		{"the leader's request crosses a poll", "leads n4, " + stalled + "START, stalled? n4, voter agrees", "0s agrees, 0s ELECT"},
		{"a replaced leader", stalled + "START, pre-vote n1, term, pre-vote n2, wait 2s, pre-vote n1, wait 1s, pre-vote n1", "0s replaced n1, 2s bars n1"},
		{"the next leader stalls", stalled + again + ", trial fails, wait 3s, trial fails", "0s probe, 0s trial, 0s request, 2s trial, 2s backoff 5s, 2s trial, 5s trial, 5s poll"},
		{"and the third", stalled + again + ", wait 3s, trial fails, " + again, "0s probe, 0s trial, 0s request, 2s trial, 2s backoff 20s"},
		{"a slow election", stalled + "cost 3s, term, wait 11s, cost 0s, wait 2s, " + again, "0s probe, 0s trial, 0s request, 2s trial, 2s backoff 5s"},
		{"it extends the bar", stalled + "term, START, wait 2s, cost 3s, wait 8s, pre-vote n1", "10s bars n1"},
		{"but renews none", stalled + "term, START, wait 4s, cost 3s, pre-vote n1", ""},
		{"a separate stall", stalled + "term, wait 15s, " + again, "0s probe, 0s trial, 0s request, 2s trial, 2s poll"},
	} {
		r := script{d: Detector{Node: "n3", Heartbeat: 300 * ms, PollTimeout: 300 * ms}, v: View{Leadership: Leadership{"n1", 5}, Now: time.Unix(1e9, 0)}}
		for event := range strings.SplitSeq("voters n1 n2 n3, START, "+c.events, ", ") {
			name, arg, _ := strings.Cut(event, " ")
			r.do(name, arg)
		}
		if got := strings.Join(r.log, ", "); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}
