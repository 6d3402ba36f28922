package nametree

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/internal/testenv"
)

type record struct{ key string }

func (r *record) Name() string { return r.key }

// A tree of names is a map with an order, whatever names have the same hash.
func TestNameTree(t *testing.T) {
	// A hash of three values, so that there are always names that share one.
	hash := func(name string) uint64 { return Hash(name) % 3 << 62 }
	pool := []string{""}
	for i := range 12 {
		pool = append(pool, fmt.Sprint("lock:", i))
	}
	inOrder := func(a, b string) int { return cmp.Or(cmp.Compare(hash(a), hash(b)), strings.Compare(a, b)) }
	rapid.Check(t, func(rt *rapid.T) {
		tree, model := New[*record](), map[string]*record{}
		for range rapid.IntRange(1, 60).Draw(rt, "steps") {
			name := rapid.SampledFrom(pool).Draw(rt, "name")
			if rapid.Bool().Draw(rt, "set") {
				r := &record{key: name}
				if old := tree.Insert(hash(name), r); old != model[name] {
					rt.Fatalf("set of %q gave back %v", name, old)
				}
				model[name] = r
			} else {
				tree.Remove(hash(name), name)
				delete(model, name)
			}
			for _, name := range pool {
				if r := tree.Find(hash(name), name); r != model[name] {
					rt.Fatalf("%q is %v instead of %v", name, r, model[name])
				}
			}
			checkOrder(rt, tree, hash, slices.SortedFunc(maps.Keys(model), inOrder))
		}
	})
}

func checkOrder(t *rapid.T, tree Tree[*record], hash func(string) uint64, want []string) {
	var all, walked []string
	tree.Each(0, func(_ uint64, r *record) bool {
		all = append(all, r.key)
		return true
	})
	for r := tree.From(0); r != nil; r = tree.after(hash(r.key), r.key) {
		walked = append(walked, r.key)
	}
	places := map[*record]bool{}
	for i := range tree.Len() {
		places[tree.At(i)] = true
	}
	if !slices.Equal(all, want) || !slices.Equal(walked, want) || len(places) != len(want) {
		t.Fatalf("in order %q, walked %q, %d places, instead of %q", all, walked, len(places), want)
	}
}

// P8. What a name costs has a bound, whatever its length and however many share its hash.
func TestNamesThatCostMuch(t *testing.T) {
	tree, middle := New[*record](), strings.Repeat("x", 1<<20)
	long := func(i int) string { return middle + fmt.Sprintf("%06d", i) + middle }
	if Hash(long(1)) != Hash(long(2)) || Hash(long(1)) == Hash(long(1)+"x") {
		t.Error("more than the ends and the length of a long name is hashed, or less")
	}
	const names = 50_000
	for i := range names {
		tree.Insert(1, &record{key: fmt.Sprintf("%06d", i)})
	}
	spent, walked := testenv.Stopwatch(), 0
	for r := tree.From(0); r != nil; r = tree.after(1, r.key) {
		walked++
	}
	// Each step from the first name on would take a minute.
	if took := spent(); walked != names || took > 5*time.Second {
		t.Errorf("to go over %d names of one hash took %v", walked, took)
	}
}
