package acl

import (
	"errors"
	"slices"
	"strings"
)

// The rule "~*" is the flag allkeys: it drops the patterns before it, and no pattern may follow it. "%RW~*", or "%R~*" with "%W~*", is an
// ordinary pattern. Redis shows both as "~*", and snapshots that were written before entry version 14 existed have that text.

const starRule = "%RW~*"

var star = keyPattern{"*", Read | Write}

// rule returns the rule that adds the pattern.
func (p keyPattern) rule() string {
	if p == star {
		return starRule
	}
	return p.String()
}

// ParseStored returns the user whose String or RedisString is rules, or a *RuleError.
func ParseStored(name, rules string, commands *Commands) (*User, error) {
	return NewUser(name).With(splitDescription(rules), commands)
}

// splitDescription returns the rules in the description of a user. Beside another key pattern, "~*" can't be allkeys.
func splitDescription(text string) []string {
	rules := Fields(text)
	isPattern := func(i int) bool {
		return i >= 0 && i < len(rules) && strings.IndexAny(strings.TrimPrefix(rules[i], "("), "~%") == 0
	}
	for i, rule := range rules {
		if (rule == "~*" || rule == "(~*") && (isPattern(i-1) || isPattern(i+1)) {
			rules[i] = strings.TrimSuffix(rule, "~*") + starRule
		}
	}
	return rules
}

func (s *selector) endsInStar() bool { return len(s.keys) > 0 && s.keys[len(s.keys)-1] == star }

// WithAmbiguousStars returns the users for a cluster that may have older members. Those read a trailing "~*" in a snapshot as allkeys, so
// each replica may have either. User.With adds no key pattern to such a user, and User.WithAccepted does.
func (us *Users) WithAmbiguousStars() *Users {
	return us.withSelectors(func(s *selector) { s.ambiguous = s.allKeys || s.endsInStar() })
}

// WithTrailingStarsAsAllKeys ends the ambiguity of WithAmbiguousStars, with the same result on all replicas.
func (us *Users) WithTrailingStarsAsAllKeys() *Users {
	return us.withSelectors(func(s *selector) {
		s.ambiguous = false
		if s.endsInStar() {
			s.allKeys, s.keys = true, nil
		}
	})
}

// WithAccepted is With for rules that a node has checked. If they add a key pattern, an ambiguous "~*" was not allkeys on that node.
func (u *User) WithAccepted(rules []string, commands *Commands) (*User, error) {
	fresh, err := u.With(rules, commands)
	if !errors.Is(err, errAllKeys) || !u.selectors[0].ambiguous {
		return fresh, err
	}
	fresh = u.shallowCopy()
	root := &fresh.selectors[0]
	root.ambiguous = false
	if root.allKeys {
		root.allKeys, root.keys = false, []keyPattern{star}
	}
	return fresh.With(rules, commands)
}

// withSelectors returns the users with a change to the fields of each selector.
func (us *Users) withSelectors(change func(*selector)) *Users {
	var changed []*User
	for _, u := range us.byName {
		u = u.shallowCopy()
		for i := range u.selectors {
			change(&u.selectors[i])
		}
		u.settle()
		changed = append(changed, u)
	}
	return us.With(changed...)
}

func (u *User) shallowCopy() *User {
	c := *u
	c.selectors = slices.Clone(u.selectors)
	return &c
}
