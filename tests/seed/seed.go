// Package seed gives random tests their seed.
package seed

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// variable holds the seed of every random test. `make ci` sets it, so that the same tree gives the same result.
const variable = "TEST_SEED"

// New returns given if it isn't 0, else the seed in TEST_SEED, else a random one. The log of the test says which.
func New(tb testing.TB, given uint64) uint64 {
	tb.Helper()
	seed := given
	if seed == 0 {
		if text := os.Getenv(variable); text != "" {
			var err error
			seed, err = strconv.ParseUint(text, 10, 64)
			if err != nil {
				tb.Fatalf("%s: %v", variable, err)
			}
		} else {
			seed = rand.Uint64()
		}
	}
	tb.Logf("to repeat: %s=%d go test -run '^%s$'", variable, seed, tb.Name())
	return seed
}

// Range returns count seeds in a row, from the one that New returns. The seeds in kept, which have found bugs, come first unless a
// seed is given.
func Range(tb testing.TB, given uint64, count int, kept ...uint64) (seeds []uint64) {
	tb.Helper()
	if given == 0 {
		seeds = append(seeds, kept...)
	}
	first := New(tb, given)
	for i := range count {
		seeds = append(seeds, first+uint64(i))
	}
	return seeds
}
