package command

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/glob"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// accesses lists the commands whose access to keys isn't plain reading or writing: "rw,w" reads and changes the first key, and changes the
// others.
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

// setAccess fills in s.access.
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

// KeyAccess returns the rights that a command needs to its first key and to its other keys.
func KeyAccess(s *Spec) (first, others acl.Access) { return s.access[0], s.access[1] }

func accessOf(text string) (a acl.Access) {
	if strings.Contains(text, "r") {
		a |= acl.Read
	}
	if strings.Contains(text, "w") {
		a |= acl.Write
	}
	return a
}

// keyRange returns where the keys of a command are: args[first], if first isn't 0, and args[from:to] in steps. ok is false if the number of
// keys is invalid.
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
		at = 2 // after the script of an EVAL, the timeout of a BLMPOP, the destination of a ZUNIONSTORE
	}
	if s.Name == "lock.acquireall" { // after the owner and the lease
		at = 3
	}
	if at >= len(args) {
		return 0, 0, 0, 1, false
	}
	step = 1
	if s.Name == "msetex" { // each key has its value after it
		step = 2
	}
	n, err := strconv.Atoi(args[at])
	if err != nil || n < 1 || n > (len(args)-at-1)/step {
		return 0, 0, 0, 1, false
	}
	return s.First, at + 1, at + 1 + n*step, step, true
}

// Keys returns the keys among a command's arguments, and false if the number of keys is invalid.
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
	reason, object = PermitsIn(math.MaxUint8, s, u, args)
	if reason == acl.DeniedCommand && s.isImpliedFor(u) {
		return acl.Permitted, ""
	}
	return reason, object
}

// isImpliedFor reports whether a user may run a command that implies this one. A rule against this one has no effect then.
func (s *Spec) isImpliedFor(u *acl.User) bool {
	for _, other := range s.impliedBy {
		if other == nil {
			break
		}
		if reason, _ := u.Check(&acl.Request{Command: other.id}, glob.Match); reason == acl.Permitted {
			return true
		}
	}
	return false
}

// PermitsIn is Spec.Permits by the rules of an entry version.
func PermitsIn(version byte, s *Spec, u *acl.User, args []string) (reason acl.Reason, object string) {
	if u.Unrestricted() || s.Has(NoAuth) {
		return acl.Permitted, ""
	}
	var keys [8]acl.Key // on the stack: nearly all commands have fewer
	var channels [2]acl.Channel
	r := acl.Request{Command: s.id, Keys: s.appendKeys(keys[:0], args), Channels: s.appendChannels(channels[:0], args)}
	if len(args) > 1 {
		r.FirstArg = args[1]
	}
	if rule.LockChannelsGuarded.In(version) {
		r = s.guardLocks(r)
	}
	return u.Check(&r, glob.Match)
}

func (s *Spec) appendKeys(keys []acl.Key, args []string) []acl.Key {
	if s.Name == "lock.watch" {
		return append(keys, acl.Key{Name: args[1], Access: acl.Read, Pattern: true})
	}
	first, from, to, step, _ := s.keyRange(args)
	access, others := KeyAccess(s)
	if s.Name == "set" && slices.ContainsFunc(args[3:], func(a string) bool { return ascii.Is(a, "get") }) {
		access |= acl.Read
	}
	if first > 0 {
		keys = append(keys, acl.Key{Name: args[first], Access: access})
		access = others
	}
	for i := from; i < to; i += step {
		keys = append(keys, acl.Key{Name: args[i], Access: access})
		access = others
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
