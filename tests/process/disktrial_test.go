package process_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// diskTrial is one run of a diskCase.
type diskTrial struct {
	*testing.T
	diskCase
	c       *process.Cluster
	node    *process.Node   // whose disk it is
	copied  *process.Node   // runs on a copy of its directory
	others  []*process.Node // the other nodes, in the order in which they are started later
	stopped bool            // the node stands still
	image   string          // an older copy of its directory, or a foreign one
	claims  *claims
	stops   []func()
	seen    []string
}

func (d *diskTrial) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.seen, text) {
		d.seen = append(d.seen, text)
	}
}

func (d *diskTrial) run() {
	d.begin()
	d.prepare()
	process.Until(d, "alice has the lock", func() bool {
		d.claims.ask(d.Context(), d.node.Redis(), d.node.ID, "alice")
		replies, err := d.claims.answers(d.node.ID)
		return replies > 0 && err == nil
	})
	d.spread()
	d.err()
	d.settle()
	d.startAll()
	d.settle()
	d.mend()
	for _, stop := range d.stops {
		stop()
	}
	d.judge()
}

// spread waits until all nodes that run have the lock.
func (d *diskTrial) spread() {
	last := d.node.Info("last_index")
	process.Until(d, "all nodes have the lock", func() bool {
		return !slices.ContainsFunc(d.processes(), func(n *process.Node) bool {
			return n.Info("applied_index") < last && len(n.Info("applied_index")) <= len(last)
		})
	})
}

// judge reports who else got the lock.
func (d *diskTrial) judge() {
	for _, g := range d.claims.later() {
		d.note("GRANTED to %v (alice has %d)", g, d.claims.first().token)
	}
	for _, fault := range d.claims.repeats() {
		d.Errorf("a fence can't tell a grant from an earlier one: %s", fault)
	}
	second := d.claims.second()
	for _, fault := range second {
		if !d.unseen() {
			d.Errorf("one cluster granted the lock twice: %s", fault)
		}
	}
	if len(second) > 0 {
		d.note("SECOND GRANT of the cluster")
	}
}

// begin starts a cluster of three nodes, after another one if its disk is needed.
func (d *diskTrial) begin() {
	if d.mistake == foreignDisk {
		d.image = d.foreign()
	}
	d.c = process.New(d, 3)
	for i, n := range d.c.Nodes {
		if d.born == "join" {
			n.Args = nil
			if i > 0 {
				n.Args = []string{"--join", d.c.Nodes[0].Raft}
			}
		}
		n.Args = append(n.Args, "--no-leader-wait", "500ms")
		n.Start()
		if d.born == "join" {
			n.Ready()
		}
		if i == 0 && d.mistake == imageAlone {
			d.image = d.copyOf(n)
		}
	}
	d.c.Ready()
}

// foreign returns the directory of a node with the same id in an older cluster, which has ended.
func (d *diskTrial) foreign() string {
	size := 3
	if d.born == "join" {
		size = 1
	}
	older := process.New(d, size)
	at := slices.Index(diskNodes, d.diskCase.node)
	n := older.Nodes[at%size]
	n.ID = fmt.Sprintf("n%d", at+1)
	for _, m := range older.Nodes {
		m.Start()
	}
	older.Ready()
	for _, m := range older.Nodes {
		m.Kill()
	}
	return n.Dir
}

// prepare chooses the node, copies its disk, and leaves the others as the case wants them.
func (d *diskTrial) prepare() {
	d.node = d.c.Nodes[slices.Index(diskNodes, d.diskCase.node)]
	d.others = d.c.Others(d.node)
	leads := d.diskCase.node != "follower"
	giveLeadership(d.T, d.c, d.node, leads)
	if d.image == "" && d.mistake != emptyDisk {
		d.image = d.copyOf(d.node)
	}
	if d.mistake == imageEarly {
		d.node.Kill()
		d.node.Start()
		d.c.Ready()
		giveLeadership(d.T, d.c, d.node, leads)
	}
	if d.diskCase.others == "behind" {
		d.others[0].Kill()
	}
}

// copyOf returns a copy of a node's directory, made while nothing was written there.
func (d *diskTrial) copyOf(n *process.Node) (dir string) {
	d.Helper()
	process.Until(d, "a whole copy of the directory of "+n.ID, func() bool {
		dir = d.TempDir() + "/data"
		before := n.Info("last_index")
		err := os.CopyFS(dir, os.DirFS(n.Dir))
		return err == nil && before != "" && n.Info("last_index") == before && n.Info("applied_index") == before
	})
	return dir
}

// err makes the mistake.
func (d *diskTrial) err() {
	for _, n := range d.others {
		if d.diskCase.others == "run" {
			d.stops = append(d.stops, d.claims.keepAsking(n, n.ID))
		} else {
			n.Kill()
		}
	}
	switch d.mistake {
	case copyAlive:
		d.stops = append(d.stops, d.claims.keepAsking(d.node, d.node.ID))
	case copyStopped:
		d.node.Stop()
		d.stopped = true
	default:
		d.node.Kill()
	}
	switch d.mistake {
	case copyAlive, copyStopped, copyKilled:
		d.copied = process.New(d, 1).Nodes[0]
		d.copied.ID, d.copied.Dir, d.copied.Args = d.node.ID, d.image, d.node.Args
		d.start(d.copied)
		return
	case emptyDisk:
		d.node.Dir = d.TempDir()
	default:
		d.node.Dir = d.image
	}
	d.start(d.node)
}

