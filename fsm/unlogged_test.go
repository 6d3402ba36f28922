package fsm

import (
	"strings"
	"testing"
	"time"
)

// TestWaitedTimeStaysOutOfEntries checks that a read shows how long a client has waited, and that an entry doesn't: a replica that was
// restored from a snapshot doesn't know it.
func TestWaitedTimeStaysOutOfEntries(t *testing.T) {
	m := newMachine(t, 0)
	m.do("set door alice px 60000")
	m.pass(time.Second)
	session := spelled(m.do("session.open 60000"))
	b := m.batch("lock.acquire door bob 0 wait 60000 session " + session)
	b.Commands[0].RequestID = 1
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	m.pass(3 * time.Second)
	read := func(s *State) string {
		return spelled(s.Read(&Command{Args: []string{"lock.info", "door"}}, &Client{}, At{Now: m.now}).Value)
	}
	if got := read(m.state); !strings.Contains(got, `"user", "default", "session", `+session+`, "waited-ms", 3000`) {
		t.Errorf("a read: %s", got)
	}
	if _, waiters, _ := strings.Cut(spelled(m.do("lock.info door")), "bob"); strings.Contains(waiters, `"user"`) ||
		strings.Contains(waiters, `"session"`) {
		t.Errorf("an entry names the waiter's user or session, which older releases don't: %s", waiters)
	}
	for _, got := range []string{spelled(m.do("lock.info door")), read(restored(t, m.state))} {
		if !strings.Contains(got, "bob") || strings.Contains(got, "waited-ms") {
			t.Errorf("want the waiter without a time: %s", got)
		}
	}
}

// TestDebugInScriptKeepsItsError checks that a script gets the same error as on nodes of older releases.
func TestDebugInScriptKeepsItsError(t *testing.T) {
	m := newMachine(t, 0)
	b := m.batch("eval script 0")
	b.Commands[0].Args[1] = "return redis.call('set', 'k', redis.pcall('debug', 'sleep').err)"
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	if got := m.do("get k").Str; !strings.Contains(got, "enable-debug-command") {
		t.Errorf("the script has stored %q", got)
	}
}
