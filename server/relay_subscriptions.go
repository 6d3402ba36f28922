package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/pubsub"
)

// The subscriptions of a proxy's connection follow it to another node: the state has their names, and the cursor says where their messages
// continue. Package pubsub replays the messages, and package notify has the rule for subscriptions that are locks.

// carriedNamesMax bounds the encoded names of the subscriptions, so that a State frame has room for the rest.
const carriedNamesMax = 48 << 10

// subscribeCommands has the command for each pubsub.Kind.
var subscribeCommands = [...]string{"subscribe", "psubscribe", "ssubscribe"}

// carriedSubscriptions is the part of carriedState that has the subscriptions.
type carriedSubscriptions struct {
	names string // a list of names for each pubsub.Kind, in the encoding of package reply; empty without names
	stay  bool   // no other node can continue them
	keyed bool   // they may match keyspace notifications
}

// carriedSubscriptions returns the subscriptions for the State frame. It lists them only after a change.
func (c *connection) carriedSubscriptions() carriedSubscriptions {
	if !c.subs.Active() {
		return carriedSubscriptions{}
	}
	s := c.relay.told.subs
	if c.relay.resubscribed {
		s = c.listSubscriptions()
	}
	getsKeyspaceEvents := s.keyed && c.server.notifier.PublishesKeyspace()
	s.stay = s.names == "" || getsKeyspaceEvents
	return s
}

// listSubscriptions returns no names if there are too many, or if one is about locks, whose events no node keeps for a cursor.
func (c *connection) listSubscriptions() (s carriedSubscriptions) {
	channels, patterns, shards := c.subs.Counts()
	if c.subs.Size()-(channels+patterns+shards)*(pubsub.EntryOverhead-2) > carriedNamesMax { // a name takes at least 2 more bytes
		return s
	}
	var lists []reply.Value
	for kind := range pubsub.Kind(len(subscribeCommands)) {
		names := c.subs.Names(kind)
		for _, name := range names {
			if strings.HasPrefix(name, fsm.LockChannelPrefix) {
				return s
			}
			s.keyed = s.keyed || pubsub.MayMatch(kind, name, "__keyspace@") || pubsub.MayMatch(kind, name, "__keyevent@")
		}
		lists = append(lists, reply.Strings(names))
	}
	s.names = string(reply.Append(nil, reply.List(lists...)))
	return s
}

// commands returns the command that subscribes to the names of each kind.
func (s carriedSubscriptions) commands() (cmds [len(subscribeCommands)][]string, size int) {
	lists, _, _ := reply.Decode([]byte(s.names)) // nothing for a malformed state, which can't resume
	for kind, list := range lists.Elems[:min(len(lists.Elems), len(cmds))] {
		for i, name := range list.Elems {
			if i == 0 {
				cmds[kind] = []string{subscribeCommands[kind]}
			}
			cmds[kind] = append(cmds[kind], name.Str)
			size += pubsub.EntryOverhead + len(name.Str)
		}
	}
	return cmds, size
}

// resumeSubscriptions gives the connection the subscriptions that it had on another node, and their messages behind the cursor.
func (c *connection) resumeSubscriptions(s carriedSubscriptions, cursor string) {
	cmds, size := s.commands()
	c.relay.resubscribed = true
	if s.stay || size == 0 {
		c.endSubscriber()
		return
	}
	for _, args := range cmds {
		if args == nil {
			continue
		}
		if v, refused := c.checkState(fsm.Find(args[0]), args); refused {
			c.refuseResume(v)
			return
		}
	}
	if !c.reserve(size) {
		c.leaveToProxy()
		return
	}
	err := c.server.notifier.Admit(func() {
		for kind, args := range cmds {
			c.subs.Restore(pubsub.Kind(kind), args[min(1, len(args)):])
		}
	})
	switch {
	case err != nil || c.closing.Dropped() || c.subs.IsCutOff():
		c.leaveToProxy()
	case c.carriedSubscriptions().stay || !c.subs.Resume(cursor):
		c.endSubscriber()
	}
}

// endSubscriber tells the proxy to close a client whose subscriptions can't resume.
func (c *connection) endSubscriber() {
	c.server.log.WarnLimited("closed a proxy's subscriber that can't resume on this node: it may have missed a message or a count", "client", c.addr)
	c.writeFrame(relay.End, "")
	c.Close(closing.MissedEvents, closing.AfterCommand)
}

// pushCursor sends a current Cursor frame, behind all replies and messages so far.
func (c *connection) pushCursor() {
	c.flushConn()
	c.server.notifier.Advance()
	c.subs.PushCursor()
	c.pushed = true
	if c.subs.IsCutOff() { // it gets no cursor, so its round must not count
		c.leaveToProxy()
	}
}

// takesInvalidations reports whether a RESP2 connection can be the target of CLIENT TRACKING's REDIRECT. A proxy pins a connection that
// subscribes to their channel, and would take them for replies on any other. It may be called from any goroutine.
func (c *connection) takesInvalidations() bool { return c.subs.Active() && !c.relay.framed.Load() }
