package server

import (
	"strings"

	"github.com/redfence/redfence/fsm/reply"
)

var errNotDebugged = reply.Err("ERR the script was not run: a script can't be stepped through on a server that replicates it. " +
	"Run it without --ldb, or debug it on a redis-server")

// noteScriptDebug remembers that SCRIPT DEBUG was refused. redis-cli --ldb doesn't look at
// that reply and sends the script, which Redis would then run in a copy of its data. The
// script must not run on the real data: see checkState.
func (c *connection) noteScriptDebug(args []string) {
	if len(args) == 3 && strings.EqualFold(args[0], "script") && strings.EqualFold(args[1], "debug") {
		c.debugRefused = !strings.EqualFold(args[2], "no")
	}
}
