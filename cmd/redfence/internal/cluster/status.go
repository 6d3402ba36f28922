package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// NewStatus returns `redfence status`.
func NewStatus() *cobra.Command {
	var o operator.Target
	var asJSON, check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show an overview: leader, nodes, ports and lock counts",
		Long: `Show an overview of a cluster: the leader, term and commit index, the number of locks on each kind
of port, and each node's role, lag, addresses and version. If a node has a --leader-priority, the
priorities are shown, too. A second table has the proxies that reach the node.

Use this command to look up addresses and counts. When something is wrong, use redfence cluster
status, which diagnoses each node and says how to fix it.

Only the leader knows the lag of the other nodes, so status also queries the leader if --addr is a
follower. Without a leader it checks which nodes respond.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if check {
				return checkNode(cmd.Context(), o, asJSON)
			}
			st, err := gather(cmd.Context(), &o)
			if err != nil {
				return err
			}
			if asJSON {
				return terminal.WriteJSON(cmd.OutOrStdout(), st.fields)
			}
			st.diagnoseMembers(cmd.Context(), o)
			st.askClientLoads(cmd.Context(), o)
			return writeStatus(cmd.OutOrStdout(), st, &o)
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print everything as JSON")
	bindCheck(cmd, &check)
	return cmd
}

func writeStatus(w io.Writer, st *Status, o *operator.Target) error {
	if st.hasStartedDiverged() {
		return writeUnloaded(w, st)
	}
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "NODE", Min: 8}, {Title: "ROLE"}, {Title: "LAG"}, {Title: "HEARD", Drop: 3}, {Title: "CLIENTS"},
		{Title: "SEATS", Drop: 1}, {Title: "RAFT", Drop: 2}, {Title: "HTTP", Drop: 4}, {Title: "VERSION", Drop: 5},
	}}
	ranked := slices.ContainsFunc(st.Members, func(m Member) bool { return m.Priority > 0 })
	if ranked {
		t.Columns = slices.Insert(t.Columns, 2, terminal.Column{Title: "PRIORITY"})
	}
	for _, m := range st.Members {
		role, heard := m.Role(), "-"
		if m.Diverged == replica.HashHalted {
			role = stateHalted
		} else if m.IsAway() && (m.State != stateUnknown || st.Leader == "") {
			role = m.State
		}
		if m.Heard >= 0 {
			heard = m.Heard.String()
		}
		row := []string{terminal.Safe(m.Node), role, knownText(m.Lag), heard, terminal.Safe(m.Client), terminal.Safe(strings.Join(m.Seats, ",")), terminal.Safe(m.Raft), terminal.Safe(m.HTTP), terminal.Safe(m.Version)}
		if ranked {
			row = slices.Insert(row, 2, knownText(int64(m.Priority)))
		}
		t.Add(row...)
	}
	_, _ = fmt.Fprintf(w, "cluster %s, asked %s (%s), leader %s, term %v, commit index %v, last token %v\n",
		terminal.Safe(st.Cluster), terminal.Safe(st.Node), readiness(st), terminal.Safe(st.Leader), st.fields["term"], st.fields["commit_index"], st.fields["tokens"])
	fmt.Fprintf(w, "locks: %s\n", lockCounts(st))
	if st.Role == replica.RoleHalted {
		_, _ = fmt.Fprintf(w, "warning: %s is halted: %s\n", terminal.Safe(st.Node), terminal.Safe(st.NotReady))
	} else if own := st.Member(st.Node); st.NotReady != "" && (own == nil || own.Fault == "") {
		_, _ = fmt.Fprintf(w, "warning: %s can't serve: %s\n", terminal.Safe(st.Node), terminal.Safe(st.NotReady))
	}
	for _, m := range st.Members {
		if m.Diverged != "" && (m.Node != st.Node || st.Role != replica.RoleHalted) {
			_, _ = fmt.Fprintf(w, "warning: %s has %s: %s\n", terminal.Safe(m.Node), m.Divergence(), seeDiverged)
		}
		if m.Fault != "" {
			_, _ = fmt.Fprintf(w, "warning: %s can't serve: %s\n", terminal.Safe(m.Node), terminal.Safe(m.Fault))
		}
		if fault := m.ClockFault(); fault != "" {
			_, _ = fmt.Fprintf(w, "warning: %s's %s\n", terminal.Safe(m.Node), fault)
		}
	}
	if slow := st.slowStorage(); slow != "" {
		_, _ = fmt.Fprintf(w, "warning: %s\n", slow)
	}
	for _, warning := range st.warnings(o) {
		_, _ = fmt.Fprintf(w, "warning: %s\n", warning)
	}
	_, _ = fmt.Fprintln(w)
	columns, _ := terminal.Size(w)
	if err := t.Write(w, columns); err != nil {
		return err
	}
	return writeProxies(w, model.ParseProxies(operator.Value(st.fields["proxies"])), columns)
}

// writeProxies prints a table of the proxies, if there are any.
func writeProxies(w io.Writer, proxies []model.Proxy, columns int) error {
	if len(proxies) == 0 {
		return nil
	}
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "PROXY", Min: 8}, {Title: "ADDRESS", Drop: 1}, {Title: "VERSION", Drop: 2}, {Title: "NODE"}, {Title: "CLIENTS", Right: true}, {Title: "LAST MOVE"},
	}}
	for _, p := range proxies {
		moved := "-"
		if p.Cause != "" {
			moved = terminal.Span(p.Moved) + " ago, " + terminal.Safe(p.Cause)
		}
		t.Add(terminal.Safe(p.Host), terminal.Safe(address.Host(p.Addr)), terminal.Safe(p.Version), terminal.Safe(p.Node), terminal.Count(p.Clients), moved)
	}
	_, _ = fmt.Fprintln(w)
	return t.Write(w, columns)
}

// slowStorage returns a warning if the storage of the node that was asked is slow, else "".
func (st *Status) slowStorage() string {
	fsync := time.Duration(operator.Value(st.fields["fsync_ms"]).Int) * time.Millisecond
	if fsync < replica.SlowFsync {
		return ""
	}
	return fmt.Sprintf("%s has slow storage: an fsync takes %v, which delays commits and elections", terminal.Safe(st.Node), fsync)
}

// hasStartedDiverged reports whether the node was halted from its start. It has loaded nothing, so its counts would suggest an empty disk.
func (st *Status) hasStartedDiverged() bool {
	return st.fields["diverged"] == replica.HashHalted && len(st.Members) == 0
}

func writeUnloaded(w io.Writer, st *Status) error {
	_, err := fmt.Fprintf(w, "%s is halted: %s\nIt has not loaded its data. Ask another node for the status of the cluster.\n",
		terminal.Safe(st.Node), terminal.Safe(st.NotReady))
	return err
}

func readiness(st *Status) string {
	if st.Ready {
		return "ready"
	}
	return "not ready"
}

// knownText returns n, or a dash if it is negative, which means unknown.
func knownText(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// lockCounts returns the number of locks of the shared port and of each seat as text.
func lockCounts(st *Status) string {
	locks, _ := st.fields["locks"].(map[any]any)
	parts := []string{fmt.Sprintf("shared %v", terminal.OrDash(locks["shared"]))}
	for seat := 1; ; seat++ {
		name := fmt.Sprintf("seat %d", seat)
		n, ok := locks[name]
		if !ok {
			return strings.Join(parts, ", ")
		}
		parts = append(parts, fmt.Sprintf("%s %v", name, n))
	}
}
