package producer

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/server/replica/internal/schedule/queue"
	"github.com/redfence/redfence/tests/bubble"
)

// endless is the script that the tests of the order answer with a high cost. All others are cheap.
const (
	endless     = "loop"
	endlessCost = 1_000_000
)

// parse returns the commands of a text such as "set a x; eval loop 1 a y". The last word of each is its label.
func parse(text string) (commands []fsm.Command) {
	for c := range strings.SplitSeq(text, ";") {
		commands = append(commands, fsm.Command{Args: strings.Fields(c)})
	}
	return commands
}

func label(c *fsm.Command) string { return c.Args[len(c.Args)-1] }

// call calls Execute in a bubble, and returns when the caller waits.
func (b *testProducer) call(commands []fsm.Command) context.CancelFunc { return b.callAs("", commands) }

// callAs is call for a user.
func (b *testProducer) callAs(user string, commands []fsm.Command) context.CancelFunc {
	ctx, cancel := context.WithCancel(b.t.Context())
	go func() {
		share := b.Replies.Share()
		defer share.Release()
		_, _ = b.Execute(ctx, fsm.Client{User: user}, commands, share)
	}()
	synctest.Wait()
	return cancel
}

// answer resolves a batch. It defers the commands for which deferred returns true, and those of the same client behind them. It
// returns the other ones.
func (b *testProducer) answer(x *fsm.Batch, deferred func(*fsm.Command) bool) (ran []fsm.Command) {
	answers := make([]fsm.Answer, len(x.Commands))
	for i, c := range x.Commands {
		answers[i].Cost = 10
		if slices.Contains(c.Args, endless) {
			answers[i].Cost = endlessCost
		}
		if i > 0 && fsm.Deferred(&answers[i-1]) && x.Commands[i-1].Client == c.Client || deferred != nil && deferred(&c) {
			answers[i] = fsm.DeferredAnswer(answers[i].Cost)
		} else {
			ran = append(ran, c)
		}
	}
	b.Resolve(&fsm.BatchResult{Producer: x.Producer, Sequence: x.Sequence, Status: fsm.Done, Answers: answers})
	return ran
}

// take takes the next batch and compares the labels of its commands with want.
func (b *testProducer) take(want string) *fsm.Batch {
	b.t.Helper()
	synctest.Wait()
	x := b.NextBatch(toLeader)
	var got []string
	for i := 0; x != nil && i < len(x.Commands); i++ {
		got = append(got, label(&x.Commands[i]))
	}
	if strings.Join(got, " ") != want {
		b.t.Fatalf("the next batch has %q, want %q", got, want)
	}
	return x
}

// run takes and answers batches with the given labels.
func (b *testProducer) run(batches ...string) {
	b.t.Helper()
	for _, want := range batches {
		b.answer(b.take(want), nil)
	}
}

// wantEmpty checks that nothing is left of the requests.
func (b *testProducer) wantEmpty() {
	b.t.Helper()
	if q := b.queue; q.Usage != (queue.Usage{}) || len(b.inflight) == 0 && !q.IsIdle() {
		b.t.Fatalf("the queue is not empty: %+v", q)
	}
}

// knowEndless records the cost of the endless script.
func (b *testProducer) knowEndless() { b.know("first", "eval loop 0", endlessCost) }

func (b *testProducer) know(user, call string, cost int64) {
	b.queue.Costs.Learn(&queue.Request{Client: fsm.Client{User: user}, Cmds: parse(call)}, []fsm.Answer{{Cost: cost}})
}

// inBubble runs f with a producer in a bubble. f must end all calls.
func inBubble(t *testing.T, f func(b *testProducer)) {
	bubble.Test(t, func(t *testing.T) {
		b := newTestProducer(t)
		b.knowEndless()
		f(b)
		synctest.Wait()
		b.wantEmpty()
	})
}

