package replica

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/memory"
)

// pushList appends a number of texts to the list l.
func pushList(t *testing.T, n *Node, texts int) {
	t.Helper()
	args := []string{"rpush", "l"}
	for i := range texts {
		args = append(args, strconv.Itoa(i))
	}
	do(t, n, args...)
}

// pushLargeList makes a list whose reply has some 1.3 MB.
func pushLargeList(t *testing.T, n *Node) { pushList(t, n, 20_000) }

func TestPipelineIsAnsweredInOrder(t *testing.T) { inVirtualTime(t, testPipelineIsAnsweredInOrder) }

func testPipelineIsAnsweredInOrder(t *testing.T) {
	n := start(t, testConfig(t, "n1", t.TempDir()))
	ready(t, n)
	var cmds []fsm.Command
	for range 100 {
		cmds = append(cmds, command("incr", "c"))
	}
	answers, err := n.Do(t.Context(), fsm.Client{}, cmds)
	if err != nil {
		t.Fatal(err)
	}
	for i, a := range answers {
		wantReply(t, a.Value, reply.Integer(int64(i+1)))
	}
}

// TestPipelineWithLargeReplies checks that a pipeline is answered as far as there is memory for replies, on the leader and on
// a follower, with reads alone and behind a write. All memory is released (promise 8).
func TestPipelineWithLargeReplies(t *testing.T) { inVirtualTime(t, testPipelineWithLargeReplies) }

func testPipelineWithLargeReplies(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	pushLargeList(t, c.nodes[leader])
	for _, n := range []*Node{c.nodes[leader], c.nodes[c.another(leader)]} {
		for _, first := range [][]string{{"lrange", "l", "0", "-1"}, {"set", "x", "1"}} {
			pipeline := []fsm.Command{{Args: first}}
			for range 50 {
				pipeline = append(pipeline, fsm.Command{Args: []string{"lrange", "l", "0", "-1"}})
			}
			share, rounds := n.Replies().Share(), 0
			for left := pipeline; len(left) > 0; rounds++ {
				answers, err := n.DoSome(t.Context(), client("x"), left, share)
				if err != nil || len(answers) == 0 {
					t.Fatalf("%d answers, %v", len(answers), err)
				}
				for i := range answers {
					if left[i].Args[0] == "lrange" && len(answers[i].Value.Elems) != 20_000 {
						t.Fatalf("%.100v", answers[i].Value)
					}
				}
				if used := n.Replies().Used(); used > 60<<20 {
					t.Errorf("replies of %d MB at once", used>>20)
				}
				left = left[len(answers):]
				share.Release()
			}
			if rounds < 3 {
				t.Errorf("%s: everything was answered in %d rounds", strings.Join(first, " "), rounds)
			}
			if used := n.Replies().Used(); used != 0 {
				t.Errorf("%d bytes were not released", used)
			}
		}
	}
}

// TestWithoutMemoryForReplies checks that large replies are refused while clients don't read theirs, both for reads and for
// commands in the log, and that a refused command changes nothing. Small replies and writes are served (promises 8 and 9).
func TestWithoutMemoryForReplies(t *testing.T) { inVirtualTime(t, testWithoutMemoryForReplies) }

func testWithoutMemoryForReplies(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.NoLeaderWait, cfg.AnswerWait = time.Second, time.Second })
	leader := c.leader()
	pushLargeList(t, c.nodes[leader])
	for _, n := range []*Node{c.nodes[leader], c.nodes[c.another(leader)]} {
		greedy := n.Replies().Share()
		greedy.Charge(RepliesMax + memory.Free)
		for _, commands := range [][]string{{"lrange l 0 -1"}, {"set x 1", "lrange l 0 -1"}} {
			var pipeline []fsm.Command
			for _, words := range commands {
				pipeline = append(pipeline, fsm.Command{Args: strings.Fields(words)})
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			if _, err := n.Do(ctx, client("x"), pipeline); !errors.Is(err, memory.ErrFull) && !errors.Is(err, ErrTooBusy) {
				t.Errorf("%q: %v", commands, err)
			}
			cancel()
		}
		if v := do(t, n, "exists", "x"); v.Int != 0 {
			t.Error("a refused command was executed")
		}
		do(t, n, "set", "y", "1")
		if v := do(t, n, "get", "y"); v.Str != "1" {
			t.Errorf("a small read got %v", v)
		}
		greedy.Release()
		if v := do(t, n, "lrange", "l", "0", "-1"); len(v.Elems) != 20_000 {
			t.Errorf("with memory for replies: %.100v", v)
		}
	}
}

