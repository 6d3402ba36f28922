package server

import (
	"fmt"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/resp"
)

var errNameTooLong = reply.Err(fmt.Sprintf("ERR the name is longer than %d bytes", NameMax))

func clientID(c *connection, _ []string) reply.Value { return reply.Integer(c.id) }

func clientGetname(c *connection, _ []string) reply.Value {
	if c.name == "" {
		return reply.Null
	}
	return reply.String(c.name)
}

func clientSetname(c *connection, args []string) reply.Value {
	return c.setName(args[2])
}

// setName names the connection. The commands before it keep the old name.
func (c *connection) setName(name string) reply.Value {
	if !validName(name) {
		return errs.ClientName
	}
	if len(name) > NameMax {
		return errNameTooLong
	}
	c.flushBatch()
	name = strings.Clone(name)
	c.updateInfo(func(s *connectionInfo) { s.name = name })
	c.updateClient()
	return reply.OK
}

// validName reports whether a name has only printable characters and no spaces, so that CLIENT
// LIST stays readable.
func validName(name string) bool {
	return !strings.ContainsFunc(name, func(r rune) bool { return r < '!' || r > '~' })
}

// clientSetinfo executes CLIENT SETINFO: a library names itself and its version, which are
// shown with the locks of the connection.
func clientSetinfo(c *connection, args []string) reply.Value {
	field, value := strings.ToLower(args[2]), args[3]
	if field != "lib-name" && field != "lib-ver" {
		return reply.Err("ERR Unrecognized option '" + errs.Shown(args[2]) + "'")
	}
	if !validName(value) {
		return reply.Err("ERR " + field + " cannot contain spaces, newlines or special characters.")
	}
	if len(value) > NameMax {
		return errNameTooLong
	}
	c.flushBatch()
	value = strings.Clone(value)
	c.updateInfo(func(s *connectionInfo) {
		if field == "lib-name" {
			s.libName = value
		} else {
			s.libVersion = value
		}
	})
	c.updateClient()
	return reply.OK
}

func clientInfo(c *connection, _ []string) reply.Value { return verbatim(c.clientListLine() + "\n") }

func clientList(c *connection, args []string) reply.Value {
	wanted := anyConnection
	switch {
	case len(args) == 4 && strings.EqualFold(args[2], "type"):
		kind, ok := clientTypes[strings.ToLower(args[3])]
		if !ok {
			return unknownType(args[3])
		}
		wanted = kind
	case len(args) > 3 && strings.EqualFold(args[2], "id"):
		ids := map[int64]bool{}
		for _, a := range args[3:] {
			n, ok := fsm.ParseInt(a)
			if !ok {
				return reply.Err("ERR Invalid client ID")
			}
			ids[n] = true
		}
		wanted = func(x *connection) bool { return ids[x.id] }
	case len(args) != 2:
		return errs.Syntax
	}
	var b strings.Builder
	for _, x := range c.server.conns.matching(wanted) {
		b.WriteString(x.clientListLine() + x.originFields() + "\n")
	}
	return verbatim(b.String())
}

// clientTypes has the values of TYPE in CLIENT LIST and CLIENT KILL.
var clientTypes = map[string]func(*connection) bool{
	"normal":  func(x *connection) bool { return !x.subs.Active() },
	"pubsub":  isSubscriber,
	"master":  func(*connection) bool { return false },
	"replica": func(*connection) bool { return false },
	"slave":   func(*connection) bool { return false },
}

func unknownType(word string) reply.Value { return reply.Err("ERR Unknown client type '" + word + "'") }

// clientKill closes connections. CLIENT KILL addr:port returns OK or an error, the form with
// filters the number of closed connections.
func clientKill(c *connection, args []string) reply.Value {
	if len(args) == 3 {
		for _, x := range c.server.conns.matching(anyConnection) {
			if x.addr == args[2] {
				c.killOne(x)
				return reply.OK
			}
		}
		return reply.Err("ERR No such client")
	}
	filters, skipMe, refusal := killFilters(c.server.backend.Users(), args[2:])
	if refusal.IsError() {
		return refusal
	}
	killed := c.server.conns.matching(func(x *connection) bool { return (x != c || !skipMe) && matchesAll(filters, x) })
	for _, x := range killed {
		c.killOne(x)
	}
	return reply.Integer(int64(len(killed)))
}

