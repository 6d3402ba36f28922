package model

import (
	"cmp"
	"slices"

	"github.com/redfence/redfence/fsm/reply"
)

// OtherUsers is the name for the sum of the users that Heaviest leaves out. No user has a space in its name.
const OtherUsers = "other users"

// Usage is what the users of a cluster take of it.
type Usage struct {
	Nodes int64 // number of nodes whose connections are counted
	Users []UserUsage
}

// UserUsage is the memory and the connections of one user. A quota of 0 is none.
type UserUsage struct {
	User              string
	Deleted           bool // its keys or connections have outlived it
	Memory, MaxMemory int64
	Connections       int64 // on all nodes
	// NodeConnections are those on the node that has most of them. MaxClients limits these.
	NodeConnections, MaxClients int64
}

// MemoryShare returns the part of the memory quota that is in use, 0 without a quota.
func (u UserUsage) MemoryShare() float64 { return share(u.Memory, u.MaxMemory) }

// ClientsShare returns the part of the connection quota that is in use, 0 without a quota.
func (u UserUsage) ClientsShare() float64 { return share(u.NodeConnections, u.MaxClients) }

func share(used, quota int64) float64 {
	if quota == 0 {
		return 0
	}
	return float64(used) / float64(quota)
}

// Reply encodes the usage as REDFENCE USAGE returns it.
func (u *Usage) Reply() reply.Value {
	users := make([]reply.Value, len(u.Users))
	for i, x := range u.Users {
		users[i] = reply.Pairs(
			reply.String("user"), reply.String(x.User),
			reply.String("deleted"), reply.Truth(x.Deleted),
			reply.String("memory_bytes"), reply.Integer(x.Memory),
			reply.String("maxmemory"), reply.Integer(x.MaxMemory),
			reply.String("connections"), reply.Integer(x.Connections),
			reply.String("node_connections"), reply.Integer(x.NodeConnections),
			reply.String("maxclients"), reply.Integer(x.MaxClients),
		)
	}
	return reply.Pairs(reply.String("nodes"), reply.Integer(u.Nodes), reply.String("users"), reply.List(users...))
}

// ParseUsage decodes the result of Usage.Reply.
func ParseUsage(v reply.Value) Usage {
	return Usage{Nodes: field(v, "nodes").Int, Users: parseList(field(v, "users"), func(v reply.Value) UserUsage {
		return UserUsage{
			User: field(v, "user").Str, Deleted: field(v, "deleted").Int == 1, Memory: field(v, "memory_bytes").Int, MaxMemory: field(v, "maxmemory").Int,
			Connections: field(v, "connections").Int, NodeConnections: field(v, "node_connections").Int, MaxClients: field(v, "maxclients").Int,
		}
	})}
}

// measures are the ways in which a user can be the cause of a shortage.
var measures = []func(UserUsage) float64{
	func(u UserUsage) float64 { return float64(u.Memory) },
	func(u UserUsage) float64 { return float64(u.Connections) },
	UserUsage.MemoryShare,
	UserUsage.ClientsShare,
}

// Heaviest returns up to n users, sorted by memory, and behind them the sum of all others as OtherUsers if there are any. It takes in
// turn the user with the most memory, the most connections, and the largest part in use of each quota.
func (u *Usage) Heaviest(n int) []UserUsage {
	rest := slices.Clone(u.Users)
	var first []UserUsage
	for turn := 0; len(first) < n && len(rest) > 0; turn++ {
		measure, best := measures[turn%len(measures)], 0
		for i := range rest {
			if measure(rest[i]) > measure(rest[best]) {
				best = i
			}
		}
		if measure(rest[best]) > 0 || turn >= n*len(measures) { // by then only idle users are left
			first, rest = append(first, rest[best]), slices.Delete(rest, best, best+1)
		}
	}
	slices.SortFunc(first, ByMemory)
	if len(rest) == 0 {
		return first
	}
	sum := UserUsage{User: OtherUsers}
	for _, x := range rest {
		sum.Memory, sum.Connections = sum.Memory+x.Memory, sum.Connections+x.Connections
	}
	return append(first, sum)
}

// ByMemory orders users by their memory, the largest first, and then by name.
func ByMemory(a, b UserUsage) int {
	return cmp.Or(cmp.Compare(b.Memory, a.Memory), cmp.Compare(a.User, b.User))
}
