package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/fsm/internal/nametree"
	"github.com/redfence/redfence/internal/testenv"
)

// The order is that of the files that are there.
func TestNamesKeepTheirHash(t *testing.T) {
	a, b := "8yn0iYCKYHlIj4-BwPqk", "GReLUrM4wMqfg9yzV3KQ" // known to share one
	if nametree.Hash("a") != 0xaf63dc4c8601ec8c || nametree.Hash(a) != nametree.Hash(b) {
		t.Errorf("%#x, %#x and %#x", nametree.Hash("a"), nametree.Hash(a), nametree.Hash(b))
	}
	m := newMachine(t, 3)
	m.do("set " + a + " 1")
	m.do("set " + b + " 2")
	if got := m.do("scan 0 count 1"); len(got.Elems[1].Elems) != 2 || got.Elems[0].Str != "0" {
		t.Errorf("a page ends between two names of one place: %v", got)
	}
	if one, two := m.do("get "+a).Str, m.do("get "+b).Str; one != "1" || two != "2" {
		t.Errorf("%q and %q", one, two)
	}
}

// A SCAN shows once what is there all the time, whatever comes and goes meanwhile.
func TestScanShowsOnceWhatStays(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := newMachine(t, 3)
		for i := range 30 {
			m.do(fmt.Sprintf("set stays%d v", i))
			m.do(fmt.Sprintf("set goes%d v", i))
		}
		seen := map[string]int{}
		cursor, count := "0", rapid.IntRange(1, 12).Draw(rt, "count")
		for pages := 0; pages == 0 || cursor != "0"; pages++ {
			page := m.do(fmt.Sprintf("scan %s count %d", cursor, count))
			cursor = page.Elems[0].Str
			for _, v := range page.Elems[1].Elems {
				seen[v.Str]++
			}
			m.do(fmt.Sprintf("del goes%d", rapid.IntRange(0, 29).Draw(rt, "gone")))
			m.do(fmt.Sprintf("set new%d v", pages))
			if pages > 200 {
				rt.Fatal("it never ends")
			}
		}
		for i := range 30 {
			if n := seen[fmt.Sprint("stays", i)]; n != 1 {
				rt.Fatalf("stays%d was shown %d times", i, n)
			}
		}
	})
}

// TestKeysIsBounded: P8. Without the bound this takes minutes, with it about a second.
func TestKeysIsBounded(t *testing.T) {
	testenv.Long(t)
	m := newMachine(t, 0)
	for range 20 {
		m.do("mset " + strings.Repeat("a", 500_000) + m.do("incr n").Str + "x" + string(rune('a'+m.number%26)) + " v")
	}
	spent := testenv.Stopwatch()
	if got := m.try("keys *" + strings.Repeat("a?", 5000) + "b"); got.Str != errPatternCost.Str {
		t.Errorf("%+v", got)
	}
	if took := spent(); took > 20*time.Second {
		t.Errorf("took %v", took)
	}
}
