package command

import (
	"slices"
	"strings"
)

// The categories of commands, and what commands do with their keys. Scripts are checked by them when an entry is applied, so a
// change is a change of the format: it needs a rule, as a new command does. A test has all of them.

// OwnCategories are the categories that Redis doesn't have.
var OwnCategories = []string{"lock", "lockadmin", "cluster"}

// categoryNames are the names that ACL CAT lists, Redis's first.
var categoryNames = append([]string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream", "pubsub", "admin",
	"fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting",
}, OwnCategories...)

// categoryOfGroup has the category of the commands of a group.
var categoryOfGroup = map[string]string{
	"generic": "keyspace", "set": "set", "sorted-set": "sortedset", "list": "list", "hash": "hash", "string": "string", "pubsub": "pubsub",
	"connection": "connection", "transactions": "transaction", "scripting": "scripting",
}

// otherCategories are those of Redis that flags and group don't tell.
var otherCategories = map[string]string{
	"connection": "asking readonly readwrite wait command command|count command|docs command|getkeys command|getkeysandflags command|help command|info command|list",
	"keyspace":   "dbsize flushall flushdb",
	"read":       "hrandfield randomkey srandmember zrandmember",
	"dangerous":  "flushall flushdb info keys role acl|log acl|load acl|save",
	"admin":      "role",
	"lockadmin":  "lock.break session.list",
	"cluster":    "redfence|backup redfence|hash redfence|init redfence|remove redfence|seats redfence|status redfence|transfer redfence|usage redfence|verify",
}

// notRead are commands that read the state machine, but no keys.
var notRead = strings.Fields("eval_ro evalsha_ro object|help script|exists script|help pubsub|help session.list time")

// Categories returns the ACL categories of a command, in the order in which Redis lists them.
func (s *Spec) Categories() []string {
	if s.contains && s.Name != "command" {
		return []string{"slow"} // its subcommands have their own
	}
	in := map[string]bool{
		categoryOfGroup[s.Group]: s.Name != "wait" && s.Name != "pubsub|help",
		"read":                   s.Has(Read) && !slices.Contains(notRead, s.Name),
		"write":                  s.Has(Write), "admin": s.Has(Admin), "dangerous": s.Has(Admin), "blocking": s.Has(Blocking),
		"fast": s.Has(Fast), "slow": !s.Has(Fast), "lock": s.usedByLocks(),
	}
	for category, names := range otherCategories {
		in[category] = in[category] || slices.Contains(strings.Fields(names), s.Name)
	}
	return slices.DeleteFunc(slices.Clone(categoryNames), func(name string) bool { return !in[name] })
}

// notForLocks are commands that concern more than the keys that they name.
var notForLocks = strings.Fields("randomkey script|flush function|flush session.list")

// usedByLocks reports whether lock libraries and their drivers need a command to take, extend and release locks, and to wait for them. All
// of them work on the keys and channels that they name, on their own connection, or tell about the server.
func (s *Spec) usedByLocks() bool {
	switch s.Group {
	case "string", "hash", "list", "set", "sorted-set", "generic", "scripting", "pubsub", "connection", "transactions", "lock":
		return !s.Has(Admin) && !s.Has(Walks) && !slices.Contains(notForLocks, s.Name)
	case "cluster", "sentinel":
		return !s.Has(Walks)
	}
	return s.Name == "time" || s.Name == "info" || s.Name == "role" || strings.HasPrefix(s.Name, "command")
}
