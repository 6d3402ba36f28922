package server

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/model"
	"github.com/redfence/redfence/server/printable"
	"github.com/redfence/redfence/server/replica"
)

// The memory and the connections of each user, for REDFENCE USAGE, the console and the metrics.

// memoryCounter is a Backend that counts the memory of each user.
type memoryCounter interface{ MemoryByUser() []fsm.UserMemory }

var _ memoryCounter = (*replica.Node)(nil)

// connectionsAsked is the broadcast query for the connections of each user.
const connectionsAsked = "connections"

// tellConnections answers connectionsAsked with a map from users to numbers.
func (s *Server) tellConnections() string {
	counts := reply.Pairs()
	for user, n := range s.connectionsByUser() {
		counts.Elems = append(counts.Elems, reply.String(user), reply.Integer(int64(n)))
	}
	return string(reply.Append(nil, counts))
}

// clusterUsage returns the usage with the connections of all nodes, or only of this one if the others don't answer within UsageTimeout.
func (s *Server) clusterUsage(ctx context.Context) model.Usage {
	ctx, cancel := context.WithTimeout(ctx, UsageTimeout)
	defer cancel()
	answers, _ := s.backend.Survey(ctx, connectionsAsked) // Usage.Nodes shows what is missing
	return s.usage(answers)
}

// usage returns the users that have memory, connections or a quota, sorted by memory. others has the answers of other nodes to
// connectionsAsked.
func (s *Server) usage(others []string) (out model.Usage) {
	byName := map[string]model.UserUsage{}
	if b, ok := s.backend.(memoryCounter); ok {
		for _, m := range b.MemoryByUser() {
			byName[m.User] = model.UserUsage{Memory: m.Bytes}
		}
	}
	for _, answer := range append(others, s.tellConnections()) {
		counts, _, err := reply.Decode([]byte(answer))
		if err != nil { // a node of an older version
			continue
		}
		out.Nodes++
		for e := counts.Elems; len(e) > 1; e = e[2:] {
			u := byName[e[0].Str]
			u.Connections, u.NodeConnections = u.Connections+e[1].Int, max(u.NodeConnections, e[1].Int)
			byName[e[0].Str] = u
		}
	}
	users := s.backend.Users()
	for _, user := range users.All() {
		if user.MaxMemory() > 0 || user.MaxClients() > 0 {
			u := byName[user.Name]
			u.MaxMemory, u.MaxClients = user.MaxMemory(), int64(user.MaxClients())
			byName[user.Name] = u
		}
	}
	for name, u := range byName {
		u.User, u.Deleted = name, users.Find(name) == nil
		byName[name] = u
	}
	out.Users = slices.SortedFunc(maps.Values(byName), model.ByMemory)
	return out
}

// warnIfOutOfMemory logs, once a minute, that an error reply is a refusal by --maxmemory. The state doesn't show that: a refused command is
// rolled back, so the memory stays below the limit.
func (s *Server) warnIfOutOfMemory(refusal reply.Value) {
	const text = "commands are refused: maxmemory is reached; redfence top shows the users that take most"
	if strings.Contains(refusal.Str, "used memory > 'maxmemory'") && s.log.Due(text) {
		s.log.Warn(text, "memory_bytes", s.backend.Status().Memory)
	}
}

// redfenceUsage executes REDFENCE USAGE, which `redfence top` reads.
func redfenceUsage(c *connection, _ []string) reply.Value {
	c.flushBatch()
	c.awaitOwnWrites()
	usage := c.server.clusterUsage(c.server.ctx)
	return usage.Reply()
}

var (
	userMemoryMetric = metric{"redfence_user_memory_bytes", "gauge", "user",
		"Memory of a user's keys and sessions. The 20 users that take most, or most of a quota, have series; the rest are summed as \"other users\"."}
	userMaxMemoryMetric = metric{"redfence_user_memory_bytes_max", "gauge", "user",
		"Memory quota of a user that has one, for the users in redfence_user_memory_bytes."}
	userConnectionsMetric = metric{"redfence_user_connections", "gauge", "user",
		"Connections of a user to this node, for the users in redfence_user_memory_bytes."}
	userMaxClientsMetric = metric{"redfence_user_connections_max", "gauge", "user",
		"Connection quota of a user that has one, for the users in redfence_user_memory_bytes."}
)

// collectUsage emits the metrics of the heaviest users.
func (s *Server) collectUsage(out chan<- prometheus.Metric) {
	usage, seen := s.usage(nil), map[string]bool{}
	for _, u := range usage.Heaviest(UsersInMetrics) {
		label := userLabel(u.User)
		if seen[label] { // two series with one label would fail the whole request
			continue
		}
		seen[label] = true
		emit(out, userMemoryMetric, float64(u.Memory), label)
		emit(out, userConnectionsMetric, float64(u.Connections), label)
		if u.MaxMemory > 0 {
			emit(out, userMaxMemoryMetric, float64(u.MaxMemory), label)
		}
		if u.MaxClients > 0 {
			emit(out, userMaxClientsMetric, float64(u.MaxClients), label)
		}
	}
}

// userLabel returns the name of a user as a printable label of bounded length.
func userLabel(user string) string {
	if len(user) > userLabelMax {
		user = strings.ToValidUTF8(user[:userLabelMax], "") + "..."
	}
	return printable.Name(user)
}
