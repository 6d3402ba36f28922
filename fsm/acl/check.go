package acl

import (
	"slices"
	"strings"
)

// Reason is why a command is refused, in the order in which Redis prefers them if several sets of rules refuse it.
type Reason uint8

const (
	Permitted Reason = iota
	DeniedCommand
	DeniedKey
	DeniedChannel
)

// Key is a key that a command names, and what the command does with it.
type Key struct {
	Name   string
	Access Access // 0 if it is neither read nor changed, as by EXISTS
	// Pattern is true for a pattern of keys: the user must have the right to all that match.
	Pattern bool
}

// Channel is a channel that a command names.
type Channel struct {
	Name    string
	Pattern bool
}

// Request is a command as far as permissions depend on it.
type Request struct {
	Command  int // its id
	FirstArg string
	Keys     []Key
	Channels []Channel
}

// Check returns whether the user may run a command, or why not. object is the key or the channel that was refused: of those that
// different selectors refuse, the last in the command, as in Redis. match is the glob matching of Redis, bounded.
func (u *User) Check(r *Request, match func(pattern, text string) bool) (reason Reason, object string) {
	if u.unrestricted {
		return Permitted, ""
	}
	last := 0
	for i := range u.selectors {
		why, at, what := u.selectors[i].check(r, match)
		if why == Permitted {
			return Permitted, ""
		}
		if why > reason || why == reason && at > last {
			reason, last, object = why, at, what
		}
	}
	return reason, object
}

func (s *selector) check(r *Request, match func(pattern, text string) bool) (reason Reason, index int, object string) {
	if !s.allowed.has(r.Command) && !slices.ContainsFunc(s.firstArgs[r.Command], func(arg string) bool { return strings.EqualFold(arg, r.FirstArg) }) {
		return DeniedCommand, 0, ""
	}
	if !s.allKeys {
		for i := range r.Keys {
			if !s.permitsKey(&r.Keys[i], match) {
				return DeniedKey, i, r.Keys[i].Name
			}
		}
	}
	if !s.allChannels {
		for i := range r.Channels {
			if !s.permitsChannel(&r.Channels[i], match) {
				return DeniedChannel, i, r.Channels[i].Name
			}
		}
	}
	return Permitted, 0, ""
}

func (s *selector) permitsKey(key *Key, match func(pattern, text string) bool) bool {
	for i := range s.keys {
		p := &s.keys[i]
		if p.access&key.Access != key.Access {
			continue
		}
		if key.Pattern && covers(p.text, key.Name) || !key.Pattern && match(p.text, key.Name) {
			return true
		}
	}
	return false
}

// permitsChannel matches the names of channels. Of patterns Redis accepts only those that the rules have literally.
func (s *selector) permitsChannel(ch *Channel, match func(pattern, text string) bool) bool {
	return slices.ContainsFunc(s.channels, func(pattern string) bool {
		return ch.Pattern && pattern == ch.Name || !ch.Pattern && match(pattern, ch.Name)
	})
}

// covers reports whether all that matches inner certainly matches outer: both are equal, or outer is a literal beginning and a star, and
// inner begins with the same characters.
func covers(outer, inner string) bool {
	beginning, isPrefix := strings.CutSuffix(outer, "*")
	return outer == inner || isPrefix && !strings.ContainsAny(beginning, `*?[\`) && strings.HasPrefix(inner, beginning)
}

// PermitsKey reports whether one of the user's sets of rules permits an access to a key, whatever the command.
func (u *User) PermitsKey(key Key, match func(pattern, text string) bool) bool {
	return u.unrestricted || slices.ContainsFunc(u.selectors, func(s selector) bool { return s.allKeys || s.permitsKey(&key, match) })
}

// ReadsAllKeys reports whether the user, which may be nil, may read every key. Other users aren't told who flushed a database.
func (u *User) ReadsAllKeys(match func(pattern, text string) bool) bool {
	return u != nil && u.PermitsKey(Key{Name: "*", Access: Read, Pattern: true}, match)
}

// PermitsChannel reports whether one of the user's sets of rules permits a channel.
func (u *User) PermitsChannel(ch Channel, match func(pattern, text string) bool) bool {
	return u.unrestricted || slices.ContainsFunc(u.selectors, func(s selector) bool { return s.allChannels || s.permitsChannel(&ch, match) })
}
