package server

import (
	"cmp"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/audit"
)

// reasonWords are Redis's words for the reasons of refusals, in ACL LOG.
var reasonWords = map[acl.Reason]string{acl.DeniedCommand: "command", acl.DeniedKey: "key", acl.DeniedChannel: "channel"}

// auditDone records something that the client has done which concerns others. kind is that of package audit.
func (c *connection) auditDone(kind, event, object string) {
	from := audit.Source{User: c.user, Addr: c.addr, Client: c.clientListLine(), Origin: c.server.processes.Find(c.origin)}
	c.server.audit.Done(from, event, kind, object, c.db)
}

// MembersChanged records a change of the members that this node has made at the request of the raft address addr. See
// replica.Config.OnMembersChanged.
func (s *Server) MembersChanged(event, object, addr string) {
	s.audit.Done(audit.Source{Addr: addr}, event, "members", object, 0)
}

// auditRefusal records that the client was refused. user is the name that it has given or has.
func (c *connection) auditRefusal(user, reason, object string) {
	c.auditRefusalOf(c.relay.senders, user, reason, object)
}

// auditRefusalOf is auditRefusal for any command. senders are as for clientOf.
func (c *connection) auditRefusalOf(senders []sender, user, reason, object string) {
	context := "toplevel"
	if c.tx.open || c.inExec {
		context = "multi"
	}
	client, own := c.clientOf(senders), c
	from := audit.Source{User: user, Addr: client.Addr, Origin: c.server.processes.Find(client.Origin)}
	if len(senders) > 0 {
		own = senders[0].own
	}
	if own != nil {
		from.Client = own.clientListLine()
	}
	c.server.recordRefusal(from, reason, object, context, c.db)
}

// recordRefusal counts and records that a client was refused.
func (s *Server) recordRefusal(from audit.Source, reason, object, context string, db uint8) {
	s.stats.NoteDenied(reason)
	s.audit.Refused(from, reason, object, context, db)
}

// auditReply records that the state machine has refused a command: its user has just lost the right.
func (c *connection) auditReply(spec *fsm.Spec, v reply.Value, senders []sender) {
	if reason := fsm.RefusalOf(v); reason != acl.Permitted {
		c.auditRefusalOf(senders, c.user, reasonWords[reason], spec.Name)
	}
}

// auditSeats returns an after for addToBatch that records a change of the number of seats.
func (c *connection) auditSeats(number string) func(fsm.Answer) reply.Value {
	return func(got fsm.Answer) reply.Value {
		if !got.Value.IsError() {
			c.auditDone("settings", "redfence seats", number)
		}
		return got.Value
	}
}

// auditScript records that a script of a client of this node called a command without the right.
func (s *Server) auditScript(e *fsm.Event) {
	reason, object := reasonWords[acl.Reason(e.Class)], cmp.Or(e.Key, e.Name)
	s.recordRefusal(s.sourceOf(e), reason, object, "lua", e.DB)
}

// auditLock records that a client of this node has broken a lock or removed all of a database, by whichever command or script.
func (s *Server) auditLock(e *fsm.Event) {
	from, event := s.sourceOf(e), "lock.break"
	if e.Name == "flush" {
		event = "flushdb"
	}
	s.audit.Done(from, event, "lock", e.Key, e.DB)
}

// sourceOf returns the client that has caused an event: see fsm.LockChanged and fsm.AccessDenied.
func (s *Server) sourceOf(e *fsm.Event) audit.Source {
	source, from, _ := strings.Cut(e.Owner, "\x00")
	user, addr, _ := strings.Cut(source, " ")
	return audit.Source{User: user, Addr: addr, Client: e.Payload, Origin: s.processes.Find(from)}
}
