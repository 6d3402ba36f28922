package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Each node reports its ACL file and its password at its start, with "_acl START". This file decides whether they are applied, and
// users_edit.go what that changes. One rule holds for both settings:
//
//	A value that the cluster has never seen is applied by the first node that starts with it.
//	An earlier value changes nothing until all members have started with it.
//
// The second half keeps a stale node from undoing a revocation. It can't be "never": an operator who adds a user and later deletes it
// has the earlier file again, and that user must go. A file that brings back a password which an earlier edit has dropped counts as an
// earlier one, too: it is probably a stale file with a further edit.
//
// Two kinds of cluster lack the knowledge for the rule:
//
//   - A restored cluster has one member, so its first start alone would bring an earlier value back. It waits until a node has shown
//     that its settings are not stale, by starting with the applied value or a new one.
//   - An upgraded cluster has seen no value, and the stale file of one member would count as new. It takes the first report of each
//     member as already applied.

// SettingsVersion is the first version of entries that has "_acl START".
const SettingsVersion = byte(rule.SettingsRemembered)

// The reply to "_acl START" has one of these outcomes for the ACL file, and one for the password.
const (
	// SettingUnchanged: the node lacks the setting, or has the value that the cluster has last applied.
	SettingUnchanged = "unchanged"
	// SettingApplied: this start has applied the value.
	SettingApplied = "applied"
	// SettingEarlier: the cluster has applied another value since this one, and keeps that.
	SettingEarlier = "earlier"
	// SettingRecorded: the node has had the value since before the cluster's upgrade, and it is taken as applied.
	SettingRecorded = "recorded"
)

// runACLWithSettings executes "_acl" in an entry with rule.SettingsRemembered.
func (c *call) runACLWithSettings(action string, args []string) reply.Value {
	switch action {
	case "start":
		return c.startWithSettings(args)
	case "load":
		return c.loadFile(args)
	case "setuser", "deluser":
		before := c.s.users
		v := c.changeUsers(action, args)
		if c.s.users != before {
			c.s.users = withRevokedPasswords(before, c.s.users)
		}
		return v
	case "seed", "sync":
		return c.changeUsers(action, args)
	}
	return errSyntax
}

// loadFile executes ACL LOAD, which replaces all users and makes the file the applied one.
func (c *call) loadFile(lines []string) reply.Value {
	file, refusal := c.parseFile(lines)
	if refusal.IsError() {
		return refusal
	}
	v := c.replaceByFile(file)
	if v.IsError() {
		return v
	}
	users := c.s.users.Editable()
	digest := digestOfFile(file)
	see(users, digest)
	users.Settings.File = acl.Source{Applied: digest} // the members' earlier starts say nothing about their files now
	recordFile(users, file)
	c.s.users = users
	return v
}

// report is the work on one "_acl START".
type report struct {
	// users are the cluster's users with the changes so far. Their History and Settings may be changed in place.
	users *acl.Users

	// node is the starting node, and members has all nodes of the cluster.
	node    string
	members []string

	// isUpgraded is true for the first report of a member of an upgraded cluster.
	isUpgraded bool
}

// startWithSettings executes "_acl START node password [line ...]". The password is a rule with a hash, or "" for none.
func (c *call) startWithSettings(args []string) reply.Value {
	if len(args) < 2 {
		return errSyntax
	}
	node := args[0]
	password := args[1]
	lines := args[2:]
	file, refusal := c.parseFile(lines)
	if refusal.IsError() {
		return refusal
	}
	withPassword, err := acl.NewUser(acl.Default).With([]string{password}, ACLCommands)
	hasPassword := len(hashRules(withPassword)) > 0
	if err != nil || hasPassword != (password != "") {
		return errSyntax
	}
	isUpgraded := slices.Contains(c.s.users.Settings.Upgraded, node)
	if isUpgraded && len(lines) > 0 {
		if v := c.seedUsers(lines); v.IsError() { // a cluster without users can't have applied the file
			return v
		}
	}
	r := report{users: c.s.users.Editable(), node: strings.Clone(node), members: c.s.memberNames(), isUpgraded: isUpgraded}
	r.users.Settings.Upgraded = slices.DeleteFunc(r.users.Settings.Upgraded, func(member string) bool {
		return member == node || !c.s.voters.Has(member)
	})
	outcomes := []string{SettingUnchanged, SettingUnchanged}
	if len(lines) > 0 {
		outcomes[0] = r.file(file)
	}
	if hasPassword && file.Find(acl.Default) == nil { // a line for the default user takes precedence
		outcomes[1] = r.password(withPassword)
	}
	if slices.ContainsFunc(r.users.All(), func(u *acl.User) bool { return len(u.RedisString()) > UserRulesMax }) {
		return errUserRules
	}
	if v := c.replaceUsers(r.users, nil); v.IsError() {
		return v
	}
	return reply.Strings(outcomes)
}

