package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/acl"
)

// A start applies a file as an edit of the file before it, so that the effects of ACL SETUSER and ACL DELUSER stay:
//
//   - A new line sets its whole user, and a deleted line deletes its user, except the default one.
//   - Any other line sets only the parts (acl.User.Parts) that have changed. If a command has deleted its user, it does nothing.
//   - No start gives a password back that a command has revoked, unless an edit has dropped it since: the settings are then in step with
//     the command, and the operator may return to the earlier ones. The history has the digests of both events.

// passwordsPart is the index of the passwords in acl.User.Parts.
const passwordsPart = 1

// dropped returns the digest by which the history says that an edit has dropped a part or a password with this digest.
func dropped(digest uint64) uint64 { return ^digest }

// hasDroppedPassword reports whether a file would bring back a password that an edit has dropped.
func hasDroppedPassword(users, file *acl.Users) bool {
	history := endsOf(users.History)
	for _, want := range file.All() {
		current := hashRules(users.Find(want.Name))
		for _, rule := range hashRules(want) {
			digest := acl.Digest(want.Name, rule)
			isBack := slices.Contains(current, rule) || slices.Contains(users.Settings.Lines[want.Name], digest)
			if history[dropped(digest)] > 0 && !isBack {
				return true
			}
		}
	}
	return false
}

// withEdits returns the users with the differences between a file and Settings.Lines.
func withEdits(users, file *acl.Users) *acl.Users {
	history := endsOf(users.History)
	var edited []*acl.User
	for _, want := range file.All() {
		have := users.Find(want.Name)
		former, hadLine := users.Settings.Lines[want.Name]
		passwords := passwordRules(want, have, former, history)
		switch {
		case !hadLine:
			edited = append(edited, withOwnRules(want, passwords))
		case have != nil:
			edited = append(edited, withOwnRules(have, changedParts(want, former, passwords)))
		}
	}
	var deleted []string
	for name := range users.Settings.Lines { // Without ignores their order
		if file.Find(name) == nil {
			deleted = append(deleted, name)
		}
	}
	return users.With(edited...).Without(deleted)
}

// changedParts returns the rules of the parts of want that its former line lacked. passwords stands for the part with the passwords.
func changedParts(want *acl.User, former []uint64, passwords []string) (rules []string) {
	for i, part := range want.Parts() {
		switch {
		case slices.Contains(former, acl.Digest(want.Name, part)):
		case i == passwordsPart:
			rules = append(rules, passwords...)
		default:
			rules = append(rules, acl.Fields(part)...)
		}
	}
	return rules
}

// withPasswords returns the users with the passwords of want for the user of that name, which must exist.
func withPasswords(users *acl.Users, want *acl.User) *acl.Users {
	have := users.Find(want.Name)
	return users.With(withOwnRules(have, passwordRules(want, have, nil, endsOf(users.History))))
}

// passwordRules returns the rules that give a user the passwords of want, except the revoked ones. If all of them are revoked, the user
// keeps its passwords, except those of its former line. have is the user as it is, or nil.
func passwordRules(want, have *acl.User, former []uint64, history map[uint64]uint64) []string {
	current := hashRules(have)
	wanted := hashRules(want)
	if len(wanted) == 0 {
		return acl.Fields(want.Parts()[passwordsPart])
	}
	valid := slices.DeleteFunc(wanted, func(rule string) bool {
		digest := acl.Digest(want.Name, rule)
		return history[digest] > history[dropped(digest)] && !slices.Contains(current, rule)
	})
	if len(valid) == 0 {
		valid = slices.DeleteFunc(current, func(rule string) bool { return slices.Contains(former, acl.Digest(want.Name, rule)) })
	}
	return append([]string{"resetpass"}, valid...)
}

// hashRules returns a rule for each password of a user, and none for a nil user.
func hashRules(u *acl.User) (rules []string) {
	if u == nil {
		return nil
	}
	for _, hash := range u.Passwords("") {
		rules = append(rules, "#"+hash)
	}
	return rules
}

// withOwnRules returns a user with rules that were derived from valid users. If they don't parse, the user is disabled, as in a snapshot.
func withOwnRules(u *acl.User, rules []string) *acl.User {
	fresh, err := u.With(rules, table.StoredACL)
	if err != nil {
		return acl.NewUser(u.Name)
	}
	return fresh
}

// addLines adds the digests of a file's parts and passwords to the editable Settings.Lines.
func addLines(settings *acl.Settings, file *acl.Users) {
	if settings.Lines == nil {
		settings.Lines = map[string][]uint64{}
	}
	for _, u := range file.All() {
		parts := u.Parts()
		digests := slices.Clone(settings.Lines[u.Name])
		for _, rules := range append(parts[:], hashRules(u)...) {
			digests = append(digests, acl.Digest(u.Name, rules))
		}
		slices.Sort(digests)
		settings.Lines[u.Name] = slices.Compact(digests)
	}
}

// withRevokedPasswords returns after with the passwords that a command has taken from before added to the history.
func withRevokedPasswords(before, after *acl.Users) *acl.Users {
	h := before.History
	for _, old := range before.All() {
		fresh := after.Find(old.Name)
		if fresh == old {
			continue
		}
		kept := hashRules(fresh)
		for _, rule := range hashRules(old) {
			if !slices.Contains(kept, rule) {
				h.Digests = append(h.Digests, acl.Digest(old.Name, rule))
			}
		}
	}
	return replaceHistory(after, h)
}
