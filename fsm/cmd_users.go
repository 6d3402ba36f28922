package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// The users of the cluster: how they change, and how commands are checked. Package server checks each command before it sends it here, so
// that errors come in Redis's order. It is checked again when it is applied: from the entry that takes a right away nobody has the right,
// on no node.

var userRows = []row{
	{run: runACL, Spec: &Spec{
		Name: "_acl", Arity: -2, Flags: MayReplicate, Added: rule.UsersDefined,
		Group: "server", Since: "redfence",
		Args: "SETUSER name [rule ...] | DELUSER name [name ...] | LOAD [line ...] | SEED [line ...] | " +
			"START node password [line ...] | SYNC",
		Summary: "For the server: changes users; rules have hashes instead of passwords, and a line is a name and its rules",
	}},
}

var (
	errUserName    = reply.Err("ERR Usernames can't contain spaces or null characters")
	errDefaultUser = reply.Err("ERR The 'default' user cannot be removed")
	errUsersMax    = limited("ERR the cluster has the limit of %d users, or their rules that of %d bytes", UsersMax, UsersBytesMax)
	errUserRules   = limited("ERR the rules of a user exceed the limit of %d bytes", UserRulesMax)
	errOtherUser   = reply.Err("NOPERM this session was opened by another user")
)

// Users returns the users of the cluster. They never change: a new value takes their place.
func (s *State) Users() *acl.Users { return s.users }

// TrustLoggedRules prepares a restored state for a log whose ACL rules were checked by the nodes that sent them. An older snapshot can
// have allkeys for "%RW~*", and an acknowledged ACL SETUSER behind it would otherwise fail: see acl.Users.WithAmbiguousStars.
func (s *State) TrustLoggedRules() {
	if !rule.StarsKept.In(s.format) {
		s.users = s.users.WithAmbiguousStars()
	}
}

func runACL(c *call) reply.Value {
	before, action := c.s.users, ascii.Lower(c.args[1])
	if c.s.has(rule.SettingsRemembered) {
		return c.runACLWithSettings(action, c.args[2:])
	}
	if action == "remember" && c.s.has(rule.UsersRemembered) {
		return c.remember(c.args[2:])
	}
	v := c.changeUsers(action, c.args[2:])
	if c.s.users != before && c.s.has(rule.UsersRemembered) {
		c.s.users = withHistory(before, c.s.users, action != "setuser" && action != "deluser")
	}
	return v
}

func (c *call) changeUsers(action string, args []string) reply.Value {
	switch {
	case action == "setuser" && len(args) > 0:
		return c.setUser(args[0], args[1:])
	case action == "deluser":
		return c.deleteUsers(args)
	case action == "seed":
		return c.seedUsers(args)
	case action == "load":
		return c.loadUsers(args)
	case action == "apply" && c.s.has(rule.UsersRemembered):
		return c.applyParts(args)
	case action == "sync": // followers apply an entry when the next one comes
		return reply.OK
	}
	return errSyntax
}

func (c *call) setUser(name string, rules []string) reply.Value {
	if !acl.ValidName(name) {
		return errUserName
	}
	u := c.s.users.Find(name)
	if u == nil {
		u = acl.NewUser(name)
	}
	fresh, err := u.WithAccepted(rules, table.ACLIn[c.s.entry])
	if err != nil {
		return command.ErrorLine("ERR " + err.Error())
	}
	return c.replaceUsers(c.s.users.With(fresh), fresh)
}

func (c *call) deleteUsers(names []string) reply.Value {
	if slices.Contains(names, acl.Default) {
		return errDefaultUser
	}
	left := c.s.users.Without(names)
	deleted := len(c.s.users.All()) - len(left.All())
	c.replaceUsers(left, nil)
	return reply.Integer(int64(deleted))
}

// loadUsers replaces all users by those of the lines.
func (c *call) loadUsers(lines []string) reply.Value {
	file, refusal := c.parseFile(lines)
	if refusal.IsError() {
		return refusal
	}
	return c.replaceByFile(file)
}

