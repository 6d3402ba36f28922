package replica

import (
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// TestLogOfAMissingMember checks that a member that doesn't answer causes one line a minute in the others' logs, with advice
// for the operator, also while commands are written.
func TestLogOfAMissingMember(t *testing.T) {
	const minutes = 10
	var log logBuffer
	inBubble(t, 3, func(cfg *Config) { cfg.Log = slog.New(slog.NewTextHandler(&log, nil)) }, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		began := log.count()
		others[0].Close()
		<-time.After(time.Minute)
		first := log.count()
		for range minutes * 60 {
			do(t, leader, "incr", "c")
			<-time.After(time.Second)
		}
		later := log.count() - first
		first -= began
		if first > 6 || later < minutes-1 || later > minutes+1 {
			t.Errorf("%d lines in the first minute, %d in the ten after it:\n%s", first, later, &log)
		}
		if advice := "member is unreachable; restart it"; strings.Count(log.String(), advice) < minutes {
			t.Errorf("the log has fewer than %d lines with %q:\n%s", minutes, advice, &log)
		}
	})
}

// TestNewMemberIsNotCalledSilent checks that a node that was let in a moment ago isn't called silent since the leader's term began, and that one
// that stays away is reported.
func TestNewMemberIsNotCalledSilent(t *testing.T) {
	var log logBuffer
	inBubble(t, 3, func(cfg *Config) { cfg.Log = slog.New(slog.NewTextHandler(&log, nil)) }, func(t *testing.T, nodes []*Node) {
		leader, _ := roles(t, nodes)
		<-time.After(10 * time.Second)
		if err := leader.raft.AddLearner("n4"); err != nil {
			t.Fatal(err)
		}
		const said = "member is unreachable"
		<-time.After(2 * time.Second)
		if strings.Contains(log.String(), said) {
			t.Errorf("reported within two seconds of being let in:\n%s", &log)
		}
		<-time.After(10 * time.Second)
		if !strings.Contains(log.String(), said) {
			t.Errorf("not reported after twelve seconds without an answer:\n%s", &log)
		}
	})
}

// TestLogOfTheWallClock checks that an offset is logged once a minute, also without writes, unless it is small.
func TestLogOfTheWallClock(t *testing.T) {
	for offset, want := range map[time.Duration]int{500 * time.Millisecond: 0, time.Minute: 2, -4 * time.Second: 2} {
		var log logBuffer
		inBubble(t, 3, func(cfg *Config) {
			cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
			if cfg.NodeID == "n2" {
				cfg.Wall = func() int64 { return testWall() + offset.Microseconds() }
			}
		}, func(t *testing.T, _ []*Node) {
			<-time.After(90 * time.Second)
			if got := log.String(); strings.Count(got, "wall clock differs") != want || strings.Count(got, "member=n2 offset=") != want {
				t.Errorf("%v: want %d warnings in the log:\n%s", offset, want, got)
			}
		})
	}
}

func TestLogOfAStepOfTime(t *testing.T) {
	var log logBuffer
	var ahead atomic.Int64
	inBubble(t, 1, func(cfg *Config) {
		cfg.Log, cfg.Wall = slog.New(slog.NewTextHandler(&log, nil)), func() int64 { return testWall() + ahead.Load() }
	}, func(t *testing.T, _ []*Node) {
		<-time.After(time.Second)
		ahead.Store(time.Hour.Microseconds())
		<-time.After(time.Minute)
		if got := log.String(); strings.Count(got, "cluster time stepped") != 1 || !strings.Contains(got, "by=1h0m0s") {
			t.Errorf("want one step of an hour in the log:\n%s", got)
		}
	})
}

// logBuffer keeps the text of a log.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logBuffer) count() int { return strings.Count(l.String(), "\n") }
