package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// This file has the effect of entries of version 19 on the users. Later entries use only its bounded history: see users_settings.go.
//
// A starting node sends the parts of users (acl.User.Parts) that have changed in its settings. With each it sends the position in the
// history at which its former setting was in force. A part that is in the history from there on is outdated, and is skipped.
//
// The history gets each part and each password that a user loses, by a file or by a command. A disabling, a deletion or a list of passwords
// is added when a file sets it instead, so that it happens once, and so that a command which did the same earlier doesn't prevent it.

// mayRevoke reports whether a part is a deletion, a disabling or a list of passwords.
func mayRevoke(rules string) bool {
	return rules == "" || rules == "off" || strings.HasPrefix(rules, "resetpass")
}

// withHistory returns after with the history of before, extended by the differences of the two.
func withHistory(before, after *acl.Users, byFile bool) *acl.Users {
	h := before.History
	for _, u := range before.With(after.All()...).All() {
		old, fresh := before.Find(u.Name), after.Find(u.Name)
		if old == fresh {
			continue
		}
		lost, got := old.Parts(), fresh.Parts()
		for i := range lost {
			if lost[i] != got[i] && !mayRevoke(lost[i]) {
				h.Digests = append(h.Digests, acl.Digest(u.Name, lost[i]))
			}
			if lost[i] != got[i] && byFile && mayRevoke(got[i]) {
				h.Digests = append(h.Digests, acl.Digest(u.Name, got[i]))
			}
		}
		for _, word := range acl.Fields(lost[1]) {
			if word[0] == '#' && !strings.Contains(got[1], word) {
				h.Digests = append(h.Digests, acl.Digest(u.Name, word))
			}
		}
	}
	return replaceHistory(after, h)
}

func replaceHistory(users *acl.Users, h acl.History) *acl.Users {
	extended := *users
	extended.History = bounded(h)
	return &extended
}

// bounded returns a history without the oldest digests beyond usersHistoryMax.
func bounded(h acl.History) acl.History {
	excess := max(0, len(h.Digests)-usersHistoryMax)
	return acl.History{Dropped: h.Dropped + uint64(excess), Digests: h.Digests[excess:]}
}

// remember adds digests to the history, for what only a node's settings show.
func (c *call) remember(args []string) reply.Value {
	h := c.s.users.History
	for _, arg := range args {
		digest, err := strconv.ParseUint(arg, 10, 64)
		if err != nil {
			return errSyntax
		}
		h.Digests = append(h.Digests, digest)
	}
	c.s.users = replaceHistory(c.s.users, h)
	return reply.OK
}

// endsOf returns the position after the last occurrence of each digest in a history.
func endsOf(h acl.History) map[uint64]uint64 {
	ends := make(map[uint64]uint64, len(h.Digests))
	for i, digest := range h.Digests {
		ends[digest] = h.Dropped + uint64(i) + 1
	}
	return ends
}

// applyParts applies triples of a name, a position and the rules of a part. Empty rules delete the user. Only "on" and "off" create one.
func (c *call) applyParts(args []string) reply.Value {
	ends, changed := endsOf(c.s.users.History), map[string]*acl.User{}
	var deleted []string
	for triple := range slices.Chunk(args, 3) {
		if len(triple) < 3 || !acl.ValidName(triple[0]) {
			return errSyntax
		}
		name, rules := triple[0], triple[2]
		since, err := strconv.ParseUint(triple[1], 10, 64)
		if err != nil {
			return errSyntax
		}
		u := cmp.Or(changed[name], c.s.users.Find(name))
		if u == nil && (rules == "on" || rules == "off") {
			u = acl.NewUser(name)
		}
		isOutdated := func(rules string) bool { return ends[acl.Digest(name, rules)] > since }
		words := slices.DeleteFunc(acl.Fields(rules), func(word string) bool { return word[0] == '#' && isOutdated(word) })
		onlyRevokedPasswords := len(words) == 1 && words[0] != rules
		if u == nil || isOutdated(rules) || onlyRevokedPasswords {
			continue
		}
		if rules == "" {
			deleted = append(deleted, name)
		}
		changed[name], err = u.With(words, table.ACLIn[c.s.entry])
		if err != nil {
			return command.ErrorLine("ERR user " + name + ": " + err.Error())
		}
		if len(changed[name].RedisString()) > UserRulesMax {
			return errUserRules
		}
	}
	return c.replaceUsers(c.s.users.With(slices.Collect(maps.Values(changed))...).Without(deleted), nil)
}

// seedUsers gives a cluster without users those of the lines, except the ones that it has deleted.
func (c *call) seedUsers(lines []string) reply.Value {
	if !c.s.users.Initial() {
		return reply.Integer(0)
	}
	ends := endsOf(c.s.users.History)
	return c.loadUsers(slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		name, _, _ := strings.Cut(line, " ")
		return name != acl.Default && ends[acl.Digest(name, "on")] > 0
	}))
}
