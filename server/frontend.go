package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/memory"
)

// handler executes a command of the front end and returns its reply. It runs on the
// connection's goroutine. It must not keep args beyond the connection.
type handler func(c *connection, args []string) reply.Value

// frontEndCommand is a command that the node executes itself, without the state machine.
type frontEndCommand struct {
	run handler
	// longReply says that the reply grows with what the node serves or with the arguments.
	// Such a command changes nothing, so that it can be run again.
	longReply bool
	// inOrder says that the command shows or changes more than its own connection: the
	// commands that were sent before it are executed first.
	inOrder bool
	// notQueued says that a MULTI executes the command at once.
	notQueued bool
	// notSlow says that the slow log leaves the command out.
	notSlow bool
	// batched says that the command is sent in a batch, which measures its time.
	batched bool
	// asksNodes says that the command waits for other nodes, which may take long to answer.
	asksNodes bool
}

// processFrontEnd executes a command of the front end and replies.
func (c *connection) processFrontEnd(spec *fsm.Spec, args []string) {
	cmd, stat := c.handlerOf(spec), c.server.stats.Of(spec)
	start := time.Now()
	v := c.callHandler(cmd, args)
	took := time.Since(start)
	if !cmd.batched {
		stat.Ran(took)
		if !cmd.notSlow {
			c.server.stats.SlowLog.Note(args, c.addr, c.name, took)
		}
	}
	if v.IsError() {
		stat.Failed.Add(1)
	}
	c.addReply(v)
}

// callHandler runs the handler of a command. It runs that of a long reply again until the
// memory for replies has room for it.
func (c *connection) callHandler(cmd frontEndCommand, args []string) reply.Value {
	if !cmd.longReply {
		if cmd.inOrder {
			c.flushBatch()
		}
		return cmd.run(c, args)
	}
	c.flushBatch()
	c.releaseReplies()
	defer c.replyMemory.Trim()
	for {
		v, size := c.callLongHandler(cmd, args)
		if size == 0 {
			return v
		}
		if err := c.replyMemory.Wait(c.server.ctx, size); err != nil {
			return errs.For(err)
		}
	}
}

// callHandlerInExec runs the handler of a command that a MULTI has queued. size is that of the
// replies of the MULTI's front-end commands so far. Once they are long together, the others
// get an error each.
func (c *connection) callHandlerInExec(cmd frontEndCommand, args []string, size *int64) reply.Value {
	if *size > memory.Free && (*size > FrontEndExecMax || c.server.backend.Replies().Full()) {
		return fsm.ErrNoRoom
	}
	v := cmd.run(c, args)
	n := memory.OfValue(&v)
	*size += n
	c.replyMemory.Charge(n)
	return v
}

// callLongHandler runs the handler of a long reply, of which LongRepliesMax run at once. If
// there is no memory for the reply it returns its size instead.
func (c *connection) callLongHandler(cmd frontEndCommand, args []string) (reply.Value, int64) {
	turns := c.server.longReplies
	if cmd.asksNodes {
		turns = c.server.broadcasts
	}
	if !turns.acquire(c.server.ctx) {
		return errs.TooBusy, 0
	}
	defer turns.release()
	v := cmd.run(c, args)
	size := memory.OfValue(&v)
	if c.replyMemory.Reserve(size) {
		return v, 0
	}
	return reply.Value{}, size
}
