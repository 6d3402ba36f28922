package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/catalog"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/resp"
)

// processCommand executes one of the commands that were read together: it replies, queues
// the command in a MULTI, or adds it to the batch for the state machine. The order of the
// checks is Redis's, since clients see which error comes first.
func (c *connection) processCommand(req *resp.Request) {
	c.replySkipped, c.skipNextReply = c.skipNextReply, false
	if req.Refusal != "" {
		c.rejectCommand(nil, reply.Err(req.Refusal))
		return
	}
	args := req.Args
	spec, refusal := fsm.Resolve(args)
	if spec != nil && !c.knows(spec) {
		spec, refusal = nil, fsm.UnknownCommand(args)
	}
	if spec == nil {
		c.rejectUnresolved(args, refusal)
		return
	}
	c.lastCommand.Store(spec)
	c.noteGreeting(spec, args)
	if v, refused := c.checkState(spec, args); refused {
		c.rejectCommand(spec, v)
		return
	}
	args[0] = catalog.BaseName(spec)
	c.hasWritten = c.hasWritten || spec.Where == fsm.Machine && !spec.Has(fsm.Read)
	if spec.Name == "lock.acquire" || spec.Name == "lock.acquireall" || spec.Name == "session.open" {
		args = c.bindLock(args)
	}
	if spec.Where == fsm.Machine {
		c.noteDataCommand()
	}
	if c.track != nil && args[0] != "client" {
		defer c.endCaching()
	}
	if c.tx.open && !frontEnd[spec.Name].notQueued {
		c.queue(spec, args)
		return
	}
	c.server.stats.of(spec).calls.Add(1)
	if spec.Where == fsm.Machine {
		c.submit(spec, args)
		return
	}
	c.processFrontEnd(spec, args)
}

// checkState returns the error for a command that the connection or the node can't execute
// in its present state. The first script after a refused SCRIPT DEBUG is such a command, once.
func (c *connection) checkState(spec *fsm.Spec, args []string) (reply.Value, bool) {
	if v, moved := c.redirection(spec, args); moved {
		return v, true
	}
	if !c.sentinel {
		if v, refused := c.checkAccess(spec, args); refused {
			c.closing = c.closing || c.provisional && endIfRefused[spec.Name]
			return v, true
		}
	}
	switch {
	case c.subs.Active() && c.conn.Protocol() == 2 && !(spec.Where == fsm.Edge && spec.Has(fsm.PubSub)):
		return reply.Err("ERR Can't execute '" + spec.Name + "': only (P|S)SUBSCRIBE / " +
			"(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"), true
	case c.debugRefused && spec.Has(fsm.Script):
		c.debugRefused = false
		return errNotDebugged, true
	case spec.Where == fsm.Machine && spec.Group == "cluster" && !c.answersCluster():
		return errs.Cluster, true
	case !spec.Has(fsm.Loading) && c.server.backend.Loading():
		return errs.Loading, true
	}
	return reply.Value{}, false
}

// checkAccess returns the error for a command that the client may not run now.
func (c *connection) checkAccess(spec *fsm.Spec, args []string) (reply.Value, bool) {
	if c.refusal.IsError() {
		c.closing = true
		return c.refusal, true
	}
	if v := c.checkLogin(spec, args); v.IsError() {
		return v, true
	}
	if !c.hasSlot {
		if v := c.checkSlot(spec, args); v.IsError() {
			return v, true
		}
	}
	if c.tx.open && spec.Has(fsm.NoMulti) {
		return errs.NotAllowedInMulti, true
	}
	v := c.checkPermission(spec, args)
	return v, v.IsError()
}

// rejectUnresolved replies to an unknown command, or to one with the wrong number of arguments. It
// closes a connection that speaks HTTP without a reply.
func (c *connection) rejectUnresolved(args []string, refusal reply.Value) {
	if isHTTP(args[0]) {
		c.server.log.WarnLimited(httpWarning, "client", c.addr)
		c.closing = true
		return
	}
	c.noteScriptDebug(args)
	c.rejectCommand(fsm.Find(strings.ToLower(args[0])), refusal)
}

// rejectCommand replies to a command that was not executed. If a MULTI is open, its EXEC will fail.
// spec may be nil.
func (c *connection) rejectCommand(spec *fsm.Spec, v reply.Value) {
	if c.tx.open {
		c.tx.broken = true
	}
	if spec != nil {
		c.server.stats.of(spec).rejected.Add(1)
	}
	if spec != nil && spec.Name == "exec" {
		c.leaveTransaction()
		v = reply.Err("EXECABORT Transaction discarded because of: " + strings.TrimPrefix(v.Str, "ERR "))
	}
	c.addReply(v)
}

// isHTTP reports whether the name of a command is the beginning of a line of an HTTP request. A
// browser that was made to connect to this port must not get a command through in a request's body.
func isHTTP(name string) bool {
	return strings.EqualFold(name, "post") || strings.EqualFold(name, "host:")
}
