package server

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/closing"
)

// A proxy's link may carry the commands of other links of the same pool. They pass this link's checks, so its user is all that counts for
// access. A sender only says what else a client may choose: its name, its library, its origin, its port and its seat.

// offer is what a Pool frame says. The zero value offers nothing.
type offer struct {
	made           bool
	client         fsm.Client
	db             uint8
	resp3, noTouch bool
}

// sender is a connection for which a link carries a command.
type sender struct {
	fsm.Sender
	own *connection // its link, or nil if that isn't on this node
}

// offerPool tells the proxy of a change in the connection's pool.
func (c *connection) offerPool() {
	var o offer
	isPlain := !c.tx.open && !c.relay.told.watches && !c.subs.Active() && !c.driver.debugRefused && !c.driver.returned
	if isPlain && c.login.authenticated && !c.login.provisional && c.ticket.Admitted {
		o = offer{true, c.client, c.db, c.conn.Protocol() == 3, c.noTouch}
	}
	if o == c.relay.offered {
		return
	}
	c.relay.offered = o
	payload := ""
	if o.made {
		pool := fmt.Sprintf("%q %d %t %t", o.client.User, o.db, o.resp3, o.noTouch)
		payload = fmt.Sprintf("%s\n%d\t%d\t%s\t%s\t%s\t%s", pool, c.id, c.space, portOf(c.addr), o.client.Name, o.client.Library, o.client.Origin)
	}
	c.writeFrame(relay.Pool, payload)
}

// unwrap makes a RELAY FOR the command that it carries, and sets the senders. It returns false if that ends the connection.
func (c *connection) unwrap(args []string) ([]string, bool) {
	senders, valid := c.parseSenders(args[2])
	args = args[3:]
	if spec, _ := fsm.Resolve(args); !valid || spec == nil || !relay.Poolable(spec, args) || c.tx.open || c.relay.tag() == nil {
		c.endWith(closing.ProtocolError, fsm.ErrUnknownOutcome)
		return nil, false
	}
	c.relay.senders = senders
	return args, true
}

func (c *connection) parseSenders(text string) ([]sender, bool) {
	count := strings.Count(text, "\n") + 1
	if count > fsm.SeatsMax {
		return nil, false
	}
	senders := make([]sender, 0, count)
	for line := range strings.SplitSeq(text, "\n") {
		s, valid := c.parseSender(line)
		if !valid {
			return nil, false
		}
		senders = append(senders, s)
	}
	return senders, true
}

// parseSender reads a sender of offerPool. Its host is that of this link.
func (c *connection) parseSender(line string) (s sender, valid bool) {
	var fields [6]string
	for i := range fields {
		fields[i], line, _ = strings.Cut(line, "\t")
	}
	id, _ := strconv.ParseInt(fields[0], 10, 64)
	space, badSpace := strconv.ParseUint(fields[1], 10, 8)
	_, badPort := strconv.ParseUint(fields[2], 10, 16)
	addr := c.addr[:strings.LastIndexByte(c.addr, ':')+1] + fields[2]
	s.Sender = fsm.Sender{Space: uint8(space), Addr: truncate(addr), Name: truncate(fields[3]), Library: truncate(fields[4]), Origin: truncate(fields[5])}
	if own := c.server.conns.find(id); own != nil && own.addr == addr && own.userName() == c.user {
		s.own = own
	}
	isText := validName(s.Name) && validName(s.Library) // package origin cleans an origin when it decodes it
	return s, cmp.Or(badSpace, badPort) == nil && space <= fsm.SeatsMax && isText
}

// pooled returns a command for the senders of the current request, and marks their own links as active.
func (c *connection) pooled(spec *fsm.Spec, args []string) fsm.Command {
	cmd := fsm.Command{DB: c.db, Args: args, Senders: make([]fsm.Sender, len(c.relay.senders))}
	for i := range c.relay.senders {
		s := &c.relay.senders[i]
		cmd.Senders[i] = s.Sender
		if s.own != nil {
			s.own.activeAt.Store(c.activeAt.Load())
			s.own.lastCommand.Store(spec)
			s.own.hasWritten.Store(true)
		}
	}
	return cmd
}

// writePooled writes the replies to a pooled command. An error in place of their list is the reply to each sender.
func (c *connection) writePooled(r *pendingReply, took time.Duration) {
	for i := range r.senders {
		v := r.value
		if v.Kind == reply.Array {
			if i >= len(v.Elems) {
				c.writeFrame(relay.LeftOut, "")
				continue
			}
			v = v.Elems[i]
		}
		if r.spec != nil {
			c.server.stats.Of(r.spec).Calls.Add(1)
			c.noteReply(r.spec, v, took, r.senders[i:])
		}
		c.conn.Write(v)
	}
}

// clientOf returns the client of a command, given its senders. That is the first of them, or else the connection's own.
func (c *connection) clientOf(senders []sender) fsm.Client {
	client := c.client
	if len(senders) > 0 {
		senders[0].Describe(&client)
	}
	return client
}
