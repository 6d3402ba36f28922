package server

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/errs"
)

// What a connection without a slot may do. The node can't tell an operator from a client before the login, and not by the login if both
// are the default user. So it accepts connections beyond maxclients, and refuses each when it shows that it is no operator's: by its
// user, by its command, or by silence. An operator's command moves a connection into a small reserve. Newer connections evict older ones
// from both places, so a leak can fill neither.

// operatorCommands are those of which a user needs one to count as an operator.
var operatorCommands = [][]string{{"client", "list"}, {"client", "kill", "user"}, {"acl", "setuser", "user"}, {"config", "set", "name", "value"}}

func isOperator(u *acl.User) bool {
	return slices.ContainsFunc(operatorCommands, func(args []string) bool {
		reason, _ := fsm.Find(args[0]+"|"+args[1]).Permits(u, args)
		return reason == acl.Permitted
	})
}

// inspections are the commands that operators need and that drivers and applications send, too. They move no connection into the reserve.
var inspections = map[string]bool{
	"hello": true, "select": true, "client|setname": true, "client|setinfo": true, "client|id": true, "client|info": true, "acl|whoami": true,
	"info": true, "role": true, "config|get": true, "lock.list": true, "lock.info": true, "session.list": true, "session.info": true,
}

// isAdministration reports whether a command is one that only operators and their tools send.
func isAdministration(spec *fsm.Spec) bool {
	return !inspections[spec.Name] && spec.Group != "cluster" && (spec.Has(fsm.Admin) || catalog.BaseName(spec) == "redfence" || spec.Name == "lock.break")
}

// source returns where a connection comes from: its IP address, or the unix socket.
func (c *connection) source() string {
	host, _, _ := net.SplitHostPort(c.addr)
	return host
}

// takeSlot gives the connection a slot of a user, or returns why there is none and makes it wait.
func (c *connection) takeSlot(u *acl.User) shortage {
	if c.sentinel {
		return noShortage
	}
	why := c.server.slots.take(c, u.Name, u.MaxClients(), c.server.settings.maxClients())
	if why != noShortage {
		c.freeSlot()
	}
	c.hasSlot = why == noShortage
	return why
}

// freeSlot makes the connection wait if it has a slot of a user.
func (c *connection) freeSlot() {
	if c.hasSlot && !c.sentinel {
		c.hasSlot = false
		c.server.slots.wait(c)
	}
}

// checkSlot returns the error for a command that a connection without a slot may not run. It takes a slot that has become free.
func (c *connection) checkSlot(spec *fsm.Spec, args []string) reply.Value {
	u := c.currentUser()
	if u == nil || !c.authenticated || replacesLogin(spec, args) {
		return reply.Value{}
	}
	s, why := c.server, c.takeSlot(u)
	switch {
	case why == noShortage:
	case !isOperator(u):
		return c.refuse(u, why)
	case isAdministration(spec):
		if evicted := s.slots.reserve(c, s.settings.operators); evicted != nil {
			evicted.turnAway()
		}
	case inspections[spec.Name] || catalog.BaseName(spec) == "command":
	case spec.Name == "ping" && why == nodeFull && u.Name != acl.Default:
	case (spec.Name == "ping" || spec.Group == "server" && !spec.Has(fsm.Write) || spec.Group == "cluster") && s.slots.isReserved(c):
	default:
		return c.refuse(u, why)
	}
	return reply.Value{}
}

// refuse returns the error for a connection of a user that gets no slot, and ends the connection. After HELLO it ends with the next
// command, which gets the same error: drivers take any error of HELLO for an old server, and report that of the AUTH which they send next.
func (c *connection) refuse(u *acl.User, why shortage) reply.Value {
	s := c.server
	s.stats.rejected.Add(1)
	if why == userFull {
		c.refusal = reply.Err(fmt.Sprintf("%s for user '%s': its quota is %d on each node; close some of its connections, or raise the quota by ACL SETUSER %s maxclients=N",
			errs.MaxClients.Str, u.Name, u.MaxClients(), u.Name))
		s.log.WarnLimited("connections are refused: a user has reached its quota", "user", u.Name, "maxclients", u.MaxClients(), "client", c.addr)
	} else {
		c.refusal = errs.MaxClients
		s.warnFull()
	}
	c.closing = c.lastCommand.Load().Name != "hello"
	if !c.closing {
		c.setExpiry(c.kill)
	}
	return c.refusal
}

// warnFull logs that maxclients is reached, with the user that has the most connections.
func (s *Server) warnFull() {
	const text = "connections are refused: maxclients is reached"
	if !s.log.Due(text) {
		return
	}
	top, most := "", 0
	for user, n := range s.connectionsByUser() {
		if n > most || n == most && user < top {
			top, most = user, n
		}
	}
	s.log.Warn(text, "maxclients", s.settings.maxClients(), "top_user", top, "top_user_connections", most)
}

// isFull reports whether maxclients is reached.
func (s *Server) isFull() bool { return s.slots.used() >= s.settings.maxClients() }

// refuseIfSilent refuses a connection to a full node that sends no command within silenceMax.
func (c *connection) refuseIfSilent() {
	if s := c.server; !c.hasSlot && s.isFull() {
		c.setExpiry(func() {
			if c.lastCommand.Load() == nil && s.isFull() && s.slots.evict(c) {
				c.turnAway()
			}
		})
	}
}

// setExpiry calls f after silenceMax, in place of an earlier function. nil only cancels that, which frees the connection's memory.
func (c *connection) setExpiry(f func()) {
	if c.expiry != nil {
		c.expiry.Stop()
	}
	if f != nil {
		c.expiry = time.AfterFunc(silenceMax, f)
	}
}

// evictSurplus returns when no more connections wait than may. Each has loginGrace before it is evicted, so a client that connects
// very fast is slowed down rather than evicting an operator that is about to log in.
func (s *Server) evictSurplus() {
	for s.ctx.Err() == nil {
		c := s.slots.surplus(s.settings.maxClients(), s.settings.waiting)
		if c == nil {
			return
		}
		if time.Since(c.connectedAt) < loginGrace {
			time.Sleep(loginGrace / 20)
		} else if s.slots.evict(c) {
			c.turnAway()
		}
	}
}

// turnAway ends an evicted connection from another goroutine, and returns when it is closed. The connection has loginGrace to write the error.
func (c *connection) turnAway() {
	c.server.stats.rejected.Add(1)
	if c.server.isFull() {
		c.server.warnFull()
	} else {
		c.server.log.WarnLimited("connections are closed: too many have not logged in, or are beyond their user's quota", "client", c.addr)
	}
	c.turnedAway.Store(true)
	c.dropped.Store(true)
	c.conn.Interrupt()
	timer := time.NewTimer(loginGrace)
	defer timer.Stop()
	select {
	case <-c.ended:
	case <-timer.C:
		c.kill()
	}
}
