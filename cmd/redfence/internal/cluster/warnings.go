package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/internal/errtext"
)

// fullPercent is the part of --maxmemory and of --maxclients from which the status warns. Full memory stays below 100, since a refused
// command is rolled back.
const fullPercent = 95

// clientLoad is the number of a node's connections, and its --maxclients. Both are 0 if they are unknown.
type clientLoad struct{ clients, limit int64 }

func (st *Status) clientLoad() clientLoad {
	return clientLoad{operator.Value(st.fields["clients"]).Int, operator.Value(st.fields["maxclients"]).Int}
}

// askClientLoads asks each member that is up for its connections: --maxclients applies to each node by itself.
func (st *Status) askClientLoads(ctx context.Context, t operator.Target) {
	var asked sync.WaitGroup
	for i := range st.Members {
		switch m := &st.Members[i]; {
		case m.Node == st.Node:
			m.load = st.clientLoad()
		case !m.IsAway():
			asked.Go(func() {
				own, err := StatusOf(ctx, t, m.Client)
				if own.Node == m.Node && own.Cluster == st.Cluster {
					m.load = own.clientLoad()
				}
				m.full = err != nil && strings.HasSuffix(err.Error(), errtext.MaxClients)
			})
		}
	}
	asked.Wait()
}

// grantWarnings returns the reasons why clients may get no locks although the nodes are healthy, each with its remedy.
func (st *Status) grantWarnings(o *operator.Target) (warnings []string) {
	if percent := 100 * float64(st.Memory) / float64(st.MaxMemory); st.MaxMemory > 0 && percent >= fullPercent {
		warnings = append(warnings, fmt.Sprintf("keys use %.0f%% of --maxmemory %s: at the limit new locks get OOM, and no key is evicted.\n"+
			"  Delete leaked or cached keys, or raise --maxmemory on all nodes.\n  To see the memory of each user: %s",
			percent, bytesize.Size(st.MaxMemory), o.CommandLine("top")))
	}
	for _, m := range st.Members {
		if warning := m.clientsWarning(); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	if last, ok := st.fields["misdirected"].(map[any]any); ok {
		age := time.Duration(operator.Value(last["age_ms"]).Int) * time.Millisecond
		warnings = append(warnings, fmt.Sprintf("a Redlock client seems to list the wrong ports, last seen %v ago; see docs/redlock.md#seats\n  %s",
			age.Round(time.Second), terminal.Safe(operator.Value(last["hint"]).Str)))
	}
	return warnings
}

// warnings returns what needs attention although the nodes are healthy, each with its remedy.
func (st *Status) warnings(o *operator.Target) []string {
	warnings := st.grantWarnings(o)
	if warning := st.notMembersWarning(); warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

// notMembersWarning returns the warning for a node whose --cluster list has nodes that are not members, or "". Such a node can't tell
// whether it was first started alone, or the others were removed.
func (st *Status) notMembersWarning() string {
	var ids []string
	for _, id := range operator.Value(st.fields["not_members"]).Elems {
		if st.Member(id.Str) == nil { // the members may be the leader's, which are more recent
			ids = append(ids, terminal.Safe(id.Str))
		}
	}
	if len(ids) == 0 {
		return ""
	}
	how := "To add a node,"
	if st.isMembersOnly() {
		how = "Clients need a login, so all nodes need a cluster secret or mTLS. To add a node then,\n "
	}
	return fmt.Sprintf("the cluster has %s, but the --cluster list of %s also names %s.\n"+
		"  "+how+" start it with that list and an empty data directory. If it was first started without the list,\n"+
		"  it has a cluster of its own: see docs/cluster.md#a-node-that-was-started-alone\n"+
		"  If you have removed it, delete it from the list. The warning ends with the next restart of %[2]s.",
		terminal.Plural(int64(len(st.Members)), "member"), terminal.Safe(st.Node), strings.Join(ids, ", "))
}

// isMembersOnly reports whether the node lets no other join without a cluster secret or mTLS.
func (st *Status) isMembersOnly() bool { return st.fields["members_only"] == int64(1) }

// clientsWarning returns the warning for a member at or near --maxclients, or "".
func (m *Member) clientsWarning() string {
	const remedy = ": at the limit it refuses new clients.\n" +
		"  Find leaked connections with CLIENT LIST on that node, or raise --maxclients and ulimit -n."
	switch {
	case m.full:
		return terminal.Safe(m.Node) + " has reached --maxclients" + remedy
	case m.load.limit > 0 && 100*m.load.clients >= fullPercent*m.load.limit:
		return fmt.Sprintf("%s has %d connections of --maxclients %d%s", terminal.Safe(m.Node), m.load.clients, m.load.limit, remedy)
	}
	return ""
}
