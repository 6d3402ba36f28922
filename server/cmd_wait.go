package server

import (
	"context"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/replica"
)

var (
	errTimeoutNumber   = reply.Err("ERR timeout is not an integer or out of range")
	errTimeoutNegative = reply.Err("ERR timeout is negative")
	errLocalRange      = reply.Err("ERR value is out of range, must be between 0 and 1")
	errMustBePositive  = reply.Err("ERR value is out of range, must be positive")
)

// wait executes WAIT: it returns how many nodes beside the leader have all writes of the
// connection.
func wait(c *connection, args []string) reply.Value {
	wanted, ok := fsm.ParseInt(args[1])
	if !ok {
		return errs.NotInteger
	}
	timeout, refusal := waitTime(args[2])
	if refusal.IsError() {
		return refusal
	}
	return c.awaitCopies(args, wanted, timeout)
}

// waitaof executes WAITAOF. An acknowledged write is on the leader's disk, and a node
// acknowledges an entry only after it has synced it.
func waitaof(c *connection, args []string) reply.Value {
	local, ok := fsm.ParseInt(args[1])
	if !ok {
		return errs.NotInteger
	}
	if local < 0 || local > 1 {
		return errLocalRange
	}
	wanted, ok := fsm.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if wanted < 0 {
		return errMustBePositive
	}
	timeout, refusal := waitTime(args[3])
	if refusal.IsError() {
		return refusal
	}
	have := c.awaitCopies(args, wanted, timeout)
	if have.IsError() {
		return have
	}
	return reply.List(reply.Integer(1), have)
}

// waitTime parses a timeout in milliseconds. 0 and everything longer mean WaitMax.
func waitTime(text string) (time.Duration, reply.Value) {
	millis, ok := fsm.ParseInt(text)
	switch {
	case !ok:
		return 0, errTimeoutNumber
	case millis < 0:
		return 0, errTimeoutNegative
	case millis == 0 || millis > WaitMax.Milliseconds():
		return WaitMax, reply.Value{}
	}
	return time.Duration(millis) * time.Millisecond, reply.Value{}
}

// awaitCopies returns how many nodes beside the leader have the entries that were committed at
// the call, as soon as that is as many as wanted, or after the timeout. It doesn't wait in a
// transaction.
func (c *connection) awaitCopies(args []string, wanted int64, timeout time.Duration) reply.Value {
	c.flushBatch()
	w := copiesWait{backend: c.server.backend, wanted: wanted, index: c.server.backend.Status().CommitIndex}
	if _, enough := w.Answer(); !enough && !c.inExec {
		ctx, done := context.WithCancel(c.server.ctx)
		defer done()
		go c.wakeOften(ctx)
		if a := c.awaitAnswer(&w, args, time.Now().Add(timeout-c.relay.age())); a.Value.IsError() {
			return a.Value
		}
	}
	return reply.Integer(int64(w.have))
}

// wakeOften makes the wait check again, soon at first and then every WaitPoll, until ctx ends.
func (c *connection) wakeOften(ctx context.Context) {
	for pause := waitPollFirst; sleep.For(pause, ctx.Done()); pause = min(2*pause, WaitPoll) {
		c.wakeWait()
	}
}

// copiesWait is a wait for nodes that have an entry. The state machine doesn't know of it.
type copiesWait struct {
	backend Backend
	wanted  int64
	index   uint64
	have    int // the most nodes that were seen to have it
}

var _ replica.Waiting = (*copiesWait)(nil)

// Answer counts the nodes that have the entry now.
func (w *copiesWait) Answer() (fsm.Answer, bool) {
	st := w.backend.Status()
	w.have = max(w.have, copies(&st, w.index))
	return fsm.Answer{}, int64(w.have) >= w.wanted
}

// End returns true: there is no wait in the state machine to end.
func (w *copiesWait) End(context.Context) (unserved bool, err error) { return true, nil }

// Leave does nothing.
func (w *copiesWait) Leave() {}

// copies returns how many nodes beside the leader are known to have a committed entry. Every
// node knows that a majority of voters has it; only a leader knows the progress of each node.
func copies(st *replica.Status, index uint64) int {
	voters, have := 0, 0
	for i := range st.Members {
		m := &st.Members[i]
		if m.Voter {
			voters++
		}
		known := st.Role == replica.RoleLeader && !m.Leader && m.Lag >= 0
		if known && st.LastIndex-min(st.LastIndex, uint64(m.Lag)) >= index {
			have++
		}
	}
	return max(have, voters/2)
}
