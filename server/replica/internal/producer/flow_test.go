package producer

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// submitAs submits n requests of a user. In the text, # stands for the number of each.
func (b *testProducer) submitAs(user string, n int, text string) {
	b.t.Helper()
	for i := range n {
		r := newRequest(b.t.Context(), parse(strings.Replace(text, "#", strconv.Itoa(i), 1)))
		r.Client.User = user
		if err := b.submit(r); err != nil {
			b.t.Fatal(err)
		}
	}
}

// takeAll returns all batches that may be in flight.
func (b *testProducer) takeAll() (batches []*fsm.Batch) {
	for x := b.NextBatch(toLeader); x != nil; x = b.NextBatch(toLeader) {
		batches = append(batches, x)
	}
	return batches
}

// entry takes and answers the batches of one entry, and returns how many commands of each user it had, and their size.
func (b *testProducer) entry() (commands map[string]int, size int) {
	commands = map[string]int{}
	for _, x := range b.takeAll() {
		for _, c := range b.answer(x, nil) {
			commands[x.Clients[c.Client].User]++
			size += c.Size()
		}
	}
	return commands, size
}

// TestRenewalPassesEveryFlood checks that renewals are sent at once, without a result for any earlier batch, whatever a user has queued.
func TestRenewalPassesEveryFlood(t *testing.T) {
	for name, flood := range map[string]struct {
		n       int
		text    string
		ownPass bool // the renewals of the same user pass, too
	}{
		"large values":  {64, "set k# " + strings.Repeat("v", 1_000_000), true},
		"one large key": {64, "set k " + strings.Repeat("v", 1_000_000), true},
		"endless loops": {100, "eval loop 1 k#", true},
		"new scripts":   {1000, "eval new# 1 k", false},
		"light values":  {200, "set k# " + strings.Repeat("v", 60_000), false},
		"small values":  {50_000, "set k# v", false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestProducer(t)
			b.knowEndless()
			b.know("", "evalsha renew 0", 50)
			b.submitAs("flood", flood.n, flood.text)
			b.takeAll()
			users := []string{"a", "b", "a", "c", "a", "d", "e"}
			if flood.ownPass {
				users = append(users, "flood")
			}
			for i, user := range users {
				b.submitAs(user, 1, fmt.Sprintf("evalsha renew 1 lock%d", i))
				if x := b.NextBatch(toLeader); x == nil || len(x.Commands) != 1 || x.Clients[0].User != user {
					t.Fatalf("renewal %d, of user %s, is not sent at once", i, user)
				}
			}
		})
	}
}

// TestUsersGetEqualShares checks that users with a backlog get about the same bytes, whatever the size and number of their commands,
// and that an entry stays small.
func TestUsersGetEqualShares(t *testing.T) {
	b := newTestProducer(t)
	sizes := map[string]int{"first": 1_000_000, "second": 100_000, "third": 300_000}
	for _, user := range []string{"first", "second", "third"} {
		b.submitAs(user, 40_000_000/sizes[user], "set "+user+"# "+strings.Repeat("v", sizes[user]))
	}
	sent := map[string]int{}
	for range 30 {
		commands, size := b.entry()
		if size == 0 || size > schedule.InFlightWeight+sizes["first"] {
			t.Fatalf("an entry has %d bytes", size)
		}
		for user, n := range commands {
			sent[user] += n * sizes[user]
		}
	}
	for user, n := range sent {
		if len(sent) != len(sizes) || n > sent["second"]+4_000_000 || n < sent["second"]-4_000_000 {
			t.Errorf("the share of %s is unequal: %v", user, sent)
		}
	}
}

// TestHeavyRequestDoesNotStarve checks that the largest command gets its turn among users that always have a smaller one.
func TestHeavyRequestDoesNotStarve(t *testing.T) {
	b := newTestProducer(t)
	value := strings.Repeat("v", 200_000)
	for i := range 20 {
		b.submitAs(strconv.Itoa(i), 1, "set k"+strconv.Itoa(i)+" "+value)
	}
	b.submitAs("large", 1, "set large "+strings.Repeat("v", fsm.ValueMax))
	for range 200 {
		commands, _ := b.entry()
		if commands["large"] == 1 {
			return
		}
		for user := range commands {
			b.submitAs(user, 1, "set k"+user+" "+value)
		}
	}
	t.Fatal("the large command was not sent")
}

// TestNewScriptsShareEntries checks that cheap new scripts share entries, on one key or on many.
func TestNewScriptsShareEntries(t *testing.T) {
	for _, text := range []string{"eval new# 1 k", "eval new# 0", "evalsha same 1 k#"} {
		b := newTestProducer(t)
		b.submitAs("u", 1000, text)
		first, _ := b.entry()
		second, _ := b.entry()
		if first["u"] < 20 || first["u"] > 50 || first["u"]+second["u"] != 1000 {
			t.Errorf("%s: the entries have %d and %d scripts, want some dozens and the rest", text, first["u"], second["u"])
		}
		b.wantEmpty()
	}
}

// TestNewScriptsCostWhatTheirUserDid checks that a user's new scripts run one at a time once they have been expensive, and that those of
// other users don't.
func TestNewScriptsCostWhatTheirUserDid(t *testing.T) {
	b := newTestProducer(t)
	b.submitAs("loops", 100, "eval new# 0 loop")
	b.entry()
	b.submitAs("other", 10, "eval cheap# 0")
	if commands, _ := b.entry(); commands["loops"] != 1 || commands["other"] != 10 {
		t.Errorf("the entry has %v, want 1 endless loop and 10 other scripts", commands)
	}
}

// TestOneUserNeedsNoTurns checks that the backlog of a single flow is sent in order, without claims.
func TestOneUserNeedsNoTurns(t *testing.T) {
	b := newTestProducer(t)
	b.submitAs("u", 50_000, "set k# v")
	for next := 0; next < 50_000; {
		for _, x := range b.takeAll() {
			for _, c := range b.answer(x, nil) {
				if c.Args[1] != "k"+strconv.Itoa(next) || b.queue.Claims != 0 {
					t.Fatalf("command %d is %v, beside %d claims", next, c.Args, b.queue.Claims)
				}
				next++
			}
		}
	}
	b.wantEmpty()
}

// TestUnreadRepliesHoldUpOnlyTheirUser checks a renewal whose reply may be large, such as a user's first script.
func TestUnreadRepliesHoldUpOnlyTheirUser(t *testing.T) {
	b := newTestProducer(t)
	unread := b.Replies.Share()
	unread.SetUser("bad")
	unread.Charge(1 << 30)
	b.submitAs("bad", 3, "getex k#")
	b.submitAs("good", 1, "eval renew 1 lock")
	if commands, _ := b.entry(); commands["good"] != 1 || commands["bad"] != 0 {
		t.Errorf("the entry has the commands %v", commands)
	}
}
