package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// on applies commands to a keyspace.
func (m *machine) on(space uint8, commands ...string) {
	b := m.batch(commands...)
	b.Acked = m.number - 1
	for i := range b.Commands {
		b.Commands[i].Space = space
	}
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
}

// churn takes and releases n other locks.
func (m *machine) churn(space uint8, n int) {
	var commands []string
	for i := range n {
		commands = append(commands, fmt.Sprint("set other", i, " v"), fmt.Sprint("del other", i))
	}
	m.on(space, commands...)
}

// execRuns reports whether an EXEC runs whose WATCH of the key k was before change.
func (m *machine) execRuns(space uint8, change func()) bool {
	watched := Watched{Key: "k", Version: m.state.watchVersion(m.state.db(space, 0), "k")}
	change()
	m.state = restored(m.tb, m.state)
	b := m.batch("exec")
	b.Commands[0].Space, b.Commands[0].Exec = space, &Exec{Watched: []Watched{watched}}
	return !m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value.IsNull()
}

// TestExecFailsOnlyForItsKeys: the removal of other keys changes no watched key, and each change of its own does, amid those.
func TestExecFailsOnlyForItsKeys(t *testing.T) {
	for _, c := range []struct {
		watcher, writer uint8
		before, change  string
		runs            bool
	}{
		{0, 0, "set k v", "get k", true}, {1, 1, "set k v", "get k", true}, {0, 1, "set k v", "get k", true},
		{0, 0, "del k", "get k", true}, {1, 0, "del k", "get k", true}, {1, 2, "del k", "set k v; del k", true},
		{0, 0, "set k v", "del k", false}, {0, 0, "set k v", "del k; set k v", false}, {1, 1, "set k v", "pexpire k 5000", false},
		{0, 0, "del k", "set k v", false}, {0, 0, "del k", "set k v; del k", false}, {1, 1, "del k", "set k v; del k", false},
		{0, 2, "del k", "set k v; del k", false}, {2, 0, "del k", "set k v; del k", false}, {2, 0, "set k v", "del k", false},
	} {
		m := newMachine(t, 3)
		m.on(c.writer, c.before)
		runs := m.execRuns(c.watcher, func() {
			m.churn(SharedSpace, 2000)
			m.on(c.writer, strings.Split(c.change, "; ")...)
			m.churn(1, 2000)
		})
		if runs != c.runs {
			t.Errorf("%+v: EXEC runs: %v", c, runs)
		}
	}
}

func TestExecOfAnAbsentKeyAfterManyRemovals(t *testing.T) {
	m := newMachine(t, 0)
	m.churn(0, 100)
	if !m.execRuns(0, func() { m.churn(0, watchedRemovals) }) {
		t.Error("EXEC fails within the limit")
	}
	if m.execRuns(0, func() { m.on(0, "set k v", "del k"); m.churn(0, watchedRemovals) }) {
		t.Error("EXEC runs although its key came and went")
	}
}

// TestWatchAcrossTheUpgrade: the removals before the new entry version are not listed.
func TestWatchAcrossTheUpgrade(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.CommandsTagged)-1)
	if m.execRuns(0, func() { m.on(0, "set k v", "del k"); m.version = byte(rule.CommandsTagged); m.churn(0, 10) }) {
		t.Error("EXEC runs although its key came and went")
	}
}
