package stats

import (
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/tests/bubble"
)

// A run above the threshold is remembered, at most one sample a second and event.
func TestLatencyEvents(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := &New().Latency
		write := []fsm.Command{{Args: []string{"set", "k", "v"}}}
		read := []fsm.Command{{Args: []string{"get", "k"}}}
		l.note(write, time.Hour, time.Now())
		l.Millis.Store(100)
		l.note(write, 99*time.Millisecond, time.Now())
		if e := l.of(eventWrite); len(e.samples) != 0 {
			t.Fatalf("noted %v", e)
		}
		for i := range LatencySamplesMax + 10 {
			l.note(write, time.Duration(100+i)*time.Millisecond, time.Now())
			l.note(write, 100*time.Millisecond, time.Now())
			time.Sleep(time.Second)
		}
		l.note(read, time.Second, time.Now())
		e := l.of(eventWrite)
		if n := len(e.samples); n != LatencySamplesMax || e.samples[n-1].millis != e.longest || e.longest != 100+LatencySamplesMax+9 {
			t.Errorf("%d samples, the longest %d", len(e.samples), e.longest)
		}
		if n := l.Reset([]string{"latency", "reset", eventRead, "nosuch"}).Int; n != 1 || len(l.of(eventRead).samples) != 0 {
			t.Errorf("forgot %d events", n)
		}
		if n := l.Reset([]string{"latency", "reset"}).Int; n != 1 {
			t.Errorf("forgot %d events", n)
		}
	})
}
