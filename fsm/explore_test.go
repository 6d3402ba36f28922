package fsm

import (
	"bytes"
	"crypto/sha256"
	goflag "flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var depthFlag = goflag.Int("depth", 0, "number of steps that TestSmallWorlds looks ahead (make explore); 0 is at most 3, or see -deep and -short")

var deepFlag = goflag.Bool("deep", false, "TestSmallWorlds searches each world to its own depth, which takes a minute (make explore)")

// TestSmallWorlds: P1, P2, P3, P6. The search takes every sequence of steps up to a depth in a few small worlds. Each has two
// nodes whose messages are lost, late or repeated, and a leader that can fail at any point. After each step the test checks
// the promises, and compares the state machine with one that was restored from a snapshot before the last entry.
func TestSmallWorlds(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(smallWorlds)) {
		rules := smallWorlds[name]
		t.Run(name, func(t *testing.T) {
			depth := *depthFlag
			if depth == 0 {
				depth = rules.depth
				if !*deepFlag {
					depth = min(depth, 3)
				}
				if testing.Short() {
					depth = min(depth, 2)
				}
			}
			began := time.Now()
			s := search{rules: rules, seen: map[[32]byte]struct{}{}}
			for level := [][]uint8{nil}; len(level) > 0 && len(level[0]) < depth && s.broken == ""; {
				level = s.deepen(level)
			}
			if s.broken != "" {
				t.Fatal(s.broken)
			}
			t.Logf("%d states, %d steps deep, in %v", len(s.seen), depth, time.Since(began).Round(time.Millisecond))
		})
	}
}

// search visits all states of a world, breadth first, so that the sequence it reports is a shortest one.
type search struct {
	rules *rules
	mu    sync.Mutex
	seen  map[[32]byte]struct{}
	// broken describes the first broken promise and the steps to it.
	broken string
}

// deepen returns the paths to all new states that are one step further.
func (s *search) deepen(level [][]uint8) (next [][]uint8) {
	var all sync.WaitGroup
	paths := make(chan []uint8)
	for range runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for path := range paths {
				found := s.follow(path)
				s.mu.Lock()
				next = append(next, found...)
				s.mu.Unlock()
			}
		})
	}
	for _, path := range level {
		paths <- path
	}
	close(paths)
	all.Wait()
	return next
}

// reached returns the world at the end of a path.
func (s *search) reached(path []uint8) *smallWorld {
	w := newSmallWorld(s.rules)
	for _, step := range path {
		w.steps()[step].take()
	}
	return w
}

// follow takes each step that is possible at the end of a path.
func (s *search) follow(path []uint8) (fresh [][]uint8) {
	w := s.reached(path)
	before := w.snapshot(w.state)
	w.refusesDamage(before)
	for i := range w.steps() {
		if i > 0 {
			w = s.reached(path)
		}
		w.before = before
		w.steps()[i].take()
		here := append(path[:len(path):len(path)], uint8(i))
		if s.note(w, here) {
			fresh = append(fresh, here)
		}
		if w.broken != "" {
			return nil
		}
	}
	return fresh
}

// note records a world and returns whether it is new.
func (s *search) note(w *smallWorld, path []uint8) bool {
	hash := w.hash()
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.broken != "" && s.broken == "" {
		s.broken = w.broken + "\n" + s.story(path)
	}
	_, seen := s.seen[hash]
	s.seen[hash] = struct{}{}
	return !seen
}

// story describes the steps of a path.
func (s *search) story(path []uint8) string {
	var b strings.Builder
	w := newSmallWorld(s.rules)
	for _, i := range path {
		step := w.steps()[i]
		fmt.Fprintf(&b, "at %5d µs: %s", w.time, step.name)
		step.take()
		fmt.Fprintf(&b, ": %s\n", w.said)
	}
	return b.String()
}

// hash returns the same value for two worlds only if the same can happen in both from now on.
func (w *smallWorld) hash() (sum [32]byte) {
	h := sha256.New()
	h.Write(w.after)
	fmt.Fprint(h, w.time, w.leaders, w.nodes, w.claims, w.session, w.line, w.offers, w.elements, w.tokens)
	h.Sum(sum[:0])
	return sum
}

// refusesDamage checks that a snapshot with one flipped bit isn't restored.
func (w *smallWorld) refusesDamage(snapshot []byte) {
	damaged := bytes.Clone(snapshot)
	damaged[len(damaged)/2] ^= 1
	if _, err := Restore(bytes.NewReader(damaged)); err == nil {
		w.breaks("P8: a damaged snapshot is restored")
	}
}
