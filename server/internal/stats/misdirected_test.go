package stats

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// A client that takes the nodes for masters is told of the seats once a minute,
// by the node that it asked in vain, and counted each time.
func TestHintOnceAMinute(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		st := replica.Status{Node: "n2", Members: []replica.MemberStatus{
			{Node: "n1", Client: "a:6", Seats: []string{"a:1", "a:2"}}, {Node: "n2", Client: "b:6", Seats: []string{"b:1", "b:2"}},
		}}
		m, logger := &Misdirected{}, slog.New(slog.NewTextHandler(&log, nil))
		ask := func(node string) {
			m.Note(&fsm.Event{Kind: fsm.QuorumAsked, Name: "worker 192.0.2.1", Key: "k", Payload: node}, st, logger)
		}
		ask("n1")
		if log.Len() > 0 {
			t.Errorf("n2 told what n1 was asked: %s", &log)
		}
		for range 5 {
			ask("n2")
		}
		time.Sleep(HintEvery)
		ask("n1")
		ask("n2")
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != 2 || !strings.Contains(lines[0], "a:1, b:2") || !strings.Contains(lines[1], "times=5") {
			t.Errorf("the log says %q", lines)
		}
		if n := m.all()["worker 192.0.2.1"]; n != 6 {
			t.Errorf("%d were counted", n)
		}
		time.Sleep(hintAgeMax / 2)
		if hint, age := m.Recent(st.Members); !strings.Contains(hint, "a:1, b:2") || age != hintAgeMax/2 {
			t.Errorf("the status has %q, %v old", hint, age)
		}
		time.Sleep(hintAgeMax / 2)
		if hint, _ := m.Recent(st.Members); hint != "" {
			t.Errorf("the status still has %q", hint)
		}
	})
}

// A hint of a cluster's first moments, when not every node has told its addresses,
// is followed by a whole one within the minute, and by no other partial one.
func TestHintWithoutAnAddress(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		m, logger := &Misdirected{}, slog.New(slog.NewTextHandler(&log, nil))
		members := []replica.MemberStatus{{Node: "n1", Client: "a:6", Seats: []string{"a:1", "a:2"}}, {Node: "n2"}}
		ask := func() {
			st := replica.Status{Node: "n1", Members: members}
			m.Note(&fsm.Event{Kind: fsm.QuorumAsked, Name: "worker", Key: "k", Payload: "n1"}, st, logger)
		}
		for range 4 {
			ask()
		}
		members[1] = replica.MemberStatus{Node: "n2", Client: "b:6", Seats: []string{"b:1", "b:2"}}
		for range 4 {
			ask()
		}
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != 2 || strings.Contains(lines[0], "b:2") || !strings.Contains(lines[1], "a:1, b:2") {
			t.Errorf("the log says %q", lines)
		}
	})
}

// A client that lost its reply and asks another node once is no such client, nor
// are many of one name after a failover.
func TestNoHintForARetry(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		st := replica.Status{Node: "n2"}
		m, logger := &Misdirected{}, slog.New(slog.NewTextHandler(&log, nil))
		for i := range 3 * HintLocksMax {
			m.Note(&fsm.Event{Kind: fsm.QuorumAsked, Name: "worker", Key: fmt.Sprint(i), Payload: "n2"}, st, logger)
		}
		time.Sleep(HintEvery)
		m.Note(&fsm.Event{Kind: fsm.QuorumAsked, Name: "worker", Key: "1", Payload: "n2"}, st, logger)
		if hint, _ := m.Recent(nil); hint != "" || log.Len() > 0 || len(m.all()) > 0 {
			t.Errorf("told %q, counted %v", &log, m.all())
		}
	})
}

// What is remembered of vain attempts takes no memory for the names of locks, which may be long.
func TestVainAttemptsAreSmall(t *testing.T) {
	var m Misdirected
	heap := func() uint64 {
		runtime.GC()
		var ms runtime.MemStats
		runtime.ReadMemStats(&ms)
		return ms.HeapAlloc
	}
	before := heap()
	for i := range 64 {
		m.again("worker", fmt.Sprint(i, strings.Repeat("k", fsm.KeyMax)), time.Now())
	}
	if after := heap(); after > before+16<<20 {
		t.Errorf("64 attempts take %d MB", (after-before)>>20)
	}
	runtime.KeepAlive(&m)
}
