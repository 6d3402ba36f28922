package server

import (
	"slices"
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/resp"
)

// A proxy's link is not its client's connection: the client may have had a link before this one, and may outlive it.

// oldLinkMax is for how long a link that its proxy has given up may stay open here, until TCP keep-alive closes it.
const oldLinkMax = 2 * KeepAlive

// linkState relates a proxy's link to its client.
type linkState struct {
	clientLeft bool // by QUIT, RELAY BYE or RELAY NEXT
	continues  bool // it has resumed a connection or resent a round, and has found no room
}

// Continues implements admission.Conn. A link needs no room to resume its connection, nor to get the replies of a resent round: that may
// have run. Afterwards it needs none while its own old link may be what takes the room.
func (c *connection) Continues(besideLink bool) bool {
	r, l := &c.relay, &c.link
	l.continues = l.continues || r.resumed || r.isResent()
	resuming := r.resumed && r.framed.Load() && r.round.Tag.Attempt == 0
	return time.Since(c.connectedAt) < oldLinkMax && (resuming || r.isResent() || l.continues && besideLink)
}

func isRelay(req *resp.Request) bool { return len(req.Args) > 0 && req.Args[0] == relay.Name }

func isBye(req *resp.Request) bool { return slices.Equal(req.Args, []string{relay.Name, relay.Bye}) }

// readRequests is ReadRequests, and notes a RELAY BYE at once: the connection may end before its turn.
func (c *connection) readRequests(reqs []resp.Request) ([]resp.Request, error) {
	reqs, err := c.conn.ReadRequests(reqs[:0])
	if len(reqs) > 0 && isBye(&reqs[len(reqs)-1]) {
		c.link.clientLeft = true
	}
	return reqs, err
}

// endSubscriptions ends those of a closed connection.
func (c *connection) endSubscriptions() {
	if c.link.clientLeft {
		c.subs.Leave()
	}
	why := c.closing.Reason()
	c.subs.Detach(why == closing.Client || !endsClient(why))
}

// hasLostProxy reports whether a link has closed while its client may live on, as when the proxy restarts. It discards the requests that
// a wait has left unread, since RELAY BYE is behind them.
func (c *connection) hasLostProxy() bool {
	why := c.closing.Reason()
	closedByPeer := why == closing.Client || why == closing.WriteFailed
	if !c.proxied || !closedByPeer {
		return false
	}
	for !c.link.clientLeft {
		if _, err := c.readRequests(nil); err != nil {
			return true
		}
	}
	return false
}
