package console

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
)

// memberCommands has, for each type of collection that can be a lock, the command that lists its members. The key is its first argument.
var memberCommands = map[string][]string{"hash": {"hkeys"}, "set": {"smembers"}, "zset": {"zrange", "0", "-1"}}

var errManyMembers = errors.New("the key has too many members to check")

// readMembers returns a digest of the name of each member of a collection, on any seat. A member of a set has no token, nor has one on a
// minority of the seats. It reads as the node, since a break needs no permission to list members.
func (c *Console) readMembers(ctx context.Context, q *query, l *lockView) (map[string]bool, error) {
	node := c.as(visitor{Identity: Identity{User: acl.NewUser(fsm.System)}})
	command := memberCommands[l.valueType]
	args := append([]string{command[0], q.Lock}, command[1:]...)
	members := map[string]bool{}
	for _, vote := range append([]grantView{{Seat: fsm.SharedSpace}}, l.Votes...) {
		err := node.doCommand(ctx, fsm.Command{Space: uint8(vote.Seat), DB: q.DB, Args: args}, func(v *reply.Value) {
			for _, member := range v.Elems[:min(len(v.Elems), membersMax+1)] {
				members[fmt.Sprintf("m%.8x", sha256.Sum256([]byte(member.Str)))] = true
			}
		})
		if err != nil && !strings.HasPrefix(err.Error(), "WRONGTYPE") { // a seat may have a vote of another type
			return nil, err
		}
	}
	if len(members) > membersMax {
		return nil, errManyMembers
	}
	return members, nil
}

// hasMemberBeyond reports whether the lock has a member whose digest is not among those of a form.
func (l *lockView) hasMemberBeyond(form []string) bool {
	others := maps.Clone(l.Members)
	for _, digest := range form {
		delete(others, digest)
	}
	return len(others) > 0
}
