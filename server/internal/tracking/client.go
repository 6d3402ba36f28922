package tracking

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/resp"
)

// Client is a connection that may track keys, or get the invalidations for another one. Its
// fields never change.
type Client struct {
	ID   int64
	Conn *resp.Conn
	// Subscribed reports whether the connection subscribes to channels.
	Subscribed func() bool
	// Node, Space and Addr are the client's in the events of changes that it makes.
	Node  string
	Space uint8
	Addr  string
}

// caused reports whether the client made a change itself. The connections of a unix socket
// share an address, so that this isn't known of them.
func (c *Client) caused(e *fsm.Event) bool {
	return e.Owner == c.Addr && e.Node == c.Node && e.Space == c.Space && !strings.HasSuffix(c.Addr, ":0")
}

// push pushes an invalidation to the client, or to the target of its mode: in RESP2 as a
// message of a channel, if the target subscribes to any. If the target's connection has ended,
// the client is told that instead.
func (c *Client) push(v reply.Value, mode *Mode) {
	to := mode.Target
	switch {
	case to == nil:
		c.Conn.Push(resp.Append(nil, 3, v))
	case to.Conn.Closed():
		if c.Conn.Protocol() == 3 {
			c.Conn.Push(resp.Append(nil, 3, reply.Value{Kind: reply.Push, Elems: []reply.Value{reply.String("tracking-redir-broken"), reply.Integer(to.ID)}}))
		}
	case to.Conn.Protocol() == 3:
		to.Conn.Push(resp.Append(nil, 3, v))
	case to.Subscribed():
		to.Conn.Push(resp.Append(nil, 2, reply.List(reply.String("message"), reply.String("__redis__:invalidate"), v.Elems[1])))
	}
}

// invalidation returns the message that a key has changed.
func invalidation(key string) reply.Value {
	return reply.Value{Kind: reply.Push, Elems: []reply.Value{
		reply.String("invalidate"), reply.List(reply.String(key)),
	}}
}

// invalidateAll is the message that all keys may have changed.
var invalidateAll = reply.Value{Kind: reply.Push, Elems: []reply.Value{reply.String("invalidate"), reply.Null}}
