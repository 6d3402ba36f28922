package hashcheck

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/peers"
)

const (
	// bytesPerInterval is the size of the state above which the interval grows in proportion, so that the CPU share stays constant.
	bytesPerInterval = 64 << 20
	// hashesKept is how many of its hashes a member keeps for members that lag.
	hashesKept = 8
)

// Config has the settings of a Checker, and what it needs of its node.
type Config struct {
	Version  string // of the binary and its protocol
	Interval time.Duration

	Self     *peers.Self
	Peers    *peers.Store
	Raft     *consensus.Raft
	State    *statemachine.Machine
	Leader   *leader.Leader
	Counters *counters.Counters
	Log      *slog.Logger
	Context  context.Context // ends when the node begins to close
	Spawn    func(func())    // starts a goroutine of the node

	// Ask sends a request to another member. It returns an empty answer if the member is unreachable, or doesn't know the request.
	Ask func(node string, r Request) Answer
	// WithDiskTimeout is context.WithTimeout, extended while a member has a slow disk.
	WithDiskTimeout func(context.Context, time.Duration) (context.Context, context.CancelFunc)
	// Diverged halts the node.
	Diverged func(why error)
}

// Checker runs the checks of one node. It is safe for concurrent use.
type Checker struct {
	Config
	due       wake.Signal
	verifying atomic.Int32 // calls of Verify in progress
	outvoted  uint64       // index of the last check if a quorum had another hash in it, else 0; only Run uses it

	mu        sync.Mutex
	next      *fsm.Snapshot // waits for Run; a newer one replaces it
	index     uint64        // of the last capture
	captured  time.Time     // when that was, or the node's start
	requested bool          // a member wants a check now
	hashes    []indexedHash // oldest first
	last      Round
	diverged  map[string]Member // by node id; a member stays until it is found equal
}

type indexedHash struct {
	index uint64
	hash  string
}

// New returns a checker. Run must be started once raft runs.
func New(c Config) *Checker {
	return &Checker{Config: c, due: wake.New(), captured: time.Now(), diverged: map[string]Member{}}
}

// Capture takes the state at the entry of a check, and returns at once.
func (c *Checker) Capture(state *fsm.Snapshot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next, c.index, c.captured, c.requested = state, state.Index(), time.Now(), false
	c.due.Notify()
}

// Run takes part in checks, and begins them while the node leads, until the node closes or has diverged.
func (c *Checker) Run() {
	tick := time.NewTicker(min(c.Interval, time.Second))
	defer tick.Stop()
	for !c.hasHalted() {
		c.mu.Lock()
		state, requested, age := c.next, c.requested, time.Since(c.captured)
		c.next = nil
		c.mu.Unlock()
		if state != nil {
			c.check(state)
		} else if t := c.Leader.Term(); t != nil && (requested || c.isDue(age)) {
			if _, err := t.Propose(fsm.HashCheck()); err == nil {
				_, _ = t.Propose(fsm.Entry{Kind: fsm.Batches}) // tells the followers of the commit, which else takes up to a second
			}
		}
		select {
		case <-c.Context.Done():
			return
		case <-c.due:
		case <-tick.C:
		}
	}
}

func (c *Checker) hasHalted() bool { return c.Self.Get().Diverged != "" }

// isDue returns true if the periodic check is due, given the age of the last one.
func (c *Checker) isDue(age time.Duration) bool {
	intervals := 1.0
	c.State.View(func(s *fsm.State) { intervals = max(1, float64(s.Memory())/bytesPerInterval) })
	return age.Seconds() >= intervals*c.Interval.Seconds() && len(c.Raft.Members()) > 1
}

// check hashes a state, compares it with the other members', and halts the node if it is outvoted for the second time.
func (c *Checker) check(state *fsm.Snapshot) {
	index, began, digest := state.Index(), time.Now(), sha256.New()
	_, _ = state.WriteTo(statemachine.PausingWriter(digest, c.Context.Done())) // as fsm.Snapshot.Hash; a hash accepts every write
	c.mu.Lock()
	c.hashes = append(c.hashes[max(0, len(c.hashes)+1-hashesKept):], indexedHash{index, hex.EncodeToString(digest.Sum(nil))})
	c.mu.Unlock()

	round := c.collect(index, time.Since(began))
	round.judge()
	c.report(&round)
	switch {
	case !round.outvotes(c.Answer(Request{Index: index})):
		c.outvoted = 0
	case c.outvoted == 0:
		c.outvoted = index
		c.RequestCheck()
	default:
		c.Diverged(fmt.Errorf("its state hash differs from that of a quorum (%s) at entries %d and %d",
			strings.Join(round.nodes(Equal), ", "), c.outvoted, index))
	}
}

// report logs, counts and records the result of a check.
func (c *Checker) report(r *Round) {
	equal, differing := r.nodes(Equal), r.nodes(Differs)
	if len(equal)+len(differing) > 0 {
		c.Counters.HashChecks.Add(1)
	}
	if len(differing) > 0 {
		c.Counters.HashMismatches.Add(1)
		c.Log.Error("state hash mismatch: see RedfenceReplicasDiverged in docs/operations.md", "index", r.Index, "differing", differing, "equal", equal)
	}
	if halted := r.nodes(Halted); len(halted) > 0 {
		c.Log.Error("member has diverged and halted: see RedfenceReplicasDiverged in docs/operations.md", "members", halted)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = *r
	for _, m := range r.Members {
		if m.Verdict == Equal {
			delete(c.diverged, m.Node)
		} else if m.Verdict != NotCompared {
			c.diverged[m.Node] = m
		}
	}
}

// Divergence returns Differs or Halted if a member has diverged with its present disk, as far as this node knows, else "".
func (c *Checker) Divergence(node string) Verdict {
	id := c.Self.Get()
	if node == id.Node && id.Diverged != "" {
		return Halted
	}
	c.mu.Lock()
	m, found := c.diverged[node]
	c.mu.Unlock()
	if !found || node != id.Node && c.Peers.Match(node, m.Disk) != peers.SameDisk {
		return ""
	}
	return m.Verdict
}
