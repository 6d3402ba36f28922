package command

import "github.com/redfence/redfence/fsm/internal/rule"

// discoveryRows are the commands by which clients find the nodes: those of Redis Cluster and Redis Sentinel. The front end answers them.
var discoveryRows = []Spec{
	{Name: "cluster", Arity: -2, Group: "cluster", Since: "3.0.0",
		Summary: "Commands for clients in cluster mode."},
	{Name: "cluster|help", Arity: 2, Flags: Loading, Group: "cluster", Since: "5.0.0", Added: rule.NodesListed,
		Summary: "Lists the subcommands."},
	{Name: "cluster|info", Arity: 2, Flags: Loading, Group: "cluster", Since: "3.0.0", Added: rule.NodesListed,
		Summary: "Tells whether this node can serve, and how many nodes there are."},
	{Name: "cluster|keyslot", Arity: 3, Flags: Loading, Group: "cluster", Since: "3.0.0", Added: rule.NodesListed, Args: "key",
		Summary: "Returns the slot of a key."},
	{Name: "cluster|links", Arity: 2, Flags: Loading, Group: "cluster", Since: "7.0.0", Added: rule.NodesListed,
		Summary: "An empty list: the nodes are connected by Raft."},
	{Name: "cluster|myid", Arity: 2, Flags: Loading, Group: "cluster", Since: "3.0.0", Added: rule.NodesListed,
		Summary: "Returns the id of this node."},
	{Name: "cluster|myshardid", Arity: 2, Flags: Loading, Group: "cluster", Since: "7.2.0", Added: rule.NodesListed,
		Summary: "Returns the id of the only shard."},
	{Name: "cluster|nodes", Arity: 2, Flags: Loading, Group: "cluster", Since: "3.0.0", Added: rule.NodesListed,
		Summary: "Lists the nodes, one a line: the leader as the master of all slots, the others as its replicas."},
	{Name: "cluster|replicas", Arity: 3, Flags: Admin | Loading, Group: "cluster", Since: "5.0.0", Added: rule.NodesListed, Args: "node-id",
		Summary: "Lists the replicas of a node as CLUSTER NODES does."},
	{Name: "cluster|shards", Arity: 2, Flags: Loading, Group: "cluster", Since: "7.0.0", Added: rule.NodesListed,
		Summary: "Describes the only shard and its nodes."},
	{Name: "cluster|slaves", Arity: 3, Flags: Admin | Loading, Group: "cluster", Since: "3.0.0", Added: rule.NodesListed, Args: "node-id",
		Summary: "Lists the replicas of a node as CLUSTER NODES does."},
	{Name: "cluster|slots", Arity: 2, Flags: Loading, Group: "cluster", Since: "3.0.0", Added: rule.NodesListed,
		Summary: "Lists the nodes that serve the slots: all slots, the leader first."},
	{Name: "readonly", Arity: 1, Flags: Loading | Fast, Group: "cluster", Since: "3.0.0",
		Summary: "Accepted: every node serves all commands, and reads are linearizable."},
	{Name: "readwrite", Arity: 1, Flags: Loading | Fast, Group: "cluster", Since: "3.0.0",
		Summary: "Accepted: every node serves all commands."},
	{Name: "asking", Arity: 1, Flags: Fast, Group: "cluster", Since: "3.0.0",
		Summary: "Accepted: no slot is ever migrated."},

	sentinelRow("sentinel", -2, "", "Commands for clients that find the master by a Sentinel."),
	sentinelRow("sentinel|ckquorum", 3, "master-name", "Tells whether enough nodes are up to elect a leader."),
	sentinelRow("sentinel|get-master-addr-by-name", 3, "master-name", "Returns host and port of the leader, or of another node while there is none."),
	sentinelRow("sentinel|help", 2, "", "Lists the subcommands."),
	sentinelRow("sentinel|master", 3, "master-name", "Describes the leader."),
	sentinelRow("sentinel|masters", 2, "", "Describes the leader, once for each name that clients call it by."),
	sentinelRow("sentinel|myid", 2, "", "Returns the id of this node."),
	sentinelRow("sentinel|replicas", 3, "master-name", "Describes the other nodes."),
	sentinelRow("sentinel|sentinels", 3, "master-name", "Describes the other nodes as Sentinels."),
	sentinelRow("sentinel|slaves", 3, "master-name", "Describes the other nodes."),
}

func sentinelRow(name string, arity int, args, summary string) Spec {
	return Spec{
		Name: name, Arity: arity, Flags: NoScript | Loading, Group: "sentinel", Since: "2.8.4", Args: args, Summary: summary,
		Added: rule.NodesListed, Text: UnknownInScript,
	}
}
