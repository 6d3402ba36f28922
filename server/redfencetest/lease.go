package redfencetest

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
)

// ExpireLease makes the lease of a lock expire now, as if its holders had paused for too long, and waits until they have lost it. It works
// on the shared port and on the seats, in every database. It returns false, and changes nothing, if the name is free or has no lease.
//
// The holders learn of the loss as after a real expiry: from the event, or when they renew, confirm or release the lock. A DELAY begins,
// and otherwise the next waiter gets the lock. Other locks of the same session stay held. One lease can't be shortened: that of a read lock or
// a permit which is re-entrant or belongs to a session. Such a lock is taken away by LOCK.BREAK, without a DELAY.
func (c *Cluster) ExpireLease(name string) (held bool) {
	c.tb.Helper()
	for db := range uint8(fsm.Databases) {
		first := c.grants(db, name)
		held = held || len(first) > 0
		c.until("the lease of "+name+" expires", func() bool {
			left := slices.DeleteFunc(c.grants(db, name), func(g grant) bool {
				return !slices.ContainsFunc(first, func(f grant) bool { return f.Seat == g.Seat && f.Owner == g.Owner && f.Token == g.Token })
			})
			var commands []fsm.Command
			for _, g := range left {
				// The command is repeated only after a renewal. Otherwise it could hit the next holder.
				if g.Left > time.Millisecond {
					commands = append(commands, fsm.Command{Space: uint8(g.Seat), DB: db, Args: g.expiry(name)})
				}
			}
			c.do(commands...)
			return len(left) == 0
		})
	}
	return held
}

// grant is a holder of a lock, or the vote of a seat.
type grant struct {
	model.Grant
	listed bool // one of several holders
}

// expiry returns the command that makes the grant expire.
func (g *grant) expiry(name string) []string {
	switch {
	case !g.listed:
		return []string{"pexpire", name, "1"}
	case g.Session == 0 && g.Holds == 0:
		return []string{"lock.extend", name, g.Owner, "1"}
	}
	return []string{"lock.break", name}
}

func (c *Cluster) grants(db uint8, name string) (grants []grant) {
	c.tb.Helper()
	l := model.ParseLock(c.do(fsm.Command{DB: db, Args: []string{"lock.info", name}})[0])
	if l == nil {
		return nil
	}
	holders := l.Holders
	if l.OnSeats() {
		holders = l.Votes
	}
	for _, g := range holders {
		if !g.Reserved && g.Left >= 0 {
			grants = append(grants, grant{g, l.Listed})
		}
	}
	return grants
}

// do executes commands on the leader as the node itself, so that no ACL applies.
func (c *Cluster) do(commands ...fsm.Command) (replies []reply.Value) {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	answers, err := c.Leader().running.Replica().Do(ctx, fsm.Client{Name: "redfencetest", User: fsm.System}, commands)
	c.must(err)
	for i := range answers {
		// WRONGTYPE means that the holder is gone, and that a delay or a reservation has followed.
		if v := answers[i].Value; v.IsError() && !strings.HasPrefix(v.Str, "WRONGTYPE") {
			c.tb.Fatalf("redfencetest: %q: %s", commands[i].Args, v.Str)
		}
		replies = append(replies, answers[i].Value)
	}
	return replies
}
