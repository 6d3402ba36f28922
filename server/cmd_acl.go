package server

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/audit"
	"github.com/redfence/redfence/server/internal/auth"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/model"
)

var (
	errUserName = reply.Err("ERR Usernames can't contain spaces or null characters")
	errACLSave  = reply.Err("ERR users are stored by the cluster and not in a file; ACL LIST shows them as lines of one")
	errACLLoad  = reply.Err("ERR this node has no --acl-file to load users from")
)

func aclWhoami(c *connection, _ []string) reply.Value { return reply.String(c.user) }

// changeUsers sends a change to the state machine, and waits until it is in force on this node.
func (c *connection) changeUsers(args ...string) reply.Value {
	v := c.do(append([]string{"_acl"}, args...)...)
	if !v.IsError() {
		_ = c.do("_acl", "sync")                      // so that all nodes apply the change at once
		_ = c.server.backend.CatchUpNow(c.server.ctx) // the change is made; if this node is late, AUTH waits for it
	}
	return v
}

// withUsers returns the handler of a command that reads the cluster's current users.
func withUsers(run func(*auth.Authenticator, *acl.Users, []string) reply.Value) handler {
	return func(c *connection, args []string) reply.Value {
		if err := c.server.backend.CatchUpNow(c.server.ctx); err != nil {
			return errs.For(err)
		}
		return run(c.server.auth, c.server.backend.Users(), args)
	}
}

// aclSetuser checks the rules here, for errors that repeat them as they were typed: the log gets hashes instead of passwords.
func aclSetuser(c *connection, args []string) reply.Value {
	name, rules := args[2], auth.WithRedisUnits(args[3:])
	if !acl.ValidName(name) { // it could be a password in the wrong place, which must not enter the log
		return errUserName
	}
	if err := c.server.backend.CatchUpNow(c.server.ctx); err != nil {
		return errs.For(err)
	}
	u := c.server.backend.Users().Find(name)
	if u == nil {
		u = acl.NewUser(name)
	}
	if _, err := u.With(rules, fsm.ACLCommands); err != nil {
		return errs.Line(err.Error())
	}
	v := c.changeUsers(append([]string{"setuser", name}, acl.HidePasswords(rules)...)...)
	if !v.IsError() {
		c.auditDone("users", "acl setuser", name)
	}
	return v
}

func aclDeluser(c *connection, args []string) reply.Value {
	v := c.changeUsers(append([]string{"deluser"}, args[2:]...)...)
	if !v.IsError() && v.Int > 0 {
		c.auditDone("users", "acl deluser", strings.Join(args[2:], " "))
	}
	return v
}

func aclLoad(c *connection, _ []string) reply.Value {
	if c.server.cfg.ACLFile == "" {
		return errACLLoad
	}
	lines, err := auth.LoadACLFile(c.server.cfg.ACLFile, c.server.log.Logger)
	if err != nil {
		return errs.Line(err.Error())
	}
	if v := c.changeUsers(append([]string{"load"}, lines...)...); v.IsError() {
		return v
	}
	c.auditDone("users", "acl load", c.server.cfg.ACLFile)
	return reply.OK
}

// auditAsked is the broadcast query for a node's audit.Entries, auditReset the one that empties them.
const (
	auditAsked = "audit"
	auditReset = "audit-reset"
)

// aclLog lists the audit log of all nodes that can be reached, the newest entry first.
func aclLog(c *connection, args []string) reply.Value {
	count := int64(10)
	switch {
	case len(args) > 3:
		return errs.Subcommand(args)
	case len(args) == 3 && strings.EqualFold(args[2], "reset"):
		c.server.audit.Reset()
		_, _ = c.server.backend.Survey(c.server.ctx, auditReset) // a node that can't be reached keeps its own
		return reply.OK
	case len(args) == 3:
		n, ok := fsm.ParseInt(args[2])
		if !ok {
			return errs.NotInteger
		}
		count = max(0, n)
	}
	entries := c.server.audit.Entries()
	answers, _ := c.server.backend.Survey(c.server.ctx, auditAsked) // without the others the own entries are still true
	for _, answer := range answers {
		var theirs []audit.Entry
		if json.Unmarshal([]byte(answer), &theirs) == nil {
			entries = append(entries, theirs...)
		}
	}
	slices.SortStableFunc(entries, func(a, b audit.Entry) int { return cmp.Compare(b.Time.UnixNano(), a.Time.UnixNano()) })
	out := []reply.Value{}
	for i := range entries[:min(int64(len(entries)), count)] {
		out = append(out, auditPairs(&entries[i]))
	}
	return reply.List(out...)
}

func auditPairs(e *audit.Entry) reply.Value {
	object := e.Object
	if e.Event != "refused" {
		object = strings.TrimSpace(e.Event + " " + e.Object)
	}
	v := reply.Pairs(
		reply.String("count"), reply.Integer(e.Count),
		reply.String("reason"), reply.String(e.Reason),
		reply.String("context"), reply.String(e.Context),
		reply.String("object"), reply.String(object),
		reply.String("username"), reply.String(e.User),
		reply.String("age-seconds"), reply.Float64(time.Since(e.Time).Seconds()),
		reply.String("client-info"), reply.String(e.Client),
		reply.String("entry-id"), reply.Integer(e.ID),
		reply.String("timestamp-created"), reply.Integer(e.First.UnixMilli()),
		reply.String("timestamp-last-updated"), reply.Integer(e.Time.UnixMilli()),
		reply.String("node"), reply.String(e.Node),
	)
	return model.WithOrigin(v, e.Origin)
}

// tellAudit answers auditAsked.
func (s *Server) tellAudit() string {
	text, _ := json.Marshal(s.audit.Entries()) // texts and numbers: it can't fail
	return string(text)
}
