package auth

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/audit"
)

// A starting node reports its ACL file and its password to the cluster before it serves clients. It keeps no record of them: the state
// machine decides whether they are applied. See fsm/users_settings.go.

// namesLoggedMax is the most users that a log message names.
const namesLoggedMax = 20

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
	if a.cfg.ACLReplace {
		a.replaceUsers(ctx, lines)
	}
	if a.isUpgrading() {
		a.serveDuringUpgrade(ctx, lines)
	}
	hasSettings := lines != nil || a.cfg.Password != ""
	isAwaited := slices.Contains(a.backend.Users().Settings.Upgraded, a.cfg.NodeID)
	if !hasSettings && !isAwaited {
		return nil
	}
	isEarlier := a.report(ctx, lines)
	for isEarlier && a.awaitRemoval(ctx) {
		isEarlier = a.report(ctx, lines)
	}
	return nil
}

// report sends the settings to the cluster, and then lets clients in. It returns true if one of them waits for the other members.
func (a *Authenticator) report(ctx context.Context, lines []string) (isEarlier bool) {
	password := ""
	if a.cfg.Password != "" {
		password = "#" + acl.HashPassword(a.cfg.Password)
	}
	outcomes, isDone := a.changeUsers(ctx, "start", append([]string{a.cfg.NodeID, password}, lines...))
	if !isDone {
		return false
	}
	a.endSeed()
	ofFile := outcomes.Elems[0].Str
	ofPassword := outcomes.Elems[1].Str
	a.logFile(ofFile, lines)
	a.logPassword(ofPassword)
	return ofFile == fsm.SettingEarlier || ofPassword == fsm.SettingEarlier
}

// awaitRemoval returns true when the cluster has lost a member, which may have been the last one with other settings. If each machine is
// replaced by one with a new id, no start follows that. It returns false when the cluster applies a setting, or ctx ends.
func (a *Authenticator) awaitRemoval(ctx context.Context) bool {
	applied := func() [2]uint64 {
		settings := &a.backend.Users().Settings
		return [2]uint64{settings.File.Applied, settings.Password.Applied}
	}
	first := applied()
	most := a.backend.Position().Members
	for sleep.For(retryPause, ctx.Done()) && applied() == first {
		members := a.backend.Position().Members
		if members < most {
			return true
		}
		most = members
	}
	return false
}

// replaceUsers replaces all users by those of the ACL file, for --acl-replace.
func (a *Authenticator) replaceUsers(ctx context.Context, lines []string) {
	if _, isDone := a.changeUsers(ctx, "load", lines); isDone {
		a.cfg.Audit.Done(audit.Source{}, "acl load", "users", a.cfg.ACLFile, 0)
		a.cfg.Log.Warn("replaced all ACL users with those of --acl-file; remove --acl-replace, or the next start replaces them again")
	}
}

// isUpgrading reports whether the cluster's entries are of a version that can't carry a report.
func (a *Authenticator) isUpgrading() bool {
	version := a.backend.Position().EntryVersion
	return version != 0 && version < fsm.SettingsVersion
}

// serveDuringUpgrade lets clients in with the users that the cluster has, and returns once all members are upgraded or ctx ends.
// A cluster without users first gets those of the file, since the node may rely on them to protect its ports.
func (a *Authenticator) serveDuringUpgrade(ctx context.Context, lines []string) {
	if lines != nil && a.backend.Users().Initial() {
		if _, isDone := a.changeUsers(ctx, "seed", lines); !isDone {
			return
		}
	}
	if ctx.Err() != nil {
		return
	}
	a.endSeed()
	for a.isUpgrading() {
		if !sleep.For(retryPause, ctx.Done()) {
			return
		}
	}
}

// refusedError is the state machine's error for a change of users.
type refusedError struct{ error }

