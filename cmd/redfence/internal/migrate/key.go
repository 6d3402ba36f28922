package migrate

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/redfence/redfence/fsm"
)

// Replies of PTTL and HPTTL that are not milliseconds.
const (
	noTTL   = -1
	expired = -2
)

// key is a key as it was read. One that doesn't exist has no items.
type key struct {
	name, kind string
	ttl        int64
	memory     int // MEMORY USAGE
	items      []item
}

// item is a string, or an element of a collection.
type item struct {
	text  string
	value string // of a hash's field, or the score of a sorted set's member
	ttl   int64  // of a hash's field, else noTTL
}

// kinds has the commands for each type that can be copied.
var kinds = map[string]struct {
	read, write string
	readArgs    command
}{
	"string": {"", "set", nil},
	"hash":   {"hgetall", "hset", nil},
	"list":   {"lrange", "rpush", command{"0", "-1"}},
	"set":    {"smembers", "sadd", nil},
	"zset":   {"zrange", "zadd", command{"0", "-1", "withscores"}},
}

// lease returns a TTL of at most limit as an argument. PTTL rounds down, even to 0.
func lease(ttl, limit int64) string { return strconv.FormatInt(min(ttl, limit)+1, 10) }

// writes returns the commands that create the key in a MULTI. They may be repeated. Except for a list they don't remove another owner, so
// that the verification finds a lock that a client has taken on the target.
func (k *key) writes() (commands []command) {
	if len(k.items) == 0 {
		return nil
	}
	args := command{kinds[k.kind].write, k.name}
	var leases []command
	for _, x := range k.items {
		switch k.kind {
		case "hash":
			args = append(args, x.text, x.value)
		case "zset":
			args = append(args, x.value, x.text)
		default:
			args = append(args, x.text)
		}
		if x.ttl != noTTL {
			leases = append(leases, command{"hpexpire", k.name, lease(x.ttl, fieldTTLMax), "fields", "1", x.text})
		}
	}
	switch {
	case k.kind == "string" && k.ttl != noTTL:
		args = append(args, "nx", "px", lease(k.ttl, keyTTLMax))
	case k.kind == "string":
		args = append(args, "nx")
	case k.ttl != noTTL:
		leases = append(leases, command{"pexpire", k.name, lease(k.ttl, keyTTLMax)})
	}
	if k.kind == "list" {
		commands = []command{{"del", k.name}}
	}
	return append(append(commands, args), leases...)
}

// sizeOf returns the bytes that commands count for in a MULTI of Redfence.
func sizeOf(commands []command) (n int) {
	for _, args := range commands {
		for _, arg := range args {
			n += fsm.ArgOverhead + len(arg.(string))
		}
	}
	return n
}

// longest returns the bytes of the longest string in the key.
func (k *key) longest() (n int) {
	for _, x := range k.items {
		n = max(n, len(x.text), len(x.value))
	}
	return n
}

// obstacle returns why the key can't be copied to a target, or "".
func (k *key) obstacle(to *server) string {
	switch {
	case k.memory > readBytesMax:
		return fmt.Sprintf("it takes %d bytes of memory, and the limit is %d", k.memory, readBytesMax)
	case k.kind == "none":
	case kinds[k.kind].write == "":
		return "the type " + k.kind + " is not supported"
	case !to.fieldTTLs && slices.ContainsFunc(k.items, func(x item) bool { return x.ttl != noTTL }):
		return "the hash has fields with a TTL, and the target lacks HPEXPIRE"
	case !to.isRedfence() || len(k.items) == 0:
	case len(k.name) > fsm.KeyMax:
		return fmt.Sprintf("the name has %d bytes, and the limit is %d", len(k.name), fsm.KeyMax)
	case k.longest() > fsm.ValueMax:
		return fmt.Sprintf("a value has %d bytes, and the limit is %d", k.longest(), fsm.ValueMax)
	case sizeOf(k.writes()) > fsm.CommandMax:
		return fmt.Sprintf("the %s needs a transaction of %d bytes, and the limit is %d", k.kind, sizeOf(k.writes()), fsm.CommandMax)
	}
	return ""
}

// isCopyOf reports whether only time can have made k differ from the source's key, which was read later. The copy began so many
// milliseconds ago, so no lease has grown by more. The source's leases may have paused for up to paused milliseconds.
// A missing item counts as one without time left.
func (k *key) isCopyOf(source *key, elapsed, paused int64) bool {
	type identity struct {
		kind, text, value string
		position          int
	}
	grown := map[identity]int64{}
	add := func(k *key, sign int64) {
		for i, x := range k.items {
			id := identity{kind: k.kind, text: x.text, value: x.value}
			if k.kind == "list" {
				id.position = i
			}
			grown[id] += sign * min(timeLeft(k.ttl), timeLeft(x.ttl))
		}
	}
	add(k, 1)
	add(source, -1)
	for _, by := range grown {
		if by < -paused-slackMillis || by > elapsed+slackMillis {
			return false
		}
	}
	return true
}

func timeLeft(ttl int64) int64 {
	if ttl == noTTL {
		return foreverMillis
	}
	return min(ttl, foreverMillis)
}
