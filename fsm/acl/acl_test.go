package acl

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var testCommands = NewCommands([]Command{
	{"get", []string{"read", "fast"}}, {"set", []string{"write", "slow"}}, {"del", []string{"write"}}, {"select", []string{"fast"}},
	{"config", []string{"slow"}}, {"config|get", []string{"admin"}}, {"config|set", []string{"admin", "write"}},
}, []string{"read", "write", "fast", "slow", "admin", "empty"}).WithQuotas()

var testRules = []string{
	"on", "off", "nopass", "resetpass", ">a", ">b", "<a", "#" + strings.Repeat("0", 64), "allkeys", "resetkeys", "~a*", "%R~b*", "%w~b*", "~*",
	"allchannels", "resetchannels", "&c*", "&*", "+@all", "-@all", "+@read", "-@read", "+@write", "-@write", "+@fast", "-@slow", "+@admin", "-@admin",
	"+get", "-get", "+config", "-config", "+config|get", "-config|set", "+select|0", "-select", "+select", "(+get ~z*)", "(+@all &* ~*)",
	"clearselectors", "reset", "skip-sanitize-payload", "maxmemory=64MB", "maxmemory=5k", "maxmemory=0", "maxclients=7", "maxclients=0",
}

// TestDescriptionMakesTheUser: what ACL LIST shows and a snapshot stores gives a user with the same rights.
func TestDescriptionMakesTheUser(t *testing.T) {
	equal := func(pattern, text string) bool { return pattern == text || strings.TrimSuffix(pattern, "*") != pattern }
	rapid.Check(t, func(t *rapid.T) {
		u := NewUser("u")
		for _, rule := range rapid.SliceOfN(rapid.SampledFrom(testRules), 1, 12).Draw(t, "rules") {
			if fresh, err := u.With([]string{rule}, testCommands); err == nil { // some rules exclude one another
				u = fresh
			}
		}
		back, err := NewUser("u").With(strings.Fields(u.String()), testCommands)
		if err != nil {
			t.Fatalf("%s: %v", u, err)
		}
		if back.String() != u.String() || back.Unrestricted() != u.Unrestricted() || back.Open("") != u.Open("") || !slices.Equal(back.Passwords(""), u.Passwords("")) {
			t.Fatalf("%s comes back as %s", u, back)
		}
		for name, id := range testCommands.ids {
			for _, r := range []Request{
				{Command: id, FirstArg: "0"}, {Command: id, FirstArg: "1", Keys: []Key{{Name: "a", Access: Read}}},
				{Command: id, Keys: []Key{{Name: "b", Access: Write}, {Name: "b", Access: Read | Write}}}, {Command: id, Channels: []Channel{{Name: "c*", Pattern: true}}},
			} {
				want, _ := u.Check(&r, equal)
				if got, _ := back.Check(&r, equal); got != want {
					t.Fatalf("%s: %s %+v is %d, and %d after that", u, name, r, want, got)
				}
			}
		}
	})
}

// TestPatternOfKeys: a user may watch a pattern if one of the user's own covers all that it matches.
func TestPatternOfKeys(t *testing.T) {
	u, err := NewUser("u").With([]string{"~team:*", "%W~other:*", "~a?c*"}, testCommands)
	if err != nil {
		t.Fatal(err)
	}
	never := func(string, string) bool { return false }
	for pattern, want := range map[string]bool{
		"team:*": true, "team:a": true, "team:[ab]*": true, "team": false, "tea*": false, "*": false, "other:*": false, "a?c*": true, "abc*": false,
	} {
		if got := u.PermitsKey(Key{Name: pattern, Access: Read, Pattern: true}, never); got != want {
			t.Errorf("%s: %v", pattern, got)
		}
	}
}

// TestNodePassword: the password in a node's settings is one of the default user, until a rule replaces the passwords.
func TestNodePassword(t *testing.T) {
	u := NewUsers(testCommands).Find(Default)
	with := func(u *User, rules ...string) *User {
		fresh, err := u.With(rules, testCommands)
		if err != nil {
			t.Fatal(err)
		}
		return fresh
	}
	if !u.Open("") || u.Open("pw") || len(u.Passwords("pw")) != 1 {
		t.Error("at first the settings decide")
	}
	if u := with(u, ">second"); u.Open("") || len(u.Passwords("pw")) != 2 {
		t.Error("a second password takes the first away")
	}
	if u := with(u, "resetpass", ">second"); len(u.Passwords("pw")) != 1 {
		t.Error("the node's password survives resetpass")
	}
	if u := with(u, "-@all"); u.Open("pw") || len(u.Passwords("pw")) != 1 {
		t.Error("a rule for commands changes the password")
	}
}
