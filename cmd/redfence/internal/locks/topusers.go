package locks

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// topUsers is the number of users that a sample names.
const topUsers = 5

// readUsers returns the heaviest users, or none after an error. A refusal is final: each one would be in the audit log.
func (s *sampler) readUsers(ctx context.Context) []model.UserUsage {
	if s.usersRefused {
		return nil
	}
	v, err := s.Do(ctx, "redfence", "usage")
	if err != nil {
		s.usersRefused = strings.Contains(err.Error(), errtext.NoPerm)
		return nil
	}
	usage := model.ParseUsage(operator.Value(v))
	return usage.Heaviest(topUsers)
}

// userObjects returns the users of a sample for programs.
func (s *sample) userObjects() []any {
	users := make([]any, len(s.users))
	for i, u := range s.users {
		users[i] = map[any]any{"user": u.User, "deleted": u.Deleted, "memory_bytes": u.Memory, "maxmemory": u.MaxMemory,
			"connections": u.Connections, "node_connections": u.NodeConnections, "maxclients": u.MaxClients}
	}
	return users
}

// writeUsers writes the table of users and an empty line, and returns the number of lines. It writes nothing for a cluster that only the
// default user uses, without a quota.
func (s *sample) writeUsers(w io.Writer, columns int) (lines int, err error) {
	if len(s.users) == 0 || len(s.users) == 1 && s.users[0].User == acl.Default && s.users[0].MaxMemory == 0 && s.users[0].MaxClients == 0 {
		return 0, nil
	}
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "USER", Min: 12}, {Title: "MEMORY", Right: true}, {Title: "QUOTA", Right: true, Drop: 1},
		{Title: "CONNECTIONS", Right: true}, {Title: "NODE QUOTA", Right: true, Drop: 2},
	}}
	for _, u := range s.users {
		name := printable.Name(u.User)
		if u.Deleted {
			name += " (deleted)"
		}
		t.Add(name, terminal.Bytes(u.Memory), quotaText(u.MemoryShare(), u.MaxMemory, bytesize.Size(u.MaxMemory).String()),
			terminal.Count(u.Connections), quotaText(u.ClientsShare(), u.MaxClients, terminal.Count(u.MaxClients)))
	}
	if err := t.Write(w, columns); err != nil {
		return 0, err
	}
	_, err = fmt.Fprintln(w)
	return len(s.users) + 2, err
}

// quotaText returns the part of a quota that is in use, or a dash for no quota.
func quotaText(share float64, quota int64, text string) string {
	if quota == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f%% of %s", 100*share, text)
}
