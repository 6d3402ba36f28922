package server

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/auth"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
)

// Who a connection is, and what it may do. This node checks every command before it does anything for it; the state machine checks its own
// commands again when it executes them.

// login is the authentication state of a connection.
type login struct {
	authenticated bool
	credential    auth.Credential
	provisional   bool        // the node may have had stale users: see checkLogin
	unconfirmed   reply.Value // why that could not be checked for the current requests
	users         *acl.Users  // as of the last command
	user          *acl.User   // the connection's user among them
}

// logIn logs the connection in with a password. After a wrong one the connection is as it was. It ends if there is no room for the
// user, unless that is an operator.
func (c *connection) logIn(name, password string) reply.Value {
	cr := c.login.credential.WithPassword(name, password)
	if c.relay.tag() != nil && c.server.auth.Identify(c.server.auth.KnownUsers(), cr) == nil { // the refusal waits for the latest users
		c.yieldTurn()
	}
	u, provisional, refusal := c.server.auth.LogIn(cr, func() { c.auditRefusal(name, "auth", "AUTH") })
	if u == nil {
		return refusal
	}
	if v := c.ticket.LogIn(u); v.IsError() {
		return v
	}
	c.login.credential, c.login.provisional = cr, provisional
	c.keepPassword(name, password)
	c.become(u)
	return reply.OK
}

// logInWithoutPassword makes the connection that of its certificate's user, or of the default user, or of none.
func (c *connection) logInWithoutPassword() {
	c.login.credential = auth.Credential{Certificate: c.conn.Certificate()}
	c.login.provisional, c.relay.login = !c.server.auth.HasCurrentUsers(), password{}
	c.applyCredential()
}

// applyCredential gives a connection without a password the user that it has by the known users.
func (c *connection) applyCredential() {
	u := c.server.auth.Identify(c.server.auth.KnownUsers(), c.login.credential)
	c.ticket.SetUser(u)
	if u != nil {
		c.become(u)
		return
	}
	c.become(c.server.auth.KnownUsers().Find(acl.Default))
	c.setAuthenticated(false)
}

// checkLogin returns the error for a command that the connection's login is not enough for. It checks a provisional login again once the
// node has the users of the cluster, and waits for them unless the command is allowed before.
func (c *connection) checkLogin(spec *fsm.Spec, args []string) reply.Value {
	if !c.login.authenticated && !c.login.provisional { // the default user may have been opened, or that of the certificate defined
		c.logInWithoutPassword()
	}
	if c.login.provisional && !replacesLogin(spec, args) {
		unknown := !c.login.authenticated && c.server.auth.MayNameUser(c.login.credential)
		if c.server.auth.HasCurrentUsers() || unknown || !c.server.auth.AllowsProvisionally(spec) {
			if v := c.confirmLogin(spec, unknown); v.IsError() {
				return v
			}
		}
	}
	if !c.login.authenticated && !spec.Has(fsm.NoAuth) {
		return errs.NoAuth
	}
	return reply.Value{}
}

// replacesLogin reports whether a command may end the connection's login, and so doesn't depend on it.
func replacesLogin(spec *fsm.Spec, args []string) bool {
	return spec.Has(fsm.NoAuth) && (spec.Name != "hello" || len(args) > 2)
}

// confirmLogin checks a provisional login by the users of the cluster. A connection whose password is not valid ends, so that its client
// logs in again. Commands that were read together wait once.
func (c *connection) confirmLogin(spec *fsm.Spec, unknown bool) reply.Value {
	s := c.server
	if c.login.unconfirmed.IsError() {
		return c.login.unconfirmed
	}
	if !spec.Has(fsm.Loading) && s.backend.Loading() {
		return errs.Loading
	}
	if err := s.auth.AwaitCurrentUsers(s.ctx); err != nil {
		c.login.unconfirmed = s.auth.BehindReply(err)
		if unknown {
			c.login.unconfirmed = s.auth.UncheckedReply(err)
		}
		return c.login.unconfirmed
	}
	c.login.provisional = false
	if !c.login.credential.HasPassword() {
		c.applyCredential()
	} else if s.auth.Identify(s.backend.Users(), c.login.credential) == nil {
		c.auditRefusal(c.user, "auth", "AUTH")
		c.Close(closing.AccessRevoked, closing.AfterCommand)
		return errs.WrongPass
	}
	return reply.Value{}
}

// become makes the connection that of a user. Commands before it keep the old one.
func (c *connection) become(u *acl.User) {
	c.flushBatch()
	c.updateInfo(func(s *connectionInfo) { s.user = u.Name })
	c.login.users, c.login.user = nil, nil
	c.setAuthenticated(true)
	c.updateClient()
}

func (c *connection) setAuthenticated(yes bool) {
	c.login.authenticated = yes
	// The first command of a certificate's user may be long, and may come before the node knows the user.
	c.conn.SetAuthenticated(yes || c.login.provisional && c.server.auth.MayNameUser(c.login.credential))
}

// currentUser returns the user of the connection with the rules in force, nil if it was deleted.
func (c *connection) currentUser() *acl.User {
	if all := c.server.auth.KnownUsers(); all != c.login.users {
		c.login.users, c.login.user = all, all.Find(c.user)
	}
	return c.login.user
}

// checkPermission returns the error for a command that the user of the connection may not run. The connection of a deleted user ends.
func (c *connection) checkPermission(spec *fsm.Spec, args []string) reply.Value {
	u := c.currentUser()
	if u == nil {
		c.Close(closing.AccessRevoked, closing.AfterCommand)
		return errs.NoAuth
	}
	switch costly := len(args)*u.Patterns() > PatternsCheckedMax; {
	case u.Unrestricted():
		return reply.Value{}
	case costly && spec.Where == fsm.StateMachine:
		return reply.Value{} // the state machine checks the command in any case, and counts what that costs
	case costly:
		return errs.TooManyPatterns
	}
	reason, object := spec.Permits(u, args)
	if reason == acl.Permitted {
		return reply.Value{}
	}
	if reason == acl.DeniedCommand {
		object = spec.Name
	}
	c.auditRefusal(c.user, reasonWords[reason], object)
	return fsm.NoPermission(spec, reason)
}

// isPermitted reports whether the user of the connection may run a command, without a record of a refusal.
func (c *connection) isPermitted(spec *fsm.Spec, args []string) bool {
	u := c.currentUser()
	if u == nil {
		return false
	}
	reason, _ := spec.Permits(u, args)
	return reason == acl.Permitted
}

// endIfRefused has the commands whose refusal ends a connection with a provisional login. After the first three, commands that are on their
// way may be allowed a moment later, and would run outside the transaction or in another database. A subscriber tries another node.
var endIfRefused = map[string]bool{
	"multi": true, "watch": true, "select": true, "subscribe": true, "psubscribe": true, "ssubscribe": true, "lock.watch": true,
}
