package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/tracking"
)

// clientTracking turns client tracking on or off. It refuses what Redfence can't do, since a
// client that relies on invalidations and gets none reads stale locks: they go out of band in
// RESP3, or to another connection.
func clientTracking(c *connection, args []string) reply.Value {
	on, ok := onOff(args[2])
	if !ok {
		return errs.Syntax
	}
	if c.sentinel { // rueidis asks a Sentinel for it too. The port needs no login, so it must not learn the names of keys.
		return reply.OK
	}
	mode, refusal := c.server.trackingMode(args[3:])
	switch {
	case refusal.IsError():
		return refusal
	case on && c.inExec: // the commands before it were executed without tracking
		return errs.NotAllowedInMulti
	case !on:
		c.pushInvalidations()
		c.stopTracking()
		return reply.OK
	case c.conn.Protocol() != 3 && mode.Target == nil:
		return reply.Err("ERR CLIENT TRACKING needs RESP3, or REDIRECT: say HELLO 3 first")
	case c.cache.mode != nil && c.cache.mode.Broadcast != mode.Broadcast:
		return reply.Err("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	case c.cache.mode != nil && (c.cache.mode.OptIn && mode.OptOut || c.cache.mode.OptOut && mode.OptIn):
		return reply.Err("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
	}
	if refusal := mode.AddPrefixes(c.cache.mode); refusal.IsError() {
		return refusal
	}
	c.flushBatch()
	first := c.cache.mode == nil
	c.cache.mode, c.cache.caching = &mode, ""
	c.server.notifier.Invalidations.Enable(&c.cache.client, mode)
	c.updateInfo(func(s *connectionInfo) { s.tracking, s.redirect = true, mode.Redirect() })
	c.conn.StartPushes()
	if mode.Target != nil {
		mode.Target.Conn.StartPushes()
	}
	if first {
		// Before the first read whose key may be invalidated.
		c.server.notifier.AddTrackers(1)
	}
	return reply.OK
}

// trackingMode parses the options of CLIENT TRACKING.
func (s *Server) trackingMode(args []string) (mode tracking.Mode, refusal reply.Value) {
	for i := 0; i < len(args); i++ {
		switch strings.ToLower(args[i]) {
		case "bcast":
			mode.Broadcast = true
		case "optin":
			mode.OptIn = true
		case "optout":
			mode.OptOut = true
		case "prefix":
			i++
			if i == len(args) {
				return mode, errs.Syntax
			}
			mode.Prefixes = append(mode.Prefixes, strings.Clone(args[i]))
		case "noloop":
			mode.NoLoop = true
		case "redirect":
			i++
			if i == len(args) {
				return mode, errs.Syntax
			}
			refusal = s.redirectTracking(&mode, args[i])
			if refusal.IsError() {
				return mode, refusal
			}
		default:
			return mode, errs.Syntax
		}
	}
	switch {
	case len(mode.Prefixes) > 0 && !mode.Broadcast:
		return mode, reply.Err("ERR PREFIX option requires BCAST mode to be enabled")
	case mode.Broadcast && (mode.OptIn || mode.OptOut):
		return mode, reply.Err("ERR OPTIN and OPTOUT are not compatible with BCAST")
	case mode.OptIn && mode.OptOut:
		return mode, reply.Err("ERR You can't specify both OPTIN mode and OPTOUT mode")
	}
	return mode, reply.Value{}
}

// redirectTracking makes another connection of this node the target of a mode, by its id.
func (s *Server) redirectTracking(mode *tracking.Mode, text string) reply.Value {
	id, ok := fsm.ParseInt(text)
	switch {
	case mode.Target != nil:
		return reply.Err("ERR A client can only redirect to a single other client")
	case !ok:
		return errs.NotInteger
	}
	target := s.conns.find(id)
	if target == nil {
		return reply.Err("ERR The client ID you want redirect to does not exist")
	}
	mode.Target = &target.cache.client
	return reply.Value{}
}

// pushInvalidations executes the commands that came before, and pushes the invalidations that
// they cause, before the client gets no more of them.
func (c *connection) pushInvalidations() {
	c.flushBatch()
	if c.cache.mode != nil {
		c.flushReplies()
		c.server.notifier.Invalidations.Replied(&c.cache.client)
		c.pushed = true
	}
}

// stopTracking turns client tracking off, if it is on.
func (c *connection) stopTracking() {
	c.cache.mode, c.cache.caching = nil, ""
	if c.server.notifier.Invalidations.Disable(&c.cache.client) {
		c.updateInfo(func(s *connectionInfo) { s.tracking, s.redirect = false, -1 })
		c.server.notifier.AddTrackers(-1)
	}
}

// clientCaching executes CLIENT CACHING, which is for the next command or a whole MULTI.
func clientCaching(c *connection, args []string) reply.Value {
	if c.cache.mode == nil {
		return reply.Err("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	}
	switch word := strings.ToLower(args[2]); {
	case word == "yes" && !c.cache.mode.OptIn:
		return reply.Err("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case word == "no" && !c.cache.mode.OptOut:
		return reply.Err("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	case word != "yes" && word != "no":
		return errs.Syntax
	default:
		c.cache.caching = word
		return reply.OK
	}
}

// endCaching ends the effect of CLIENT CACHING.
func (c *connection) endCaching() {
	if !c.tx.open {
		c.cache.caching = ""
	}
}

func clientGetredir(c *connection, _ []string) reply.Value {
	if c.cache.mode == nil {
		return reply.Integer(-1)
	}
	return reply.Integer(c.cache.mode.Redirect())
}

func clientTrackinginfo(c *connection, _ []string) reply.Value {
	flags := []string{"off"}
	redirect := int64(-1)
	var prefixes []string
	if c.cache.mode != nil {
		flags, redirect, prefixes = []string{"on"}, c.cache.mode.Redirect(), c.cache.mode.Prefixes
		for _, f := range []struct {
			set  bool
			word string
		}{
			{c.cache.mode.Broadcast, "bcast"}, {c.cache.mode.OptIn, "optin"}, {c.cache.mode.OptOut, "optout"},
			{c.cache.caching == "yes", "caching-yes"}, {c.cache.caching == "no", "caching-no"}, {c.cache.mode.NoLoop, "noloop"},
			{c.cache.mode.Target != nil && c.cache.mode.Target.Conn.Closed(), "broken_redirect"},
		} {
			if f.set {
				flags = append(flags, f.word)
			}
		}
	}
	return reply.Pairs(
		reply.String("flags"), reply.SetOf(reply.Strings(flags).Elems...),
		reply.String("redirect"), reply.Integer(redirect),
		reply.String("prefixes"), reply.Strings(prefixes),
	)
}
