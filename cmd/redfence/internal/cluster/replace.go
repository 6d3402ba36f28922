package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
)

func newReplace() *cobra.Command {
	var g guide
	cmd := &cobra.Command{
		Use:   "replace NODE",
		Short: "Replace a node that has lost its data: how to start it, and when it has its vote",
		Long: `Replace a node that is down and has lost its data, or its machine.

It comes back by itself when it is started with its old id and an empty directory.
This command says whether it is safe now, prints a command line that starts the node,
and waits until it has its vote again.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return g.run(cmd, args[0], g.replace) },
	}
	g.bind(cmd)
	return cmd
}

func (g *guide) replace(ctx context.Context) error {
	st, err := g.whenSafe(ctx, func(st *Status) error {
		old := st.Member(g.node)
		if old == nil {
			return fmt.Errorf("%s is no member of this cluster: see redfence cluster add", g.node)
		}
		if old.State != stateDown && old.State != stateHalted {
			return temporary{fmt.Errorf("%s runs: stop it first, and replace it only if its data is lost", g.node)}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return g.start(ctx, st, st.Member(g.node))
}
