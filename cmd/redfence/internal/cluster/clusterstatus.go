package cluster

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

func newClusterStatus() *cobra.Command {
	var o operator.Target
	var asJSON, check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Diagnose the nodes: quorum, faults, and how to fix them",
		Long: `Diagnose a cluster: whether it has a quorum, which nodes are down and since when, and how to fix
each fault. It also shows the leader, and each node's vote, lag and version. Any node can answer.
It warns if healthy nodes refuse locks: at --maxmemory or --maxclients, or to a Redlock client with
the wrong ports. It also warns if the node's --cluster list names nodes that are not members.

Use this command when something is wrong, and between the steps of a rolling restart. For an
overview of ports and lock counts, use redfence status.

With --check it is a readiness probe. It prints nothing, and exits with 0 if the node at --addr can
serve, or with 1 and the reason on standard error. Other nodes that are down and a brief election
don't fail it. In a container:

  HEALTHCHECK CMD ["/redfence","cluster","status","--check"]`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if check {
				return checkNode(cmd.Context(), o, asJSON)
			}
			st, err := Diagnose(cmd.Context(), &o)
			if err != nil {
				return err
			}
			if asJSON {
				return terminal.WriteJSON(cmd.OutOrStdout(), withRemedies(st, &o))
			}
			st.askClientLoads(cmd.Context(), o)
			return writeCluster(cmd.OutOrStdout(), st, &o)
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print everything as JSON")
	bindCheck(cmd, &check)
	return cmd
}

// withRemedies returns the object that redfence status --json prints, with the state of each member and the remedy added.
func withRemedies(st *Status, o *operator.Target) any {
	for i, m := range st.Members {
		if fields, ok := st.fields["members"].([]any)[i].(map[any]any); ok {
			fields["state"], fields["todo"] = m.State, m.remedy(st, o)
		}
	}
	all, up, quorum := st.Votes()
	st.fields["votes"] = map[any]any{"all": all, "there": up, "needed": quorum}
	return st.fields
}

func writeCluster(w io.Writer, st *Status, o *operator.Target) error {
	if st.hasStartedDiverged() {
		return writeUnloaded(w, st)
	}
	all, up, quorum := st.Votes()
	if all == 0 {
		fmt.Fprintf(w, "no cluster yet\n")
	} else {
		state := "up"
		if slices.ContainsFunc(st.Members, func(m Member) bool { return m.State == stateUnready }) {
			state = "ready"
		}
		fmt.Fprintf(w, "cluster %s, leader %s, term %v: %d of %d voting nodes are %s, %d are needed\n", terminal.Safe(st.Cluster), terminal.Safe(st.Leader), st.fields["term"], up, all, state, quorum)
	}
	fmt.Fprintf(w, "asked %s, which is %s\n\n", terminal.Safe(st.Node), readiness(st))
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "NODE", Min: 8}, {Title: "STATE"}, {Title: "VOTE"}, {Title: "LAG"}, {Title: "VERSION", Drop: 1}, {Title: "CLIENTS"}, {Title: "RAFT", Drop: 2},
	}}
	for _, m := range st.Members {
		vote := "no"
		if m.Voter {
			vote = "yes"
		}
		t.Add(terminal.Safe(m.Node), m.State, vote, knownText(m.Lag), terminal.Safe(m.Version), terminal.Safe(m.Client), terminal.Safe(m.Raft))
	}
	columns, _ := terminal.Size(w)
	if err := t.Write(w, columns); err != nil {
		return err
	}
	if st.Member(st.Node) == nil {
		fmt.Fprintf(w, "\n%s is not a member of a cluster: %s\n", terminal.Safe(st.Node), terminal.Safe(st.NotReady))
	}
	for _, m := range st.Members {
		if remedy := m.remedy(st, o); remedy != "" {
			fmt.Fprintf(w, "\n%s\n", remedy)
		}
	}
	if slow := st.slowStorage(); slow != "" {
		fmt.Fprintf(w, "\n%s\n  If that lasts, see docs/operations.md#a-slow-disk\n", slow)
	}
	for _, warning := range st.warnings(o) {
		fmt.Fprintf(w, "\nwarning: %s\n", warning)
	}
	return nil
}

// remedy describes the fault of a member and how to fix it, "" if the member is healthy.
func (m *Member) remedy(st *Status, o *operator.Target) string {
	node, what := terminal.Safe(m.Node), ""
	switch {
	case m.State == stateHalted:
		return fmt.Sprintf("%s is running but halted: %s", node, terminal.Safe(m.reason))
	case m.Diverged != "":
		return fmt.Sprintf("%s has %s: %s", node, m.Divergence(), seeDiverged)
	case m.certRefused:
		return fmt.Sprintf("%s runs, but %s. Renew the files that it was started with.", node, terminal.Safe(m.reason))
	case m.Fault != "" && (m.State != stateCutOff || m.Fault != m.reason):
		return fmt.Sprintf("%s runs, but can't serve: %s\n  If that lasts, see docs/operations.md#partial-faults", node, terminal.Safe(m.Fault))
	case m.State == stateCutOff:
		return fmt.Sprintf("%s runs, and the leader has not heard it %s. It says: %s. Check that they can reach each other's Raft ports.", node, m.downFor(), terminal.Safe(m.reason))
	case m.State == stateDown && st.Leader == "":
		return fmt.Sprintf("%s does not answer at %s with the data of this cluster: start it if it is down. Nothing is granted until a majority runs.\n"+
			"  If a majority has lost its data for good: redfence recover --help", node, terminal.Safe(m.Client))
	case m.State == stateDown:
		if long := m.downFor(); long != "" {
			what = " " + long
		}
		return fmt.Sprintf("%s is down%s: start it again.\n  If its data is lost: %s\n"+
			"  If its machine is lost, give that command the successor's Raft address too.\n  If it gets no successor: %s",
			node, what, o.CommandLine("cluster replace", m.Node), o.CommandLine("cluster remove", m.Node))
	case m.State == stateUnknown && st.Leader != "":
		return fmt.Sprintf("Only the leader knows whether %s is up, and it can't be reached from here: give the address of %s as --addr.", node, terminal.Safe(st.Leader))
	case m.State == stateCatching:
		return fmt.Sprintf("%s gets its vote when it has caught up.", node)
	case m.reason != "":
		return fmt.Sprintf("%s can't serve: %s", node, terminal.Safe(m.reason))
	case m.ClockFault() != "":
		return fmt.Sprintf("%s's %s: check NTP on all nodes. Relative TTLs are not affected.\n"+
			"  If the clocks are right, TIME is wrong: see RedfenceClockOffset in docs/operations.md", node, m.ClockFault())
	}
	return ""
}

// downFor returns how long the member has been silent towards the leader, "" if that is unknown. It is a minimum if the member has not
// answered since the leader's election.
func (m *Member) downFor() string {
	if m.Heard < 0 {
		return ""
	}
	long := m.Heard.Round(time.Second).String()
	if m.Lag < 0 {
		long = "at least " + long
	}
	return fmt.Sprintf("for %s, since %s", long, time.Now().Add(-m.Heard).Format(time.DateTime))
}
