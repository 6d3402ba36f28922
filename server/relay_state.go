package server

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/server/internal/closing"
)

// password is a login by AUTH or HELLO. A hash would not do for the next node: ACL LIST shows hashes.
type password struct {
	given        bool
	user, secret string
}

// carriedState is what a proxy's connection takes along to another node. The proxy stores it without reading it.
type carriedState struct {
	login                     password
	name, libName, libVersion string
	db                        uint8
	resp3, noEvict, noTouch   bool
	optIn, noLoop             bool // of CLIENT TRACKING, which pins the connection in any other mode
	multi, broken, watches    bool
	subs                      carriedSubscriptions
}

func (c *connection) carriedState() carriedState {
	mode := c.cache.mode
	return carriedState{
		login: c.relay.login, name: c.name, libName: c.libName, libVersion: c.libVersion, db: c.db,
		resp3: c.conn.Protocol() == 3, noEvict: c.noEvict, noTouch: c.noTouch, optIn: mode != nil, noLoop: mode != nil && mode.NoLoop,
		multi: c.tx.open, broken: c.tx.broken, watches: len(c.tx.watched) > 0 || c.tx.watchFailed,
		subs: c.carriedSubscriptions(),
	}
}

// fields returns the fields in the order of their encoding. Nodes of other releases read it, so a new field goes last.
func (s *carriedState) fields() ([]*string, []*bool) {
	return []*string{&s.login.user, &s.login.secret, &s.name, &s.libName, &s.libVersion, &s.subs.names},
		[]*bool{&s.login.given, &s.resp3, &s.noEvict, &s.noTouch, &s.optIn, &s.noLoop, &s.multi, &s.broken, &s.watches, &s.subs.stay}
}

// encode returns a list in the encoding of package reply: the database, the flags as bits, and the strings.
func (s *carriedState) encode() string {
	texts, flags := s.fields()
	list := []reply.Value{reply.Integer(int64(s.db)), reply.Integer(0)}
	for i, set := range flags {
		list[1].Int |= reply.Truth(*set).Int << i
	}
	for _, text := range texts {
		list = append(list, reply.String(*text))
	}
	return string(reply.Append(nil, reply.List(list...)))
}

// textsMin is the number of strings in a state that a node of 0.7.0 wrote. A proxy keeps a state through any number of upgrades of the
// nodes, as long as its connection doesn't change it.
const textsMin = 5

func (s *carriedState) decode(text string) bool {
	texts, flags := s.fields()
	v, _, err := reply.Decode([]byte(text))
	if err != nil || len(v.Elems) < 2+textsMin {
		return false
	}
	s.db = uint8(v.Elems[0].Int)
	for i, set := range flags {
		*set = v.Elems[1].Int>>i&1 != 0
	}
	for i, text := range texts[:min(len(texts), len(v.Elems)-2)] {
		*text = v.Elems[2+i].Str
	}
	return true
}

// commands returns the commands that give a new connection the state.
func (s *carriedState) commands() (cmds [][]string) {
	add := func(needed bool, args ...string) {
		if needed {
			cmds = append(cmds, args)
		}
	}
	add(s.login.given, "auth", s.login.user, s.login.secret)
	add(s.resp3, "hello", "3")
	add(s.db != 0, "select", strconv.Itoa(int(s.db)))
	add(s.noEvict, "client", "no-evict", "on")
	add(s.noTouch, "client", "no-touch", "on")
	add(s.optIn && !s.noLoop, "client", "tracking", "on", "optin")
	add(s.optIn && s.noLoop, "client", "tracking", "on", "optin", "noloop")
	add(s.multi, "multi")
	return cmds
}

// greetProxy executes RELAY HELLO.
func (c *connection) greetProxy(cluster, seat, seats, state, cursor, from string) {
	at := c.server.backend.Position()
	c.relay.framed.Store(true)
	c.ticket.SetLink()
	space, err := strconv.ParseUint(seat, 10, 8)
	var s carriedState
	switch {
	case cluster != at.Cluster:
		c.leaveToProxy()
	case err != nil || c.space != fsm.SharedSpace || state != "" && !s.decode(state):
		c.endWith(closing.ProtocolError, reply.Err("ERR the proxy must connect to the shared port of a node: not executed"))
	case space != fsm.SharedSpace && (seats != strconv.Itoa(int(at.Seats)) || space > uint64(at.Seats)):
		// A majority of fewer seats could miss a majority of all.
		c.endWith(closing.ProtocolError, reply.Err(fmt.Sprintf("ERR the cluster has %d seats, and the proxy's --seats must list as many", at.Seats)))
	default:
		c.updateInfo(func(*connectionInfo) { c.space, c.proxied, c.origin = uint8(space), true, origin.Decode(from).Encode() })
		c.subs.SetSpace(c.space)
		c.subs.SetFramed(true)
		c.cache.client.Space = c.space
		c.relay.told, c.relay.resumed = s, state != ""
		c.updateClient()
		if c.resume(&s) && (cursor != "" || s.subs != carriedSubscriptions{}) {
			c.resumeSubscriptions(s.subs, cursor)
		}
	}
}

// refuseOldProxy executes the RELAY HELLO of a proxy whose protocol is below relay.Level. That proxy passes the error on to its client.
func (c *connection) refuseOldProxy() {
	const advice = "the proxy runs Redfence 0.7.0, which is too old for this node: upgrade the proxy"
	c.server.log.WarnLimited("refused a connection: "+advice, "client", c.addr)
	c.relay.framed.Store(true)
	c.endWith(closing.ProtocolError, reply.Err("ERR "+advice+": not executed"))
}

// resume gives the connection the state that it had on another node. Its commands pass the usual checks: the state proves nothing. The
// names need no permission of their own, since HELLO sets one too. It returns false if the connection ends.
func (c *connection) resume(s *carriedState) bool {
	for _, args := range s.commands() {
		spec, _ := fsm.Resolve(args)
		c.lastCommand.Store(spec)
		v, refused := c.checkState(spec, args)
		if !refused {
			v = frontEnd[spec.Name].run(c, args)
		}
		if v.IsError() {
			c.refuseResume(v)
			return false
		}
	}
	if all := s.name + s.libName + s.libVersion; validName(all) && max(len(s.name), len(s.libName), len(s.libVersion)) <= NameMax {
		c.updateInfo(func(i *connectionInfo) { i.name, i.libName, i.libVersion = s.name, s.libName, s.libVersion })
		c.updateClient()
	}
	c.tx.broken, c.tx.watchFailed = s.broken && s.multi, s.watches
	return true
}

// refuseResume ends a connection whose state a check has refused.
func (c *connection) refuseResume(v reply.Value) {
	c.noteRefusal(v)
	if !c.closing.Dropped() {
		c.endWith(closing.AccessRevoked, reply.Err(v.Str+" (the proxy could not resume the connection on another node: not executed)"))
	}
}

// keepPassword remembers a login for the next node.
func (c *connection) keepPassword(user, secret string) {
	if c.relay.framed.Load() {
		c.relay.login = password{true, strings.Clone(user), strings.Clone(secret)}
	}
}
