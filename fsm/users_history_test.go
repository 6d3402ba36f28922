package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// TestOutdatedPartsAreSkipped applies one part behind some commands, from a node that was in sync before them or after them.
func TestOutdatedPartsAreSkipped(t *testing.T) {
	hash := func(password string) string { return " #" + acl.HashPassword(password) }
	const reset = "resetkeys clearselectors maxmemory=0 maxclients=0 "
	const narrow, wide = reset + "~a resetchannels -@all +get", reset + "~* resetchannels +@all"
	for name, c := range map[string]struct {
		commands []string
		index    int
		rules    string
		stale    string // the part after a node that is behind has sent it
	}{
		"disabled":                    {[]string{"setuser u off"}, 0, "on", "off"},
		"deleted":                     {[]string{"deluser u"}, 0, "on", ""},
		"disabled before":             {[]string{"setuser u off", "setuser u on"}, 0, "off", "off"},
		"disabled once":               {[]string{"apply u 0 off", "setuser u on"}, 0, "off", "on"},
		"deleted before":              {[]string{"deluser u", "setuser u on"}, 0, "", ""},
		"deleted once":                {[]string{"load", "setuser u on"}, 0, "", "on"},
		"revoked password":            {[]string{"setuser u >b", "setuser u resetpass >c"}, 1, "resetpass" + hash("b"), "resetpass" + hash("c")},
		"revoked and new":             {[]string{"setuser u >b <a"}, 1, "resetpass" + hash("c") + hash("a"), "resetpass" + hash("c")},
		"a password is dropped again": {[]string{"setuser u >b"}, 1, "resetpass" + hash("a"), "resetpass" + hash("a")},
		"a password is dropped once":  {[]string{"apply u 0 resetpass", "setuser u >b"}, 1, "resetpass", "resetpass" + hash("b")},
		"revoked right":               {[]string{"setuser u allkeys +@all", "setuser u resetkeys ~a -@all +get"}, 2, wide, narrow},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachineOf(t, 0, byte(rule.UsersRemembered))
			m.do("_acl setuser u on >a ~a +get")
			since := m.state.Users().History.End()
			for _, command := range c.commands {
				m.do("_acl " + command)
			}
			restored, err := Restore(bytes.NewReader(snapshotOf(t, m.state)))
			if err != nil {
				t.Fatal(err)
			}
			m.state = restored
			for _, want := range []string{c.stale, c.rules} {
				m.doArgs([]string{"_acl", "apply", "u", fmt.Sprint(since), c.rules})
				if got := m.state.Users().Find("u").Parts()[c.index]; got != want {
					t.Errorf("since %d: got %q, want %q", since, got, want)
				}
				since = m.state.Users().History.End()
			}
		})
	}
}

// TestPartsRebuildAUser checks that the parts of one user turn any other into it.
func TestPartsRebuildAUser(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.UsersRemembered))
	m.do("_acl setuser old off nopass ~* &* +@all -get (~x +set) maxmemory=1mb maxclients=2")
	m.do("_acl setuser new on >a %RW~* ~a &b +select|1 (%R~y +get)")
	for _, rules := range m.state.Users().Find("new").Parts() {
		m.doArgs([]string{"_acl", "apply", "old", "0", rules})
	}
	if got, want := m.state.Users().Find("old").String(), m.state.Users().Find("new").String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInvalidPartsChangeNothing(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.UsersRemembered))
	for _, args := range []string{"u 0 on v", "u 0 on v x on", "u 0 on u 0 nonsense"} {
		wantText(t, m.try("_acl apply "+args), "ERR")
	}
	m.do("_acl apply u 0 nopass")
	if !m.state.Users().Initial() {
		t.Errorf("the users are %v", m.state.Users().All())
	}
	wantText(t, newMachineOf(t, 0, byte(rule.UsersRemembered)-1).try("_acl apply u 0 on"), "ERR syntax error")
}

// TestSeedLeavesOutDeletedUsers: a cluster whose last user was deleted looks like a new one.
func TestSeedLeavesOutDeletedUsers(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.UsersRemembered))
	m.do("_acl setuser u on >a")
	m.do("_acl deluser u")
	m.doArgs([]string{"_acl", "seed", "u on >a", "default off"})
	if all := m.state.Users(); all.Find("u") != nil || all.Find(acl.Default).Enabled {
		t.Errorf("the users are %v", all.All())
	}
}

func TestUsersHistoryIsBounded(t *testing.T) {
	m := newMachineOf(t, 0, byte(rule.UsersRemembered))
	m.state.users.History.Digests = make([]uint64, usersHistoryMax)
	m.do("_acl setuser default off")
	if h := m.state.Users().History; len(h.Digests) != usersHistoryMax || h.End() != usersHistoryMax+1 {
		t.Errorf("%d digests, up to %d", len(h.Digests), h.End())
	}
}
