package server

import (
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
	type step struct {
		p   *parameter
		old string
	}
	var steps []step
	for i := 2; i < len(args); i += 2 {
		p := findParameter(args[i])
		if p == nil {
			return reply.Err("ERR Unknown option or number of arguments for CONFIG SET - '" + errs.Shown(args[i]) + "'")
		}
		for _, s := range steps {
			if s.p == p {
				return reply.Err("ERR CONFIG SET failed (possibly related to argument '" + errs.Shown(args[i]) + "') - duplicate parameter")
			}
		}
		steps = append(steps, step{p, p.get(c)})
	}
	for i, s := range steps {
		if err := s.p.change(c, args[2*i+3]); err != nil {
			for _, done := range steps[:i] {
				_ = done.p.change(c, done.old) // it was accepted before
			}
			return reply.Err("ERR CONFIG SET failed (possibly related to argument '" + errs.Shown(args[2*i+2]) + "') - " + err.Error())
		}
	}
	c.auditDone("settings", "config set", strings.Join(args[2:], " "))
	return reply.OK
}

func findParameter(name string) *parameter {
	name = strings.ToLower(name)
	for i := range parameters {
		if parameters[i].name == name {
			return &parameters[i]
		}
	}
	return nil
}

func configResetstat(c *connection, _ []string) reply.Value {
	c.server.stats.Reset()
	c.server.notifier.Broker.Delivered.Store(0)
	c.server.notifier.Broker.Dropped.Store(0)
	return reply.OK
}

func configRewrite(*connection, []string) reply.Value {
	return reply.Err("ERR The server is running without a config file")
}
