package fsm

import (
	"strings"
	"testing"
)

// TestServerAlias runs scripts that were written for Valkey. Entries of the last release must not see the name.
func TestServerAlias(t *testing.T) {
	const release = "return(server.call('get',KEYS[1])==ARGV[1])and(server.pcall('del',KEYS[1]))"
	for _, version := range []byte{13, 14} {
		m, aliased := newMachineOf(t, 0, version), version == 14
		m.do("set door a nx px 1000")
		got := m.try("eval " + release + " 1 door a")
		if held := m.do("exists door").Int == 1; held == aliased || held != strings.Contains(got.Str, "nonexistent global variable 'server'") {
			t.Errorf("version %d: the release returned %s, still held: %v", version, spelled(got), held)
		}
		for _, script := range []string{
			"return rawget(_G, 'server') == redis",
			"for name in pairs(_G) do if name == 'server' then return 1 end end",
			"return (pcall(next, _G, 'server'))",
		} {
			if got := m.doArgs([]string{"eval", script, "0"}); (got.Int == 1) != aliased {
				t.Errorf("version %d: %s returned %s", version, script, spelled(got))
			}
		}
		if got := m.doArgs([]string{"eval", "local server = {call = string.upper} return server.call('a')", "0"}); got.Str != "A" {
			t.Errorf("version %d: a local variable named server returned %s", version, spelled(got))
		}
	}
}
