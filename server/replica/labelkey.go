package replica

import (
	"maps"
	"slices"
)

// LabelKey returns a random string that no client can read. It is the same on all members and after a restart, until the member with the
// lowest node id or its disk changes. The cluster's id would not do: clients and probes learn it.
func (n *Node) LabelKey() string {
	members := n.peers.All()
	if len(members) == 0 {
		return n.self.Get().Disk
	}
	return members[slices.Min(slices.Collect(maps.Keys(members)))].Disk
}
