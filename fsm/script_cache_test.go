package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/script"
)

// flood sends n different scripts of a user. format is the command, with %d for a number.
func (m *tenants) flood(user, format string, n int) {
	for i := 0; i < n; {
		b := m.batch()
		b.Clients[0].User = user
		for size := 0; i < n && size < 20_000; i++ {
			command := fmt.Sprintf(format, i)
			b.Commands, size = append(b.Commands, Command{Args: strings.Fields(command)}), size+len(command)
		}
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	}
	m.log = nil
}

func (m *tenants) cached(text string) bool { return m.state.scripts.Has(script.SHA1(text)) }

func TestFloodEvictsItsOwnScripts(t *testing.T) {
	for format, n := range map[string]int{
		"script load return(%d)": ScriptCacheEntries + 10,
		"eval return(%d) 0":      ScriptCacheEntries + 10,
		"eval return(%d)--" + strings.Repeat("x", 60_000) + " 0": ScriptTextsMax/60_000 + 10,
	} {
		m := newTenants(t, EntryVersion)
		m.accepts("b", "eval return'both' 0", "script load return'both-loaded'")
		m.accepts("a", "eval return'sent' 0", "script load return'loaded'", "evalsha "+script.SHA1("return'both'")+" 0", "script load return'both-loaded'")
		m.state = restored(t, m.state)
		m.flood("b", format, n)
		if count, _ := m.state.Scripts(); count >= n {
			t.Fatalf("%.20s: the cache has kept all %d scripts", format, count)
		}
		m.accepts("a", "eval return'later' 0")
		m.accepts("b", "eval return'own' 0")
		for _, name := range []string{"sent", "loaded", "both", "both-loaded", "later", "own"} {
			if !m.cached("return'" + name + "'") {
				t.Errorf("%.20s has evicted the script %q", format, name)
			}
		}
	}
}

func TestUnusedScriptGoesFirst(t *testing.T) {
	m := newTenants(t, EntryVersion)
	m.flood("a", "script load return(%d)", ScriptCacheEntries)
	m.accepts("a", "evalsha "+script.SHA1("return(0)")+" 0", "eval return'new' 0")
	if !m.cached("return'new'") || !m.cached("return(0)") || m.cached("return(1)") {
		t.Error("the least recently used script is not the one that was evicted")
	}
	older := newTenants(t, byte(rule.ScriptsGrouped)-1)
	older.flood("a", "script load return(%d)", ScriptCacheEntries)
	older.accepts("b", "eval return'new' 0")
	if older.cached("return'new'") || !older.cached("return(0)") {
		t.Error("an older entry evicts another script than its release does")
	}
}
