package hashcheck

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

const (
	// A member waits for another's hash for answerWait, plus slowerMax times as long as its own hash took.
	answerWait = 3 * time.Second
	slowerMax  = 4
	// pollMin and pollMax bound the backoff between two requests for a hash that is pending.
	pollMin = 20 * time.Millisecond
	pollMax = time.Second
	// beginTimeout is how long Verify waits for the leader to begin a check, beside the time that the previous check may take.
	beginTimeout = 8 * time.Second
)

// ErrNotBegun is the error of Verify if no leader has begun the check.
var ErrNotBegun = errors.New("no leader began the hash check: the cluster has no quorum")

// Request is a request to a member. It is sent as JSON.
type Request struct {
	Index uint64 // of the check whose hash is wanted
	Begin bool   // begin a check now, or as soon as you lead
}

// Answer is a member's answer to a Request. It is sent as JSON.
type Answer struct {
	Disk    string
	Version string
	Hash    string // in hex; "" if the member has none for the index
	Pending bool   // it may have one later
	Halted  bool   // it has diverged
}

// Answer answers a member's request at once.
func (c *Checker) Answer(r Request) Answer {
	a := Answer{Disk: c.Self.Get().Disk, Version: c.Version, Halted: c.hasHalted()}
	if a.Halted {
		return a
	}
	applied := c.State.Applied() // first: an entry is captured before it counts as applied
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Begin {
		c.requested = true
		c.due.Notify()
	}
	a.Pending = applied < r.Index || c.index >= r.Index
	for _, h := range c.hashes {
		if h.index == r.Index {
			a.Hash = h.hash
		}
		a.Pending = a.Pending && h.index < r.Index
	}
	return a
}

// ask sends a request to a member, which may be this node.
func (c *Checker) ask(node string, r Request) Answer {
	if node == c.Self.Get().Node {
		return c.Answer(r)
	}
	return c.Ask(node, r)
}

// collect returns the hashes of all members at an index. took is how long this node needed for its own.
func (c *Checker) collect(index uint64, took time.Duration) Round {
	withTimeout := context.WithTimeout // a slow member must not delay the halt of one that has diverged
	if c.verifying.Load() > 0 {
		withTimeout = c.WithDiskTimeout
	}
	ctx, cancel := withTimeout(c.Context, answerWait+slowerMax*took)
	defer cancel()
	members := c.Raft.Members()
	r := Round{Index: index, Members: make([]Member, len(members))}
	var asked sync.WaitGroup
	for i, m := range members {
		asked.Go(func() {
			a := c.ask(m.ID, Request{Index: index})
			for wait := pollMin; a.Pending && sleep.For(wait, ctx.Done()); wait = min(2*wait, pollMax) {
				a = c.ask(m.ID, Request{Index: index})
			}
			r.Members[i] = Member{Node: m.ID, Voter: m.Voter, Answer: a}
		})
	}
	asked.Wait()
	slices.SortFunc(r.Members, func(a, b Member) int { return strings.Compare(a.Node, b.Node) })
	return r
}

// RequestCheck asks for a check now, and returns at once. It tells all members, since any of them may lead next.
func (c *Checker) RequestCheck() {
	for _, m := range c.Raft.Members() {
		c.Spawn(func() { c.ask(m.ID, Request{Begin: true}) })
	}
}

// Verify returns the result of a check that follows the entries that this node has applied. The error is ErrNotBegun or that of ctx.
func (c *Checker) Verify(ctx context.Context) (Round, error) {
	c.verifying.Add(1)
	defer c.verifying.Add(-1)
	disks, cancel := c.WithDiskTimeout(c.Context, beginTimeout)
	defer cancel()
	after, waited := c.State.Applied(), time.Duration(0)
	for {
		c.mu.Lock()
		last, isRunning := c.last, c.index > c.last.Index
		c.mu.Unlock()
		switch {
		case last.Index > after:
			return last, nil
		case waited >= beginTimeout && !isRunning && disks.Err() != nil || c.hasHalted() || c.Context.Err() != nil:
			return Round{}, ErrNotBegun
		case !isRunning:
			if waited%pollMax == 0 {
				c.RequestCheck()
			}
			waited += pollMin
		}
		if !sleep.For(pollMin, ctx.Done()) {
			return Round{}, ctx.Err()
		}
	}
}
