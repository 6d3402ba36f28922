package main

import (
	"bytes"
	"math"
	"runtime/trace"
	"slices"
	"testing"
	"time"

	exptrace "golang.org/x/exp/trace"
)

func echo(in <-chan int, out chan<- int) {
	for x := range in {
		out <- x
	}
}

// TestHandOversAreRead: a real trace of two goroutines that hand over by channels.
func TestHandOversAreRead(t *testing.T) {
	var text bytes.Buffer
	if err := trace.Start(&text); err != nil {
		t.Skip(err) // go test -trace
	}
	there, back := make(chan int), make(chan int)
	go echo(there, back)
	for i := range 20 {
		<-time.After(grantPause)
		trace.WithRegion(t.Context(), "hand over", func() {
			there <- i
			<-back
		})
	}
	close(there)
	trace.Stop()
	l, err := readTimeline("client", &text)
	if err != nil {
		t.Fatal(err)
	}
	took, chains := newTracedNodes([]*timeline{l}).grants()
	if len(took) != 20 {
		t.Errorf("%d regions were read, want 20", len(took))
	}
	got := typical(largestGroup(chains, goroutines))
	for i := range got { // the times depend on the machine
		got[i].Woke, got[i].Ran, got[i].Called, got[i].Call, got[i].CallTook = 0, 0, 0, "", 0
	}
	own := step{Node: "client", Goroutine: "bench.TestHandOversAreRead", Waited: "-"}
	want := []step{own, {Node: "client", Goroutine: "bench.echo", Waited: "chan receive"}, own}
	want[2].Waited = "chan receive"
	if !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// awake is an activation from woken on that runs a µs later, until it waits again.
func awake(woken exptrace.Time, by exptrace.GoID, name, waited string, until exptrace.Time) *activation {
	const micro = exptrace.Time(time.Microsecond)
	return &activation{woken: woken * micro, by: by, name: name, waited: waited, states: []state{
		{since: woken * micro, is: exptrace.GoRunnable}, {since: (woken + 1) * micro, is: exptrace.GoRunning}, {since: until * micro, is: exptrace.GoWaiting},
	}}
}

// TestMessagesAreFollowed: from the client to the leader, to the follower and back,
// though the trace doesn't say which goroutine sent a message.
func TestMessagesAreFollowed(t *testing.T) {
	const nobody = exptrace.NoGoroutine
	client := &timeline{node: "client", end: 200_000, regions: []region{{goroutine: 1, begin: 6_000, end: 110_000}}, activations: map[exptrace.GoID][]*activation{
		1: {awake(5, nobody, "main", "sleep", 25), awake(100, nobody, "main", onNetwork, 120)},
	}}
	leader := &timeline{node: "leader", end: 200_000, activations: map[exptrace.GoID][]*activation{
		1: {awake(20, nobody, "serve", onNetwork, 40), awake(80, 2, "serve", "select", 95)},
		2: {awake(70, nobody, "receive", onNetwork, 85)},
		3: {awake(96, 1, "clean up", "select", 99)},
	}}
	follower := &timeline{node: "follower", end: 200_000, activations: map[exptrace.GoID][]*activation{9: {awake(35, nobody, "store", onNetwork, 65)}}}
	took, chains := newTracedNodes([]*timeline{client}, []*timeline{leader}, []*timeline{follower}).grants()
	if len(took) != 1 || len(chains) != 1 {
		t.Fatalf("%v ms, %d chains, want one of each", took, len(chains))
	}
	want := []step{
		{Node: "client", Goroutine: "main", Waited: "-", Ran: 14}, {Node: "leader", Goroutine: "serve", Waited: onNetwork, Woke: 1, Ran: 14},
		// The answer is 5 µs on its way after the follower has gone to wait.
		{Node: "follower", Goroutine: "store", Waited: onNetwork, Woke: 1, Ran: 29}, {Node: "leader", Goroutine: "receive", Waited: onNetwork, Woke: 6, Ran: 9},
		{Node: "leader", Goroutine: "serve", Waited: "select", Woke: 1, Ran: 14}, {Node: "client", Goroutine: "main", Waited: onNetwork, Woke: 6, Ran: 9},
	}
	if !slices.Equal(chains[0], want) {
		t.Errorf("steps %+v, want %+v", chains[0], want)
	}
	if sum := total(chains[0]); math.Abs(sum-took[0]) > 1e-9 {
		t.Errorf("the steps take %v ms, the region %v", sum, took[0])
	}
}

// TestTypicalSteps: medians of the chains that most have in common.
func TestTypicalSteps(t *testing.T) {
	store := func(ran float64) []step { return []step{{Goroutine: "serve", Ran: 1}, {Goroutine: "store", Ran: ran}} }
	got := typical(largestGroup([][]step{{{Goroutine: "serve", Ran: 9}}, store(30), store(10), store(20)}, goroutines))
	if want := store(20); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
