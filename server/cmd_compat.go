package server

import (
	"strings"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/redlockcompat"
	"github.com/redfence/redfence/server/internal/errs"
)

// These commands reply as a Redis does that has no modules, function libraries or
// further users, since drivers and tools send them.

var (
	errNoPause      = reply.Err("ERR CLIENT PAUSE is not supported: a node that others rely on does not stop answering on request")
	errNoConfigFile = reply.Err("ERR The server is running without a config file")
)

// constant returns the handler of a command that always has the same reply.
func constant(v reply.Value) handler { return func(*connection, []string) reply.Value { return v } }

// role executes ROLE. On a port for Sentinel clients it returns the names of the master.
func role(c *connection, _ []string) reply.Value {
	if c.sentinel {
		return reply.List(reply.String(redlockcompat.SentinelMode), reply.Strings(c.server.masters.names()))
	}
	return c.replication().Role()
}

func functionList(_ *connection, args []string) reply.Value {
	code, library := false, false
	for i := 2; i < len(args); i++ {
		switch {
		case !code && strings.EqualFold(args[i], "withcode"):
			code = true
		case library || !strings.EqualFold(args[i], "libraryname"):
			return reply.Err("ERR Unknown argument " + args[i])
		case i+1 == len(args):
			return reply.Err("ERR library name argument was not given")
		default:
			library = true
			i++
		}
	}
	return reply.List()
}

// functionFlush executes FUNCTION FLUSH, which test suites send to clear a server.
func functionFlush(_ *connection, args []string) reply.Value {
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	if len(args) == 3 && !strings.EqualFold(args[2], "sync") && !strings.EqualFold(args[2], "async") {
		return reply.Err("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	return reply.OK
}
