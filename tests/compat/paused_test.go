package compat_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/tests/internal/process"
)

var loadTime = flag.Duration("load", 2*time.Second, "duration of the load in TestPausedHolders")

const (
	pausedPrefix = "paused:"
	pausedLease  = time.Second
	// pausedStep is the least time from the expiry to the rival's acquire, and from there to the late release. It exceeds toleranceMs,
	// so neither 0 nor the time since the expiry passes for the overlap.
	pausedStep  = 400 * time.Millisecond
	toleranceMs = 100
)

// pause is the overrun of one library's holder.
type pause struct {
	chain   *toolchain
	library string
	seats   bool

	acquire, release call // of the rival, and of the former holder
}

// call is a call of a library, with the times that its process measured in Unix milliseconds.
type call struct {
	ok         bool
	start, end int64
	note       string // the error, or untold
}

// untold is the note of a call whose library doesn't report its result.
const untold = "untold"

// historyRecord is an incident of redfence history --json.
type historyRecord struct {
	Event, Name  string
	Holder, Next struct {
		User string
		Addr string `json:"client-addr"`
	}
	Lease   int64 `json:"lease-ms"`
	Overlap int64 `json:"overlap-ms"`
}

// TestPausedHolders pauses holders past their leases while rivals take the locks. After full load and a kill of the leader, one command
// must name both clients of each lock, and the overlap.
func TestPausedHolders(t *testing.T) {
	pauses := slices.DeleteFunc([]*pause{
		{chain: python, library: "redis-py 8 Lock"}, {chain: golang, library: "redsync/go-redis", seats: true},
		{chain: node, library: "redlock 5/ioredis 5"}, {chain: java, library: "Redisson RLock"},
	}, func(p *pause) bool { return !strings.Contains(p.chain.name+" "+p.library, *only) })
	if len(pauses) == 0 {
		t.Skip("-only selects none of its libraries")
	}
	c := process.Start(t, 3)
	leader := c.Leader()
	t.Run("pause", func(t *testing.T) {
		for _, p := range pauses {
			t.Run(p.chain.name, func(t *testing.T) {
				t.Parallel()
				p.run(t, c, leader)
			})
		}
	})
	fullLoad(t, c)
	leader = c.Leader()
	leader.Kill()
	leader.Start()
	c.Ready()

	cmd := exec.Command(process.Binary(t), "history", "--json", "--addr", leader.Client)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	var history struct{ Incidents []historyRecord }
	if err := errors.Join(err, json.Unmarshal(out, &history)); err != nil {
		t.Fatalf("redfence history: %v\n%s", err, out)
	}
	for _, p := range pauses {
		if p.release.end != 0 { // otherwise its subtest was skipped or has failed
			p.check(t, history.Incidents)
		}
	}
}

func (p *pause) name() string { return pausedPrefix + p.chain.name }

func (p *pause) user(role string) string { return p.chain.name + "-" + role }

// run causes the overrun. Without seats, the holder connects to the leader and the rival to a follower.
func (p *pause) run(t *testing.T, c *process.Cluster, leader *process.Node) {
	run, err := p.chain.prepare(t)
	if err != nil {
		testenv.Missing(t, err.Error())
	}
	start := func(role string, n *process.Node) stepper {
		user, addresses := library{Name: p.user(role)}, n.Client
		if p.seats {
			addresses = seats(c, 0, 1, 2)
		}
		setUser(t, n, user.Name, append(user.rules(), "~*", "&*"))
		return startStepper(t, run(p.library, user.urls(addresses), p.name(), "steps"), programLimit)
	}
	holder, rival := start("holder", leader), start("rival", c.Others(leader)[0])
	holder.acquire(pausedLease)
	holder.signal(syscall.SIGSTOP)
	<-time.After(pausedLease + pausedStep)
	p.acquire = rival.acquire(time.Hour)
	<-time.After(pausedStep)
	holder.signal(syscall.SIGCONT)
	p.release = holder.ask("release")
	if p.release.ok {
		t.Error("the former holder released the lock")
	}
	if !rival.ask("release").ok {
		t.Error("the rival lost the lock")
	}
}

