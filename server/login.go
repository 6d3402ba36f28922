package server

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

// Who a connection is, and what it may do. This node checks every command before it does anything for it; the state machine checks its own
// commands again when it executes them.

// admit returns the user of a credential with a password, or nil and an error. A user that was just created on another node may not be here
// yet, so the node catches up with the cluster before it refuses. If it can't, the password may be right: WRONGPASS would make the client
// give up. A failure is recorded unless it only shows that the node is behind, so that nobody can guess passwords unseen.
func (s *Server) admit(cr credential, record func()) (u *acl.User, provisional bool, refusal reply.Value) {
	provisional = !s.hasCurrentUsers()
	if u = s.identify(s.knownUsers(), cr); u != nil {
		return u, provisional, refusal
	}
	refusal = errs.WrongPass
	if err := s.catchUpForLogin(); err == nil {
		provisional, u = !s.hasCurrentUsers(), s.identify(s.knownUsers(), cr)
	} else if s.isStarting() || !s.backend.Users().Initial() {
		refusal = s.uncheckedReply(err)
	}
	if u != nil {
		return u, provisional, reply.Value{}
	}
	if refusal.Str == errs.WrongPass.Str || s.knownUsers().Find(cr.user) != nil {
		s.stats.authFailures.Add(1)
		record()
	}
	return nil, false, refusal
}

// logIn logs the connection in with a password. After a wrong one the connection is as it was. It ends if there is no slot for the
// user, unless that is an operator.
func (c *connection) logIn(name, password string) reply.Value {
	cr := c.credential.withPassword(name, password)
	u, provisional, refusal := c.server.admit(cr, func() { c.auditRefusal(name, "auth", "AUTH") })
	if u == nil {
		return refusal
	}
	if why := c.takeSlot(u); why != noShortage && !isOperator(u) {
		return c.refuse(u, why)
	}
	c.credential, c.provisional = cr, provisional
	c.become(u)
	return reply.OK
}

// logInWithoutPassword makes the connection that of its certificate's user, or of the default user, or of none.
func (c *connection) logInWithoutPassword() {
	c.credential = credential{certificate: c.conn.Certificate()}
	c.provisional = !c.server.hasCurrentUsers()
	c.applyCredential()
}

// applyCredential gives a connection without a password the user that it has by the known users.
func (c *connection) applyCredential() {
	if u := c.server.identify(c.server.knownUsers(), c.credential); u != nil {
		c.takeSlot(u) // without one, checkSlot decides about the next command: it may be a login
		c.become(u)
		return
	}
	c.freeSlot()
	c.become(c.server.knownUsers().Find(acl.Default))
	c.setAuthenticated(false)
}

// checkLogin returns the error for a command that the connection's login is not enough for. It checks a provisional login again once the
// node has the users of the cluster, and waits for them unless the command is allowed before.
func (c *connection) checkLogin(spec *fsm.Spec, args []string) reply.Value {
	if !c.authenticated && !c.provisional { // the default user may have been opened, or that of the certificate defined
		c.logInWithoutPassword()
	}
	if c.provisional && !replacesLogin(spec, args) {
		unknown := !c.authenticated && c.server.mayNameUser(c.credential)
		if c.server.hasCurrentUsers() || unknown || !c.server.allowsProvisionally(spec) {
			if v := c.confirmLogin(spec, unknown); v.IsError() {
				return v
			}
		}
	}
	if !c.authenticated && !spec.Has(fsm.NoAuth) {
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
	if c.unconfirmed.IsError() {
		return c.unconfirmed
	}
	if !spec.Has(fsm.Loading) && s.backend.Loading() {
		return errs.Loading
	}
	if err := s.awaitCurrentUsers(s.ctx); err != nil {
		if c.unconfirmed = s.behindReply(err); unknown {
			c.unconfirmed = s.uncheckedReply(err)
		}
		return c.unconfirmed
	}
	c.provisional = false
	if c.credential.hash == "" {
		c.applyCredential()
	} else if s.identify(s.backend.Users(), c.credential) == nil {
		s.stats.authFailures.Add(1)
		c.auditRefusal(c.user, "auth", "AUTH")
		c.closing = true
		return errs.WrongPass
	}
	return reply.Value{}
}

// become makes the connection that of a user. Commands before it keep the old one.
func (c *connection) become(u *acl.User) {
	c.flushBatch()
	c.updateInfo(func(s *connectionInfo) { s.user = u.Name })
	c.users, c.acl = nil, nil
	c.setAuthenticated(true)
	c.updateClient()
}

func (c *connection) setAuthenticated(yes bool) {
	c.authenticated = yes
	// The first command of a certificate's user may be long, and may come before the node knows the user.
	c.conn.SetAuthenticated(yes || c.provisional && c.server.mayNameUser(c.credential))
}

// openToAll reports whether clients can be the default user without a password.
func (s *Server) openToAll() bool { return s.identify(s.knownUsers(), credential{}) != nil }

// currentUser returns the user of the connection with the rules in force, nil if it was deleted.
func (c *connection) currentUser() *acl.User {
	if all := c.server.knownUsers(); all != c.users {
		c.users, c.acl = all, all.Find(c.user)
	}
	return c.acl
}

// checkPermission returns the error for a command that the user of the connection may not run. The connection of a deleted user ends.
func (c *connection) checkPermission(spec *fsm.Spec, args []string) reply.Value {
	u := c.currentUser()
	if u == nil {
		c.closing = true
		return errs.NoAuth
	}
	switch costly := len(args)*u.Patterns() > PatternsCheckedMax; {
	case u.Unrestricted():
		return reply.Value{}
	case costly && spec.Where == fsm.Machine:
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

// UsersChanged closes the connections of users that were deleted, and of subscribers who lost the right to a channel. It returns at once, and
// may be called from any goroutine.
func (s *Server) UsersChanged() {
	s.usersChanged.Store(true)
	go func() {
		s.sweeping.Lock()
		defer s.sweeping.Unlock()
		if !s.usersChanged.Swap(false) {
			return // another call has looked at the same users
		}
		all := s.knownUsers()
		for _, c := range s.allConnections() {
			if !c.isStillPermitted(all) {
				c.kill()
			}
		}
	}()
}

// userName returns the name of the connection's user. It may be called from any goroutine.
func (c *connection) userName() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.user
}

// isStillPermitted reports whether a connection can stay open. It may be called from any goroutine.
func (c *connection) isStillPermitted(all *acl.Users) bool {
	u := all.Find(c.userName())
	return c.sentinel || u != nil && (u.Unrestricted() || c.subs.Permitted(u))
}
