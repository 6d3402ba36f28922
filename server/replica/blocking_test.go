package replica

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/consensus"
)

// blocked is a blocking command that waits.
type blocked struct {
	Waiting
	woken chan struct{}
}

// block starts a blocking command, which must wait.
func block(t *testing.T, n *Node, args ...string) *blocked {
	t.Helper()
	b := &blocked{woken: make(chan struct{}, 1)}
	answers, w, err := n.Block(t.Context(), fsm.Client{}, []fsm.Command{command(args...)}, n.Replies().Share(), func() { b.woken <- struct{}{} })
	if err != nil || w == nil {
		t.Fatalf("%q does not wait: %+v %v", args, answers, err)
	}
	b.Waiting = w
	return b
}

// wantAnswer waits for the answer and compares it.
func (b *blocked) wantAnswer(t *testing.T, want reply.Value) {
	t.Helper()
	select {
	case <-b.woken:
	case <-time.After(10 * time.Second):
		t.Fatal("the waiting command got no answer")
	}
	a, ok := b.Answer()
	if !ok {
		t.Fatal("onAnswer was called without an answer")
	}
	wantReply(t, a.Value, want)
}

func (b *blocked) wantWaiting(t *testing.T) {
	t.Helper()
	if a, ok := b.Answer(); ok {
		t.Fatalf("the waiting command got the answer %+v", a)
	}
}

func popped(key, text string) reply.Value { return reply.List(reply.String(key), reply.String(text)) }

// areWaiting returns a function that returns true if n commands wait, as every running node knows.
func areWaiting(c *cluster, n int) func() bool {
	return func() bool {
		for _, node := range c.nodes {
			if node == nil {
				continue
			}
			got := 0
			node.state.View(func(s *fsm.State) { got = s.Waiting() })
			if got != n {
				return false
			}
		}
		return true
	}
}

// TestWaitingCommandsAreServedInOrder checks that commands that wait on all nodes are served in the order of their arrival,
// by a push on any other node, and that the state machine drops the delivered replies.
func TestWaitingCommandsAreServedInOrder(t *testing.T) {
	inVirtualTime(t, testWaitingCommandsAreServedInOrder)
}

func testWaitingCommandsAreServedInOrder(t *testing.T) {
	c := newCluster(t, 3)
	var line []*blocked
	for i := range 9 {
		line = append(line, block(t, c.nodes[i%3], "blpop", "l", "0"))
	}
	for i := range line {
		do(t, c.nodes[(i+1)%3], "rpush", "l", fmt.Sprint(i))
		line[i].wantAnswer(t, popped("l", fmt.Sprint(i)))
		if i+1 < len(line) {
			line[i+1].wantWaiting(t)
		}
	}
	for _, n := range c.nodes {
		do(t, n, "incr", "c") // acknowledges the replies
	}
	eventually(t, 5*time.Second, "no reply is cached", func() bool {
		cached := 0
		c.nodes[0].state.View(func(s *fsm.State) { cached = s.CachedReplies() })
		return cached == 0
	})
}

// TestWaitingCommandsOutliveTheLeader checks that a command that waits on a surviving node is answered once, whatever happens
// to the leader between the wait and the push (promise 6).
func TestWaitingCommandsOutliveTheLeader(t *testing.T) {
	inVirtualTime(t, testWaitingCommandsOutliveTheLeader)
}

func testWaitingCommandsOutliveTheLeader(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	survivor := c.another(leader)
	other := c.another(leader, survivor)
	first, second := block(t, c.nodes[survivor], "blpop", "l", "0"), block(t, c.nodes[other], "brpop", "l", "0")
	c.kill(leader)
	wantReply(t, do(t, c.nodes[other], "rpush", "l", "a", "b", "c"), reply.Integer(3))
	first.wantAnswer(t, popped("l", "a"))
	second.wantAnswer(t, popped("l", "c"))
	wantReply(t, do(t, c.nodes[survivor], "lrange", "l", "0", "-1"), reply.List(reply.String("b")))
}

// TestLargeReplyOfAWaitingCommand checks that a reply that is too large for the leader to send arrives without another write.
func TestLargeReplyOfAWaitingCommand(t *testing.T) { inVirtualTime(t, testLargeReplyOfAWaitingCommand) }

func testLargeReplyOfAWaitingCommand(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	large := strings.Repeat("x", 128<<10)
	for range 3 {
		line := block(t, c.nodes[c.another(leader)], "blpop", "l", "0")
		eventually(t, 5*time.Second, "the command waits", areWaiting(c, 1))
		began := time.Now()
		do(t, c.nodes[leader], "rpush", "l", large)
		line.wantAnswer(t, popped("l", large))
		if took := time.Since(began); took > consensus.CommitTimeout*4/5 {
			t.Errorf("the reply arrived after %v", took)
		}
	}
}

// TestWaitsOfADeadNodeEnd checks that the waits of a node that is gone end within a few seconds, and that those of the others
// keep their order.
func TestWaitsOfADeadNodeEnd(t *testing.T) { inVirtualTime(t, testWaitsOfADeadNodeEnd) }

