package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/server/audit"
	"github.com/redfence/redfence/server/secure"
)

// seedPause is the time between two attempts to give a new cluster its users.
const seedPause = 100 * time.Millisecond

// ReadACLFile reads the users of an ACL file as Redis has them: a line for each, "user name rule ...". It returns the lines without the first
// word and with hashes instead of passwords. Blank lines and comments (#) are left out. An error names the line.
func ReadACLFile(path string) ([]string, error) {
	text, err := secure.ReadText(path)
	if err != nil {
		return nil, err
	}
	var lines []string
	known := map[string]int{}
	for i, line := range strings.Split(strings.ReplaceAll(strings.ReplaceAll(string(text), "\r\n", "\n"), "\r", "\n"), "\n") {
		words := acl.Fields(line)
		fail := func(reason string) error { return fmt.Errorf("%s:%d: %s", path, i+1, reason) }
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
		rules := withRedisUnits(words[2:])
		if _, err := acl.NewUser(words[1]).With(rules, fsm.ACLCommands); err != nil {
			return nil, fail(err.Error())
		}
		known[words[1]] = i + 1
		lines = append(lines, strings.Join(append([]string{words[1]}, acl.HidePasswords(rules)...), " "))
	}
	if len(lines) == 0 {
		return nil, fmt.Errorf("%s has no user", path)
	}
	return lines, nil
}

// withRedisUnits returns ACL rules in which a memory quota such as maxmemory=1GiB has a unit of redis.conf. The state machine accepts no
// others, so that nodes of all versions apply an entry alike.
func withRedisUnits(rules []string) []string {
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

// LeavesOpen reports whether clients of a new cluster with the lines of an ACL file need no password. node is the password in the settings
// of the node.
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

// SeedUsers gives a new cluster the users of Config.ACLFile. Until the cluster has users no client is served, unless it still has members of
// an older version: then it goes on as before, and gets the users once all are upgraded. SeedUsers returns when the cluster has them, ctx
// ends, or the file can't be used. It does nothing without a file.
func (s *Server) SeedUsers(ctx context.Context) error {
	if s.cfg.ACLFile == "" {
		return nil
	}
	lines, err := ReadACLFile(s.cfg.ACLFile)
	if err != nil {
		return err
	}
	if b := s.users.backend; b != nil {
		select {
		case <-b.CaughtUp():
		case <-ctx.Done():
			return nil
		}
	}
	action := "seed"
	if s.cfg.ACLReplace {
		action = "load"
	}
	seed := []fsm.Command{{Args: append([]string{"_acl", action}, lines...)}}
	for said := false; ; {
		if !s.cfg.ACLReplace && !s.backend.Users().Initial() { // the node has read them in its log
			s.seeded(lines)
			return nil
		}
		answers, err := s.backend.Do(ctx, fsm.Client{Node: s.cfg.NodeID, User: fsm.System}, seed)
		if err == nil && len(answers) == 1 && !answers[0].Value.IsError() {
			if s.cfg.ACLReplace {
				s.audit.Done(audit.Source{}, "acl load", "users", s.cfg.ACLFile, 0)
			}
			for s.backend.CatchUp(ctx) != nil {
				if !pause(ctx, seedPause) {
					return nil
				}
			}
			s.seeded(lines)
			return nil
		}
		if err == nil && !said && len(answers) == 1 {
			said = true
			if reason := answers[0].Value.Str; awaitsUpgrade(reason) {
				// An upgrade goes from node to node, and each must be ready before the next.
				s.users.endSeed()
				s.log.Warn("the cluster gets the users of --acl-file when all its nodes are upgraded to this version")
			} else {
				s.log.Warn("the cluster has no users yet, so clients wait", "reason", reason)
			}
		}
		if !pause(ctx, seedPause) {
			return nil
		}
	}
}

// pause waits, and returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// seeded serves clients: this node has the users.
func (s *Server) seeded(lines []string) {
	s.users.endSeed()
	s.warnOfUsers(s.backend.Users())
	if s.cfg.ACLReplace {
		s.log.Warn("the users of the cluster were replaced by those of --acl-file: take --acl-replace away, or the next start does it again")
	} else if !haveUsers(s.backend.Users(), usersOf(lines)) {
		s.log.Info("the cluster has other users than --acl-file; ACL LOAD replaces them by those of the file", "file", s.cfg.ACLFile)
	}
}

// warnOfUsers logs users that let everybody in, or nobody.
func (s *Server) warnOfUsers(all *acl.Users) {
	canLogIn := func(u *acl.User) bool {
		return u.Enabled && (u.Open(s.cfg.Password) || len(u.Passwords(s.cfg.Password)) > 0)
	}
	switch {
	case s.openToAll():
		s.log.Warn("clients need no password for the default user: give --acl-file the line \"user default off\", or set a password")
	case !slices.ContainsFunc(all.All(), canLogIn) && !s.cfg.CertificateUsers:
		s.log.Warn("nobody can log in: no user is on and has a password; --acl-file and --acl-replace give the cluster other users")
	}
	for _, u := range all.All() {
		if s.cfg.CertificateUsers && u.Name != acl.Default && u.Open("") {
			s.log.Warn("with nopass every client can log in as this user by AUTH, whatever its certificate: the user of a certificate needs no such rule", "user", u.Name)
		}
	}
}

// haveUsers reports whether all has the users of a file and no others. The default one may differ if the file doesn't have it.
func haveUsers(all, file *acl.Users) bool {
	return slices.EqualFunc(all.All(), file.All(), func(a, b *acl.User) bool {
		return a.Name == b.Name && (a.String() == b.String() || b.NodePassword)
	})
}
