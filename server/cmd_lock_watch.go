package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/pubsub"
)

var errWatchPlace = reply.Err("ERR invalid place: AFTER takes the first word of the last message seen")

// lockWatch executes LOCK.WATCH: it subscribes to the events of locks, from a place on that the
// client has seen or from now on.
func lockWatch(c *connection, args []string) reply.Value {
	if c.space != fsm.SharedSpace {
		return fsm.ErrLockOnSeat
	}
	var seen *fsm.Place
	if len(args) > 2 {
		p, ok := pubsub.ParsePlace(args[len(args)-1])
		switch {
		case len(args) != 4 || !strings.EqualFold(args[2], "after"):
			return errs.Syntax
		case !ok:
			return errWatchPlace
		}
		seen = &p
	}
	if refusal := c.catchUp(); refusal.IsError() {
		return refusal
	}
	size := pubsub.EntryOverhead + len("__lock@15__:") + len(args[1]) // at most
	return c.changeSubscriptions(size, func(inPlace bool) ([]reply.Value, bool) { return c.subs.WatchLocks(c.db, args[1], seen, inPlace) })
}