// parseFile returns the users of the lines, which may lack the default user, or an error.
func (c *call) parseFile(lines []string) (file *acl.Users, refusal reply.Value) {
	loaded := make([]*acl.User, 0, len(lines))
	for _, line := range lines {
		words := acl.Fields(line)
		if len(words) == 0 {
			return nil, errUserName
		}
		u, err := acl.NewUser(words[0]).With(words[1:], table.ACLIn[c.s.entry])
		if err != nil {
			return nil, command.ErrorLine("ERR user " + words[0] + ": " + err.Error())
		}
		if len(u.RedisString()) > UserRulesMax {
			return nil, errUserRules
		}
		loaded = append(loaded, u)
	}
	return new(acl.Users).With(loaded...), reply.Value{}
}

// replaceByFile replaces all users by those of a file. Without a line for it the default user stays as it is: a file that forgets it opens
// nothing.
func (c *call) replaceByFile(file *acl.Users) reply.Value {
	all := new(acl.Users).With(c.s.users.Find(acl.Default)).With(file.All()...)
	all.History = c.s.users.History
	all.Settings = c.s.users.Settings
	if v := c.replaceUsers(all, nil); v.IsError() {
		return v
	}
	return reply.Integer(1)
}

// replaceUsers puts all in the place of the users, unless that exceeds a limit. changed is the user whose rules have changed, or nil.
func (c *call) replaceUsers(all *acl.Users, changed *acl.User) reply.Value {
	switch {
	case changed != nil && len(changed.RedisString()) > UserRulesMax:
		return errUserRules
	case len(all.All()) > UsersMax || all.Size() > UsersBytesMax:
		return errUsersMax
	}
	old := c.s.users
	c.s.users = all
	c.s.undo = append(c.s.undo, change{revert: func() { c.s.users = old }})
	return reply.OK
}

// user returns the user who sends the command, nil for the node itself or if the user was deleted meanwhile.
func (c *call) user() *acl.User {
	switch c.client.User {
	case "":
		return c.s.users.Find(acl.Default)
	case System:
		return nil
	}
	return c.s.users.Find(c.client.User)
}

// matchesPerVisit is how many patterns are compared with a key in the time in which a walk passes one.
const matchesPerVisit = 4

// allowed returns whether the user may run a command, or why not. object is the key or the channel that is refused.
func (c *call) allowed(spec *row, args []string) (reason acl.Reason, object string) {
	if !c.s.has(rule.UsersDefined) || c.client.User == System || strings.HasPrefix(spec.Name, "_") {
		return acl.Permitted, ""
	}
	u := c.user()
	if u == nil {
		return acl.DeniedCommand, ""
	}
	c.Pass(len(args) * u.Patterns() / matchesPerVisit)
	if c.Steps >= KeysStepsMax {
		return acl.DeniedKey, ""
	}
	return command.PermitsIn(c.s.entry, spec.Spec, u, args)
}

// refused returns the error for a command that the user may not run. To take an offered lock needs the right to wait for it.
func (c *call) refused(spec *row, args []string) reply.Value {
	switch spec.Name {
	case "_take":
		spec = byName["lock.acquire"]
	case "_takeall":
		spec = byName["lock.acquireall"]
	}
	reason, _ := c.allowed(spec, args)
	if c.Steps >= KeysStepsMax {
		return errTooFar
	}
	return NoPermission(spec.Spec, reason)
}

// NoPermission returns Redis's error for a command that is refused, and a zero Value if it is permitted.
func NoPermission(spec *Spec, reason acl.Reason) reply.Value {
	switch reason {
	case acl.DeniedCommand:
		return reply.Err("NOPERM this user has no permissions to run the '" + spec.Name + "' command")
	case acl.DeniedKey:
		return reply.Err("NOPERM this user has no permissions to access one of the keys used as arguments")
	case acl.DeniedChannel:
		return reply.Err("NOPERM this user has no permissions to access one of the channels used as arguments")
	}
	return reply.Value{}
}

