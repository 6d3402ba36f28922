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

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/audit"
)

// A start applies the parts of users that have changed in the ACL file or the password setting since this node last read them. The state
// machine skips those that are outdated: see fsm/users_history.go. The first start with a data directory has nothing to compare with, and
// only records.

// partID names one of the acl.User.Parts of a user.
type partID struct {
	User  string
	Index int
}

// savedPart is what a node remembers of a part in its settings.
type savedPart struct {
	Digest string
	Since  uint64 // the position in the users' history at which the cluster last took over, or shared, this node's change of the part
}

// logins has the users of this node's settings.
type logins struct {
	mu    sync.Mutex
	lines []string             // of the ACL file, as of the start or the last ACL LOAD
	saved map[partID]savedPart // nil before the first record
}

func digest(rules string) string {
	if rules == "" {
		return ""
	}
	return acl.HashPassword(rules)
}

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
		parts[partID{acl.Default, 1}] = "resetpass #" + acl.HashPassword(a.cfg.Password)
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
	maps.DeleteFunc(parts, func(id partID, rules string) bool { return saved[id].Digest == digest(rules) })
	if saved != nil && len(parts) == 0 {
		return nil
	}
	if saved != nil {
		var args []string
		for _, id := range slices.SortedFunc(maps.Keys(parts), func(a, b partID) int { return cmp.Compare(a.Index, b.Index) }) {
			args = append(args, id.User, strconv.FormatUint(saved[id].Since, 10), parts[id])
		}
		if err := a.changeUsers(ctx, "apply", args); err != nil {
			return err
		}
		a.cfg.Audit.Done(audit.Source{}, "acl load", "users", cmp.Or(a.cfg.ACLFile, acl.Default), 0)
	}
	a.record(parts)
	return nil
}

// Loaded records the lines of an ACL LOAD that this node has applied.
func (a *Authenticator) Loaded(lines []string) {
	a.logins.mu.Lock()
	defer a.logins.mu.Unlock()
	a.logins.lines = lines
	a.record(a.parts())
}

// record saves parts for the next start, and warns of those that are not in force. The caller holds logins.mu.
func (a *Authenticator) record(parts map[partID]string) {
	all, saved, differing := a.backend.Users(), map[partID]savedPart{}, map[string]bool{}
	maps.Copy(saved, a.logins.saved)
	for id, rules := range parts {
		part, u := savedPart{digest(rules), saved[id].Since}, all.Find(id.User)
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
