package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

func newClusterStatus() *cobra.Command {
	var o operator
	var asJSON, check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the nodes of a cluster, what is wrong with one, and what to do",
		Long: `Show the nodes of a cluster: who leads, who has a vote, how many entries each node
lacks, and its version. Of a node that is away it says since when, and what to do.
Any node can be asked.

With --check it prints nothing: the exit status is 0 if the node that is asked can
serve, and 1 if it can't, with the reason on standard error. Other nodes that are
down and an election don't count. In a container:

  HEALTHCHECK CMD ["/redfence","cluster","status","--check"]`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if check {
				return o.check(cmd.Context(), asJSON)
			}
			st, err := o.view(cmd.Context())
			if err != nil {
				return err
			}
			list := o.diagnose(cmd.Context(), st)
			if asJSON {
				return writeJSON(cmd.OutOrStdout(), o.explained(st, list))
			}
			return o.writeCluster(cmd.OutOrStdout(), st, list)
		},
	}
	o.bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print everything as JSON")
	bindCheck(cmd, &check)
	return cmd
}

// explained returns the object that redfence status --json prints, with the state of each member and the remedy added.
func (o *operator) explained(st map[any]any, list []member) any {
	for i, m := range members(st) {
		m["state"], m["todo"] = list[i].state, list[i].todo(st, o)
	}
	all, there, needed := votes(list)
	st["votes"] = map[any]any{"all": all, "there": there, "needed": needed}
	return plain(st)
}

func (o *operator) writeCluster(w io.Writer, st map[any]any, list []member) error {
	all, there, needed := votes(list)
	if all == 0 {
		fmt.Fprintf(w, "no cluster yet\n")
	} else {
		fmt.Fprintf(w, "cluster %s, leader %s, term %v: %d of %d voting nodes are up, %d are needed\n", shown(st["cluster"]), shown(st["leader"]), st["term"], there, all, needed)
	}
	fmt.Fprintf(w, "asked %s, which is %s\n\n", shown(st["node"]), readiness(st))
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "NODE", Min: 8}, {Title: "STATE"}, {Title: "VOTE"}, {Title: "LAG"}, {Title: "VERSION", Drop: 1}, {Title: "CLIENTS"}, {Title: "RAFT", Drop: 2},
	}}
	for i := range list {
		m := &list[i]
		vote, lag := "no", "-"
		if m.voter {
			vote = "yes"
		}
		if m.lag >= 0 {
			lag = fmt.Sprint(m.lag)
		}
		t.Add(shown(m.node), m.state, vote, lag, shown(m.version), shown(m.client), shown(m.raft))
	}
	columns, _ := terminal.Size(w)
	if err := t.Write(w, columns); err != nil {
		return err
	}
	if !slices.ContainsFunc(list, func(m member) bool { return m.node == st["node"] }) {
		fmt.Fprintf(w, "\n%s is not a member of a cluster. It says: %s\n", shown(st["node"]), shown(st["not_ready"]))
	}
	for i := range list {
		if todo := list[i].todo(st, o); todo != "" {
			fmt.Fprintf(w, "\n%s\n", todo)
		}
	}
	return nil
}

// todo describes the fault of a member and its remedy, "" if the member is well.
func (m *member) todo(st map[any]any, o *operator) string {
	node, what := shown(m.node), ""
	switch {
	case m.state == stateHalted:
		return fmt.Sprintf("%s runs and serves nobody: %s", node, shown(m.why))
	case m.refused:
		return fmt.Sprintf("%s runs, but %s. Renew the files that it was started with.", node, shown(m.why))
	case m.state == stateCutOff:
		return fmt.Sprintf("%s runs, and the leader has not heard it %s. It says: %s. See that they reach each other's raft ports.", node, m.downFor(), shown(m.why))
	case m.state == stateDown && orDash(st["leader"]) == "-":
		return fmt.Sprintf("%s does not answer at %s with the data of this cluster: start it if it is down. Nothing is granted until a majority runs.\n"+
			"  If a majority has lost its data for good: redfence recover --help", node, shown(m.client))
	case m.state == stateDown:
		if long := m.downFor(); long != "" {
			what = " " + long
		}
		return fmt.Sprintf("%s is down%s: start it again.\n  If its data is lost: %s\n  If it is gone for good: %s",
			node, what, o.commandLine("cluster replace", m.node), o.commandLine("cluster remove", m.node))
	case m.state == stateCatching:
		return fmt.Sprintf("%s gets its vote when it has caught up.", node)
	case m.why != "":
		return fmt.Sprintf("%s can't serve: %s", node, shown(m.why))
	}
	return ""
}
