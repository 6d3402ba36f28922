package auth

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/internal/oddspace"
	"github.com/redfence/redfence/internal/secretcheck"
	"github.com/redfence/redfence/server/secure"
)

// ReadACLFile implements server.ReadACLFile.
func ReadACLFile(path string) ([]string, error) {
	return LoadACLFile(path, slog.New(slog.DiscardHandler))
}

// LoadACLFile is ReadACLFile that logs each valid line with a no-break space. Names and patterns may have one, as in Redis.
func LoadACLFile(path string, log *slog.Logger) ([]string, error) {
	text, err := secure.ReadText(path)
	if err != nil {
		return nil, err
	}
	var lines []string
	known := map[string]int{}
	for i, line := range strings.Split(strings.ReplaceAll(strings.ReplaceAll(string(text), "\r\n", "\n"), "\r", "\n"), "\n") {
		words, oddSpace := acl.Fields(line), oddspace.Check(line)
		// The reason could quote a password that such a space has joined to the rule before it.
		fail := func(reason string) error {
			return fmt.Errorf("%s:%d: %w", path, i+1, cmp.Or(oddSpace, errors.New(reason)))
		}
		switch {
		case len(words) == 0 || strings.HasPrefix(words[0], "#"):
			continue
		case !strings.EqualFold(words[0], "user") || len(words) == 1:
			return nil, fail("a line must begin with \"user\" and a name")
		case known[words[1]] > 0:
			return nil, fail(fmt.Sprintf("user %s has a line already: line %d", words[1], known[words[1]]))
		case slices.ContainsFunc(words[2:], beginsComment):
			return nil, fail("a comment needs a line of its own: after a user's name, # begins a password hash of 64 hexadecimal digits")
		}
		if err := secretcheck.ACLRules(words[2:]); err != nil {
			return nil, fail(err.Error())
		}
		rules := WithRedisUnits(words[2:])
		if _, err := acl.NewUser(words[1]).With(rules, fsm.ACLCommands); err != nil {
			return nil, fail(err.Error())
		}
		if oddSpace != nil {
			log.Warn("an unusual space in --acl-file is taken as part of a name or pattern", "file", path, "line", i+1, "hint", oddSpace)
		}
		known[words[1]] = i + 1
		lines = append(lines, strings.Join(append([]string{words[1]}, acl.HidePasswords(rules)...), " "))
	}
	if len(lines) == 0 {
		return nil, fmt.Errorf("%s has no user", path)
	}
	return lines, nil
}

// WithRedisUnits returns ACL rules in which a memory quota such as maxmemory=1GiB has a unit of redis.conf. The state machine accepts no
// others, so that nodes of all versions apply an entry alike.
func WithRedisUnits(rules []string) []string {
	rules = slices.Clone(rules)
	for i, rule := range rules {
		name, value, _ := strings.Cut(rule, "=")
		if !strings.EqualFold(name, "maxmemory") {
			continue
		}
		var size bytesize.Size
		if _, ok := bytesize.ParseRedis(value); !ok && size.Set(value) == nil {
			rules[i] = name + "=" + size.String()
		}
	}
	return rules
}

// beginsComment reports whether a word begins with # and is no attempt at a password hash. A hash with a typo keeps Redis's error.
func beginsComment(word string) bool {
	rest, found := strings.CutPrefix(word, "#")
	return found && (rest == "" || strings.Trim(rest, "0123456789abcdefABCDEF") != "" && len(rest) < 32)
}

// LeavesOpen implements server.LeavesOpen.
func LeavesOpen(lines []string, node string) bool {
	return usersOf(lines).Find(acl.Default).Open(node)
}

// usersOf returns the users that the lines of an ACL file give a new cluster.
func usersOf(lines []string) *acl.Users {
	var loaded []*acl.User
	for _, line := range lines {
		words := acl.Fields(line)
		if u, err := acl.NewUser(words[0]).With(words[1:], fsm.ACLCommands); err == nil { // ReadACLFile has checked it
			loaded = append(loaded, u)
		}
	}
	return acl.NewUsers(fsm.ACLCommands).With(loaded...)
}
