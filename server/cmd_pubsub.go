package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/server/internal/resp"
)

// ofKind returns the handler of a command that exists for channels, patterns or shard channels.
func ofKind(kind pubsub.Kind, run func(*connection, pubsub.Kind, []string) reply.Value) handler {
	return func(c *connection, args []string) reply.Value { return run(c, kind, args) }
}

func subscribe(c *connection, kind pubsub.Kind, args []string) reply.Value {
	if kind == pubsub.Pattern {
		defer c.askToRefresh()
	}
	if !c.sentinel { // its messages are this node's own
		if refusal := c.catchUp(); refusal.IsError() {
			return refusal
		}
	}
	size := 0
	for _, name := range args[1:] {
		size += pubsub.EntryOverhead + len(name)
	}
	return c.changeSubscriptions(size, func(inPlace bool) ([]reply.Value, bool) { return c.subs.Subscribe(kind, args[1:], inPlace) })
}

func unsubscribe(c *connection, kind pubsub.Kind, args []string) reply.Value {
	return c.changeSubscriptions(0, func(inPlace bool) ([]reply.Value, bool) { return c.subs.Unsubscribe(kind, args[1:], inPlace) })
}

// listeningUser returns the user of the connection with the rules in force, nil if it was deleted. It may be called from any goroutine.
func (c *connection) listeningUser() *acl.User { return c.server.backend.Users().Find(c.userName()) }

// changeSubscriptions calls change for subscriptions that take up to size more bytes. change
// pushes its replies behind all earlier ones or, with inPlace, returns them.
func (c *connection) changeSubscriptions(size int, change func(inPlace bool) ([]reply.Value, bool)) reply.Value {
	if !c.reserve(size) {
		return heldTooMuch(c.heldMax())
	}
	c.flushBatch()
	// CLIENT REPLY doesn't silence these replies: in Redis they are messages like those of a
	// channel. In an EXEC they have their place among its replies, if it has any.
	inPlace := c.inExec && !c.replyMode.isSilent()
	if !inPlace {
		if !c.flushConn() {
			return resp.Several()
		}
		c.pushed = true // a connection that never subscribed has no goroutine that writes them
	} else {
		c.conn.HoldPushes() // no message or cursor may precede the reply
	}
	c.relay.resubscribed = true
	before := c.subs.Size()
	replies, ok := change(inPlace)
	if size > 0 && !c.sentinel {
		c.server.notifier.UseLease()
	}
	c.unreserve(size - (c.subs.Size() - before))
	if !ok {
		c.Close(closing.WriteFailed, closing.AfterCommand)
	}
	return resp.Several(replies...)
}

// countReceivers returns what makes the reply to PUBLISH or SPUBLISH from the state machine's
// answer. The state machine has made the message; only this node knows its subscribers.
func (c *connection) countReceivers(spec *fsm.Spec, args []string) func(fsm.Answer) reply.Value {
	kind := pubsub.Channel
	if spec.Name == "spublish" {
		kind = pubsub.Shard
	}
	return func(got fsm.Answer) reply.Value {
		if got.Value.Kind != reply.Int {
			return got.Value
		}
		return reply.Integer(int64(c.server.notifier.Broker.Receivers(kind, c.space, args[1])))
	}
}

// catchUp waits before a subscription until this node has caught up with the cluster: a node that
// replays its log or was stopped would deliver old events as new ones, and a node that is cut off
// would deliver none. Events of the last CatchUpFresh may come. On an error the connection ends,
// so that the client tries another node.
func (c *connection) catchUp() reply.Value {
	if err := c.server.notifier.CatchUp(); err != nil {
		c.Close(closing.Unavailable, closing.AfterCommand)
		return errs.For(err)
	}
	return reply.Value{}
}

var errWatchPlace = reply.Err("ERR invalid place: AFTER takes the first word of the last message seen")

// lockWatch executes LOCK.WATCH: it subscribes to the events of locks, from a place on that the
// client has seen or from now on.
func lockWatch(c *connection, args []string) reply.Value {
	if c.space != fsm.SharedSpace {
		return fsm.ErrLockOnSeat
	}
	var seen *fsm.Place
	options := args[2:]
	detailed := len(options)%2 == 1 && strings.EqualFold(args[len(args)-1], "details")
	if detailed {
		options = options[:len(options)-1]
	}
	if len(options) > 0 {
		p, ok := pubsub.ParsePlace(options[len(options)-1])
		switch {
		case len(options) != 2 || !strings.EqualFold(options[0], "after"):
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
	return c.changeSubscriptions(size, func(inPlace bool) ([]reply.Value, bool) {
		return c.subs.WatchLocksWith(c.db, args[1], seen, detailed, inPlace)
	})
}
