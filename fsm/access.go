package fsm

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/rule"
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
	"cluster":    "redfence|backup redfence|hash redfence|remove redfence|seats redfence|status redfence|transfer",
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

// accesses says what commands do with their keys, if it isn't plain reading or writing: "rw,w" is for those that read and change the first key
// and change the others.
var accesses = map[string]string{
	"-": "exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime object|refcount scard sismember " +
		"strlen touch type watch zcard",
	"rw": "blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel hgetdel hgetex lmpop lpop rpop spop zmpop zpopmax zpopmin decr decrby eval evalsha getex " +
		"getset hincrby hincrbyfloat incr incrby incrbyfloat move zincrby",
	"rw,w": "blmove brpoplpush lmove rpoplpush smove rename renamenx",
	"r,w":  "copy",
	"w,r":  "sdiffstore sunionstore sinterstore zdiffstore zinterstore zrangestore zunionstore",
	"r":    "lock.ask eval_ro evalsha_ro hrandfield srandmember zrandmember",
}

// setAccess fills in what the table says of a command's keys.
func (s *Spec) setAccess() {
	s.access = [2]acl.Access{acl.Read, acl.Read}
	if !s.Has(Read) {
		s.access = [2]acl.Access{acl.Write, acl.Write}
	}
	for text, names := range accesses {
		if !slices.Contains(strings.Fields(names), s.Name) {
			continue
		}
		first, rest, two := strings.Cut(text, ",")
		if !two {
			rest = first
		}
		s.access = [2]acl.Access{accessOf(first), accessOf(rest)}
	}
}

func accessOf(text string) (a acl.Access) {
	if strings.Contains(text, "r") {
		a |= acl.Read
	}
	if strings.Contains(text, "w") {
		a |= acl.Write
	}
	return a
}

// ACLCommands has the commands that rules of users can name.
var ACLCommands *acl.Commands

// initAccess gives each command that clients can send an id for package acl.
func initAccess() {
	var all []acl.Command
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if s := byName[name]; s.Where != Absent && !strings.HasPrefix(name, "_") {
			s.id = len(all)
			s.setAccess()
			all = append(all, acl.Command{Name: name, Categories: s.Categories()})
		}
	}
	own := acl.NewCommands(all, categoryNames)
	ACLCommands = own.WithForeign(strings.Fields(foreignCommands), strings.Fields(foreignCategories))
	for version := range aclCommandsOf {
		var later []string
		for name, s := range byName {
			if s.added > rule.Rule(version) {
				later = append(later, name)
			}
		}
		named := ACLCommands
		if rule.Rule(version) < rule.ForeignNamed {
			named = own
		}
		aclCommandsOf[version] = named.Before(later)
	}
	storedACLCommands = ACLCommands.OrBefore(aclCommandsOf[rule.UsersDefined])
}

// aclCommandsOf has the commands that rules of users can name, by the version of the entry with the rules: a rule that fails on a node of an
// older release fails on all.
var aclCommandsOf [EntryVersion + 1]*acl.Commands

// storedACLCommands has the commands for the rules in a snapshot, which entries of any version have made.
var storedACLCommands *acl.Commands

// keyRange tells where the keys of a command are: args[first], if that isn't 0, and args[from:to] in steps. ok is false if the arguments say
// a number of keys that can't be.
func (s *Spec) keyRange(args []string) (first, from, to, step int, ok bool) {
	if !s.Has(MovableKeys) {
		if s.First == 0 || s.Group == "pubsub" {
			return 0, 0, 0, 1, true
		}
		to = s.Last + 1
		if s.Last < 0 {
			to += len(args)
		}
		return 0, s.First, min(to, len(args)), s.Step, true
	}
	at := 1
	if s.Has(Script) || s.Has(Blocking) || s.First > 0 {
		at = 2 // behind the script of an EVAL, the time-out of a BLMPOP, the destination of a ZUNIONSTORE
	}
	if s.Name == "lock.acquireall" { // behind the owner and the lease
		at = 3
	}
	if at >= len(args) {
		return 0, 0, 0, 1, false
	}
	step = 1
	if s.Name == "msetex" { // each key has its value behind it
		step = 2
	}
	n, err := strconv.Atoi(args[at])
	if err != nil || n < 1 || n > (len(args)-at-1)/step {
		return 0, 0, 0, 1, false
	}
	return s.First, at + 1, at + 1 + n*step, step, true
}

// Keys returns the keys among a command's arguments, and false if their number can't be.
func (s *Spec) Keys(args []string) ([]string, bool) {
	first, from, to, step, ok := s.keyRange(args)
	var keys []string
	if first > 0 {
		keys = append(keys, args[first])
	}
	for i := from; i < to; i += step {
		keys = append(keys, args[i])
	}
	return keys, ok
}

// Permits returns whether a user may run a command, or why not. object is the key or the channel that is refused.
func (s *Spec) Permits(u *acl.User, args []string) (reason acl.Reason, object string) {
	return s.permits(u, args, true)
}

// permits is Permits, with or without rule.LockChannelsGuarded.
func (s *Spec) permits(u *acl.User, args []string, guarded bool) (reason acl.Reason, object string) {
	if u.Unrestricted() || s.Has(NoAuth) {
		return acl.Permitted, ""
	}
	var keys [8]acl.Key // on the stack: nearly all commands have fewer
	var channels [2]acl.Channel
	r := acl.Request{Command: s.id, Keys: s.appendKeys(keys[:0], args), Channels: s.appendChannels(channels[:0], args)}
	if len(args) > 1 {
		r.FirstArg = args[1]
	}
	if guarded {
		r = s.guardLocks(r)
	}
	return u.Check(&r, Match)
}

func (s *Spec) appendKeys(keys []acl.Key, args []string) []acl.Key {
	if s.Name == "lock.watch" {
		return append(keys, acl.Key{Name: args[1], Access: acl.Read, Pattern: true})
	}
	first, from, to, step, _ := s.keyRange(args)
	access := s.access[0]
	if s.Name == "set" && slices.ContainsFunc(args[3:], func(a string) bool { return ascii.Is(a, "get") }) {
		access |= acl.Read
	}
	if first > 0 {
		keys = append(keys, acl.Key{Name: args[first], Access: access})
		access = s.access[1]
	}
	for i := from; i < to; i += step {
		keys = append(keys, acl.Key{Name: args[i], Access: access})
		access = s.access[1]
	}
	return keys
}

// sentinelChannels are those on which Sentinel clients listen to news of the nodes. Every user may; to publish there needs a right.
var sentinelChannels = strings.Fields("+switch-master +sentinel +slave +reboot +sdown -sdown +odown -odown +failover-end +replica-reconf-done +slave-reconf-done +reset-master")

// IsSentinelChannel reports whether a channel is one of Redis Sentinel's.
func IsSentinelChannel(name string) bool { return slices.Contains(sentinelChannels, name) }

// appendChannels appends the channels that a command sends to or listens to. Unsubscribing needs no right.
func (s *Spec) appendChannels(channels []acl.Channel, args []string) []acl.Channel {
	switch s.Name {
	case "publish", "spublish":
		return append(channels, acl.Channel{Name: args[1]})
	case "subscribe", "ssubscribe", "psubscribe":
		for _, name := range args[1:] {
			if IsSentinelChannel(name) {
				continue
			}
			channels = append(channels, acl.Channel{Name: name, Pattern: s.Name == "psubscribe"})
		}
	}
	return channels
}