// The errors for a command that a script calls without the right of its user.
var inScript = map[acl.Reason]reply.Value{
	acl.DeniedCommand: reply.Err("ERR The user executing the script can't run this command or subcommand"),
	acl.DeniedKey:     reply.Err("ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"),
	acl.DeniedChannel: reply.Err("ERR The user executing the script can't publish to the channel mentioned in the command"),
}

// refusedInScript returns the error for a command that the script calls without the right of its user. The first one is an event, for the
// audit log.
func (r *scriptRun) refusedInScript(spec *row, args []string) reply.Value {
	c := &r.inner
	reason, object := c.allowed(spec, args)
	if reason != acl.Permitted && !r.denied {
		r.denied = true
		c.s.events = append(c.s.events, Event{
			Kind: AccessDenied, Space: c.db.space, DB: c.db.num, Class: byte(reason), Name: spec.Name, Key: strings.Clone(cutText(object, OwnerShown)),
			Owner: sourceOf(c.client), Node: strings.Clone(c.client.Node),
		})
	}
	return inScript[reason]
}

// RefusalOf returns why the state machine has refused a command, which is otherwise done by the node that read it.
func RefusalOf(v reply.Value) acl.Reason {
	switch {
	case !v.IsError() || !strings.HasPrefix(v.Str, "NOPERM"):
		return acl.Permitted
	case strings.HasSuffix(v.Str, "command"):
		return acl.DeniedCommand
	case strings.Contains(v.Str, "channels"):
		return acl.DeniedChannel
	}
	return acl.DeniedKey
}

// mayRead reports whether the user may read a key.
func (c *call) mayRead(name string) bool {
	if !c.s.has(rule.UsersDefined) || c.client.User == System {
		return true
	}
	u := c.user()
	return u != nil && u.PermitsKey(acl.Key{Name: name, Access: acl.Read}, Match)
}

// ownsSession reports whether the user has opened a session, or may act on those of others.
func (c *call) ownsSession(x *session) bool {
	if x.client.User == c.client.User {
		return true
	}
	reason, _ := c.allowed(byName["session.list"], []string{"session.list"})
	return reason == acl.Permitted
}

func (s *State) writeUsers(sw *snapshotWriter) {
	all := s.users.All()
	sw.uint(uint64(len(all)))
	for _, u := range all {
		sw.text(u.Name)
		sw.flag(u.NodePassword)
		sw.text(u.String())
	}
	if h := s.users.History; rule.UsersRemembered.In(sw.format) {
		sw.uint(h.Dropped)
		sw.uint(uint64(len(h.Digests)))
		for _, digest := range h.Digests {
			sw.uint(digest)
		}
	}
	if rule.SettingsRemembered.In(sw.format) {
		sw.settings(&s.users.Settings)
	}
}

// readUsers reads what writeUsers wrote. An unreadable user is disabled, not left out: a missing default user would have all permissions.
func (s *State) readUsers(sr *snapshotReader) {
	var all []*acl.User
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		name, own, rules := sr.text(), sr.uint() == 1, sr.text()
		u, err := acl.ParseStored(name, rules, table.StoredACL)
		if err != nil {
			sr.reject(fmt.Sprintf("its rules don't parse: %.400q", err))
			sr.disabled = append(sr.disabled, acl.NewUser(name))
		}
		if sr.endRecord(func() string { return fmt.Sprintf("user %.200q", name) }) {
			u.NodePassword = own
			all = append(all, u)
		}
	}
	s.users = s.users.With(append(all, sr.disabled...)...)
	if h := &s.users.History; rule.UsersRemembered.In(s.format) {
		h.Dropped = sr.uint()
		for n := sr.uint(); n > 0 && sr.err == nil; n-- {
			h.Digests = append(h.Digests, sr.uint())
		}
	}
	if rule.SettingsRemembered.In(s.format) {
		s.users.Settings = sr.settings()
	}
}
