package fsm

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/script"
)

const (
	endlessLoop       = "while true do end"
	endlessAllocation = "while true do local s = ('x'):rep(1e9) end"
)

// eval applies one entry with a budget, in which each script comes from a client of its own.
func (m *machine) eval(budget uint64, scripts ...string) ([]Answer, Result) {
	b := m.batch()
	b.Clients = make([]Client, len(scripts))
	for i, s := range scripts {
		b.Commands = append(b.Commands, Command{Client: uint32(i), Args: []string{"eval", s, "0"}})
	}
	res := m.apply(&Entry{Kind: Batches, ScriptBudget: budget, Batches: []Batch{b}})
	return res.Batches[0].Answers, res
}

// numbered returns a format repeated for the numbers from 0 to n-1.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func TestDefaultBudgetCoversAFairLock(t *testing.T) {
	m := newMachine(t, 0)
	m.do("rpush queue" + numbered(" waiter-%d", 12_000))
	m.do("zadd deadlines" + numbered(" 1 waiter-%d", 12_000))
	got, _ := m.eval(0, `
		local head = redis.call('lindex', 'queue', 0)
		while head and tonumber(redis.call('zscore', 'deadlines', head)) < 2 do
			redis.call('lpop', 'queue')
			redis.call('zrem', 'deadlines', head)
			head = redis.call('lindex', 'queue', 0)
		end
		return not head and redis.call('set', 'lock', 'alice', 'nx')`)
	if got[0].Value.Str != "OK" {
		t.Errorf("behind 12,000 expired waiters: %+v", got[0])
	}
}

// TestRaisedBudgetCoversAReaper searches a queue once for each of its jobs, which needs more instructions and memory than the default.
func TestRaisedBudgetCoversAReaper(t *testing.T) {
	m := newMachine(t, 0)
	m.do("rpush jobs" + numbered(" "+strings.Repeat("x", 300)+"<%d>", 600))
	const reaper = `
		local found = 0
		for id = 0, 599 do
			local digest = '<' .. id .. '>'
			for _, job in ipairs(redis.call('lrange', 'jobs', 0, -1)) do
				if job:find(digest) then found = found + 1 break end
			end
		end
		return found`
	if got, _ := m.eval(16_000_000, reaper); got[0].Value.Int != 600 {
		t.Errorf("with a raised budget: %+v", got[0])
	}
	if got, _ := m.eval(0, reaper); !got[0].Value.IsError() {
		t.Errorf("with the default: %+v", got[0])
	}
}

func TestBudgetByEntryVersion(t *testing.T) {
	const advice = ", nothing was changed: fix the script, or raise --script-budget"
	for _, c := range []struct {
		version            byte
		budget             uint64
		loop, memory, exec string
	}{
		{12, 5e6, "1000000 instructions", "16777216 bytes of memory", "4000000 instructions together, nothing was changed"},
		{13, 0, "2000000 instructions" + advice, "16777216 bytes of memory" + advice, "4000000 instructions together" + advice},
		{13, 5e6, "5000000 instructions" + advice, "40000000 bytes of memory" + advice, "5000000 instructions together" + advice},
	} {
		m := newMachineOf(t, 0, c.version)
		for source, want := range map[string]string{endlessLoop: c.loop, endlessAllocation: c.memory} {
			got, res := m.eval(c.budget, source)
			if got[0].Value.Str != "ERR script exceeded its budget of "+want || !slices.Equal(res.StoppedScripts, []StoppedScript{{script.SHA1(source), "default"}}) {
				t.Errorf("version %d, %s: %q, stopped %v", c.version, source, got[0].Value.Str, res.StoppedScripts)
			}
		}
		b := m.batch("exec")
		b.Commands[0].Exec = &Exec{Commands: slices.Repeat([]Queued{{Args: []string{"eval", endlessLoop, "0"}}}, 5)}
		got := m.apply(&Entry{Kind: Batches, ScriptBudget: c.budget, Batches: []Batch{b}}).Batches[0].Answers[0]
		if got.Value.Str != "ERR the scripts of this MULTI exceeded their budget of "+c.exec || got.Cost > 5e6+1 {
			t.Errorf("version %d, MULTI: %+v", c.version, got)
		}
	}
}

