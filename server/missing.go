package server

import (
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/errtext"
)

const (
	missingWarning = "client sent a command that Redfence doesn't implement; keep queues and caches on Redis"
	// missingTextMax is how many bytes of a command's name or a script's location are logged.
	missingTextMax = 80
)

// warnIfMissing logs an error reply that reports a missing command, without the command's arguments. Each command of Redis is logged once
// a minute, and all other names share one line a minute.
//
// Healthy drivers probe with unknown subcommands, with commands of the other kind of port, and with redis.pcall. Those aren't logged.
func (c *connection) warnIfMissing(v reply.Value, senders []sender) {
	if !v.IsError() || c.sentinel || !c.login.authenticated {
		return
	}
	rest, isNamed := strings.CutPrefix(v.Str, errtext.UnknownCommand+"'")
	var name, kind string
	if isNamed {
		name, _, _ = strings.Cut(strings.ToLower(rest), "'")
	} else if !strings.HasPrefix(v.Str, errtext.UnknownInScript) {
		return
	}
	if spec := fsm.Find(strings.Replace(name, " ", "|", 1)); spec != nil {
		if spec.Where != fsm.Absent {
			return
		}
		kind = spec.Name
	}
	if !c.server.log.Due(missingWarning + kind) {
		return
	}
	client := c.clientOf(senders)
	fields := []any{"client", client.Addr, "client_name", client.Name, "library", client.Library, "user", c.userName()}
	if isNamed {
		fields = append(fields, "command", name[:min(len(name), missingTextMax)])
	}
	if _, at, ok := strings.Cut(v.Str, " script: "); ok && (kind != "" || !isNamed) { // other errors quote arguments
		fields = append(fields, "script", at[:min(len(at), missingTextMax)])
	}
	c.server.log.Warn(missingWarning, fields...)
}
