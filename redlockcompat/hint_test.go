package redlockcompat

import (
	"strings"
	"testing"
)

func TestHint(t *testing.T) {
	nodes := [][]string{
		{"a:6381", "a:6382", "a:6383"},
		{"b:6381", "b:6382", "b:6383"},
		{"c:6381", "c:6382", "c:6383"},
	}
	for space, port := range []string{"asks the shared port of several nodes", "asks seat 1 of several nodes"} {
		text := Hint("worker redsync", uint8(space), nodes)
		for _, want := range []string{`"worker redsync"`, port, "a:6381, b:6382, c:6383"} {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not in %q", want, text)
			}
		}
	}
	if text := Hint("x", 0, [][]string{nil}); !strings.Contains(text, "--seats") {
		t.Errorf("without seat ports the hint is %q", text)
	}
}
