package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestSessionTokensAreBounded: P8. The reply to SESSION.KEEPALIVE TOKENS of a full session doesn't grow with names and owners, and is
// small enough to be cached for a producer that retries.
func TestSessionTokensAreBounded(t *testing.T) {
	m := newMachine(t, 0)
	session, long := m.do("session.open 1000").Int, strings.Repeat("n", 500)
	var commands []string
	for i := range SessionLocksMax {
		commands = append(commands, fmt.Sprintf("lock.acquire %d%s %[2]s 0 session %d", i, long, session))
		if len(commands) == 500 {
			m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
			commands = nil
		}
	}
	v := m.do(fmt.Sprintf("session.keepalive %d tokens", session))
	if len(v.Elems) != SessionLocksMax || v.Size() > CachedReplyMax {
		t.Errorf("%d tokens in %d bytes %s", len(v.Elems), v.Size(), v.Str)
	}
}

// TestSessionTokensInOlderEntries: P6. An entry of the version before TOKENS refuses the option as nodes of that version do.
func TestSessionTokensInOlderEntries(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.SessionLocksListed)-1)
	session := m.do("session.open 1000").Int
	for _, option := range []string{"tokens", "other", "tokens tokens"} {
		if v := m.try(fmt.Sprintf("session.keepalive %d %s", session, option)); v.Str != WrongArity("session.keepalive").Str {
			t.Errorf("%s: %s", option, spelled(v))
		}
	}
	if v := m.do(fmt.Sprintf("session.keepalive %d", session)); v.Int != 1 {
		t.Errorf("without an option: %s", spelled(v))
	}
}