// file handles the node's ACL file, and returns the outcome.
func (r *report) file(file *acl.Users) string {
	digest := digestOfFile(file)
	isNew := see(r.users, digest) && !hasDroppedPassword(r.users, file)
	outcome := r.decide(&r.users.Settings.File, digest, isNew, r.isUpgraded)
	switch outcome {
	case SettingApplied:
		r.users = withEdits(r.users, file)
		recordFile(r.users, file)
	case SettingRecorded:
		addLines(&r.users.Settings, file)
	}
	return outcome
}

// password handles the node's password, which is the only one of want, and returns the outcome.
func (r *report) password(want *acl.User) string {
	hash := hashRules(want)[0]
	value := acl.Digest(acl.Default, hash)
	former := r.users.Settings.Password.Applied
	// In the history, value itself would mean that a command has revoked the password.
	isNew := see(r.users, acl.Digest("", hash)) && !r.wasSetInVersion19(want)
	// A lone node, as after the restore of an older backup, has a newer password if a start or a file has set the cluster's.
	isNewer := isNew && len(r.members) == 1 && r.wasSetInVersion19(r.users.Find(acl.Default))
	outcome := r.decide(&r.users.Settings.Password, value, isNew, r.isUpgraded && !isNewer)
	if outcome == SettingApplied {
		r.users = withPasswords(r.users, want)
	}
	if outcome == SettingApplied && former != 0 {
		remember(r.users, dropped(former))
	}
	return outcome
}

// wasSetInVersion19 reports whether a start or a file has given the default user exactly the passwords of u, by an entry of that version.
func (r *report) wasSetInVersion19(u *acl.User) bool {
	return slices.Contains(r.users.History.Digests, acl.Digest(acl.Default, u.Parts()[passwordsPart]))
}

// decide records that the node has started with a value of a setting, and returns the outcome. It has the rule at the top of this file.
func (r *report) decide(source *acl.Source, value uint64, isNew, takeAsApplied bool) string {
	if source.Nodes == nil {
		source.Nodes = map[string]uint64{}
	}
	source.Nodes[r.node] = value
	maps.DeleteFunc(source.Nodes, func(node string, _ uint64) bool { return !slices.Contains(r.members, node) })
	allHaveIt := !slices.ContainsFunc(r.members, func(node string) bool { return source.Nodes[node] != value })
	hasReturned := allHaveIt && !source.Restored
	switch {
	case value == source.Applied:
		source.Restored = false
		return SettingUnchanged
	case takeAsApplied:
		source.Applied = cmp.Or(source.Applied, value)
		return SettingRecorded
	case isNew || hasReturned:
		source.Applied = value
		source.Restored = false
		return SettingApplied
	}
	return SettingEarlier
}

// see adds the digest of a setting's value to the history of editable users, and reports whether it is new there.
func see(users *acl.Users, value uint64) bool {
	if slices.Contains(users.History.Digests, value) {
		return false
	}
	remember(users, value)
	return true
}

// remember adds a digest to the history of editable users.
func remember(users *acl.Users, digest uint64) {
	users.History.Digests = append(users.History.Digests, digest)
	users.History = bounded(users.History)
}

// digestOfFile returns the same digest for all spellings of a file. No user has the name "", so the history has no other such digest.
func digestOfFile(file *acl.Users) uint64 {
	var text strings.Builder
	for _, u := range file.All() {
		parts := u.Parts()
		text.WriteString("user " + u.Name + " " + strings.Join(parts[:], " ") + "\n")
	}
	return acl.Digest("", text.String())
}

// recordFile makes a file the one with which editable users compare the next, and remembers what it has dropped.
func recordFile(users, file *acl.Users) {
	former := users.Settings.Lines
	users.Settings.Lines = nil
	addLines(&users.Settings, file)
	for _, name := range slices.Sorted(maps.Keys(former)) {
		for _, digest := range former[name] {
			if _, isKept := slices.BinarySearch(users.Settings.Lines[name], digest); !isKept {
				remember(users, dropped(digest))
			}
		}
	}
	if file.Find(acl.Default) != nil { // its line has replaced the applied password
		users.Settings.Password = acl.Source{}
	}
}

// memberNames returns the ids of the voters and the non-voters.
func (s *State) memberNames() []string { return slices.Concat(s.voters.Voters, s.voters.Others) }

// refoundSettings adapts the record to a restored or recovered cluster, whose only member is node.
func (s *State) refoundSettings(node string) {
	if !rule.SettingsRemembered.In(s.format) {
		return
	}
	s.users = s.users.Editable()
	settings := &s.users.Settings
	settings.File = acl.Source{Applied: settings.File.Applied, Restored: true}
	settings.Password = acl.Source{Applied: settings.Password.Applied, Restored: true}
	if len(settings.Upgraded) > 0 {
		settings.Upgraded = []string{node}
	}
}
