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
		Short: "Replace a node that has lost its data",
		Long: `Replace a node that is down and has lost its data or its machine.

A node rejoins by itself when it starts with its old id and an empty data directory. This command
checks that this is safe now, prints the command that starts the node, and waits until the node is a
voter again.`,
		Example: `  redfence cluster replace n3`,
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return g.run(cmd, args[0], g.replace) },
	}
	g.bind(cmd)
	return cmd
}

func (g *guide) replace(ctx context.Context) error {
	st, err := g.whenSafe(ctx, func(st *Status) error {
		old := st.Member(g.node)
		if old == nil {
			return fmt.Errorf("%s is not a member of this cluster: see redfence cluster add", g.node)
		}
		if old.State != stateDown && old.State != stateHalted {
			return temporary{fmt.Errorf("%s is still running: stop it first, and replace it only if its data is lost", g.node)}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return g.start(ctx, st, st.Member(g.node))
}