// TestReleaseWaitsForItsAcquire checks that a command waits for an older, deferred one that names its key, and that commands with
// other keys don't.
func TestReleaseWaitsForItsAcquire(t *testing.T) {
	multi := func(watched []fsm.Watched, queued ...string) []fsm.Command {
		exec := &fsm.Exec{Watched: watched}
		for _, c := range queued {
			exec.Commands = append(exec.Commands, fsm.Queued{DB: 0, Args: strings.Fields(c)})
		}
		return []fsm.Command{{Args: []string{"exec", "label"}, Exec: exec}}
	}
	for name, c := range map[string]struct{ acquire, release []fsm.Command }{
		"EVAL":         {parse("eval new 1 k a"), parse("del k r")},
		"EVALSHA":      {parse("evalsha 0123 2 j k a"), parse("unlink k r")},
		"seat":         {[]fsm.Command{{Space: 2, Args: strings.Fields("eval new 1 k a")}}, []fsm.Command{{Space: 2, Args: strings.Fields("del k r")}}},
		"several keys": {parse("eval new 1 k a"), parse("mset j v k r")},
		"pipeline":     {parse("eval new 1 k a"), parse("set j r; del k r")},
		"native lock":  {parse("eval new 1 k a"), parse("lock.release k r")},
		"MULTI first":  {multi(nil, "eval new 0", "set k v"), parse("del k r")},
		"MULTI second": {parse("eval new 1 k a"), multi(nil, "set j v", "del k")},
		"WATCH":        {parse("eval new 1 k a"), multi([]fsm.Watched{{Key: "k"}}, "set j v")},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *testProducer) {
				b.call(c.acquire)
				b.answer(b.take(label(&c.acquire[0])), func(*fsm.Command) bool { return true })
				first := b.take(label(&c.acquire[0]))
				b.call(c.release)
				b.call(parse("set other o"))
				b.call([]fsm.Command{{DB: 1, Args: strings.Fields("set k db")}})
				b.run("o db")
				b.take("") // the script may be deferred again
				b.answer(first, nil)
				b.run(strings.TrimSpace(strings.Repeat(label(&c.release[0])+" ", len(c.release))))
			})
		})
	}
}

// TestLightCommandWaitsForAnOlderOne checks that a light command overtakes a heavy one for which a batch had no room, unless they name
// the same key, also if they are of different users.
func TestLightCommandWaitsForAnOlderOne(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		value := strings.Repeat("v", schedule.InFlightWeight)
		b.call(parse("set j " + value + " o"))
		b.call(parse("set k " + value + " a"))
		b.callAs("other", parse("del k r"))
		b.call(parse("del i s"))
		b.run("o s", "a r")
	})
}

// TestLargeReplyKeepsItsPlace checks the order of a key behind a command that waits for the budget of replies.
func TestLargeReplyKeepsItsPlace(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		share := b.Replies.Share()
		share.Charge(1 << 30)
		b.call(parse("set k v get a"))
		b.call(parse("del k r"))
		b.call(parse("set j o"))
		b.run("o")
		share.Release()
		b.run("a r")
	})
}

// TestDeferredCommandKeepsItsPlace checks that commands that were not expected to be deferred stay ahead of those that were not
// sent yet, also before their callers have submitted them again.
func TestDeferredCommandKeepsItsPlace(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		b.call(parse("set k a"))
		b.call(parse("set k b"))
		first := b.take("a b")
		b.call(parse("del k r"))
		b.answer(first, func(*fsm.Command) bool { return true })
		b.run("a", "b", "r")
	})
}

// TestSplitPipelineKeepsItsPlace checks that a pipeline that takes several batches keeps the keys of the commands that it has left,
// and only those.
func TestSplitPipelineKeepsItsPlace(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		b.call(parse("set j a; set i b; eval loop 0 c; eval loop 1 k d"))
		b.call(parse("del k r"))
		b.call(parse("del j s"))
		b.run("a b", "s c", "d", "r")
	})
}

