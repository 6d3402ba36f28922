package compat_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// report holds the output of a library's program to what the library must pass.
type report struct {
	t       *testing.T
	library *library
	top     topology
	ran     *results
	seen    []string // the cases that ran
}

// add takes a line of the output.
func (r *report) add(line string) {
	name, result, _ := strings.Cut(strings.TrimSpace(line), " ")
	if name == "version" {
		r.ran.version(r.library.Name, result)
		return
	}
	r.seen = append(r.seen, name)
	fmt.Printf("%-34s %-22s %-10s %s\n", r.library.Name, r.top.name, name, result)
	if want := r.library.expects(name, r.top); result != want {
		r.fail("%s: %s; want %s", name, result, want)
	}
	r.ran.note(r.library.Name, r.top.name, name, result)
}

func (r *report) fail(format string, args ...any) {
	r.t.Errorf(r.library.Name+", "+r.top.name+": "+format, args...)
}

// end takes how the program ended. A case that is missing from its output is a failure too.
func (r *report) end(err error, stderr string) {
	if err != nil || !slices.Equal(r.seen, cases) {
		r.fail("ran %v of %v: %v\n%s", r.seen, cases, err, stderr)
	}
	if r.ran.versionOf(r.library.Name) == "" {
		r.fail("it didn't tell its version")
	}
}
