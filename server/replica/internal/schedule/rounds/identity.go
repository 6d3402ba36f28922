package rounds

import (
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
)

// identity tells to which round and race a command belongs.
type identity struct {
	round uint64
	race  uint64 // equal to round unless the command is a vote
	key   string // the first one of a vote
}

// identify returns the identity of a command. That of a MULTI is the identity of its first command.
func identify(seed maphash.Seed, c *fsm.Command) identity {
	args := c.Args
	if c.Exec != nil && len(c.Exec.Commands) > 0 {
		args = c.Exec.Commands[0].Args
	}
	shared, key := votePrefix(args)
	id := identity{race: hashArgs(seed, uint64(c.DB), args[:shared]), key: key}
	id.round = hashArgs(seed, id.race, args[shared:])
	return id
}

// votePrefix returns how many of a vote's arguments its rivals share, and its first key. Other commands have no rivals: it returns the
// number of all arguments.
func votePrefix(args []string) (shared int, key string) {
	if len(args) < 3 {
		return len(args), ""
	}
	switch args[0] {
	case "set":
		if slices.ContainsFunc(args[3:], func(a string) bool { return strings.EqualFold(a, "nx") }) {
			return 2, args[1]
		}
	case "setnx", "hsetnx":
		return 2, args[1]
	case "eval", "evalsha":
		if keys, err := strconv.Atoi(args[2]); err == nil && keys > 0 && keys <= len(args)-3 {
			return 3 + keys, args[3]
		}
	}
	return len(args), ""
}

func hashArgs(seed maphash.Seed, sum uint64, args []string) uint64 {
	for _, a := range args {
		sum = sum*31 + maphash.String(seed, a)
	}
	return sum
}

// connectionOf returns a number for a client's connection to a seat.
func connectionOf(seed maphash.Seed, b *fsm.Batch, c *fsm.Command) uint64 {
	return maphash.String(seed, b.Clients[c.Client].Addr) + b.Producer<<8 + uint64(c.Space)
}

// seatKey is a key of a seat's database.
type seatKey struct {
	seat, db uint8
	name     string
}

// appendKeys appends the keys that a command names.
func appendKeys(keys []seatKey, c *fsm.Command) []seatKey {
	if c.Exec == nil {
		return appendKeysOf(keys, c.Space, c.DB, c.Args)
	}
	for _, w := range c.Exec.Watched {
		keys = append(keys, seatKey{c.Space, w.DB, w.Key})
	}
	for _, q := range c.Exec.Commands {
		keys = appendKeysOf(keys, c.Space, q.DB, q.Args)
	}
	return keys
}

func appendKeysOf(keys []seatKey, seat, db uint8, args []string) []seatKey {
	spec := fsm.Find(args[0])
	if spec == nil || !spec.ArityFits(len(args)) {
		return keys
	}
	names, _ := spec.Keys(args)
	for _, name := range names {
		keys = append(keys, seatKey{seat, db, name})
	}
	return keys
}
