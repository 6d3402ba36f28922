package server

import (
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/resp"
)

// transaction is the state of a connection between MULTI, WATCH and EXEC.
type transaction struct {
	open    bool // after MULTI
	broken  bool // a command was refused: EXEC fails
	queued  []queuedCommand
	bytes   int                   // reserved for queued
	watched map[watchedKey]uint64 // the version of each key, as the state machine told it
	// watchedBytes is reserved for watched.
	watchedBytes int
	// watchFailed makes EXEC execute nothing: some drivers don't look at the reply to WATCH.
	watchFailed bool
}

type queuedCommand struct {
	spec *fsm.Spec
	args []string
}

type watchedKey struct {
	db  uint8
	key string
}

var queuedReply = reply.Simple("QUEUED")

// queue adds a command to the MULTI. It copies the strings, which may share memory with a
// large pipeline.
func (c *connection) queue(spec *fsm.Spec, args []string) {
	size := 0
	for _, a := range args {
		size += fsm.ArgOverhead + len(a)
	}
	if !c.reserve(size) {
		c.unreserve(c.tx.bytes)
		c.tx.queued, c.tx.bytes, c.tx.broken = nil, 0, true
		c.addReply(heldTooMuch(HeldMax))
		return
	}
	c.tx.bytes += size
	own := make([]string, len(args))
	for i, a := range args {
		own[i] = strings.Clone(a)
	}
	if !c.tx.broken {
		c.tx.queued = append(c.tx.queued, queuedCommand{spec, own})
	}
	c.showQueue()
	c.addReply(queuedReply)
}

// showQueue shows the length of the queue to CLIENT LIST.
func (c *connection) showQueue() {
	n := -1
	if c.tx.open {
		n = len(c.tx.queued)
	}
	c.updateInfo(func(s *connectionInfo) { s.queued = n })
}

// leaveTransaction forgets what was queued and what was watched.
func (c *connection) leaveTransaction() {
	c.unreserve(c.tx.bytes + c.tx.watchedBytes)
	c.tx = transaction{}
	c.showQueue()
}

func multi(c *connection, _ []string) reply.Value {
	if c.tx.open {
		return errs.NestedMulti
	}
	c.tx.open = true
	c.showQueue()
	return reply.OK
}

func discard(c *connection, _ []string) reply.Value {
	if !c.tx.open {
		return errs.DiscardNone
	}
	c.leaveTransaction()
	return reply.OK
}

func watch(c *connection, args []string) reply.Value {
	if c.tx.open {
		return errs.WatchInMulti
	}
	v := c.watchKeys(args)
	// The reads behind a resent WATCH may get cached replies, which are older than its versions.
	c.tx.watchFailed = c.tx.watchFailed || v.IsError() || c.relay.mayHaveRun()
	return v
}

// watchKeys asks the state machine for the versions that EXEC will compare.
func (c *connection) watchKeys(args []string) reply.Value {
	v := c.do(append([]string{"_watch"}, args[1:]...)...)
	if v.IsError() {
		return v
	}
	if len(v.Elems) != len(args)-1 {
		return errs.Internal
	}
	if c.tx.watched == nil {
		c.tx.watched = map[watchedKey]uint64{}
	}
	for i, key := range args[1:] {
		version, err := strconv.ParseUint(v.Elems[i].Str, 10, 64)
		if err != nil {
			return errs.Internal
		}
		k := watchedKey{c.db, strings.Clone(key)}
		if _, known := c.tx.watched[k]; known {
			continue
		}
		if !c.reserve(entryBytes + len(key)) {
			return heldTooMuch(HeldMax)
		}
		c.tx.watchedBytes += entryBytes + len(key)
		c.tx.watched[k] = version
	}
	return reply.OK
}

func unwatch(c *connection, _ []string) reply.Value {
	c.unreserve(c.tx.watchedBytes)
	c.tx.watched, c.tx.watchedBytes, c.tx.watchFailed = nil, 0, false
	return reply.OK
}

