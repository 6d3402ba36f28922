package server

import (
	"math"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/incident"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica"
)

// Replies to a command that waited and was not served. WAITLOST counts as the state machine's: a proxy resends the wait.
var (
	errUnblocked = errs.New(errs.Refused, "UNBLOCKED client unblocked via CLIENT UNBLOCK")
	errDemoted   = errs.New(errs.Unserved, "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)")
	errCutOff    = reply.Err("WAITLOST this node cannot reach the leader: the lock was not acquired, retry on another node")
	errNodeEnds  = reply.Err("WAITLOST this node is shutting down: the lock was not acquired, retry on another node")
)

// unblock ends the wait of the connection with a reply, from another goroutine. It returns false
// if no command waits.
func (c *connection) unblock(answer reply.Value) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.waiting.active || c.waiting.forced != nil {
		return false
	}
	c.waiting.forced = &answer
	c.interruptWait()
	return true
}

// cutOffWait ends the wait of the connection, if there is one, without an entry in the log.
func (c *connection) cutOffWait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting.cutOff = c.waiting.active
	c.interruptWait()
}

// setBlocked begins or ends waitState.
func (c *connection) setBlocked(yes bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting.active == yes {
		return
	}
	c.waiting = waitState{active: yes}
	if yes {
		c.server.stats.Blocked.Add(1)
		return
	}
	c.server.stats.Blocked.Add(-1)
	c.conn.ClearInterrupt()
}

// await waits for the answer to the last command of the batch.
func (c *connection) await() fsm.Answer {
	cmd := &c.batch.cmds[len(c.batch.cmds)-1]
	a := c.awaitAnswer(c.batch.waiting, cmd.Args, waitDeadline(cmd.Args, c.batch.sentAt))
	if fsm.IsReserved(&a) {
		a = c.takeReservation(cmd)
	}
	if isLockCommand(cmd.Args) || incident.IsSignalList(cmd.Args[1]) {
		c.server.lockWaits.Ended.Observe(time.Since(c.batch.sentAt).Seconds())
	}
	return c.reserveAnswer(a)
}

// reserveAnswer waits until the node has memory for the reply to a command that waited. Many may be
// served the same large element at once, which is in memory once until their replies are encoded.
// What was taken can't be given back, so that without memory the outcome is unknown to the client.
func (c *connection) reserveAnswer(a fsm.Answer) fsm.Answer {
	size := memory.OfValue(&a.Value)
	if c.replyMemory.Reserve(size) {
		return a
	}
	defer c.replyMemory.Trim()
	if err := c.replyMemory.Wait(c.server.ctx, size); err != nil {
		return fsm.Answer{Value: errs.UnknownOutcome}
	}
	c.replyMemory.Charge(size)
	return a
}

// awaitAnswer waits for the answer to a command until a deadline, zero for none. It writes the
// replies to earlier commands first. It reads ahead meanwhile, into a bounded buffer, so that the
// end of the connection is seen.
func (c *connection) awaitAnswer(w replica.Waiting, args []string, deadline time.Time) fsm.Answer {
	c.flushReplies()
	c.replyMemory.Release()
	if c.cache.mode != nil {
		c.server.notifier.Invalidations.Replied(&c.cache.client)
	}
	// A lease that a later command takes doesn't run during the wait.
	defer func() { c.batch.readAt = c.server.clock.Cached(time.Now()) }()
	c.setBlocked(true)
	defer c.setBlocked(false)
	if !deadline.IsZero() {
		timer := time.AfterFunc(time.Until(deadline), c.wakeWait)
		defer timer.Stop()
	}
	for {
		c.conn.ClearInterrupt() // before the checks: a later change interrupts again
		if a, ok := w.Answer(); ok {
			return a
		}
		c.mu.Lock()
		forced, cutOff := c.waiting.forced, c.waiting.cutOff
		c.mu.Unlock()
		switch {
		case c.closing.Stopped() || c.conn.Closed():
			return c.abandonWait(w, c.lostReason())
		case cutOff:
			return c.endWaitCutOff(w, args)
		case forced != nil:
			return c.endWait(w, *forced)
		case c.server.conns.closed.Load():
			return c.endWait(w, closingReply(args))
		case !deadline.IsZero() && !time.Now().Before(deadline):
			return c.endWait(w, reply.NullArray)
		}
		if c.conn.ReadAhead() != nil {
			return c.abandonWait(w, c.lostReason())
		}
	}
}

// isLockCommand reports whether a command that waits does so for a native lock.
func isLockCommand(args []string) bool { return strings.HasPrefix(args[0], "lock.") }

// closingReply returns the reply to a command that waits on a node that closes: Redis's, or for a
// lock one that tells the client to ask another node.
func closingReply(args []string) reply.Value {
	if isLockCommand(args) {
		return errNodeEnds
	}
	return errDemoted
}

// waitDeadline returns when a command that was sent at a given time has waited for as long as it
// asked for, zero for never.
func waitDeadline(args []string, sent time.Time) time.Time {
	millis := fsm.Timeout(args)
	if millis == 0 || millis > math.MaxInt64/int64(time.Millisecond) {
		return time.Time{}
	}
	return sent.Add(time.Duration(millis) * time.Millisecond)
}

// abandonWait ends a wait without an answer, and closes the connection.
func (c *connection) abandonWait(w replica.Waiting, why *closing.Reason) fsm.Answer {
	w.Leave()
	c.endWith(why, errs.UnknownOutcome)
	return fsm.Answer{Value: errs.UnknownOutcome}
}

// endWaitCutOff ends a wait on a node that is cut off. The client may safely wait for a lock
// elsewhere: a lock is only reserved for a waiter, and goes to the next one if it isn't taken. An
// element of a list may be served already, so its outcome is unknown.
func (c *connection) endWaitCutOff(w replica.Waiting, args []string) fsm.Answer {
	if isLockCommand(args) {
		w.Leave()
		return fsm.Answer{Value: errCutOff}
	}
	return c.abandonWait(w, closing.Unavailable)
}

// endWait ends a wait by an entry in the log. It returns v if the command was not served before
// that entry.
func (c *connection) endWait(w replica.Waiting, v reply.Value) fsm.Answer {
	c.setBlocked(false)
	unserved, err := w.End(c.server.ctx)
	if err == nil && unserved {
		return fsm.Answer{Value: v}
	}
	if a, ok := w.Answer(); ok {
		return a
	}
	return fsm.Answer{Value: errs.UnknownOutcome}
}

// takeReservation takes the lock that is reserved for the command that waited, by an entry in the
// log that starts the lease. The time until the reply counts from here on.
func (c *connection) takeReservation(cmd *fsm.Command) fsm.Answer {
	sent := c.server.clock.Elapsed()
	a := c.sendOne(fsm.Command{Space: cmd.Space, DB: cmd.DB, Args: fsm.TakeArgs(cmd.Args), Tag: cmd.Tag})
	if c.server.clock.LeaseMayHaveEnded(a.Grant, sent) {
		c.server.stats.LateGrants.Add(1)
		return fsm.Answer{Value: errs.LeaseEnded}
	}
	c.batch.grants, a.Grant = a.Grant > 0, 0
	return a
}
