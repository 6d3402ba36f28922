package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server"
)

func newStatus() *cobra.Command {
	var o operator
	var asJSON, check bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the nodes of a cluster, who leads, how far each is, and how many locks there are",
		Long: `Show what a node knows of its cluster: the nodes, who leads, the term, how far
each node is behind, and how many locks each kind of port holds.

Only a leader knows the lag of others, and what was done a moment ago. When the
node asked is a follower, status asks the leader for both, if it can be reached.
Where nobody leads it asks the other nodes whether they are there.

redfence cluster status shows what is wrong with a node, and what to do.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if check {
				return o.check(cmd.Context(), asJSON)
			}
			st, err := o.gather(cmd.Context())
			if err != nil {
				return err
			}
			if asJSON {
				return writeJSON(cmd.OutOrStdout(), plain(st))
			}
			if orDash(st["leader"]) == "-" {
				o.findSilent(cmd.Context(), st)
			}
			return writeStatus(cmd.OutOrStdout(), st)
		},
	}
	o.bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print everything as JSON")
	bindCheck(cmd, &check)
	return cmd
}

// gather returns the status of the node that is asked. It adds the fields that only the leader knows, if the leader can be reached.
func (o *operator) gather(ctx context.Context) (map[any]any, error) {
	v, err := o.ask(ctx, "redfence", "status")
	if err != nil {
		return nil, err
	}
	st := asMap(v)
	if leader := leaderAddr(st); leader != "" {
		// The leader's status is more recent. Without it the follower's is used.
		if told := o.hear(ctx, leader); told != nil && told["cluster"] == st["cluster"] {
			adoptCommon(st, told)
		}
	}
	return st, nil
}

// hear returns the status of another node, or nil if it doesn't answer within nodeTimeout. The node may have just died, or its
// address may lead elsewhere from this machine.
func (o operator) hear(ctx context.Context, addr string) map[any]any {
	told, _ := o.hearOr(ctx, addr)
	return told
}

// hearOr is hear with the error of a node that can't be asked.
func (o operator) hearOr(ctx context.Context, addr string) (map[any]any, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	o.addr, o.member = addr, true
	v, err := o.ask(ctx, "redfence", "status")
	return asMap(v), err
}

// findSilent marks the members that don't answer, for a cluster without a leader. They are what the majority lacks. A member
// whose address is unknown, or leads to another node from here, counts as silent.
func (o operator) findSilent(ctx context.Context, st map[any]any) {
	for _, m := range members(st) {
		if m["node"] == st["node"] {
			continue
		}
		o.addr, o.member = fmt.Sprint(m["client"]), true
		client, err := o.connect(ctx)
		if m["silent"] = err != nil || !answers(ctx, client); err == nil {
			client.Close()
		}
		if m["silent"] == false {
			told := o.hear(ctx, o.addr)
			m["silent"] = told != nil && told["node"] != m["node"]
		}
	}
}

// asMap returns the map in a node's reply, or nil if the reply is no map.
func asMap(v any) map[any]any {
	m, _ := v.(map[any]any)
	return m
}

func members(st map[any]any) []map[any]any {
	list, _ := st["members"].([]any)
	out := make([]map[any]any, len(list))
	for i, m := range list {
		out[i] = asMap(m)
	}
	return out
}

// leaderAddr returns the leader's address for clients, or "" if the node that was asked leads or doesn't know.
func leaderAddr(st map[any]any) string {
	for _, m := range members(st) {
		if m["leader"] == int64(1) && m["node"] != st["node"] {
			return fmt.Sprint(m["client"])
		}
	}
	return ""
}

// adoptCommon copies the fields that describe the cluster from the leader's status.
func adoptCommon(st, leader map[any]any) {
	for _, name := range []string{"members", "commit_index", "tokens", "locks", "locks_without_lease", "memory_bytes"} {
		st[name] = leader[name]
	}
}

func writeStatus(w io.Writer, st map[any]any) error {
	fmt.Fprintf(w, "cluster %s, asked %s (%s), leader %s, term %v, %v entries, last token %v\n",
		shown(st["cluster"]), shown(st["node"]), readiness(st), shown(st["leader"]), st["term"], st["commit_index"], st["tokens"])
	fmt.Fprintf(w, "locks: %s\n\n", lockCounts(st))
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "NODE", Min: 8}, {Title: "ROLE"}, {Title: "LAG"}, {Title: "HEARD", Drop: 4}, {Title: "CLIENTS"},
		{Title: "SEATS", Drop: 1}, {Title: "RAFT", Drop: 3}, {Title: "HTTP", Drop: 5}, {Title: "VERSION", Drop: 2},
	}}
	for _, m := range members(st) {
		t.Add(shown(m["node"]), memberRole(m), orDash(m["lag"]), heard(m), shown(m["client"]), shown(seatList(m)), shown(m["raft"]), shown(m["http"]), shown(m["version"]))
	}
	columns, _ := terminal.Size(w)
	return t.Write(w, columns)
}

func readiness(st map[any]any) string {
	if st["ready"] == int64(1) {
		return "ready"
	}
	return "not ready"
}

// lockCounts returns the number of locks of the shared port and of each seat as text.
func lockCounts(st map[any]any) string {
	locks := asMap(st["locks"])
	parts := []string{fmt.Sprintf("shared %v", orDash(locks["shared"]))}
	for seat := 1; ; seat++ {
		name := fmt.Sprintf("seat %d", seat)
		n, ok := locks[name]
		if !ok {
			return strings.Join(parts, ", ")
		}
		parts = append(parts, fmt.Sprintf("%s %v", name, n))
	}
}

func memberRole(m map[any]any) string {
	ms, _ := m["heard_ms"].(int64)
	switch {
	case m["leader"] == int64(1):
		return "leader"
	case m["silent"] == true, ms > server.MemberSilence.Milliseconds():
		return "silent"
	case m["voter"] == int64(1):
		return "follower"
	}
	return "no vote"
}

func heard(m map[any]any) string {
	ms, ok := m["heard_ms"].(int64)
	if !ok {
		return "-"
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

func seatList(m map[any]any) string {
	list, _ := m["seats"].([]any)
	if len(list) == 0 {
		return "-"
	}
	texts := make([]string, len(list))
	for i, s := range list {
		texts[i] = fmt.Sprint(s)
	}
	return strings.Join(texts, ",")
}

// orDash returns a value as text, or a dash if it is unknown.
func orDash(v any) string {
	if v == nil || v == "" {
		return "-"
	}
	return fmt.Sprint(v)
}
