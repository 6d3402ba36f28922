package server

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/audit"
	"github.com/redfence/redfence/server/internal/errs"
)

// genpassMax is the most bits of ACL GENPASS, as in Redis.
const genpassMax = 4096

var (
	errGenpass  = reply.Err("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
	errUserName = reply.Err("ERR Usernames can't contain spaces or null characters")
	errNoUsers  = reply.Err("ERR users can't be defined before all nodes of the cluster are upgraded to this version")
	errACLSave  = reply.Err("ERR users are stored by the cluster and not in a file; ACL LIST shows them as lines of one")
	errACLLoad  = reply.Err("ERR this node has no --acl-file to load users from")
)

func aclWhoami(c *connection, _ []string) reply.Value { return reply.String(c.user) }

func aclSave(*connection, []string) reply.Value { return errACLSave }

// changeUsers sends a change to the state machine, and waits until it is in force on this node.
func (c *connection) changeUsers(args ...string) reply.Value {
	v := c.do(c.db, append([]string{"_acl"}, args...)...)
	switch {
	case strings.HasPrefix(v.Str, "ERR unknown command"):
		return errNoUsers
	case awaitsUpgrade(v.Str):
		return reply.Err(v.Str + "; the rule is accepted once all nodes of the cluster are upgraded to this version")
	case !v.IsError():
		_ = c.do(c.db, "_acl", "sync")        // so that all nodes apply the change at once
		_ = c.server.catchUpNow(c.server.ctx) // the change is made; if this node is late, AUTH waits for it
	}
	return v
}

// awaitsUpgrade reports whether the state machine has refused users, whose rules this node has checked, because a member of the cluster
// has an older version: it has no users at all, or doesn't know one of the rules.
func awaitsUpgrade(refusal string) bool {
	return strings.HasPrefix(refusal, "ERR unknown command") ||
		strings.HasSuffix(refusal, "': Unknown command or category name in ACL") || strings.HasSuffix(refusal, "': Syntax error")
}

// latestUsers returns the users that the cluster has now.
func (c *connection) latestUsers() (*acl.Users, reply.Value) {
	if err := c.server.catchUpNow(c.server.ctx); err != nil {
		return nil, errs.For(err)
	}
	return c.server.backend.Users(), reply.Value{}
}

// aclSetuser checks the rules here, for errors that repeat them as they were typed: the log gets hashes instead of passwords.
func aclSetuser(c *connection, args []string) reply.Value {
	name, rules := args[2], withRedisUnits(args[3:])
	if !acl.ValidName(name) { // it could be a password in the wrong place, which must not enter the log
		return errUserName
	}
	all, refusal := c.latestUsers()
	if refusal.IsError() {
		return refusal
	}
	u := all.Find(name)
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
	lines, err := ReadACLFile(c.server.cfg.ACLFile)
	if err != nil {
		return errs.Line(err.Error())
	}
	if v := c.changeUsers(append([]string{"load"}, lines...)...); v.IsError() {
		return v
	}
	c.auditDone("users", "acl load", c.server.cfg.ACLFile)
	return reply.OK
}

func aclUsers(c *connection, _ []string) reply.Value {
	all, refusal := c.latestUsers()
	if refusal.IsError() {
		return refusal
	}
	names := make([]string, len(all.All()))
	for i, u := range all.All() {
		names[i] = u.Name
	}
	return reply.Strings(names)
}

func aclList(c *connection, _ []string) reply.Value {
	all, refusal := c.latestUsers()
	if refusal.IsError() {
		return refusal
	}
	lines := make([]string, len(all.All()))
	for i, u := range all.All() {
		lines[i] = "user " + u.Name + " " + u.Describe(c.server.cfg.Password)
	}
	return reply.Strings(lines)
}

func aclGetuser(c *connection, args []string) reply.Value {
	all, refusal := c.latestUsers()
	if refusal.IsError() {
		return refusal
	}
	u := all.Find(args[2])
	if u == nil {
		return reply.Null
	}
	var flags []reply.Value
	for _, flag := range u.Flags(c.server.cfg.Password) {
		flags = append(flags, reply.String(flag))
	}
	var selectors []reply.Value
	for _, s := range u.Selectors() {
		selectors = append(selectors, reply.Pairs(
			reply.String("commands"), reply.String(s.Commands), reply.String("keys"), reply.String(s.Keys), reply.String("channels"), reply.String(s.Channels),
		))
	}
	out := reply.Pairs(reply.String("flags"), reply.SetOf(flags...), reply.String("passwords"), reply.Strings(u.Passwords(c.server.cfg.Password)))
	out.Elems = append(append(out.Elems, selectors[0].Elems...), reply.String("selectors"), reply.List(selectors[1:]...))
	// The reply for a user without quotas is that of Redis. Quotas are strings, as some drivers decode every value as one.
	if n := u.MaxMemory(); n > 0 {
		out.Elems = append(out.Elems, reply.String("maxmemory"), reply.String(strconv.FormatInt(n, 10)))
	}
	if n := u.MaxClients(); n > 0 {
		out.Elems = append(out.Elems, reply.String("maxclients"), reply.String(strconv.Itoa(n)))
	}
	return out
}

func aclGenpass(_ *connection, args []string) reply.Value {
	bits := int64(256)
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	if len(args) == 3 {
		n, ok := fsm.ParseInt(args[2])
		if !ok {
			return errs.NotInteger
		}
		if bits = n; bits < 1 || bits > genpassMax {
			return errGenpass
		}
	}
	digits := int(bits+3) / 4
	random := make([]byte, (digits+1)/2)
	rand.Read(random) // never fails
	return reply.String(hex.EncodeToString(random)[:digits])
}

// aclDryrun tells whether a user could run a command. The text of a refusal is no error, as in Redis.
func aclDryrun(c *connection, args []string) reply.Value {
	all, refusal := c.latestUsers()
	if refusal.IsError() {
		return refusal
	}
	u := all.Find(args[2])
	if u == nil {
		return errs.Line("User '" + errs.Shown(args[2]) + "' not found")
	}
	spec, refusal := fsm.Resolve(args[3:])
	if spec == nil {
		if strings.HasPrefix(refusal.Str, "ERR wrong number of arguments") {
			return refusal
		}
		return errs.Line("Command '" + errs.Shown(args[3]) + "' not found")
	}
	reason, object := spec.Permits(u, args[3:])
	object, _, _ = strings.Cut(object, "\x00") // as C prints it
	switch reason {
	case acl.DeniedCommand:
		return reply.String("This user has no permissions to run the '" + spec.Name + "' command")
	case acl.DeniedKey:
		return reply.String("This user has no permissions to access the '" + object + "' key")
	case acl.DeniedChannel:
		return reply.String("This user has no permissions to access the '" + object + "' channel")
	}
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
	return reply.Pairs(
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
}

// tellAudit answers auditAsked.
func (s *Server) tellAudit() string {
	text, _ := json.Marshal(s.audit.Entries()) // texts and numbers: it can't fail
	return string(text)
}
