package server

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

// configGet returns the parameters that match one of the patterns. An unknown name returns
// nothing, which tools take for a default. A name is returned in the case in which it was
// asked for.
func configGet(c *connection, args []string) reply.Value {
	out := reply.Pairs()
	for i := range parameters {
		p := &parameters[i]
		for _, pattern := range args[2:] {
			if !fsm.Match(strings.ToLower(pattern), p.name) {
				continue
			}
			name := p.name
			if strings.EqualFold(pattern, name) {
				name = pattern
			}
			out.Elems = append(out.Elems, reply.String(name), reply.String(p.get(c)))
			break
		}
	}
	return out
}

// configSet changes all parameters or, if one value is refused, none.
func configSet(c *connection, args []string) reply.Value {
	if len(args)%2 != 0 {
		return errs.Syntax
	}
	failed := func(name, why string) reply.Value {
		return reply.Err("ERR CONFIG SET failed (possibly related to argument '" + errs.Shown(name) + "') - " + why)
	}
	var named []*parameter
	var old []string
	for pair := range slices.Chunk(args[2:], 2) {
		name := strings.ToLower(pair[0])
		i := slices.IndexFunc(parameters, func(p parameter) bool { return p.name == name })
		if i < 0 {
			return reply.Err("ERR Unknown option or number of arguments for CONFIG SET - '" + errs.Shown(pair[0]) + "'")
		}
		if slices.Contains(named, &parameters[i]) {
			return failed(pair[0], "duplicate parameter")
		}
		named, old = append(named, &parameters[i]), append(old, parameters[i].get(c))
	}
	for i, p := range named {
		if err := p.change(c, args[2*i+3]); err != nil {
			for j, done := range named[:i] {
				_ = done.change(c, old[j]) // it was accepted before
			}
			return failed(args[2*i+2], err.Error())
		}
	}
	c.auditDone("settings", "config set", strings.Join(args[2:], " "))
	return reply.OK
}

func configResetstat(c *connection, _ []string) reply.Value {
	c.server.stats.Reset()
	c.server.notifier.Broker.Delivered.Store(0)
	c.server.notifier.Broker.Dropped.Store(0)
	return reply.OK
}
