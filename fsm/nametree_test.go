package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A tree of names is a map with an order, whatever names have the same hash.
func TestNameTree(t *testing.T) {
	// A hash of three values, so that there are always names that share one.
	hash := func(name string) uint64 { return hashOf(name) % 3 << 62 }
	pool := []string{""}
	for i := range 12 {
		pool = append(pool, fmt.Sprint("lock:", i))
	}
	inOrder := func(a, b string) int { return cmp.Or(cmp.Compare(hash(a), hash(b)), strings.Compare(a, b)) }
	rapid.Check(t, func(rt *rapid.T) {
		tree, model := newNameTree(), map[string]*record{}
		for range rapid.IntRange(1, 60).Draw(rt, "steps") {
			name := rapid.SampledFrom(pool).Draw(rt, "name")
			if rapid.Bool().Draw(rt, "set") {
				r := &record{key: name}
				if old := tree.insert(hash(name), r); old != model[name] {
					rt.Fatalf("set of %q gave back %v", name, old)
				}
				model[name] = r
			} else {
				tree.remove(hash(name), name)
				delete(model, name)
			}
			for _, name := range pool {
				if r := tree.find(hash(name), name); r != model[name] {
					rt.Fatalf("%q is %v instead of %v", name, r, model[name])
				}
			}
			checkOrder(rt, tree, hash, slices.SortedFunc(maps.Keys(model), inOrder))
		}
	})
}

func checkOrder(t *rapid.T, tree nameTree, hash func(string) uint64, want []string) {
	var all, walked []string
	tree.each(0, func(_ uint64, r *record) bool {
		all = append(all, r.key)
		return true
	})
	for r := new(listPlace).next(tree); r != nil; r = tree.behind(hash(r.key), r.key) {
		walked = append(walked, r.key)
	}
	places := map[*record]bool{}
	for i := range tree.len() {
		places[tree.at(i)] = true
	}
	if !slices.Equal(all, want) || !slices.Equal(walked, want) || len(places) != len(want) {
		t.Fatalf("in order %q, walked %q, %d places, instead of %q", all, walked, len(places), want)
	}
}

// The order is that of the files that are there.
func TestNamesKeepTheirHash(t *testing.T) {
	a, b := "8yn0iYCKYHlIj4-BwPqk", "GReLUrM4wMqfg9yzV3KQ" // known to share one
	if hashOf("a") != 0xaf63dc4c8601ec8c || hashOf(a) != hashOf(b) {
		t.Errorf("%#x, %#x and %#x", hashOf("a"), hashOf(a), hashOf(b))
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

// P8. What a name costs has a bound, whatever its length and however many share its hash.
func TestNamesThatCostMuch(t *testing.T) {
	tree, middle := newNameTree(), strings.Repeat("x", 1<<20)
	long := func(i int) string { return middle + fmt.Sprintf("%06d", i) + middle }
	if hashOf(long(1)) != hashOf(long(2)) || hashOf(long(1)) == hashOf(long(1)+"x") {
		t.Error("more than the ends and the length of a long name is hashed, or less")
	}
	const names = 50_000
	for i := range names {
		tree.insert(1, &record{key: fmt.Sprintf("%06d", i)})
	}
	began, walked := time.Now(), 0
	for r := new(listPlace).next(tree); r != nil; r = tree.behind(1, r.key) {
		walked++
	}
	// Each step from the first name on would take a minute.
	if took := time.Since(began); walked != names || took > 5*time.Second {
		t.Errorf("to go over %d names of one hash took %v", walked, took)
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
	if testing.Short() {
		t.Skip("measures time")
	}
	m := newMachine(t, 0)
	for range 20 {
		m.do("mset " + strings.Repeat("a", 500_000) + m.do("incr n").Str + "x" + string(rune('a'+m.number%26)) + " v")
	}
	start := time.Now()
	if got := m.do("keys *" + strings.Repeat("a?", 5000) + "b"); got.Str != errPatternCost.Str {
		t.Errorf("%+v", got)
	}
	if took := time.Since(start); took > 20*time.Second {
		t.Errorf("took %v", took)
	}
}
