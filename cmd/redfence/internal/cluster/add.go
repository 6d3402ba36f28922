package cluster

import (
	"context"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/model"
)

func newAdd() *cobra.Command {
	var g guide
	cmd := &cobra.Command{
		Use:   "add NODE ADDR",
		Short: "Add a node to the cluster",
		Long: `Add a node to the cluster. NODE is its new id, and ADDR the address at which the other nodes reach
its Raft port.

A new node joins by itself when it starts. This command checks that this is safe now, prints the
command that starts the node, and waits until the node is a voter. Run it again to resume waiting.`,
		Example: `  redfence cluster add n4 10.0.0.4:7379`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.run(cmd, args[0], func(ctx context.Context) error { return g.add(ctx, args[1]) })
		},
	}
	g.bind(cmd)
	return cmd
}

func (g *guide) add(ctx context.Context, addr string) error {
	if err := address.Check(addr); err != nil {
		return exit.Usagef("%w", err)
	}
	if address.IsWildcard(addr) || address.Port(addr) == 0 {
		return exit.Usagef("%s: other nodes can't connect to this address; expected host:port", addr)
	}
	began := false
	st, err := g.whenSafe(ctx, func(st *Status) error {
		for _, m := range st.Members {
			switch {
			case m.Node == g.node && m.Raft == addr:
				began = true
			case m.Node == g.node:
				return fmt.Errorf("%s is already a member, at %s: give the new node another id, or see redfence cluster replace", m.Node, terminal.Safe(m.Raft))
			case m.Raft == addr:
				return fmt.Errorf("%s is already the address of %s", addr, terminal.Safe(m.Node))
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case began:
		return g.await(ctx)
	}
	return g.start(ctx, st, newMember(st.leader(), g.node, addr))
}

// newMember returns a new node with the leader's ports on the host of raft.
func newMember(leader *Member, id, raft string) *Member {
	m := model.Member{Node: id, Raft: raft, Client: moved(leader.Client, leader.Raft, raft), HTTP: moved(leader.HTTP, leader.Raft, raft)}
	for _, seat := range leader.Seats {
		m.Seats = append(m.Seats, moved(seat, leader.Raft, raft))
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
		if port += address.Port(to) - address.Port(from); port < 1 || port > 65535 {
			port = 0 // any that is free
		}
	}
	if address.IsExternal(addr) || !address.IsExternal(from) {
		host = address.Host(to)
	}
	return address.With(addr, host, port)
}
