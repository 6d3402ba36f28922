package fsm

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

// TestScriptsPayForTexts: P8. A script that names a long text again and again, which costs it
// nothing to make, is stopped before the commands that look at it or copy it take the node's time and memory.
func TestScriptsPayForTexts(t *testing.T) {
	testenv.Long(t)
	m := newMachine(t, 3)
	m.do("set long " + strings.Repeat("x", 1e6))
	for _, call := range []string{
		"'publish','channel',t", "'publish',t,'message'", "'spublish',t,t", "'set',t,i", "'incr',t", "'lock.ask',t", "'rpush','list',t",
		"t", "t,'x'", "'get',t", "'scan',0,'match',t", "'expire','k',1,t", "'zadd','z',t,'m'", "'object',t", "'lock.list','match',t", "'getrange','long',0,-2",
	} {
		script := "local t=('x'):rep(1e6) for i=1,1e5 do redis.pcall(" + call + ") end"
		m.number++
		b := Batch{Producer: m.origin, Sequence: m.number, Clients: []Client{{}}, Commands: []Command{{Args: []string{"eval", script, "0"}}}}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		spent := testenv.Stopwatch()
		res := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})
		took := spent()
		runtime.ReadMemStats(&after)
		if v := res.Batches[0].Answers[0].Value; !strings.Contains(v.Str, "exceeded its budget") {
			t.Errorf("%s: %.80q %d", call, v.Str, v.Int)
		}
		if made := after.TotalAlloc - before.TotalAlloc; made > 512<<20 || took > 5*time.Second {
			t.Errorf("%s took %v and %d MB", call, took, made>>20)
		}
	}
}

// TestNumbersCostLittle: P8. Numbers of a few bytes don't take long to count with, however small or large.
func TestNumbersCostLittle(t *testing.T) {
	for _, n := range []string{"1e-4940", "-1e-4940", "1e4930", "0." + strings.Repeat("7", 5000), strings.Repeat("7", 4900)} {
		m := newMachine(t, 3)
		spent := testenv.Stopwatch()
		for range 500 {
			m.do("set k 0")
			if v := m.do("incrbyfloat k " + n); v.IsError() {
				t.Fatal(v)
			}
		}
		if took := spent(); took > 3*time.Second {
			t.Errorf("500 times %.10s took %v", n, took)
		}
	}
}