// changeUsers sends a change to the state machine until that accepts it, and returns the reply once the change is in force on this node.
// isDone is false if ctx has ended before.
func (a *Authenticator) changeUsers(ctx context.Context, action string, args []string) (v reply.Value, isDone bool) {
	isDone = a.retry(ctx, func() (err error) {
		v, err = a.send(ctx, action, args)
		return err
	})
	return v, isDone && a.retry(ctx, func() error {
		if _, err := a.send(ctx, "sync", nil); err != nil { // the other nodes apply an entry when the next one comes
			return err
		}
		return a.backend.CatchUp(ctx)
	})
}

// send executes one "_acl" command.
func (a *Authenticator) send(ctx context.Context, action string, args []string) (reply.Value, error) {
	command := fsm.Command{Args: append([]string{"_acl", action}, args...)}
	answers, err := a.backend.Do(ctx, fsm.Client{Node: a.cfg.NodeID, User: fsm.System}, []fsm.Command{command})
	if err != nil {
		return reply.Value{}, err
	}
	v := answers[0].Value
	if v.IsError() {
		return v, refusedError{errors.New(v.Str)}
	}
	return v, nil
}

// retry calls step until it succeeds, and returns false if ctx ends first.
func (a *Authenticator) retry(ctx context.Context, step func() error) bool {
	for logged := false; ctx.Err() == nil; {
		err := step()
		if err == nil {
			return true
		}
		if !logged && errors.As(err, new(refusedError)) {
			logged = true
			a.cfg.Log.Warn("failed to load --acl-file into the cluster, retrying; clients get LOADING meanwhile", "reason", err)
		}
		sleep.For(retryPause, ctx.Done())
	}
	return false
}

// logFile logs what the start has done with the ACL file, if the node has one, and which users differ from it.
func (a *Authenticator) logFile(outcome string, lines []string) {
	if lines == nil {
		return
	}
	if outcome == fsm.SettingApplied {
		a.cfg.Audit.Done(audit.Source{}, "acl load", "users", a.cfg.ACLFile, 0)
		a.cfg.Log.Info("applied --acl-file to the cluster", "file", a.cfg.ACLFile)
	}
	a.warnOfUsers(a.backend.Users())
	differing := differingUsers(a.backend.Users(), usersOf(lines))
	if len(differing) == 0 {
		return
	}
	level := slog.LevelWarn
	message := "the cluster's ACL users differ from --acl-file; ACL LOAD would replace them with the file's"
	switch outcome {
	case fsm.SettingUnchanged: // commands have made the differences
		level = slog.LevelInfo
	case fsm.SettingEarlier:
		message = "did not apply --acl-file, because it is an earlier file or has a revoked password; if it is stale, update it, " +
			"and if it is right, restart the other nodes with it or run ACL LOAD"
	}
	a.cfg.Log.Log(a.ctx, level, message, "file", a.cfg.ACLFile, "users", differing[:min(len(differing), namesLoggedMax)])
}

// logPassword logs that the start has applied the password, or warns if the default user is enabled and lacks it.
func (a *Authenticator) logPassword(outcome string) {
	u := a.backend.Users().Find(acl.Default)
	isValid := a.matchesPassword(u, acl.HashPassword(a.cfg.Password))
	switch {
	case outcome == fsm.SettingApplied && isValid:
		a.cfg.Audit.Done(audit.Source{}, "acl load", "users", acl.Default, 0)
		a.cfg.Log.Info("applied the password of --password-file or REDFENCE_PASSWORD to the cluster")
	case a.cfg.Password != "" && u.Enabled && !isValid:
		a.cfg.Log.Warn("the password of --password-file or REDFENCE_PASSWORD has no effect, because an ACL rule or another node's setting " +
			"has replaced it; correct the setting, or make it the password by ACL SETUSER default resetpass '>PASSWORD'")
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

// differingUsers returns the sorted names of the users that are not as in a file. The default user may differ if the file has no line for it.
func differingUsers(all, file *acl.Users) (names []string) {
	for _, u := range all.With(file.All()...).All() {
		inFile := file.Find(u.Name)
		isLeftOut := inFile != nil && inFile.NodePassword
		if !isLeftOut && inFile.Parts() != all.Find(u.Name).Parts() {
			names = append(names, u.Name)
		}
	}
	return names
}
