package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands by which clients find the nodes: those of Redis Cluster and Redis Sentinel. Package server answers nearly all.

var nodeRows = []Spec{
	{Name: "cluster", Arity: -2, Where: Edge, Group: "cluster", Since: "3.0.0",
		Summary: "Commands for clients in cluster mode."},
	{Name: "cluster|help", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "5.0.0", added: rule.NodesListed,
		Summary: "Lists the subcommands."},
	{Name: "cluster|info", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "3.0.0", added: rule.NodesListed,
		Summary: "Tells whether this node can serve, and how many nodes there are."},
	{Name: "cluster|links", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "7.0.0", added: rule.NodesListed,
		Summary: "An empty list: the nodes are connected by Raft."},
	{Name: "cluster|myid", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "3.0.0", added: rule.NodesListed,
		Summary: "Returns the id of this node."},
	{Name: "cluster|myshardid", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "7.2.0", added: rule.NodesListed,
		Summary: "Returns the id of the only shard."},
	{Name: "cluster|nodes", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "3.0.0", added: rule.NodesListed,
		Summary: "Lists the nodes, one a line: the leader as the master of all slots, the others as its replicas."},
	{Name: "cluster|replicas", Arity: 3, Flags: Admin | Loading, Where: Edge, Group: "cluster", Since: "5.0.0", added: rule.NodesListed, Args: "node-id",
		Summary: "Lists the replicas of a node as CLUSTER NODES does."},
	{Name: "cluster|shards", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "7.0.0", added: rule.NodesListed,
		Summary: "Describes the only shard and its nodes."},
	{Name: "cluster|slaves", Arity: 3, Flags: Admin | Loading, Where: Edge, Group: "cluster", Since: "3.0.0", added: rule.NodesListed, Args: "node-id",
		Summary: "Lists the replicas of a node as CLUSTER NODES does."},
	{Name: "cluster|slots", Arity: 2, Flags: Loading, Where: Edge, Group: "cluster", Since: "3.0.0", added: rule.NodesListed,
		Summary: "Lists the nodes that serve the slots: all slots, the leader first."},
	{Name: "readonly", Arity: 1, Flags: Loading | Fast, Where: Edge, Group: "cluster", Since: "3.0.0",
		Summary: "Accepted: every node serves all commands, and reads are linearizable."},
	{Name: "readwrite", Arity: 1, Flags: Loading | Fast, Where: Edge, Group: "cluster", Since: "3.0.0",
		Summary: "Accepted: every node serves all commands."},
	{Name: "asking", Arity: 1, Flags: Fast, Where: Edge, Group: "cluster", Since: "3.0.0",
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
		Name: name, Arity: arity, Flags: NoScript | Loading, Where: Edge, Group: "sentinel", Since: "2.8.4", Args: args, Summary: summary,
		added: rule.NodesListed, Text: errUnknownScript.Str,
	}
}

var slotRows = []Spec{
	{
		Name: "cluster|keyslot", Arity: 3, Flags: Loading, Where: Edge, Group: "cluster", Since: "3.0.0", Args: "key", added: rule.NodesListed,
		Summary: "Returns the slot of a key.",
	},
	{
		Name: "cluster|countkeysinslot", Arity: 3, Flags: Read | Walks, Where: Machine, Group: "cluster", Since: "3.0.0", Args: "slot", added: rule.NodesListed,
		Summary: "Returns the number of keys in a slot.", run: runCountKeysInSlot,
	},
	{
		Name: "cluster|getkeysinslot", Arity: 4, Flags: Read | Walks, Where: Machine, Group: "cluster", Since: "3.0.0", Args: "slot count", added: rule.NodesListed,
		Summary: "Returns keys in a slot.", run: runGetKeysInSlot,
	},
}

// Slots is the number of Redis Cluster's hash slots.
const Slots = 16384

// Slot returns the hash slot of a key: CRC16 of the key or, if it has one that isn't empty, of the part between the first brace and the next
// closing one.
func Slot(key string) int {
	if _, after, ok := strings.Cut(key, "{"); ok {
		if tag, _, ok := strings.Cut(after, "}"); ok && tag != "" {
			key = tag
		}
	}
	crc := uint16(0)
	for i := range len(key) {
		crc ^= uint16(key[i]) << 8
		for range 8 {
			carry := crc & 0x8000
			if crc <<= 1; carry != 0 {
				crc ^= 0x1021
			}
		}
	}
	return int(crc) % Slots
}

// keysInSlot calls f for the keys of the database that are in a slot, until it returns false.
func (c *call) keysInSlot(slot int, f func(key string) bool) reply.Value {
	c.db.keys.Each(0, func(_ uint64, r *record) bool {
		c.Pass(1 + len(r.key)/slotBytesPerStep)
		return (c.s.gone(r) || Slot(r.key) != slot || f(r.key)) && !c.Exhausted()
	})
	if c.OverLimit() {
		return errPatternCost
	}
	return reply.Value{}
}

// slotBytesPerStep is how many bytes of a key its slot is computed from in the time of one visit.
const slotBytesPerStep = 32

func runCountKeysInSlot(c *call) reply.Value {
	slot, ok := ParseInt(c.args[2])
	switch {
	case !ok:
		return errNotInteger
	case slot < 0 || slot >= Slots:
		return reply.Err("ERR Invalid slot")
	}
	n := int64(0)
	if refusal := c.keysInSlot(int(slot), func(string) bool { n++; return true }); refusal.IsError() {
		return refusal
	}
	return reply.Integer(n)
}

func runGetKeysInSlot(c *call) reply.Value {
	slot, ok := ParseInt(c.args[2])
	count, ok2 := ParseInt(c.args[3])
	switch {
	case !ok || !ok2:
		return errNotInteger
	case slot < 0 || slot >= Slots || count < 0:
		return reply.Err("ERR Invalid slot or number of keys")
	}
	keys := []string{}
	if count == 0 {
		return reply.Strings(keys)
	}
	refusal := c.keysInSlot(int(slot), func(key string) bool {
		c.Grow(cost.ReplyBytes)
		keys = append(keys, key)
		return int64(len(keys)) < count
	})
	if refusal.IsError() {
		return refusal
	}
	return reply.Strings(keys)
}
