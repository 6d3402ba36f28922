package model

import (
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica"
)

// Hashes encodes the result of a hash check as REDFENCE VERIFY returns it.
func Hashes(index uint64, members []replica.MemberHash) reply.Value {
	var list []reply.Value
	for _, m := range members {
		list = append(list, reply.Pairs(
			reply.String("node"), reply.String(m.Node),
			reply.String("result"), reply.String(m.Result),
			reply.String("hash"), reply.String(m.Hash),
		))
	}
	return reply.Pairs(reply.String("index"), reply.Integer(int64(index)), reply.String("members"), reply.List(list...))
}

// ParseHashes decodes the result of Hashes.
func ParseHashes(v reply.Value) (index int64, members []replica.MemberHash) {
	return field(v, "index").Int, parseList(field(v, "members"), func(m reply.Value) replica.MemberHash {
		return replica.MemberHash{Node: field(m, "node").Str, Result: field(m, "result").Str, Hash: field(m, "hash").Str}
	})
}
