// Package compare has `redfence compare`, and the hidden command that runs its nodes with injected faults. The comparison itself is in
// redlockcompat/compare.
package compare

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/serve"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/redlockcompat/compare"
)

// New returns `redfence compare`.
func New(version string) *cobra.Command {
	o := compare.Options{Version: version}
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "compare",
		Short: "Compare Redlock on Redis with Redfence, and write a report",
		Long: `Start three and five independent redis-servers and three Redfence nodes on free loopback ports,
drive both with the same Redlock library, inject the same faults into both, and write report.html,
report.md and report.json. The report also counts races without a winner, and calls that fail when a
master is killed. Redfence is measured on its shared port, on seats, and through redfence proxy.

It needs redis-server, and libfaketime (Debian: faketime) for clock faults. All its processes stop
when it exits, also after Ctrl-C.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runCompare(cmd.Context(), cmd, o, asJSON)
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&o.Out, "out", "redfence-compare", "directory for the report")
	fs.BoolVar(&o.Quick, "quick", false, "one short round of everything, about two minutes")
	fs.Uint64Var(&o.Seed, "seed", 0, "random seed, to repeat an earlier run; 0 for a new one")
	fs.StringVar(&o.RedisServer, "redis-server", "", "path of redis-server; empty to search for it")
	fs.BoolVar(&asJSON, "json", false, "print the names of the files as JSON; report.json has the results")
	cmd.AddCommand(serve.NewChild(compare.NodeCommand[1], "Run one node of a comparison, and inject the faults read from standard input", version, attachFaults))
	return cmd
}

func runCompare(ctx context.Context, cmd *cobra.Command, o compare.Options, asJSON bool) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	o.Redfence, o.Env = self, settings.CleanEnviron()
	if o.RedisServer == "" {
		o.RedisServer = compare.FindRedisServer()
	}
	for o.Seed == 0 {
		o.Seed = uint64(rand.Uint32()) // short enough to type
	}
	ctx, stop := exit.OnSignal(ctx, syscall.SIGHUP)
	defer stop()
	o.Progress = func(line string) { fmt.Fprintln(cmd.ErrOrStderr(), line) }
	if _, err := compare.Run(ctx, o); err != nil {
		return err
	}
	files := []string{filepath.Join(o.Out, "report.html"), filepath.Join(o.Out, "report.md"), filepath.Join(o.Out, "report.json")}
	return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]any{"files": files}, strings.Join(files, "\n")+"\n")
}
