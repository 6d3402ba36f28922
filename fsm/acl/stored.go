package acl

import (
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

// WithTrailingStarsAsAllKeys returns the users with allkeys in each selector whose last key pattern is "%RW~*".
//
// Older binaries made that change when they read a snapshot, so the replicas of an upgraded cluster can differ in it.
func (us *Users) WithTrailingStarsAsAllKeys() *Users {
	var changed []*User
	for _, u := range us.byName {
		fresh := *u
		fresh.selectors = slices.Clone(u.selectors)
		for i := range fresh.selectors {
			if s := &fresh.selectors[i]; len(s.keys) > 0 && s.keys[len(s.keys)-1] == star {
				s.allKeys, s.keys = true, nil
			}
		}
		if fresh.Patterns() != u.Patterns() {
			fresh.settle()
			changed = append(changed, &fresh)
		}
	}
	if changed == nil {
		return us
	}
	return us.With(changed...)
}
