package seed

import (
	"slices"
	"testing"
)

func TestRange(t *testing.T) {
	t.Setenv(variable, "100")
	for given, want := range map[uint64][]uint64{0: {7, 100, 101}, 50: {50, 51}} {
		if got := Range(t, given, 2, 7); !slices.Equal(got, want) {
			t.Errorf("with the seed %d given: %v, want %v", given, got, want)
		}
	}
	t.Setenv(variable, "")
	if a, b := Range(t, 0, 1), Range(t, 0, 1); slices.Equal(a, b) {
		t.Errorf("two runs without %s have the seed %v", variable, a)
	}
}
