package compat_test

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var allCells = flag.Bool("all", false, "run every library in TestProxyFaults, not only those of the gate (make compat-proxy)")

const (
	// cellsAtOnce share a cluster and its faults. Each has four processes.
	cellsAtOnce = 8
	// controlPeriod is the time between two writes of a control.
	controlPeriod = 20 * time.Millisecond
	// A round has a fault and a margin before and after it, on the clock of the plain client.
	faultTime   = sleepLimit * 3 / 2
	roundMargin = 300 * time.Millisecond
)

// TestProxyFaults runs lock libraries with default settings through a proxy, while each node in turn suffers each fault. No call may fail,
// no holder may lose its lock, and no waiter may sleep on a free lock.
func TestProxyFaults(t *testing.T) {
	cells := prepareCells(t)
	if len(cells) == 0 {
		t.Skip("none of its libraries is selected")
	}
	for _, group := range groups(cells) {
		t.Run(group[0].name(), func(t *testing.T) { runSeries(t, group) })
	}
	for _, c := range cells {
		fmt.Printf("%-50s rounds with a failure: %v\n", c.name(), c.failures)
	}
	if *record {
		recordImpatience(t, cells)
	}
}

// groups divides the cells into those that run together. A library with a short timeout runs alone, since the load of others would
// exceed it. Port and seats run apart, since Symfony sets one fixed key, which can't be held through both.
func groups(cells []*cell) (all [][]*cell) {
	if !*allCells {
		return [][]*cell{cells} // the gate has time for one series
	}
	patient := map[string][]*cell{}
	for i, c := range cells {
		switch {
		case ownTimeouts[c.library.Name] == 0:
			patient[c.where] = append(patient[c.where], c)
		case i > 0 && cells[i-1].library == c.library:
			all[len(all)-1] = append(all[len(all)-1], c)
		default:
			all = append(all, []*cell{c})
		}
	}
	for _, where := range []string{proxyPort, proxySeats} {
		all = slices.AppendSeq(all, slices.Chunk(patient[where], cellsAtOnce))
	}
	return all
}

// series is the faults of one deployment, and the cells that use it.
type series struct {
	deployment
	cells          []*cell
	plain, machine *control
	rounds         int
}

func runSeries(t *testing.T, cells []*cell) {
	s := &series{deployment: startDeployment(t)}
	s.plain, s.machine = s.startPlainClient(controlPeriod), startDiskWriter(t, controlPeriod)
	defer s.plain.stop()
	defer s.machine.stop()
	for _, c := range cells {
		c.start(s.deployment)
		s.cells = []*cell{c}
		s.play(func(strike func()) { strike() }) // loads its code and connects; the load of a start can exceed a short timeout
	}
	s.cells = cells
	for range 2 { // each rival waits for a held lock once: Spring takes a second to load the code for that
		s.play(func(strike func()) {
			s.plain.await(faultTime)
			strike()
		})
	}
	for _, f := range nodeFaults {
		if strings.HasPrefix(f.name, *onlyFault) {
			s.eachNode(f)
		}
	}
}

// eachNode has three rounds: for the proxy's node as a follower, for its next node as the leader, and for the third node as the leader.
func (s *series) eachNode(f nodeFault) {
	spared := []int{0, 1, 2}
	for _, leads := range []bool{false, true, true} {
		next := max(0, slices.Index(spared, s.inUse()))
		s.suffer(f, spared[next], leads)
		spared = slices.Delete(spared, next, next+1)
	}
}

func (s *series) suffer(f nodeFault, victim int, leads bool) {
	s.cast(victim, leads)
	s.plain.longestPause()
	s.machine.longestPause()
	var title string
	failures := s.play(func(strike func()) {
		s.plain.await(roundMargin)
		leads = s.master() == victim // a busy machine can cause an election
		title = fmt.Sprintf("%s n%d %s at %s, the proxy on n%d", roleName(leads), victim+1, f.name, stamp(time.Now().UnixMilli()), s.inUse()+1)
		heal := f.cause(s.deployment, victim)
		strike()
		s.plain.await(faultTime)
		heal()
		s.cluster.Ready()
		s.plain.await(roundMargin)
	})
	stall := s.machine.longestPause() - controlPeriod
	fmt.Printf("%s: a plain client paused for %v, the machine for %v\n", title, s.plain.longestPause(), stall)
	for i, err := range failures {
		if err != nil {
			s.judge(s.cells[i], title, leads, stall, err)
		}
	}
}

// play runs a round, and returns the failures of each cell. The event calls strike when its fault has begun.
func (s *series) play(event func(strike func())) []error {
	s.rounds++
	r := &round{plain: s.plain, struck: make(chan struct{}), over: make(chan struct{})}
	var ended sync.WaitGroup
	results := make([][2]error, len(s.cells))
	for i, c := range s.cells {
		for j, d := range c.duels {
			r.started.Add(1)
			name := fmt.Sprintf(":%d.%d", s.rounds, j)
			ended.Go(func() { results[i][j] = d.play(r, name, c.lease()) })
		}
	}
	r.started.Wait()
	event(func() { close(r.struck) })
	close(r.over)
	ended.Wait()
	var failures []error
	for _, errs := range results {
		failures = append(failures, errors.Join(errs[:]...))
	}
	return failures
}

// judge fails the test for a cell's failure in a round, unless the library's own timeout or a stall of the machine explains it.
func (s *series) judge(c *cell, round string, leads bool, stall time.Duration, err error) {
	c.failures[roleName(leads)]++
	patience, outage := c.timeout(), moveTime
	if errors.Is(err, errTwoHolders) {
		patience = c.lease()
	}
	if leads {
		outage = electionTime
	}
	report := fmt.Sprintf("%s: %s: %s", c.name(), round, strings.ReplaceAll(err.Error(), "\n", "; "))
	switch {
	case patience < outage || c.where == nodesSeats:
		fmt.Println("listed:", report)
	case stall > patience/2:
		fmt.Printf("NOT RUN: a round in which the machine stalled for %v: %s\n", stall, report)
	default:
		s.t.Error(report)
	}
}
