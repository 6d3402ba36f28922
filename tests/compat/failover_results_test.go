package compat_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
)

// failoverFile has the outcomes of the last recorded run of TestFailover.
const failoverFile = "failover.json"

// outcome is what a client did after a fault.
type outcome struct {
	Seconds float64  `json:"seconds,omitempty"` // to its next lock
	Stuck   bool     `json:"stuck,omitempty"`   // it had no lock within giveUpAfter
	Lost    bool     `json:"lost,omitempty"`    // its holder lost the lock
	Left    bool     `json:"left,omitempty"`    // it had left the node before the fault
	NoStart bool     `json:"noStart,omitempty"` // it had no lock even before the fault
	Redis   *outcome `json:"redis,omitempty"`   // the same on Redis, if this one misses the bound
}

func (o outcome) String() string {
	text := fmt.Sprintf("%.1f", o.Seconds)
	switch {
	case o.NoStart:
		return "no start"
	case o.Left:
		return "-"
	case o.Stuck:
		text = "none"
	}
	if o.Lost {
		text += ", lost"
	}
	return text
}

// failovers has the outcomes by the names of variant and fault.
type failovers map[string]map[string]outcome

func (table failovers) set(v variant, f *fault, o outcome) {
	if table[v.name()] == nil {
		table[v.name()] = map[string]outcome{}
	}
	table[v.name()][f.name] = o
}

func readFailovers(t *testing.T) (table failovers) {
	t.Helper()
	text, err := os.ReadFile(failoverFile)
	if err == nil {
		err = json.Unmarshal(text, &table)
	}
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// write records the table, without the variants that are no longer listed.
func (table failovers) write(t *testing.T) {
	maps.DeleteFunc(table, func(name string, _ map[string]outcome) bool {
		return !slices.ContainsFunc(variants(), func(v variant) bool { return v.name() == name })
	})
	writeJSON(t, failoverFile, table)
}

func writeJSON(t *testing.T, file string, table any) {
	text, err := json.MarshalIndent(table, "", "  ")
	if err == nil {
		err = os.WriteFile(file, append(text, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestFailoverRecord checks that every cell of the table has run, and that its outcome passes.
func TestFailoverRecord(t *testing.T) {
	table := readFailovers(t)
	for _, v := range variants() {
		for _, f := range faults {
			if o, ran := table[v.name()][f.name]; !ran {
				t.Errorf("%s, %s has not run: run make compat-failover RECORD=1", v.name(), f.name)
			} else if err := f.judge(v, o); err != nil {
				t.Error(err)
			}
		}
	}
}