func testWaitsOfADeadNodeEnd(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	dies := c.another(leader)
	block(t, c.nodes[dies], "blpop", "l", "0")
	alive := block(t, c.nodes[c.another(leader, dies)], "blpop", "l", "0")
	eventually(t, 5*time.Second, "two wait", areWaiting(c, 2))
	c.kill(dies)
	eventually(t, 10*time.Second, "one waits", areWaiting(c, 1))
	do(t, c.nodes[leader], "rpush", "l", "x")
	alive.wantAnswer(t, popped("l", "x"))
}

// TestEndOfAWait checks that a command whose wait has ended is never served, and that the wait of a served command can't be
// ended.
func TestEndOfAWait(t *testing.T) { inVirtualTime(t, testEndOfAWait) }

func testEndOfAWait(t *testing.T) {
	c := newCluster(t, 3)
	n := c.nodes[c.another(c.leader())]
	first, second, third := block(t, n, "blpop", "l", "0"), block(t, n, "blpop", "l", "0"), block(t, n, "blpop", "l", "0")
	if unserved, err := first.End(context.Background()); !unserved || err != nil {
		t.Fatalf("End of a waiting command returned %v, %v", unserved, err)
	}
	second.Leave()
	eventually(t, 5*time.Second, "one waits", areWaiting(c, 1))
	do(t, n, "rpush", "l", "x")
	third.wantAnswer(t, popped("l", "x"))
	if unserved, err := third.End(context.Background()); unserved || err != nil {
		t.Fatalf("End of a served command returned %v, %v", unserved, err)
	}
	first.wantWaiting(t)
}

// TestBlockWithoutAWait checks that Block returns the answer of a command that can be served at once, and of a wrong one.
func TestBlockWithoutAWait(t *testing.T) { inVirtualTime(t, testBlockWithoutAWait) }

func testBlockWithoutAWait(t *testing.T) {
	n := newCluster(t, 1).nodes[0]
	do(t, n, "rpush", "l", "x")
	onAnswer := func() { t.Error("onAnswer was called") }
	answers, w, err := n.Block(t.Context(), fsm.Client{}, []fsm.Command{command("get", "k"), command("blpop", "l", "0")}, n.Replies().Share(), onAnswer)
	if err != nil || w != nil {
		t.Fatal(w, err)
	}
	wantReply(t, answers[1].Value, popped("l", "x"))
	answers, w, err = n.Block(t.Context(), fsm.Client{}, []fsm.Command{command("blpop", "l", "x")}, n.Replies().Share(), onAnswer)
	if err != nil || w != nil || !answers[0].Value.IsError() {
		t.Fatal(answers, w, err)
	}
}

// TestWaitsAfterASnapshot checks that a node finds the replies of its waiting commands in a snapshot that replaces the
// entries in which they were served.
func TestWaitsAfterASnapshot(t *testing.T) { inVirtualTime(t, testWaitsAfterASnapshot) }

func testWaitsAfterASnapshot(t *testing.T) {
	c := newCluster(t, 1)
	n := c.nodes[0]
	served, lost, still := block(t, n, "blpop", "l", "0"), block(t, n, "blpop", "m", "0"), block(t, n, "blpop", "k", "0")
	var b bytes.Buffer
	_, err := n.state.Capture().WriteTo(&b)
	if err != nil {
		t.Fatal(err)
	}
	ahead, err := fsm.Restore(&b)
	if err != nil {
		t.Fatal(err)
	}
	// This node has not applied these entries: two commands are served, and one reply is acknowledged.
	index := ahead.Applied()
	apply := func(e fsm.Entry) {
		e.Stamp.Term = 99
		index++
		if _, err := ahead.Apply(index, 99, fsm.AppendEntry(nil, &e)); err != nil {
			t.Fatal(err)
		}
	}
	apply(fsm.Entry{Kind: fsm.OpenProducer, Open: fsm.Open{Node: "n1", Disk: n.self.Get().Disk, Epoch: 1}}) // too old: ignored
	id, next := uint64(0), n.counters.BatchesSent.Load()+1                                                  // none was sent twice
	n.state.View(func(s *fsm.State) { id = s.WaitingProducers()[0].ID })
	push := fsm.Batch{Producer: id, Sequence: next, Clients: []fsm.Client{{}}, Commands: []fsm.Command{command("rpush", "l", "x"), command("rpush", "m", "x")}}
	apply(fsm.Entry{Kind: fsm.Batches, Batches: []fsm.Batch{push}})
	acked := fsm.Batch{Producer: id, Sequence: next + 1, AckedRequests: []uint64{2}}
	apply(fsm.Entry{Kind: fsm.Batches, Batches: []fsm.Batch{acked}})

	b.Reset()
	if _, err := ahead.Snapshot().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	if err := n.state.Restore(io.NopCloser(&b)); err != nil {
		t.Fatal(err)
	}
	served.wantAnswer(t, popped("l", "x"))
	lost.wantAnswer(t, fsm.ErrUnknownOutcome)
	still.wantWaiting(t)
}
