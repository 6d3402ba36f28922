// Command redfence is a lock server that speaks the Redis protocol, with the commands of its operators. The commands are in the packages
// under internal, by task: read internal/cli, then internal/serve.
package main

import (
	"context"
	"os"
	"syscall"

	"github.com/redfence/redfence/cmd/redfence/internal/cli"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
)

func main() {
	supervisor.Main()
	code := cli.Run(context.Background(), version, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if code == exit.Interrupted {
		supervisor.Interrupt()
		code = supervisor.SignalStatus(syscall.SIGINT)
	}
	os.Exit(code)
}
