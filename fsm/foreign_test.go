package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestForeignRules checks that rules for commands that Redfence lacks change no right, survive a snapshot and a replay, and are refused by
// older entries as by the nodes that wrote those.
func TestForeignRules(t *testing.T) {
	rules := []string{"+debug|sleep", "+stralgo|lcs"}
	for _, name := range strings.Fields(command.ForeignCommands) {
		rules = append(rules, "+"+name, "-"+name)
	}
	for _, name := range strings.Fields(command.ForeignCategories) {
		rules = append(rules, "+@"+name, "-@"+name)
	}
	// The id of a command in package acl is its index among those that clients can send.
	sendable := slices.DeleteFunc(Table(), func(s *Spec) bool { return s.Where == Absent || s.Name[0] == '_' })
	m, older := newMachine(t, 0), newMachineOf(t, 0, byte(rule.ForeignNamed)-1)
	for _, change := range rules {
		base := map[byte]string{'+': "-@all", '-': "+@all"}[change[0]]
		wantText(t, older.try("_acl setuser u "+change), "ERR Error in ACL SETUSER modifier")
		wantText(t, m.do("_acl setuser u ~* &* "+base+" "+strings.ToUpper(change)), "OK")
		u := m.state.Users().Find("u")
		if want := "off ~* &* " + base + " " + change; u.String() != want {
			t.Fatalf("got %s, want %s", u, want)
		}
		for id, s := range sendable {
			if reason, _ := u.Check(&acl.Request{Command: id}, Match); (reason == acl.Permitted) != (change[0] == '-') {
				t.Fatalf("%s changes the right to %s", change, s.Name)
			}
		}
	}
	wantText(t, m.do("_acl setuser all sanitize-payload "+strings.Join(rules, " ")+" (+xinfo|stream alldbs)"), "OK")
	if restored(t, m.state).Hash() != m.state.Hash() || m.replay().Hash() != m.state.Hash() {
		t.Error("the copies differ")
	}
	wantText(t, older.do("_acl setuser all sanitize-payload"), "OK")
	for machine, want := range map[*machine]bool{m: true, older: false} {
		if flags := restored(t, machine.state).Users().Find("all").Flags(""); slices.Contains(flags, "sanitize-payload") != want {
			t.Errorf("entries of version %d give the flags %v", machine.version, flags)
		}
	}
}

// TestMisspeltRules checks that rules which Redis refuses stay errors, and so do Valkey's limits on databases.
func TestMisspeltRules(t *testing.T) {
	m := newMachine(t, 0)
	for _, rule := range strings.Fields("-shutdwn +psnyc +@jsn +xinfo|straem -xinfo|straem +config|gte -debug|sleep +debug| +debug|a|b " +
		"+xinfo|stream|a +@json|a +json + - +| +@ db=0 resetdbs") {
		wantText(t, m.try("_acl setuser u "+rule), "ERR Error in ACL SETUSER modifier '"+rule+"'")
	}
}
