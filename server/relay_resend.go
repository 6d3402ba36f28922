package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/resp"
)

// A proxy's command may have run in an earlier attempt, through another node. So only the state machine may say that it has not: this
// node asks it before it refuses such a command. And a node that can't serve doesn't reply at all, so that the proxy tries again.

// tag returns the tag of the current request, or nil.
func (r *relayState) tag() *fsm.Tag {
	if !r.inRound || r.number >= r.round.Tagged {
		return nil
	}
	t := r.round.Tag
	t.Number = r.number
	return &t
}

// isResent reports whether the current request was sent before.
func (r *relayState) isResent() bool { return r.inRound && r.round.Tag.Resent }

// mayHaveRun reports whether the current request, or a write behind it in its round, may have run.
func (r *relayState) mayHaveRun() bool { return r.isResent() && r.number < r.round.Tagged }

// age returns for how long the current request has been on its way.
func (r *relayState) age() time.Duration {
	if !r.inRound {
		return 0
	}
	return time.Duration(min(r.round.Age, fsm.LeaseMillisMax)) * time.Millisecond
}

// handlerOf returns the handler of a front-end command. One that bypasses the stream never runs in a second attempt.
func (c *connection) handlerOf(spec *fsm.Spec) frontEndCommand {
	if spec.Has(fsm.Unrepeatable) && c.relay.isResent() {
		return frontEndCommand{run: constant(fsm.ErrUnknownOutcome)}
	}
	return frontEnd[spec.Name]
}

// isUnserved reports whether an error says that this node can't serve now.
func isUnserved(v reply.Value) bool {
	return errs.OutcomeOf(v) == errs.Unserved || errs.OutcomeOf(v) == errs.Behind
}

// noteRefusal is called for each error that the front end gives a proxy's client.
func (c *connection) noteRefusal(v reply.Value) {
	r, spec := &c.relay, c.relay.spec
	switch {
	case isUnserved(v):
		c.leaveToProxy()
	case r.mayHaveRun() && spec != nil && (!c.canRecall() || spec.Has(fsm.NoAuth) || spec.Name == "select" || spec.Name == "multi"):
		// The writes behind it may have run as another user, in another database, or as a transaction.
		c.endWith(closing.AccessRevoked, fsm.ErrUnknownOutcome)
	}
}

// canRecall reports whether the connection may ask for the cached replies of its user.
func (c *connection) canRecall() bool {
	return c.login.authenticated && !c.login.provisional && c.closing.Reason() == nil
}

// refuse returns the reply to a command of the state machine that this node doesn't send on. That is v, unless an earlier attempt has run.
// after is as for addToBatch.
func (c *connection) refuse(v reply.Value, after func(fsm.Answer) reply.Value) reply.Value {
	switch {
	case !c.relay.mayHaveRun() || isUnserved(v):
		return v
	case !c.canRecall():
		c.noteRefusal(v)
		return v
	}
	c.addToBatch(fsm.Find("_recall"), fsm.Command{Args: []string{"_recall"}}, after)
	c.batch.replies[len(c.batch.replies)-1].value = v
	c.flushBatch()
	return resp.Several()
}

// refuseExec is refuse for the EXEC of tx.
func (c *connection) refuseExec(tx *transaction, v reply.Value) reply.Value {
	requests := c.relay.queued
	return c.refuse(v, func(got fsm.Answer) reply.Value {
		switch {
		case got.Value.Kind != reply.Array || len(got.Value.Elems) == requests:
			return got.Value
		case tx.broken: // the replies of its front-end commands are missing
			return fsm.ErrUnknownOutcome
		}
		return c.mergeExec(tx.queued, got.Value.Elems)
	})
}

// unseal returns the reply in what a proxy's command got for an answer. If that is none, it leaves the round to the proxy and returns false.
func (c *connection) unseal(r *pendingReply, v reply.Value) (reply.Value, bool) {
	tag, outcome := c.batch.cmds[r.cmd].Tag, errs.OutcomeOf(v)
	v, sealed := fsm.Unseal(v)
	switch {
	case sealed, outcome == errs.Refused:
		return v, true
	case outcome == errs.Replied && tag == nil: // only a tagged command's errors are sealed
		return v, true
	case outcome == errs.Busy && (tag == nil || !tag.Resent): // no earlier attempt has had an effect either
		return v, true
	case v.Str == fsm.ErrNotRun.Str:
		return r.value, false
	}
	if why := c.closing.Reason(); c.relay.ended == "" && why != closing.Killed && why != closing.AccessRevoked {
		c.leaveToProxy()
	}
	return fsm.ErrUnknownOutcome, false
}