func (p *pause) check(t *testing.T, records []historyRecord) {
	records = slices.DeleteFunc(slices.Clone(records), func(x historyRecord) bool { return x.Event != model.Overrun || x.Name != p.name() })
	if len(records) != 1 {
		t.Errorf("%s: want one overrun, got %+v", p.library, records)
		return
	}
	// Each command took effect between the start and the end of its call.
	x, least, most := records[0], p.release.start-p.acquire.end, p.release.end-p.acquire.start
	t.Logf("%s: %+v; the clients measured an overlap of %d to %d ms", p.library, x, least, most)
	if x.Holder.User != p.user("holder") || x.Next.User != p.user("rival") || x.Holder.Addr == "" || x.Next.Addr == "" {
		t.Errorf("%s: the record doesn't name both clients", p.library)
	}
	if x.Overlap < least-toleranceMs || x.Overlap > most+toleranceMs {
		t.Errorf("%s: the overlap is off by more than %d ms", p.library, toleranceMs)
	}
	if x.Lease != pausedLease.Milliseconds() {
		t.Errorf("%s: want a lease of %v", p.library, pausedLease)
	}
}

// fullLoad saturates all nodes for -load with pipelines that acquire new names. Half are released, and half expire.
func fullLoad(t *testing.T, c *process.Cluster) {
	const connections, rounds = 12, 50
	var workers sync.WaitGroup
	var expiring atomic.Int64
	ctx, began := t.Context(), time.Now()
	for worker := range connections {
		pipe := c.Nodes[worker%len(c.Nodes)].Redis().Pipeline()
		workers.Go(func() {
			for n := 0; time.Since(began) < *loadTime; n++ {
				for i := range rounds {
					name := fmt.Sprintf("load:%d:%d:%d", worker, n, i)
					pipe.SetNX(ctx, name+":expires", name, 50*time.Millisecond)
					pipe.SetNX(ctx, name, name, time.Minute)
					pipe.Del(ctx, name)
				}
				// An overloaded cluster may refuse commands.
				if _, err := pipe.Exec(ctx); err == nil {
					expiring.Add(rounds)
				}
			}
		})
	}
	workers.Wait()
	t.Logf("load: %d commands and %d expiring keys in %v", 3*expiring.Load(), expiring.Load(), time.Since(began).Round(time.Millisecond))
	if expiring.Load() == 0 {
		t.Error("every pipeline of the load failed")
	}
}

// stepper is a running program in the mode "steps" of README.md.
type stepper struct {
	t      *testing.T
	cmd    *exec.Cmd
	input  io.Writer
	output *bufio.Scanner
}

func startStepper(t *testing.T, cmd *exec.Cmd, limit time.Duration) stepper {
	var stderr bytes.Buffer
	cmd.Stderr, cmd.SysProcAttr = &stderr, testenv.ChildAttr()
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	context.AfterFunc(ctx, func() { cmd.Process.Kill() })
	t.Cleanup(func() {
		cancel()
		if err := cmd.Wait(); t.Failed() && (stderr.Len() > 0 || cmd.ProcessState.Exited()) {
			t.Logf("%v\n%s", err, &stderr)
		}
	})
	return stepper{t, cmd, input, bufio.NewScanner(output)}
}

func (s stepper) ask(request ...any) call {
	c, err := s.exchange(request...)
	if err != nil {
		s.t.Fatalf("%v: %v", request, err)
	}
	if c.note != "" && c.note != untold {
		s.t.Logf("%v: %s", request, c.note)
	}
	return c
}

// exchange sends a request and reads its answer. It returns an error if the program has ended.
func (s stepper) exchange(request ...any) (c call, err error) {
	if _, err := fmt.Fprintln(s.input, request...); err != nil {
		return c, err
	}
	for s.output.Scan() {
		line := strings.NewReader(s.output.Text())
		if _, err := fmt.Fscan(line, &c.ok, &c.start, &c.end); err != nil {
			continue // GLIDE logs to stdout
		}
		note, err := io.ReadAll(line)
		c.note = strings.TrimSpace(string(note))
		return c, err
	}
	return call{}, errEnded
}

// acquire retries until the program has the lock, and returns the last call.
func (s stepper) acquire(lease time.Duration) (c call) {
	process.Until(s.t, "the lock is acquired", func() bool {
		c = s.ask("acquire", lease.Milliseconds())
		return c.ok
	})
	return c
}

func (s stepper) signal(sig syscall.Signal) {
	if err := s.cmd.Process.Signal(sig); err != nil {
		s.t.Fatal(err)
	}
}