func matchesAll(filters map[string]func(*connection) bool, x *connection) bool {
	for _, f := range filters {
		if !f(x) {
			return false
		}
	}
	return true
}

// killOne closes a connection, that of the command itself only after the reply.
func (c *connection) killOne(x *connection) {
	if x == c {
		c.Close(closing.Killed, closing.AfterCommand)
	} else {
		x.Close(closing.Killed, closing.Now)
	}
}

// killFilters parses the filters of CLIENT KILL. If one is repeated the last counts, as in
// Redis.
func killFilters(users *acl.Users, args []string) (filters map[string]func(*connection) bool, skipMe bool, refusal reply.Value) {
	filters, skipMe = map[string]func(*connection) bool{}, true
	for i := 0; i < len(args); i += 2 {
		if i+1 == len(args) {
			return nil, false, errs.Syntax
		}
		name, value := strings.ToLower(args[i]), args[i+1]
		switch name {
		case "id":
			id, ok := fsm.ParseInt(value)
			if !ok || id < 1 {
				return nil, false, reply.Err("ERR client-id should be greater than 0")
			}
			filters[name] = func(x *connection) bool { return x.id == id }
		case "addr":
			filters[name] = func(x *connection) bool { return x.addr == value }
		case "laddr":
			filters[name] = func(x *connection) bool { return x.localAddr == value }
		case "type":
			kind, ok := clientTypes[strings.ToLower(value)]
			if !ok {
				return nil, false, unknownType(value)
			}
			filters[name] = kind
		case "user":
			if users.Find(value) == nil {
				return nil, false, reply.Err("ERR No such user '" + value + "'")
			}
			filters[name] = func(x *connection) bool { return x.userName() == value }
		case "skipme":
			skipMe = strings.ToLower(value) == "yes"
			if !skipMe && strings.ToLower(value) != "no" {
				return nil, false, errs.Syntax
			}
		default:
			return nil, false, errs.Syntax
		}
	}
	return filters, skipMe, reply.Value{}
}

func clientReply(c *connection, args []string) reply.Value {
	switch strings.ToLower(args[2]) {
	case "on":
		c.replyMode.off, c.replyMode.skipThis = false, false
		return reply.OK
	case "off":
		c.replyMode.off = true
	case "skip":
		c.replyMode.skipNext = !c.replyMode.off
	default:
		return errs.Syntax
	}
	return resp.Several()
}

// onOff parses ON or OFF.
func onOff(word string) (on, ok bool) {
	word = strings.ToLower(word)
	return word == "on", word == "on" || word == "off"
}

func clientNoEvict(c *connection, args []string) reply.Value {
	on, ok := onOff(args[2])
	if !ok {
		return errs.Syntax
	}
	c.updateInfo(func(s *connectionInfo) { s.noEvict = on })
	return reply.OK
}

func clientNoTouch(c *connection, args []string) reply.Value {
	on, ok := onOff(args[2])
	if !ok {
		return errs.Syntax
	}
	c.updateInfo(func(s *connectionInfo) { s.noTouch = on })
	return reply.OK
}

// clientUnblock ends the wait of another connection of this node.
func clientUnblock(c *connection, args []string) reply.Value {
	if len(args) > 4 {
		return errs.Subcommand(args)
	}
	if len(args) == 4 && !strings.EqualFold(args[3], "timeout") && !strings.EqualFold(args[3], "error") {
		return reply.Err("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	}
	id, ok := fsm.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	answer := reply.NullArray
	if len(args) == 4 && strings.EqualFold(args[3], "error") {
		answer = errUnblocked
	}
	x := c.server.conns.find(id)
	return reply.Truth(x != nil && !x.conn.Closed() && x.unblock(answer))
}

// verbatim returns a text for people: a verbatim string under RESP3.
func verbatim(s string) reply.Value { return reply.Value{Kind: reply.Verbatim, Str: s} }