// TestRequestOfAClosedIDKeepsItsPlace checks that a command that was held back doesn't overtake a request that returns to the queue.
func TestRequestOfAClosedIDKeepsItsPlace(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		b.call(parse("eval loop 0 l"))
		b.call(parse("set k a"))
		b.call(parse("eval loop 1 k r"))
		b.Lost(toLeader, 9, b.take("l a").Sequence, true)
		b.result(1, fsm.Closed, 0)
		b.SetID(12)
		b.run("a r", "l")
	})
}

// TestCallerThatLeavesFreesItsKeys checks that no command waits for one whose caller has given up.
func TestCallerThatLeavesFreesItsKeys(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		b.call(parse("eval loop 0 l"))
		first := b.take("l")
		cancel := b.call(parse("eval loop 1 k a"))
		b.call(parse("del k r"))
		b.take("")
		cancel()
		b.Check()
		b.run("r")
		b.answer(first, nil)
	})
}

// TestScriptIsExpensiveAfterNoScript checks that the cost of a script is recorded even if its first call cost nothing.
func TestScriptIsExpensiveAfterNoScript(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		b.call(parse("evalsha sha 0 loop a"))
		b.result(b.take("a").Sequence, fsm.Done, 1)
		b.call(parse("evalsha sha 0 loop b"))
		b.run("b")
		b.call(parse("evalsha sha 0 loop c"))
		b.call(parse("evalsha sha 0 loop d"))
		b.run("c", "d")
	})
}

// TestLongQueue checks that 100,000 expensive scripts pass one by one, beside commands with other keys. It would take minutes if a
// batch looked at all of them.
func TestLongQueue(t *testing.T) {
	const n = 100_000
	b := newTestProducer(t)
	b.knowEndless()
	submit := func(text string) {
		if err := b.submit(newRequest(t.Context(), parse(text))); err != nil {
			t.Fatal(err)
		}
	}
	for i := range n {
		submit(fmt.Sprintf("eval loop 1 k%d %d", min(i, n/2), i)) // half of them on one key
	}
	for i := range n {
		submit("set other o")
		ran := b.answer(b.NextBatch(toLeader), nil)
		if len(ran) != 2 || !slices.ContainsFunc(ran, func(c fsm.Command) bool { return label(&c) == strconv.Itoa(i) }) {
			t.Fatalf("batch %d has %v", i, ran)
		}
	}
	b.wantEmpty()
}

// TestClaimsAreBounded checks that a command with very many keys takes bounded memory, and that others keep their order beside it.
func TestClaimsAreBounded(t *testing.T) {
	inBubble(t, func(b *testProducer) {
		b.call(parse("eval loop 0 l"))
		first := b.take("l")
		args := []string{"eval", endless, strconv.Itoa(schedule.ClaimsMax + 100)}
		for i := range schedule.ClaimsMax + 100 {
			args = append(args, strconv.Itoa(i))
		}
		b.call(cmds(append(args, "m")...))
		b.call(parse("eval loop 1 k a"))
		b.call(parse("del k r"))
		b.take("")
		if b.queue.Claims > schedule.ClaimsMax+2*schedule.ClaimsEach {
			t.Errorf("%d claims", b.queue.Claims)
		}
		b.answer(first, nil)
		b.run("m", "a", "r")
	})
}

// TestResentBatchKeepsItsAcked checks that a failover doesn't tell the state machine that a batch was made after a deferral.
func TestResentBatchKeepsItsAcked(t *testing.T) {
	b := newTestProducer(t)
	b.submitKeys("a")
	b.wantBatch("1:a")
	b.submitKeys("a")
	b.wantBatch("2:a")
	b.result(1, fsm.Done, 1)
	b.SetRoute(toAnother)
	if x := b.NextBatch(toAnother); x.Sequence != 2 || x.Acked != 0 {
		t.Errorf("got %+v", x)
	}
}
