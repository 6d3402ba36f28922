package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/redfence/redfence/internal/testenv"
)

// Promise 10: what one command removed is not kept in memory.
func TestRemovedRecordsAreLetGo(t *testing.T) {
	m := newMachine(t, 3)
	for _, remove := range []string{"del %s", "unlink %s", "flushall"} {
		var names []string
		var records []weak.Pointer[record]
		for i := range 100 {
			names = append(names, fmt.Sprint("k", i))
			m.do("set " + names[i] + " v")
			records = append(records, weak.Make(m.state.db(SharedSpace, 0).keys.Get(names[i])))
		}
		m.do(strings.Replace(remove, "%s", strings.Join(names, " "), 1))
		m.do("set other v")
		runtime.GC()
		held := 0
		for _, p := range records {
			if p.Value() != nil {
				held++
			}
		}
		if held > 0 {
			t.Errorf("after %s %d of %d records are still in memory", remove, held, len(records))
		}
	}
}

// Promise 10: what an entry leaves to others, its events and answers, doesn't keep the
// values that it is about: a leader remembers both for a while.
func TestResultsDoNotKeepValues(t *testing.T) {
	const values, size = 30, 1 << 20
	for _, ask := range [][]string{
		{"set", "other", "x"},
		{"getrange", "k", "5", "5"},
		{"eval", "return string.sub(redis.call('get', 'k'), 5, 5)", "0"},
		{"eval", "return {ok = string.sub(redis.call('get', 'k'), 5, 5)}", "0"},
	} {
		m := newMachine(t, 3)
		var results []Result
		for i := range values {
			m.do(fmt.Sprint("set k ", i, strings.Repeat("x", size)))
			b := m.batch("append k y", "get none")
			b.Commands[1].Args = ask
			results = append(results, m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}))
			m.log = nil
		}
		var now runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&now)
		if now.HeapAlloc > values*size/2 {
			t.Errorf("%d results of %q keep %d MB", len(results), ask, now.HeapAlloc>>20)
		}
		runtime.KeepAlive(results)
	}
}

// A command with very many keys holds everybody up for as long as it takes, and most
// of that was memory thrown away while the lists of its changes and events grew.
func TestManyKeysCostLittleMemory(t *testing.T) {
	const keys = 200_000
	m := newMachine(t, 3)
	set, del := []string{"mset"}, []string{"del"}
	for i := range keys {
		key := fmt.Sprint("k", i)
		set, del = append(set, key, "v"), append(del, key)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	m.doArgs(set)
	m.doArgs(del)
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / keys; each > 2000 {
		t.Errorf("%d bytes are allocated for each key", each)
	}
}

// Promise 10: the script cache has a bound for what its scripts take, not for their texts alone.
func TestScriptCacheIsBounded(t *testing.T) {
	testenv.Long(t)
	m := newMachine(t, 0)
	text := "local a " + strings.Repeat("a() ", 15_000)
	for i := range 250 {
		m.doArgs([]string{"script", "load", text + fmt.Sprint("return ", i)})
		m.log = nil
	}
	var now runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&now)
	if now.HeapAlloc > 2*ScriptCacheBytes {
		t.Errorf("%d scripts take %d MB", 250, now.HeapAlloc>>20)
	}
	runtime.KeepAlive(m)
}
