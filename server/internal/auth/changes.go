package auth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/audit"
)

// A start applies the parts of users that have changed in the ACL file or the password setting since this node last read them. The state
// machine skips those that are outdated: see fsm/users_history.go. The first start with a data directory has nothing to compare with, and
// only records. Nothing is recorded during a rolling upgrade, in which the history would miss revocations.
//
// A restored node is the exception. If a start had set the backup's password of the default user, the node applies its own, as if the user
// still had the password of the settings. The history tells which passwords came from a start, and which are older than the backup.

// partID names one of the acl.User.Parts of a user.
type partID struct {
	User  string
	Index int
}

var defaultPassword = partID{acl.Default, 1}

// savedPart is what a node remembers of a part in its settings.
type savedPart struct {
	Digest uint64
	Since  uint64 // the position in the users' history at which the cluster last took over, or shared, this node's change of the part
}

// logins has the users of this node's settings.
type logins struct {
	mu    sync.Mutex
	lines []string             // of the ACL file, as of the start or the last ACL LOAD
	saved map[partID]savedPart // nil before the first record
}

func (id partID) digest(rules string) uint64 {
	if rules == "" {
		return 0
	}
	return acl.Digest(id.User, rules)
}

// appliedMark returns the digest by which the history shows that a start has sent these passwords of the default user.
func appliedMark(rules string) uint64 { return acl.Digest(acl.Default, "applied "+rules) }

// parts returns the parts that the settings define, with empty rules for the users that have left the file. A setting that was removed
// defines nothing, and nor does a missing line for the default user.
func (a *Authenticator) parts() map[partID]string {
	parts := map[partID]string{}
	for id := range a.logins.saved {
		if a.cfg.ACLFile != "" && id.User != acl.Default {
			parts[id] = ""
		}
	}
	if a.cfg.Password != "" {
		parts[defaultPassword] = "resetpass #" + acl.HashPassword(a.cfg.Password)
	}
	for _, u := range usersOf(a.logins.lines).All() {
		for i, rules := range u.Parts() {
			if !u.NodePassword {
				parts[partID{u.Name, i}] = rules
			}
		}
	}
	return parts
}

// applyChanges applies and records the parts that have changed. It returns an error if it must be called again.
func (a *Authenticator) applyChanges(ctx context.Context) error {
	a.logins.mu.Lock()
	defer a.logins.mu.Unlock()
	parts, saved := a.parts(), a.logins.saved
	maps.DeleteFunc(parts, func(id partID, rules string) bool { return saved[id].Digest == id.digest(rules) })
	if saved != nil && len(parts) == 0 {
		return nil
	}
	changes := parts
	if saved == nil {
		changes = a.changesAfterRestore(parts)
	}
	if err := a.apply(ctx, changes); err != nil {
		return err
	}
	a.record(parts)
	return nil
}

// changesAfterRestore returns the parts that a node without a record applies.
func (a *Authenticator) changesAfterRestore(parts map[partID]string) map[partID]string {
	users := a.backend.Users()
	current := users.Find(acl.Default).Parts()[defaultPassword.Index]
	rules, isSet := parts[defaultPassword]
	if !isSet || rules == current || !a.backend.IsAlone() || !slices.Contains(users.History.Digests, appliedMark(current)) {
		return nil
	}
	return map[partID]string{defaultPassword: rules}
}

// apply sends changed parts to the cluster. The caller holds logins.mu.
func (a *Authenticator) apply(ctx context.Context, changes map[partID]string) error {
	if len(changes) == 0 {
		return nil
	}
	if err := a.rememberPassword(ctx, changes[defaultPassword]); err != nil {
		return err
	}
	var args []string
	users := map[string]bool{}
	for _, id := range slices.SortedFunc(maps.Keys(changes), func(a, b partID) int { return cmp.Compare(a.Index, b.Index) }) {
		args = append(args, id.User, strconv.FormatUint(a.logins.saved[id].Since, 10), changes[id])
		users[id.User] = true
	}
	if err := a.changeUsers(ctx, "apply", args); err != nil {
		return err
	}
	a.cfg.Audit.Done(audit.Source{}, "acl load", "users", cmp.Or(a.cfg.ACLFile, acl.Default), 0)
	a.cfg.Log.Info("sent the changes of --acl-file or the password setting to the cluster", "users", slices.Sorted(maps.Keys(users)))
	return nil
}

// rememberPassword marks the new passwords of the default user in the history, unless rules is "". If they replace the password of the
// settings, which the cluster has never seen, it adds that too.
func (a *Authenticator) rememberPassword(ctx context.Context, rules string) error {
	if rules == "" {
		return nil
	}
	digests := []string{strconv.FormatUint(appliedMark(rules), 10)}
	if a.backend.Users().Find(acl.Default).NodePassword {
		digests = append(digests, strconv.FormatUint(a.logins.saved[defaultPassword].Digest, 10))
	}
	return a.changeUsers(ctx, "remember", digests)
}

// isUpgrading reports whether the cluster's entries are of a version without the history.
func (a *Authenticator) isUpgrading() bool {
	version := a.cfg.EntryVersion()
	return version != 0 && version < fsm.HistoryVersion
}

// recordAfterUpgrade waits until all members are upgraded, and records the settings as they are then.
func (a *Authenticator) recordAfterUpgrade(ctx context.Context) {
	for a.isUpgrading() {
		if !sleep.For(retryPause, ctx.Done()) {
			return
		}
	}
	if a.cfg.ACLFile == "" {
		a.Loaded(nil)
	} else if lines, err := ReadACLFile(a.cfg.ACLFile); err == nil { // or else the next start records
		a.Loaded(lines)
	}
}

// Loaded records the lines of an ACL LOAD that this node has applied.
func (a *Authenticator) Loaded(lines []string) {
	a.logins.mu.Lock()
	defer a.logins.mu.Unlock()
	a.logins.lines = lines
	if !a.isUpgrading() {
		a.record(a.parts())
	}
}

// record saves parts for the next start, and warns of those that are not in force. The caller holds logins.mu.
func (a *Authenticator) record(parts map[partID]string) {
	all, saved, differing := a.backend.Users(), map[partID]savedPart{}, map[string]bool{}
	maps.Copy(saved, a.logins.saved)
	for id, rules := range parts {
		part, u := savedPart{id.digest(rules), saved[id].Since}, all.Find(id.User)
		if u.Parts()[id.Index] == rules {
			part.Since = all.History.End()
		} else if u == nil || !u.NodePassword {
			differing[id.User] = true
		}
		saved[id] = part
	}
	if len(differing) > 0 {
		a.cfg.Log.Warn("did not apply --acl-file or the password setting to some users, because it may be outdated; "+
			"if it is current, run ACL LOAD or ACL SETUSER", "users", slices.Sorted(maps.Keys(differing)))
	}
	a.logins.saved = saved
	var data bytes.Buffer
	_ = gob.NewEncoder(&data).Encode(saved) // strings and numbers: it can't fail
	a.backend.KeepLogins(data.Bytes())
}