// TestExpensivePipeline checks that a pipeline of expensive commands takes several entries, so that other commands run in
// between, and that each of its commands runs once and in order (promises 6 and 8).
func TestExpensivePipeline(t *testing.T) { inVirtualTime(t, testExpensivePipeline) }

func testExpensivePipeline(t *testing.T) {
	c := newCluster(t, 3)
	node := c.nodes[c.another(c.leader())]
	pushList(t, node, 50_000)
	before := c.nodes[c.leader()].Stats().EntriesApplied.Load()
	var pipeline []fsm.Command
	for i := range 100 {
		pipeline = append(pipeline, fsm.Command{Args: []string{"lrem", "l", "0", "none"}}, fsm.Command{Args: []string{"append", "order", string(rune('a' + i%26))}})
	}
	answers, err := node.Do(t.Context(), client("x"), pipeline)
	if err != nil || len(answers) != len(pipeline) {
		t.Fatalf("%d answers, %v", len(answers), err)
	}
	for i := range answers {
		want := reply.Integer(0)
		if i%2 == 1 {
			want = reply.Integer(int64(i/2 + 1))
		}
		wantReply(t, answers[i].Value, want)
	}
	order := do(t, node, "get", "order").Str
	for i := range order {
		if order[i] != byte('a'+i%26) {
			t.Fatalf("executed in the order %s", order)
		}
	}
	if n := c.nodes[c.leader()].Stats().EntriesApplied.Load() - before; n < 4 {
		t.Errorf("the pipeline took only %d entries", n)
	}
}

// TestScriptThatReturnsErrPutOff checks that a script that returns the answer of a deferred command runs once: it was
// executed, and is not sent again (promise 6).
func TestScriptThatReturnsErrPutOff(t *testing.T) { inVirtualTime(t, testScriptThatReturnsErrPutOff) }

func testScriptThatReturnsErrPutOff(t *testing.T) {
	n := newCluster(t, 1).nodes[0]
	const script = `redis.call('incr', KEYS[1]) return redis.error_reply(ARGV[1])`
	got := do(t, n, "eval", script, "1", "runs", fsm.ErrDeferred.Str)
	wantReply(t, got, fsm.ErrDeferred)
	wantReply(t, do(t, n, "get", "runs"), reply.String("1"))
}

// TestDeferredCommandWithoutMemoryForReplies checks that a deferred command is executed also while clients read their replies
// slowly. DoSome answers at least one command, or returns an error.
func TestDeferredCommandWithoutMemoryForReplies(t *testing.T) {
	inVirtualTime(t, testDeferredCommandWithoutMemoryForReplies)
}

func testDeferredCommandWithoutMemoryForReplies(t *testing.T) {
	n := newCluster(t, 1).nodes[0]
	do(t, n, "set", "big", strings.Repeat("x", 6<<20))
	full := n.Replies().Share()
	full.Charge(RepliesMax)
	defer full.Release()
	var all sync.WaitGroup
	for range 30 {
		all.Go(func() {
			share := n.Replies().Share()
			defer share.Release()
			for range 20 {
				answers, err := n.DoSome(t.Context(), client("x"), cmds("getex", "big", "persist"), share)
				if err != nil || len(answers) != 1 || answers[0].Value.Kind != reply.Bulk {
					t.Errorf("%d answers, %v", len(answers), err)
				}
				share.Release()
			}
		})
	}
	all.Wait()
}
