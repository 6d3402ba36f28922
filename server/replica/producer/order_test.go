package producer

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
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
	q := &b.queue
	if q.len != 0 || q.claimed != 0 || q.keys != nil || b.queued != 0 || b.bytes != 0 {
		b.t.Fatalf("%d requests, %d claims, %d keys, %d commands and %d bytes are left", q.len, q.claimed, len(q.keys), b.queued, b.bytes)
	}
	if len(b.inflight) == 0 && (q.owed != 0 || len(q.byKey) > 1 || q.last != nil && (!q.last.isIdle() || q.last.weight != 0)) {
		b.t.Fatalf("%d flows are left, %d of them owed, the last one %+v", len(q.byKey), q.owed, q.last)
	}
}

// knowEndless records the cost of the endless script.
func (b *testProducer) knowEndless() {
	b.costs.note("first", &parse("eval loop 0")[0], &fsm.Answer{Cost: endlessCost})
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

// TestReleaseWaitsForItsAcquire checks that a command waits for an older one with a new script that names its key, and that
// commands with other keys don't.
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
				first := b.take(label(&c.acquire[0]))
				b.call(c.release)
				b.call(parse("set other o"))
				b.call([]fsm.Command{{DB: 1, Args: strings.Fields("set k db")}})
				b.run("o db")
				b.take("") // the script may be deferred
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
		value := strings.Repeat("v", window)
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
		args := []string{"eval", endless, strconv.Itoa(claimsMax + 100)}
		for i := range claimsMax + 100 {
			args = append(args, strconv.Itoa(i))
		}
		b.call(cmds(append(args, "m")...))
		b.call(parse("eval loop 1 k a"))
		b.call(parse("del k r"))
		b.take("")
		if b.queue.claimed > claimsMax+2*claimsEach {
			t.Errorf("%d claims", b.queue.claimed)
		}
		b.answer(first, nil)
		b.run("m", "a", "r")
	})
}

// TestCommandsInOrderClaimNothing checks that the order per key takes no work while no request is held back.
func TestCommandsInOrderClaimNothing(t *testing.T) {
	b := newTestProducer(t)
	r := b.submitKeys("a", "a")[0]
	if n := testing.AllocsPerRun(10, func() { b.queue.isBlocked(r) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	b.wantBatch("1:aa")
	b.wantEmpty()
}

// TestRivalVotesFollowANewScript checks that the votes of a race reach the leader while their script's first call is in flight, and
// that all other commands keep their order.
func TestRivalVotesFollowANewScript(t *testing.T) {
	for name, c := range map[string]struct {
		deferred bool
		release  []fsm.Command
		rest     []string
	}{
		"command":      {false, onSeat("del k r"), []string{"r c"}},
		"other script": {false, onSeat("eval other 1 k r"), []string{"r c"}},
		"pipeline":     {false, onSeat("eval new 1 k r; del k r"), []string{"r r c"}},
		"shared port":  {false, parse("eval new 1 k r"), []string{"r c"}},
		"deferred":     {true, onSeat("del k r"), []string{"a", "b", "r c"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *testProducer) {
				b.call(onSeat("eval new 1 k a"))
				first := b.take("a")
				b.call(onSeat("eval new 1 k b"))
				second := b.take("b")
				b.call(c.release)
				b.call(onSeat("eval new 1 k c"))
				b.take("")
				for _, x := range []*fsm.Batch{first, second} {
					b.answer(x, func(*fsm.Command) bool { return c.deferred })
				}
				b.run(c.rest...)
			})
		})
	}
	t.Run("deferred vote", func(t *testing.T) {
		inBubble(t, func(b *testProducer) {
			b.call(onSeat("eval new 1 k a"))
			b.answer(b.take("a"), func(*fsm.Command) bool { return true })
			again := b.take("a")
			b.call(onSeat("eval new 1 k b"))
			b.take("")
			b.answer(again, nil)
			b.run("b")
		})
	})
}

// TestVotesKeepTheirOrderBesideExpensiveCommands checks that a release by the acquire's own script can't overtake it while entries may
// defer commands, whichever node has sent the expensive one.
func TestVotesKeepTheirOrderBesideExpensiveCommands(t *testing.T) {
	for name, seen := range map[string]fsm.Answer{"expensive": {Cost: endlessCost}, "deferred": fsm.DeferredAnswer(0)} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *testProducer) {
				b.Resolve(&fsm.BatchResult{Producer: 99, Sequence: 1, Answers: []fsm.Answer{{}, seen}})
				b.call(onSeat("eval new 1 k a"))
				acquire := b.take("a")
				b.call(onSeat("eval new 1 k r"))
				b.take("")
				b.answer(acquire, func(*fsm.Command) bool { return true })
				b.run("a", "r")

				<-time.After(strictOrderFor)
				b.call(onSeat("eval newer 1 k a"))
				first := b.take("a")
				b.call(onSeat("eval newer 1 k b"))
				b.run("b")
				b.answer(first, nil)
			})
		})
	}
}

// onSeat parses commands that came through a seat port.
func onSeat(text string) []fsm.Command {
	commands := parse(text)
	for i := range commands {
		commands[i].Space = 2
	}
	return commands
}
