package command

import (
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/glob"
)

// LockChannelPrefix begins the channel of a lock's events, "__lock@<database>__:<name>". The right to the key of the lock decides which users may
// listen to that channel.
const LockChannelPrefix = "__lock@"

// LockOfChannel returns the name of the lock whose events a channel has, and false for any other channel.
func LockOfChannel(channel string) (name string, ok bool) {
	_, name, ok = cutLockChannel(channel)
	return name, ok
}

func cutLockChannel(channel string) (db, name string, ok bool) {
	rest, ok := strings.CutPrefix(channel, LockChannelPrefix)
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, "__:")
}

// watchedKey returns the locks that a subscription names. It returns false for a subscription that needs the right to a channel instead,
// such as the pattern "__lock@*": its events are checked one by one.
func watchedKey(ch acl.Channel) (acl.Key, bool) {
	db, name, ok := cutLockChannel(ch.Name)
	if !ch.Pattern {
		return acl.Key{Name: name, Access: acl.Read}, ok
	}
	return watchedPattern(name), ok && strings.Trim(db, "0123456789*?") == ""
}

// watchedPattern returns the keys that a user must be able to read to watch a pattern. A pattern without wildcards is one key.
func watchedPattern(pattern string) acl.Key {
	var name []byte
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '*', '?', '[':
			return acl.Key{Name: pattern, Access: acl.Read, Pattern: true}
		case '\\':
			i = min(i+1, len(pattern)-1)
		}
		name = append(name, pattern[i])
	}
	return acl.Key{Name: string(name), Access: acl.Read}
}

// MayListen reports whether a user may be subscribed to a channel or a pattern, by whichever command.
func MayListen(u *acl.User, ch acl.Channel) bool {
	if key, ok := watchedKey(ch); ok {
		return u.PermitsKey(key, glob.Match)
	}
	return IsSentinelChannel(ch.Name) || u.PermitsChannel(ch, glob.Match)
}

// guardLocks returns a request in which the channels of locks count as their keys. A subscriber needs the right to read the key, and no
// right to the channel. A publisher needs the right to write the key, and that to the channel.
func (s *Spec) guardLocks(r acl.Request) acl.Request {
	switch s.Name {
	case "lock.watch":
		r.Keys[0] = watchedPattern(r.Keys[0].Name)
	case "publish", "spublish":
		if name, ok := LockOfChannel(r.Channels[0].Name); ok {
			r.Keys = append(r.Keys, acl.Key{Name: name, Access: acl.Write})
		}
	case "subscribe", "ssubscribe", "psubscribe":
		n := 0
		for _, ch := range r.Channels {
			if key, ok := watchedKey(ch); ok {
				r.Keys = append(r.Keys, key)
			} else {
				r.Channels[n] = ch
				n++
			}
		}
		r.Channels = r.Channels[:n]
	}
	return r
}