// exec sends the queued commands to the state machine as one. The front end's commands among
// them are executed once its answer has come, since a changed key may have prevented them all.
func exec(c *connection, _ []string) reply.Value {
	tx := c.tx
	if !tx.open {
		return errs.ExecNoMulti
	}
	c.leaveTransaction()
	switch {
	case tx.broken:
		return c.refuseExec(&tx, errs.ExecAbort)
	case tx.watchFailed:
		return c.refuseExec(&tx, reply.NullArray) // as if a watched key had changed
	}
	e := &fsm.Exec{}
	for k, version := range tx.watched {
		e.Watched = append(e.Watched, fsm.Watched{DB: k.db, Key: k.key, Version: version})
	}
	c.fillExec(e, tx.queued)
	hasFrontEnd := len(e.Commands) < len(tx.queued)
	if hasFrontEnd {
		c.flushBatch() // a HELLO in the MULTI doesn't concern the replies before it
	}
	if len(e.Commands) == 0 && len(e.Watched) == 0 {
		return c.mergeExec(tx.queued, nil)
	}
	spec := fsm.Find("exec")
	after := func(got fsm.Answer) reply.Value {
		if got.Value.Kind != reply.Array {
			return got.Value
		}
		return c.mergeExec(tx.queued, got.Value.Elems)
	}
	if c.cache.mode != nil {
		after = c.invalidateBehind(spec, tx.queued, after)
	}
	c.addToBatch(spec, fsm.Command{Space: c.space, DB: c.db, Args: []string{"exec"}, Exec: e}, after)
	if hasFrontEnd {
		c.flushBatch() // a SELECT in the MULTI concerns the next command
	}
	return resp.Several() // the batch has the reply
}

// fillExec adds the commands for the state machine to e, each with the database that is
// selected by then.
func (c *connection) fillExec(e *fsm.Exec, queue []queuedCommand) {
	db := c.db
	for i := range queue {
		q := &queue[i]
		if q.spec.Where != fsm.StateMachine {
			if q.spec.Name == "select" {
				if n, bad := fsm.ParseDatabase(q.args[1]); !bad.IsError() && c.isPermitted(q.spec, q.args) {
					db = n
				}
			}
			if c.cache.mode != nil && q.spec.Name == "client|caching" && strings.EqualFold(q.args[2], "yes") {
				c.cache.caching = "yes"
			}
			continue
		}
		if c.cache.mode != nil {
			c.trackKeys(q.spec, q.args)
		}
		e.Commands = append(e.Commands, fsm.Queued{DB: db, Args: q.args})
	}
}

// mergeExec returns the reply to EXEC: it executes the front end's commands and puts their
// replies between those of the state machine. Replies before a HELLO are written in the
// protocol of that moment, as in Redis.
func (c *connection) mergeExec(queue []queuedCommand, fromMachine []reply.Value) reply.Value {
	values := make([]reply.Value, 0, len(queue))
	c.inExec = true
	defer func() { c.inExec = false }()
	protocol, encoded, size := c.conn.Protocol(), 0, int64(0)
	for i := range queue {
		q := &queue[i]
		c.server.stats.Of(q.spec).Calls.Add(1)
		var v reply.Value
		switch {
		case q.spec.Where != fsm.StateMachine:
			v = c.checkPermission(q.spec, q.args)
			if !v.IsError() { // the right may be gone since the command was queued
				v = c.callHandlerInExec(c.handlerOf(q.spec), q.args, &size)
			}
			if c.conn.Protocol() != protocol {
				for ; encoded < len(values); encoded++ {
					values[encoded] = resp.Encoded(protocol, values[encoded])
				}
				protocol = c.conn.Protocol()
			}
		case len(fromMachine) == 0:
			return errs.Internal
		default:
			v, fromMachine = fromMachine[0], fromMachine[1:]
		}
		values = append(values, v)
	}
	return reply.List(values...)
}
