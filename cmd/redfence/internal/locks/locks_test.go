package locks

import (
	"context"
	"strings"
	"testing"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/server/redfencetest"
)

// TestWatchGoesOn checks that a stream whose connection breaks misses no event, and that one can begin at an event of the past.
func TestWatchGoesOn(t *testing.T) {
	addr := redfencetest.Start(t, 1).Addr()
	do := func(args ...any) {
		t.Helper()
		if _, err := (&operator.Target{Addr: addr}).Do(t.Context(), args...); err != nil {
			t.Fatal(err)
		}
	}
	do("set", "before", "alice", "px", "60000") // a node without any event knows no place to go on from
	events, lost := make(chan lockEvent, 100), make(chan error, 100)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	from := func(place string) {
		_ = follow(ctx, operator.Target{Addr: addr}, subscription{pattern: "*", place: place},
			func(e lockEvent) error { events <- e; return nil }, func(err error) { lost <- err })
	}
	go from("")
	first := <-events
	if first.Event != "watch" || first.Place == "" {
		t.Fatalf("the stream begins with %+v", first)
	}
	do("client", "kill", "type", "pubsub")
	<-lost // the next connection is not there yet
	do("set", "door", "alice", "px", "60000")
	want := lockEvent{Event: "grant", Name: "door", Client: "alice"}
	check := func(e lockEvent) {
		t.Helper()
		e.Place, e.Token = "", 0
		if e != want {
			t.Errorf("got %+v", e)
		}
	}
	check(<-events)
	go from(first.Place)
	check(<-events)
}

// TestHintForAnUnprintableName checks that the quotes of a name don't become a part of a suggested pattern.
func TestHintForAnUnprintableName(t *testing.T) {
	if got := (&lister{pattern: "a\x1b"}).nothing(t.Context()); strings.Contains(got, "*") {
		t.Errorf("got %s", got)
	}
}

func TestExplainedReservation(t *testing.T) {
	x := &explanation{node: new(operator.Target), name: "door", lock: parseLock(map[any]any{"type": "lock", "mode": "exclusive", "holding": int64(1), "holders": []any{
		map[any]any{"owner": "zoe", "offered": int64(1)},
	}})}
	if got := x.text(); !strings.HasPrefix(got, "door is free and reserved for zoe") {
		t.Errorf("got:\n%s", got)
	}
}
