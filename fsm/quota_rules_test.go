package fsm

import (
	"testing"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestQuotaRules pins the rules that set quotas: which of them an entry accepts is part of its version.
func TestQuotaRules(t *testing.T) {
	for rules, want := range map[string]struct {
		memory  int64
		clients int
	}{
		"maxmemory=64mb maxclients=100":             {64 << 20, 100},
		"MaxMemory=2GB":                             {2 << 30, 0},
		"maxmemory=5m":                              {5e6, 0},
		"maxmemory=1025":                            {1025, 0},
		"maxmemory=1mb maxclients=3 maxmemory=0":    {0, 3},
		"maxmemory=1mb maxclients=3 maxclients=0":   {1 << 20, 0},
		"maxmemory=1mb maxclients=3 reset":          {0, 0},
		"maxclients=3 (+get ~a) clearselectors off": {0, 3},
	} {
		m := newMachine(t, 0)
		wantText(t, m.do("_acl setuser u "+rules), "OK")
		wantText(t, m.do("_acl setuser u on"), "OK")
		if u := restored(t, m.state).Users().Find("u"); u.MaxMemory() != want.memory || u.MaxClients() != want.clients {
			t.Errorf("%s gives %s", rules, u)
		}
	}
	m := newMachine(t, 0)
	for bad, cause := range map[string]string{
		"maxmemory": "The memory", "maxmemory=": "The memory", "maxmemory=64": "The memory", "maxmemory=-1": "The memory",
		"maxmemory=1.5gb": "The memory", "maxmemory=99999999999gb": "The memory", "maxclients": "The connection",
		"maxclients=-1": "The connection", "maxclients=1k": "The connection", "maxclients=2147483648": "The connection",
		"(maxclients=1)": "A quota", "maxmem=1mb": "Syntax error",
	} {
		wantText(t, m.try("_acl setuser u "+bad), "ERR Error in ACL SETUSER modifier '"+bad+"': "+cause)
	}
	m.do("_acl setuser default maxclients=5")
	if m.state.Users().Initial() {
		t.Error("an ACL file would replace the users of a cluster whose default user has a quota")
	}
	older := newMachineOf(t, 0, byte(rule.QuotasDefined)-1)
	for _, quota := range []string{"maxmemory=1mb", "maxclients=1", "(maxclients=1)"} {
		wantText(t, older.try("_acl setuser u "+quota), "ERR Error in ACL SETUSER modifier '"+quota+"': Syntax error")
	}
}
