package notify

import (
	"errors"
	"math"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/replica"
)

// A proxy's subscriber is on no node for a moment when it moves, and a count asks the nodes at different times. Its subscription may be a
// lock, so this rule holds: a count includes the subscriber, or the subscriber never resumes.
//
// A fence is a message in the log with the counted channels and an index. No subscriber of these resumes from a cursor before that. With
// its count, each node reports the highest cursor that a subscriber has taken away, which after a restart is any from before the start. A
// count is returned only if a fence behind all those cursors was committed before the nodes were asked. Otherwise it writes one, and asks
// again.
//
// Take a subscriber that the count lacks, and the last node that it had left when that node answered. Its cursor from there lies before
// the fence. The next node answered before it added the subscriber, so it added it after the fence's commit. A node catches up after it
// has added a subscriber, and so finds the fence and refuses.
//
// A node that is left out reports nothing, so the count fences all cursors so far, and asks again within a SubscriberLease. A node that is
// left out then was left out the first time too, so it had closed its subscribers before the fence.
//
// Moves survive counts, because a count gives a subscriber resumeTime to arrive before it writes a fence, and because each node at once
// sends its subscribers a cursor behind a fence. The old node may still count a subscriber that has moved.

const (
	// resumeTime is how long a count waits for subscribers that have just left a node.
	resumeTime = relay.ResumeTime
	// patienceMax bounds all such waits of one count, and fencesMax its fences.
	patienceMax = 4 * time.Second
	fencesMax   = 8
)

// doubt says which subscribers the answers of some nodes may lack.
type doubt struct {
	left     uint64 // the highest index in the cursor of a subscriber that has left
	recent   bool   // one has left within resumeTime, or its proxy may not know yet
	absent   bool   // a node can't tell, and has had no subscribers for a SubscriberLease
	starting bool   // a node can't tell yet
}

func (d *doubt) add(e doubt) {
	*d = doubt{max(d.left, e.left), d.recent || e.recent, d.absent || e.absent, d.starting || e.starting}
}

// appendTo appends the doubt to an answer.
func (d doubt) appendTo(answer []byte) []byte {
	return reply.Append(answer, reply.List(reply.Integer(int64(d.left)), reply.Truth(d.recent), reply.Truth(d.absent), reply.Truth(d.starting)))
}

// decodeDoubt reads what appendTo wrote, and returns false if that is missing.
func decodeDoubt(b []byte) (doubt, bool) {
	v, _, err := reply.Decode(b)
	if err != nil || len(v.Elems) < 4 {
		return doubt{}, false
	}
	return doubt{uint64(v.Elems[0].Int), v.Elems[1].Int == 1, v.Elems[2].Int == 1, v.Elems[3].Int == 1}, true
}

func (q *Query) groups() pubsub.Groups {
	if !q.Count {
		return pubsub.GroupsOf(q.Kind, q.Space, nil)
	}
	return pubsub.GroupsOf(q.Kind, q.Space, q.Names)
}

// ownDoubt returns the doubt of this node. Any subscriber may have left with its last process, or with a member that was removed.
func (n *Notifier) ownDoubt(q *Query) doubt {
	age := n.cfg.Elapsed() - n.born
	since, known := n.backend.MembersSince()
	if !known {
		return doubt{absent: true, starting: age < replica.SubscriberLease}
	}
	left, at := n.Broker.Departed(q.groups())
	// A proxy that is cut off doesn't see that its links have closed, and keeps their subscribers for as long as under a lease.
	restarted := age < relay.CountedTime && n.backend.Stats().StartIndex.Load() > 0
	return doubt{left: max(left, since), recent: restarted || time.Since(at) < resumeTime}
}

// AskAllNodes returns the answers of all nodes together: the sums of counts in the order of the
// query's names, or names in their own order.
func (n *Notifier) AskAllNodes(q *Query) ([]reply.Value, reply.Value) {
	groups := q.groups()
	var fenced uint64
	var waited, absentUntil time.Duration // a node that is absent before absentUntil had no subscribers at the last fence
	for fences := 0; ; {
		var d doubt
		asked := n.cfg.Elapsed()
		fenced = max(fenced, n.Broker.Fenced(groups))
		all, refusal := n.askOnce(q, &d)
		covered := (d.left == 0 || d.left < fenced) && (!d.absent || n.cfg.Elapsed() < absentUntil)
		switch {
		case refusal.IsError(), covered && !d.starting:
			return all, refusal
		case (d.starting || d.recent) && waited < patienceMax:
			waited += leaseRetry
			sleep.For(leaseRetry, n.ctx.Done())
		case d.starting || fences == fencesMax:
			return nil, errs.Uncounted
		default:
			if err := n.fence(groups, d); err != nil {
				return nil, errs.Uncounted
			}
			fences++
			fenced = max(fenced, d.left+1)
			if d.absent {
				absentUntil = asked + replica.SubscriberLease
			}
		}
	}
}

// fence writes the fence for a doubt, and returns nil once it is committed.
func (n *Notifier) fence(groups pubsub.Groups, d doubt) error {
	index := d.left + 1
	if d.absent {
		index = math.MaxUint64
	}
	answers, err := n.backend.Do(n.ctx, fsm.Client{Node: n.cfg.NodeID, User: fsm.System}, []fsm.Command{pubsub.Fence(groups, index)})
	if err == nil && answers[0].Value.IsError() {
		return errors.New(answers[0].Value.Str)
	}
	return err
}
