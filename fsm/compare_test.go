package fsm

import (
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestOlderEntriesCompareLess: while nodes of an older release are members, they and this one must do the same: with the conditions of SET and
// DELEX, with commands that only this one has, and with rules and scripts that name those.
func TestOlderEntriesCompareLess(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.ValuesCompared)-1)
	m.do("set k v")
	m.do("rpush list a")
	for _, c := range []struct{ command, begins string }{
		{"set k v ifeq v px 5000", "OK"},
		{"set k v ifne x", "ERR syntax error"},
		{"set k v ifdeq f7042be43fb80714", "ERR syntax error"},
		{"set k v ifdne f7042be43fb80714", "ERR syntax error"},
		{"delex k ifne v", "ERR syntax error"},
		{"delex list ifeq v", "WRONGTYPE"},
		{"delifeq k v", "ERR unknown command 'delifeq', with args beginning with: 'k' 'v'"},
		{"digest k", "ERR unknown command"},
		{"msetex 1 k v", "ERR unknown command"},
		{"eval return(redis.pcall('digest','k')) 0", "ERR Unknown Redis command called from script"},
		{"eval return(redis.acl_check_cmd('digest','k')) 0", "ERR Invalid command passed"},
		{"_acl setuser team +digest", "ERR Error in ACL SETUSER modifier '+digest': Unknown command"},
		{"_acl setuser team +@lock", "OK"},
	} {
		wantText(t, m.try(c.command), c.begins)
	}
	if v := m.do("delex k ifeq v"); v.Int != 1 {
		t.Errorf("DELEX with IFEQ gave %+v", v)
	}
	m.version = EntryVersion
	m.do("_acl setuser team on ~* +@lock")
	back := restored(t, m.state)
	spec, args := byName["digest"], []string{"digest", "k"}
	for _, s := range []*State{m.state, back} {
		if reason, _ := spec.Permits(s.Users().Find("team"), args); reason != acl.Permitted {
			t.Error("the category doesn't have the command that came later")
		}
	}
}

// TestOlderRulesNameFirstArguments: CLUSTER had no subcommands when older entries were written, so that a rule could permit it with any first
// argument. Without these users a restarted node would let others in than before.
func TestOlderRulesNameFirstArguments(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.NodesListed)-1)
	wantText(t, m.do("_acl setuser watcher on +cluster|nodes +cluster|nosuch"), "OK")
	wantText(t, m.try("_acl setuser watcher -cluster|nodes"), "ERR Error in ACL SETUSER modifier")
	old := m.state.Snapshot().Hash()
	if back := restored(t, m.state); back.Hash() != old {
		t.Error("the snapshot gives another state")
	}
	m.version = EntryVersion
	wantText(t, m.try("_acl setuser other +cluster|nosuch"), "ERR Error in ACL SETUSER modifier")
	m.do("_acl setuser watcher +cluster|slots +digest")
	for name, s := range map[string]*State{"applied": m.state, "replayed": m.replay(), "restored": restored(t, m.state)} {
		for sub, want := range map[string]acl.Reason{"nodes": acl.Permitted, "slots": acl.Permitted, "info": acl.DeniedCommand} {
			if got, _ := byName["cluster|"+sub].Permits(s.Users().Find("watcher"), []string{"cluster", sub}); got != want {
				t.Errorf("%s: CLUSTER %s gives %v, want %v", name, sub, got, want)
			}
		}
	}
}