// start starts a process, and clients that ask it for the lock.
func (d *diskTrial) start(n *process.Node) {
	n.Start()
	d.stops = append(d.stops, d.claims.keepAsking(n, d.name(n)))
}

func (d *diskTrial) name(n *process.Node) string {
	if n == d.copied {
		return "the copy"
	}
	return n.ID
}

// startAll has all nodes run again, the one that was copied among them.
func (d *diskTrial) startAll() {
	for _, n := range d.others {
		if !n.Running() {
			d.start(n)
			d.settle()
		}
	}
	switch d.mistake {
	case copyStopped:
		d.node.Continue()
		d.stopped = false
		d.stops = append(d.stops, d.claims.keepAsking(d.node, d.node.ID))
	case copyKilled:
		d.start(d.node)
	case copyAlive: // its next start must not depend on the copy
		d.node.Kill()
		d.node.Start()
	}
}

// processes returns those that run.
func (d *diskTrial) processes() (out []*process.Node) {
	for _, n := range append(slices.Clone(d.c.Nodes), d.copied) {
		if n != nil && n.Running() && !(d.stopped && n == d.node) {
			out = append(out, n)
		}
	}
	return out
}

// readiness returns what /readyz says, "" if the node is ready.
func readiness(n *process.Node) string {
	client := http.Client{Timeout: 5 * time.Second}
	resp, err := client.Get("http://" + n.HTTP + "/readyz")
	if err != nil {
		return noAnswer
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if resp.StatusCode == http.StatusOK {
		return ""
	}
	return strings.TrimPrefix(strings.TrimSpace(string(text)), "not ready: ")
}

const noAnswer = "no answer"

// calm is how long the readiness of all processes must stay the same: an election takes about a second, and nodes that refuse one
// another ask for the reason once a second.
const calm = 2500 * time.Millisecond

// steady returns one text for all that a node says in turn while it can't reach its leader.
func steady(why string) string {
	if why == "loading" || why == "replaying the raft log" || strings.HasPrefix(why, "the leader, ") {
		return "no way to the leader"
	}
	return why
}

// settle waits until the readiness of all processes lasts, and checks those that aren't ready.
func (d *diskTrial) settle() {
	d.Helper()
	var was []string
	var changes []string
	defer func() {
		if d.Failed() {
			d.Logf("the last changes of readiness:\n%s", strings.Join(changes[max(0, len(changes)-8):], "\n"))
		}
	}()
	since := time.Now()
	process.UntilWithin(d, 2*process.Wait, "the processes settle", func() bool {
		var now []string
		for _, n := range d.processes() {
			now = append(now, steady(readiness(n)))
		}
		if slices.Contains(now, noAnswer) || !slices.Equal(was, now) {
			was, since = now, time.Now()
			changes = append(changes, fmt.Sprintf("%s %q", since.Format(time.TimeOnly), now))
		}
		return time.Since(since) > calm
	})
	for _, n := range d.processes() {
		why := readiness(n)
		if why == "" {
			continue
		}
		brief := strings.TrimPrefix(strings.ReplaceAll(why, n.Dir, ""), " ")
		d.note("%s: %.70s", d.name(n), brief)
		if n.Info("raft_role") == "halted" {
			d.checkHalted(n, why)
		}
		if why == "no leader" && d.diskCase.others == "run" {
			d.Errorf("%s doesn't say why it has no leader", d.name(n))
		}
	}
}

// checkHalted: a node that serves nobody says why in its log and to clients, and is the one that the mistake was made with.
func (d *diskTrial) checkHalted(n *process.Node, why string) {
	d.Helper()
	if n != d.node && n != d.copied || n == d.node && d.mistake == copyAlive {
		d.Errorf("%s was told to stop: %s", n.ID, why)
	}
	if !strings.Contains(n.Log(), why[:40]) {
		d.Errorf("the log of %s doesn't say why it stopped", n.ID)
	}
	process.Until(d, "clients of "+n.ID+" are told why", func() bool {
		_, err := d.claims.answers(d.name(n))
		return err != nil && strings.Contains(err.Error(), why)
	})
}

// mend does what halted processes tell their operator to do.
func (d *diskTrial) mend() {
	for _, n := range d.processes() {
		if n.Info("raft_role") != "halted" {
			continue
		}
		why := readiness(n)
		if strings.Contains(why, "Stop any other process") {
			for _, m := range d.processes() {
				if m != n && m.ID == n.ID {
					m.Kill()
				}
			}
		}
		n.Kill()
		n.Dir = d.TempDir()
		if strings.Contains(why, "its own --node-id") {
			n.ID = "n4"
		}
		if d.born == "join" || n.ID == "n4" {
			n.Args = []string{"--join", d.others[0].Raft}
		} else if n == d.copied {
			n.Args = append(slices.Clone(n.Args), "--raft-advertise", n.Raft) // the line has the address of the original
		}
		n.Start()
		n.Ready()
		d.note("serves after it was emptied")
	}
}