// TestEndlessScriptsShareOneBudget: P8. An entry stops one endless script and defers the others. Renewals between them still run.
func TestEndlessScriptsShareOneBudget(t *testing.T) {
	const renewMany, renewOne = "for i = 1, 100 do redis.call('pexpire', i, 1000) end return 1", "redis.call('pexpire', 1, 1000) return 1"
	for _, endless := range []string{endlessLoop, endlessAllocation, "while true do redis.pcall('get', 'k') end"} {
		scripts := slices.Repeat([]string{endless}, 40)
		scripts[3], scripts[39] = renewMany, renewOne
		got, res := newMachine(t, 0).eval(0, scripts...)
		if res.Steps > ScriptBudgetDefault*9/8 || got[0].Cost != ScriptBudgetDefault || len(res.StoppedScripts) != 1 {
			t.Errorf("%s: %d steps, %d for the first script, %d stopped", endless, res.Steps, got[0].Cost, len(res.StoppedScripts))
		}
		for i := 1; i < len(got); i++ {
			if Deferred(&got[i]) != (scripts[i] == endless) {
				t.Errorf("script %d, %s: %+v", i, scripts[i], got[i])
			}
		}
		if old, _ := newMachineOf(t, 0, 12).eval(0, endless, endless); Deferred(&old[1]) {
			t.Errorf("%s is deferred in an entry of version 12", endless)
		}
	}
}

// TestScriptKeepsOneCopyOfACollection: P8. A script's memory doesn't grow with its writes to a large collection, and it is still rolled back.
func TestScriptKeepsOneCopyOfACollection(t *testing.T) {
	m := newMachine(t, 0)
	m.do("zadd z" + numbered(" 1 %d", 5000))
	var heap []int64
	m.state.ScriptLog = func(int, string) {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		heap = append(heap, int64(stats.HeapAlloc))
	}
	before := m.state.Memory()
	m.eval(0, `
		redis.log(0, '') for i = 1, 4000 do redis.call('zrem', 'z', i) end redis.log(0, '')
		redis.call('pexpire', 'z', 1000) redis.call('rename', 'z', 'y') redis.call('zadd', 'y', 1, 'a') redis.call('set', 'z', 'v')
		`+endlessAllocation)
	if kept := heap[1] - heap[0]; kept > 8<<20 {
		t.Errorf("4000 writes keep %d MiB", kept>>20)
	}
	if m.do("zcard z").Int != 5000 || m.do("pttl z").Int != -1 || m.do("exists y").Int != 0 || m.state.Memory() != before {
		t.Error("the script was not rolled back")
	}
}

// TestScriptsPayForCopiedTrees: P8. An endless script is stopped after few of the writes that take far longer than their instructions.
func TestScriptsPayForCopiedTrees(t *testing.T) {
	for call, most := range map[string]uint64{"'zadd', 'k', i, i": 30_000, "'lock.acquire', 'k', i, 1000, 'shared'": 6000} {
		m, writes := newMachine(t, 0), uint64(0)
		m.state.ScriptLog = func(int, string) { writes += 1000 }
		m.eval(0, "for i = 1, math.huge do redis.call("+call+") if i % 1000 == 0 then redis.log(0, '') end end")
		if writes > most || writes < most/2 {
			t.Errorf("%s ran %d times, want up to %d", call, writes, most)
		}
	}
	const shared = "for i = 1, 6000 do redis.call('lock.acquire', 'k', i, 1000, 'shared') end"
	if got, _ := newMachineOf(t, 0, 12).eval(0, shared); got[0].Value.IsError() {
		t.Errorf("in an entry of version 12: %s", got[0].Value.Str)
	}
}

// TestSharedBudget checks that an entry inherits the stopped scripts, steps and replies of those before it, also across a snapshot.
func TestSharedBudget(t *testing.T) {
	const medium = "for i = 1, 200000 do end return ('x'):rep(1e5)"
	for script, runs := range map[string]int{endlessLoop: 1, "for i = 1, 600000 do end": 80, "return ('x'):rep(1e6)": 20} {
		m := newMachine(t, 0)
		isDeferred := func(script string, shares bool) bool {
			b := m.batch("eval")
			b.Commands[0].Args = []string{"eval", script, "0"}
			return Deferred(&m.apply(&Entry{Kind: Batches, SharesBudget: shares, Batches: []Batch{b}}).Batches[0].Answers[0])
		}
		for range runs {
			isDeferred(script, true)
		}
		m.state = restored(t, m.state)
		if isDeferred("return 1", true) || !isDeferred(medium, true) || isDeferred(medium, false) || isDeferred(medium, true) {
			t.Errorf("after %q, only an expensive script that shares its budget should be deferred", script)
		}
	}
}
