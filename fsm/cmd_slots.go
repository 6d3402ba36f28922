package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// The commands of Redis Cluster that read the keyspace.

var slotRows = []row{
	{run: runCountKeysInSlot, Spec: &Spec{
		Name: "cluster|countkeysinslot", Arity: 3, Flags: Read | Walks, Group: "cluster", Since: "3.0.0", Args: "slot", Added: rule.NodesListed,
		Summary: "Returns the number of keys in a slot.",
	}},
	{run: runGetKeysInSlot, Spec: &Spec{
		Name: "cluster|getkeysinslot", Arity: 4, Flags: Read | Walks, Group: "cluster", Since: "3.0.0", Args: "slot count", Added: rule.NodesListed,
		Summary: "Returns keys in a slot.",
	}},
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
			crc <<= 1
			if carry != 0 {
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
