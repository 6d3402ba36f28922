package pubsub

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
)

// subscribeAs returns a subscriber of a user that may read all keys. Its messages are discarded.
func subscribeAs(t *testing.T, b *Broker, user string, kind Kind, names ...string) *Subscriber {
	s, far := newSubscriber(t, b)
	u, err := acl.NewUser(user).With([]string{"~*"}, acl.NewCommands(nil, nil))
	if err != nil {
		t.Fatal(err)
	}
	s.SetUser(func() *acl.User { return u })
	go func() { _, _ = io.Copy(io.Discard, far) }()
	s.Subscribe(kind, names, true)
	return s
}

func numbered(format string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

// The index finds each pattern that matches, once, and none that was removed.
func TestIndexFindsWhatMatches(t *testing.T) {
	text := func(letters string) *rapid.Generator[string] {
		return rapid.StringOfN(rapid.RuneFrom([]rune(letters)), 0, 5, -1)
	}
	rapid.Check(t, func(t *rapid.T) {
		x, channel := newIndex(), text(`aab*\`).Draw(t, "channel")
		var want, got []string
		for _, name := range rapid.SliceOfDistinct(text(`aaab**?[]\`), rapid.ID).Draw(t, "patterns") {
			p := &topic{topicName: topicName{uint8(rapid.IntRange(0, 2).Draw(t, "space")), name}, kind: Pattern}
			x.add(p)
			if rapid.IntRange(0, 3).Draw(t, "removed") == 0 {
				x.remove(p)
			} else if p.space == 1 && fsm.Match(name, channel) {
				want = append(want, name)
			}
		}
		x.candidates(1, channel, func(p *topic) {
			if fsm.Match(p.name, channel) {
				got = append(got, p.name)
			}
		})
		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("found %q, want %q", got, want)
		}
	})
}

// Patterns with other prefixes cost an event nothing, and the watcher of 10,000 locks that end together gets all their events.
func TestOtherPrefixesCostNothing(t *testing.T) {
	b := NewBroker(func(int) {})
	for _, format := range []string{"__lock@0__:svc%d:*", "__keyspace@0__:svc%d:*", "svc%d:*"} {
		subscribeAs(t, b, "others", Pattern, numbered(format, 5000)...)
	}
	subscribeAs(t, b, "all channels", Pattern, "*")
	b.StartEvents()
	b.PublishLock(&fsm.Event{Name: "grant", Key: "svc5000:a"}, 0)
	b.Publish(0, "svc12", "m")
	b.PublishAbout("svc", 0, "__keyspace@0__:svc", "lock.grant")
	if spent := StepsMax - b.budget.left; spent > 2*(PushSteps+3) || b.Delivered.Load() != 2 {
		t.Errorf("%d steps for %d messages", spent, b.Delivered.Load())
	}
	subscribeAs(t, b, "batch", Pattern, "__lock@0__:batch:*")
	b.StartEvents()
	for _, key := range numbered("batch:%d", 10_000) {
		b.PublishLock(&fsm.Event{Name: "release", Key: key}, 0)
	}
	if b.Overrun() || b.Delivered.Load() != 10_002 || b.Dropped.Load() != 0 {
		t.Errorf("overrun %v, %d delivered, %d dropped", b.Overrun(), b.Delivered.Load(), b.Dropped.Load())
	}
}

// An overrun cuts off subscribers that cause it. The others get every message, also those of the same user.
func TestOverrunCutsOffItsCause(t *testing.T) {
	channel := strings.Repeat("a", 2000) + "z"
	slow := "*" + strings.Repeat("a", 50) + "%d"
	for name, tt := range map[string]struct {
		user                  string
		connections, patterns int
		format                string
	}{
		"slow patterns":          {"other", 1, 100, slow},
		"of the same user":       {"good", 3, 30, slow},
		"on many connections":    {"other", 300, 1, slow},
		"a fan-out of a message": {"other", 30, 100, "[a%d]*"},
	} {
		t.Run(name, func(t *testing.T) {
			subscriptions := 0
			b := NewBroker(func(n int) { subscriptions += n })
			var costly []*Subscriber
			for names := range slices.Chunk(numbered(tt.format, tt.connections*tt.patterns), tt.patterns) {
				costly = append(costly, subscribeAs(t, b, tt.user, Pattern, names...))
				costly[len(costly)-1].conn.Close() // its messages are counted as dropped
			}
			good := []*Subscriber{
				subscribeAs(t, b, "good", Pattern, "*z"), subscribeAs(t, b, "good", Channel, channel), subscribeAs(t, b, "good", Pattern, "b*"),
			}
			b.StartEvents()
			b.budget.left = laterSteps // a shorter test
			const messages = 40
			for range messages {
				b.Publish(0, channel, "m")
			}
			if !b.Overrun() || !slices.ContainsFunc(costly, (*Subscriber).IsCutOff) || slices.ContainsFunc(good, (*Subscriber).IsCutOff) {
				t.Errorf("overrun %v; the wrong subscribers were cut off", b.Overrun())
			}
			if got := b.Delivered.Load() - b.Dropped.Load(); got != 2*messages {
				t.Errorf("ordinary subscribers got %d messages, want %d", got, 2*messages)
			}
			for _, s := range append(costly, good...) {
				s.Leave()
			}
			if subscriptions != 0 || !b.patterns.empty() {
				t.Errorf("%d subscriptions are left", subscriptions)
			}
		})
	}
}

// A costly subscriber that has missed nothing stays, and gets the messages of the next entry.
func TestSuspensionEndsWithTheEntry(t *testing.T) {
	b := NewBroker(func(int) {})
	s := subscribeAs(t, b, "u", Pattern, "a*")
	b.budget.left = PushSteps
	b.Publish(0, "a", "the last that fits")
	b.Publish(0, "b", "for no subscriber")
	if s.suspended != b.budget.entry {
		t.Fatal("the round has not ended")
	}
	b.StartEvents()
	b.Publish(0, "a", "m")
	if s.IsCutOff() || b.Delivered.Load() != 2 {
		t.Errorf("cut off %v, %d messages", s.IsCutOff(), b.Delivered.Load())
	}
}
