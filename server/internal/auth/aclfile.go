package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/internal/oddspace"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/audit"
	"github.com/redfence/redfence/server/secure"
)

// ReadACLFile implements server.ReadACLFile.
func ReadACLFile(path string) ([]string, error) {
	return LoadACLFile(path, slog.New(slog.DiscardHandler))
}

// LoadACLFile is ReadACLFile that logs each valid line with a no-break space. Names, patterns and passwords may have one, as in Redis.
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
		rules := WithRedisUnits(words[2:])
		if _, err := acl.NewUser(words[1]).With(rules, fsm.ACLCommands); err != nil {
			return nil, fail(err.Error())
		}
		if oddSpace != nil {
			log.Warn("an unusual space in --acl-file is taken as part of a name, pattern or password", "file", path, "line", i+1, "hint", oddSpace)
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

// SeedUsers implements server.Server.SeedUsers.
func (a *Authenticator) SeedUsers(ctx context.Context) (err error) {
	var lines []string
	if a.cfg.ACLFile != "" {
		lines, err = LoadACLFile(a.cfg.ACLFile, a.cfg.Log)
	}
	if err != nil {
		return err
	}
	if !sleep.Until(a.backend.CaughtUp(), ctx.Done()) {
		return nil
	}
	a.logins.mu.Lock()
	a.logins.lines = lines
	isFirst := a.logins.saved == nil
	a.logins.mu.Unlock()
	a.retry(ctx, func() error { return a.seed(ctx, lines) })
	if isFirst && a.isUpgrading() {
		a.finishSeed(lines)
		a.recordAfterUpgrade(ctx)
		return nil
	}
	a.retry(ctx, func() error { return a.applyChanges(ctx) })
	if ctx.Err() == nil {
		a.finishSeed(lines)
	}
	return nil
}

// seed gives the cluster the users of the ACL file if it has none, or with --acl-replace.
func (a *Authenticator) seed(ctx context.Context, lines []string) error {
	if a.cfg.ACLReplace {
		return a.changeUsers(ctx, "load", lines)
	}
	if lines != nil && a.backend.Users().Initial() {
		return a.changeUsers(ctx, "seed", lines)
	}
	return nil
}

// refusedError is the state machine's error for a change of users.
type refusedError struct{ error }

// changeUsers sends a change to the state machine, and waits until it is in force on this node. The others apply it with the next entry.
func (a *Authenticator) changeUsers(ctx context.Context, action string, args []string) error {
	for _, command := range [][]string{append([]string{"_acl", action}, args...), {"_acl", "sync"}} {
		answers, err := a.backend.Do(ctx, fsm.Client{Node: a.cfg.NodeID, User: fsm.System}, []fsm.Command{{Args: command}})
		if err != nil {
			return err
		}
		if v := answers[0].Value; v.IsError() {
			return refusedError{errors.New(v.Str)}
		}
	}
	return a.backend.CatchUp(ctx)
}

// retry calls step until it succeeds or ctx ends.
func (a *Authenticator) retry(ctx context.Context, step func() error) {
	for logged := false; ctx.Err() == nil; {
		err := step()
		if err == nil {
			return
		}
		if !logged && errors.As(err, new(refusedError)) {
			logged = true
			a.cfg.Log.Warn("failed to load --acl-file into the cluster, retrying; clients get LOADING meanwhile", "reason", err)
		}
		sleep.For(retryPause, ctx.Done())
	}
}

// finishSeed lets clients in, now that this node has the users.
func (a *Authenticator) finishSeed(lines []string) {
	a.endSeed()
	if lines == nil {
		return
	}
	a.warnOfUsers(a.backend.Users())
	if a.cfg.ACLReplace {
		a.cfg.Audit.Done(audit.Source{}, "acl load", "users", a.cfg.ACLFile, 0)
		a.cfg.Log.Warn("replaced all ACL users with those of --acl-file; remove --acl-replace, or the next start replaces them again")
	} else if !haveUsers(a.backend.Users(), usersOf(lines)) {
		a.cfg.Log.Info("the cluster's ACL users differ from --acl-file; ACL LOAD would replace them with the file's", "file", a.cfg.ACLFile)
	}
}

// warnOfUsers warns if the users let every client in, or none.
func (a *Authenticator) warnOfUsers(all *acl.Users) {
	canLogIn := func(u *acl.User) bool {
		return u.Enabled && (u.Open(a.cfg.Password) || len(u.Passwords(a.cfg.Password)) > 0)
	}
	switch {
	case a.OpenToAll():
		a.cfg.Log.Warn("clients need no password for the default user: add \"user default off\" to --acl-file, or set a password")
	case !slices.ContainsFunc(all.All(), canLogIn) && !a.cfg.CertificateUsers:
		a.cfg.Log.Warn("no client can log in: no enabled ACL user has a password; restart with --acl-file and --acl-replace")
	}
	for _, u := range all.All() {
		if a.cfg.CertificateUsers && u.Name != acl.Default && u.Open("") {
			a.cfg.Log.Warn("any client can AUTH as this user because it has nopass; remove nopass, which certificate logins do not need", "user", u.Name)
		}
	}
}

// haveUsers reports whether all has the users of a file and no others. The default one may differ if the file doesn't have it.
func haveUsers(all, file *acl.Users) bool {
	return slices.EqualFunc(all.All(), file.All(), func(a, b *acl.User) bool {
		return a.Name == b.Name && (a.String() == b.String() || b.NodePassword)
	})
}
