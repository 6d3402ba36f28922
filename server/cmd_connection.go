package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/errs"
)

func ping(c *connection, args []string) reply.Value {
	if len(args) > 2 {
		return fsm.WrongArity("ping")
	}
	if c.subs.Active() && c.conn.Protocol() == 2 {
		text := ""
		if len(args) == 2 {
			text = args[1]
		}
		return reply.List(reply.String("pong"), reply.String(text))
	}
	if len(args) == 2 {
		return reply.String(args[1])
	}
	return reply.Simple("PONG")
}

func echo(_ *connection, args []string) reply.Value { return reply.String(args[1]) }

func quit(c *connection, _ []string) reply.Value {
	c.link.clientLeft = true
	c.Close(closing.Client, closing.AfterCommand)
	return reply.OK
}

// reset executes RESET: it returns the connection to the protocol and the state in which it
// began.
func reset(c *connection, _ []string) reply.Value {
	c.flushBatch()
	if c.subs.Active() {
		c.unreserve(c.subs.Size())
		c.relay.resubscribed = true
		c.subs.Leave() // RESET has one reply, and no confirmations
	}
	c.waits.Clear()
	c.pushesReady.Store(false)
	c.endEphemeral()
	c.resetState()
	c.logInWithoutPassword()
	return reply.Simple("RESET")
}

func authenticate(c *connection, args []string) reply.Value {
	if len(args) > 3 {
		return errs.Syntax
	}
	user, password := "default", args[len(args)-1]
	if len(args) == 3 {
		user = args[1]
	} else if c.server.auth.OpenToAll() && !c.server.auth.IsStarting() {
		return errs.NoPassword
	}
	return c.logIn(user, password)
}

// hello executes HELLO option by option, as Redis does: a login stays if a later option is
// refused. The protocol changes last.
func hello(c *connection, args []string) reply.Value {
	proto := 0
	if len(args) > 1 {
		n, ok := fsm.ParseInt(args[1])
		if !ok {
			return errs.ProtoVersion
		}
		if n != 2 && n != 3 {
			return errs.NoProto
		}
		proto = int(n)
	}
	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case strings.EqualFold(args[i], "auth") && more >= 2:
			if v := c.logIn(args[i+1], args[i+2]); v.IsError() {
				return v
			}
			i += 2
		case strings.EqualFold(args[i], "setname") && more >= 1:
			if v := c.setName(args[i+1]); v.IsError() {
				return v
			}
			i++
		default:
			return reply.Err("ERR Syntax error in HELLO option '" + errs.Shown(args[i]) + "'")
		}
	}
	if !c.login.authenticated && !c.sentinel {
		return errs.HelloNoAuth
	}
	if proto != 0 {
		c.flushBatch() // the replies before this one are in the old protocol
		c.conn.SetProtocol(proto)
		if proto == 2 && c.cache.mode != nil && c.cache.mode.Target == nil {
			c.stopTracking() // RESP2 has no out-of-band messages
		}
	}
	greeting := c.greeting()
	if len(args) > 1 { // the handshake of a driver, which has no use for the addresses
		return greeting
	}
	if addrs := c.memberAddresses(); addrs != nil {
		greeting.Elems = append(greeting.Elems, reply.String("redfence_addresses"), reply.String(strings.Join(addrs, " ")))
	}
	return greeting
}

// greeting returns the reply to HELLO: the fields of Redis, the version of Redfence, and what package onecluster needs.
func (c *connection) greeting() reply.Value {
	fields := []reply.Value{
		reply.String("server"), reply.String(redlockcompat.ServerName), reply.String("version"), reply.String(redlockcompat.RedisVersion),
		reply.String("proto"), reply.Integer(int64(c.conn.Protocol())), reply.String("id"), reply.Integer(c.id),
	}
	if c.sentinel {
		fields = append(fields, reply.String("mode"), reply.String(redlockcompat.SentinelMode), reply.String("modules"), reply.List())
	} else {
		fields = append(fields,
			reply.String("mode"), reply.String(c.serverMode()), reply.String("role"), reply.String(c.replication().HelloRole()),
			reply.String("modules"), reply.List(), reply.String("redfence_version"), reply.String(c.server.cfg.Version))
	}
	at := c.server.backend.Position()
	return reply.Pairs(append(fields,
		reply.String("redfence_cluster"), reply.String(at.Cluster), reply.String("redfence_members"), reply.Integer(int64(at.Members)))...)
}

func selectDatabase(c *connection, args []string) reply.Value {
	n, refusal := fsm.ParseDatabase(args[1])
	if refusal.IsError() {
		return refusal
	}
	c.updateInfo(func(s *connectionInfo) { s.db = n })
	return reply.OK
}

// resetState sets the state in which a connection begins, and to which RESET returns. The login comes after it.
func (c *connection) resetState() {
	c.conn.SetProtocol(2)
	c.leaveTransaction()
	c.stopTracking()
	c.replyMode, c.driver.debugRefused = replyMode{}, false
	c.updateInfo(func(i *connectionInfo) {
		*i = connectionInfo{user: acl.Default, libName: i.libName, libVersion: i.libVersion, queued: -1, redirect: -1}
	})
}
