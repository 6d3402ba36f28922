package server

import (
	"slices"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/notify"
	"github.com/redfence/redfence/server/internal/pubsub"
)

// PUBSUB counts the subscribers of all nodes, though each knows only its own: some programs
// hold a lock by subscribing, and others wait for as many answers as PUBSUB counts. So a count
// is complete or an error: see package notify.

func pubsubNumpat(c *connection, _ []string) reply.Value {
	names, refusal := c.askAllNodes(&notify.Query{Kind: pubsub.Pattern, Space: c.space})
	if refusal.IsError() {
		return refusal
	}
	return reply.Integer(int64(len(names)))
}

// topics lists the channels of the connection's keyspace that have subscribers.
func topics(c *connection, kind pubsub.Kind, args []string) reply.Value {
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	names, refusal := c.askAllNodes(&notify.Query{Kind: kind, Space: c.space, Names: args[2:]})
	if refusal.IsError() {
		return refusal
	}
	return reply.List(slices.DeleteFunc(names, func(v reply.Value) bool { return c.hidesChannel(v.Str) })...)
}

// hidesChannel reports whether a channel is that of a lock that the user may not read. PUBSUB shows no subscribers of it.
func (c *connection) hidesChannel(name string) bool {
	if _, ok := fsm.LockOfChannel(name); !ok {
		return false
	}
	u := c.currentUser()
	return u == nil || !fsm.MayListen(u, acl.Channel{Name: name})
}

// subscriberCounts lists channels with the number of their subscribers.
func subscriberCounts(c *connection, kind pubsub.Kind, args []string) reply.Value {
	if len(args) == 2 {
		return reply.List()
	}
	size := pubsub.EntryOverhead * len(args) // on each node, while it is asked
	if !c.reserve(size) {
		return heldTooMuch(HeldMax)
	}
	defer c.unreserve(size)
	counts, refusal := c.askAllNodes(&notify.Query{Kind: kind, Space: c.space, Count: true, Names: args[2:]})
	if refusal.IsError() {
		return refusal
	}
	out := make([]reply.Value, 0, 2*len(counts))
	for i, name := range args[2:] {
		if c.hidesChannel(name) {
			counts[i] = reply.Integer(0)
		}
		out = append(out, reply.String(name), counts[i])
	}
	return reply.List(out...)
}

func (c *connection) askAllNodes(q *notify.Query) ([]reply.Value, reply.Value) {
	c.flushBatch()
	return c.server.notifier.AskAllNodes(q)
}
