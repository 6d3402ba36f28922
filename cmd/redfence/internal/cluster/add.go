package cluster

import (
	"context"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/model"
)

func newAdd() *cobra.Command {
	var g guide
	cmd := &cobra.Command{
		Use:   "add NODE ADDR",
		Short: "Add a node to the cluster",
		Long: `Add a node to the cluster. NODE is its new id, and ADDR the address at which the other nodes reach
its Raft port.

A new node joins by itself when it starts. This command checks that this is safe now, prints the
command that starts the node, and waits until the node is a voter. Run it again to resume waiting.
With --print-config it prints a settings file instead, and doesn't wait.`,
		Example: `  redfence cluster add n4 10.0.0.4:7379
  redfence cluster add n4 10.0.0.4:7379 --print-config >redfence.yaml`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.run(cmd, args[0], func(ctx context.Context) error { return g.add(ctx, args[1]) })
		},
	}
	g.bind(cmd)
	return cmd
}

func (g *guide) add(ctx context.Context, addr string) error {
	if err := checkRaftAddress(addr); err != nil {
		return err
	}
	began := false
	st, err := g.whenSafe(ctx, func(st *Status) error {
		if err := g.checkOthers(st); err != nil {
			return err
		}
		m := st.Member(g.node)
		began = m != nil
		if began && m.Raft != addr {
			return fmt.Errorf("%s is already a member, at %s: give the new node another id. If it succeeds a lost machine, run %s",
				m.Node, terminal.Safe(m.Raft), g.CommandLine("cluster replace", g.node, addr))
		}
		return g.checkUnused(st, addr)
	})
	switch {
	case err != nil:
		return err
	case began && g.asConfig:
		return g.start(ctx, st, st.Member(g.node))
	case began:
		return g.await(ctx)
	}
	return g.start(ctx, st, newMember(st.leader(), g.node, addr))
}

func checkRaftAddress(addr string) error {
	if err := address.Check(addr); err != nil {
		return exit.Usagef("%w", err)
	}
	if address.IsWildcard(addr) || address.Port(addr) == 0 {
		return exit.Usagef("%s: other nodes can't connect to this address; expected host:port", addr)
	}
	return nil
}

// checkUnused returns an error if another member has the Raft address.
func (g *guide) checkUnused(st *Status, addr string) error {
	if other := st.find(func(m Member) bool { return m.Raft == addr && m.Node != g.node }); other != nil {
		return fmt.Errorf("%s is already the address of %s", addr, terminal.Safe(other.Node))
	}
	return nil
}

// newMember returns a new node with the ports of the member like, on the host of raft.
func newMember(like *Member, id, raft string) *Member {
	m := model.Member{Node: id, Raft: raft, Client: moved(like.Client, like.Raft, raft), HTTP: moved(like.HTTP, like.Raft, raft)}
	for _, seat := range like.Seats {
		m.Seats = append(m.Seats, moved(seat, like.Raft, raft))
	}
	return &Member{Member: m}
}

// moved returns the address addr of the node with raft address from, changed to fit a node with raft address to. If both run on one
// host, the port moves by the distance of their raft ports.
func moved(addr, from, to string) string {
	if _, _, err := net.SplitHostPort(address.Plain(addr)); err != nil {
		return addr
	}
	host, port := address.Host(addr), address.Port(addr)
	if address.Host(from) == address.Host(to) {
		port += address.Port(to) - address.Port(from)
		if port < 1 || port > 65535 {
			port = 0 // any that is free
		}
	}
	if address.IsExternal(addr) || !address.IsExternal(from) {
		host = address.Host(to)
	}
	return address.With(addr, host, port)
}
