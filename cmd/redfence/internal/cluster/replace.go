package cluster

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"
)

func newReplace() *cobra.Command {
	var g guide
	cmd := &cobra.Command{
		Use:   "replace NODE [ADDR]",
		Short: "Replace a node that has lost its data or its machine",
		Long: `Replace a node that is down and has lost its data or its machine. ADDR is the Raft address of the
successor, if that differs from the old one.

A node rejoins by itself when it starts with its old id and an empty data directory. This command
checks that this is safe now, prints the command that starts the node, and waits until the node is a
voter again. With --print-config it prints a settings file instead, and doesn't wait.`,
		Example: `  redfence cluster replace n3
  redfence cluster replace n3 10.0.0.4:7379 --print-config >redfence.yaml`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			addr := ""
			if len(args) == 2 {
				addr = args[1]
				if err := checkRaftAddress(addr); err != nil {
					return err
				}
			}
			return g.run(cmd, args[0], func(ctx context.Context) error { return g.replace(ctx, addr) })
		},
	}
	g.bind(cmd)
	return cmd
}

// replace guides the replacement of a node. addr is its new Raft address, or "" for the old one.
func (g *guide) replace(ctx context.Context, addr string) error {
	st, err := g.whenSafe(ctx, func(st *Status) error {
		old := st.Member(g.node)
		if old == nil {
			return fmt.Errorf("%s is not a member of this cluster: see redfence cluster add", g.node)
		}
		if old.State != stateDown && old.State != stateHalted {
			return temporary{fmt.Errorf("%s is still running: stop it first, and replace it only if its data is lost", g.node)}
		}
		return g.checkUnused(st, cmp.Or(addr, old.Raft))
	})
	if err != nil {
		return err
	}
	m := st.Member(g.node)
	if addr != "" && addr != m.Raft {
		priority := m.Priority
		m = newMember(m, g.node, addr)
		m.Priority = priority
	}
	return g.start(ctx, st, m)
}
