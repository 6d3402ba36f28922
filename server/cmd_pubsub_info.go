package server

import (
	"github.com/redfence/redfence/server/topology"

	"slices"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/console"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/pubsub"
)

// PUBSUB counts the subscribers of all nodes, though each knows only its own: some programs
// hold a lock by subscribing, and others wait for as many answers as PUBSUB counts. So a count
// is complete or an error: see subscriberLease.

func pubsubChannels(c *connection, args []string) reply.Value { return c.topics(pubsub.Channel, args) }

func pubsubShardchannels(c *connection, args []string) reply.Value {
	return c.topics(pubsub.Shard, args)
}

func pubsubNumsub(c *connection, args []string) reply.Value {
	return c.subscriberCounts(pubsub.Channel, args)
}

func pubsubShardnumsub(c *connection, args []string) reply.Value {
	return c.subscriberCounts(pubsub.Shard, args)
}

func pubsubNumpat(c *connection, _ []string) reply.Value {
	names, refusal := c.askAllNodes(&topicQuery{kind: pubsub.Pattern, space: c.space})
	if refusal.IsError() {
		return refusal
	}
	return reply.Integer(int64(len(names)))
}

// topics lists the channels of the connection's keyspace that have subscribers.
func (c *connection) topics(kind pubsub.Kind, args []string) reply.Value {
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	names, refusal := c.askAllNodes(&topicQuery{kind: kind, space: c.space, names: args[2:]})
	if refusal.IsError() {
		return refusal
	}
	return reply.List(slices.DeleteFunc(names, func(v reply.Value) bool { return c.hidesChannel(v.Str) })...)
}

// hidesChannel reports whether a channel is that of a lock that the user may not read. PUBSUB shows no subscribers of it.
func (c *connection) hidesChannel(name string) bool {
	if _, ok := fsm.LockOfChannel(name); !ok {
		return false
	}
	u := c.currentUser()
	return u == nil || !fsm.MayListen(u, acl.Channel{Name: name})
}

// subscriberCounts lists channels with the number of their subscribers.
func (c *connection) subscriberCounts(kind pubsub.Kind, args []string) reply.Value {
	if len(args) == 2 {
		return reply.List()
	}
	size := pubsub.EntryOverhead * len(args) // on each node, while it is asked
	if !c.reserve(size) {
		return heldTooMuch(HeldMax)
	}
	defer c.unreserve(size)
	counts, refusal := c.askAllNodes(&topicQuery{kind: kind, space: c.space, count: true, names: args[2:]})
	if refusal.IsError() {
		return refusal
	}
	out := make([]reply.Value, 0, 2*len(counts))
	for i, name := range args[2:] {
		if c.hidesChannel(name) {
			counts[i] = reply.Integer(0)
		}
		out = append(out, reply.String(name), counts[i])
	}
	return reply.List(out...)
}

// topicQuery is a broadcast query about the subscribers of each node.
type topicQuery struct {
	kind  pubsub.Kind
	space uint8
	count bool     // asks for the number of subscribers of each name; else for names that have any
	names []string // the names to count; else a pattern, or nothing for all names
}

// askAllNodes returns the answers of all nodes together: the sums of counts in the order of the
// query's names, or names in their own order.
func (c *connection) askAllNodes(q *topicQuery) ([]reply.Value, reply.Value) {
	c.flushBatch()
	others, err := c.server.backend.Survey(c.server.ctx, q.encode())
	if err != nil {
		return nil, errs.For(err)
	}
	all := c.server.answerTopics(q)
	for _, answer := range others {
		v, _, err := reply.Decode([]byte(answer))
		switch {
		case answer == "": // the node does not serve clients yet
		case err != nil, q.count && len(v.Elems) != len(all):
			return nil, errs.Uncounted
		case !q.count:
			all = append(all, v.Elems...)
		default:
			for i := range all {
				all[i].Int += v.Elems[i].Int
			}
		}
	}
	if !q.count {
		slices.SortFunc(all, func(a, b reply.Value) int { return strings.Compare(a.Str, b.Str) })
		all = slices.CompactFunc(all, func(a, b reply.Value) bool { return a.Str == b.Str })
	}
	return all, reply.Value{}
}

func (q *topicQuery) encode() string {
	count := int64(0)
	if q.count {
		count = 1
	}
	return string(reply.Append(nil, reply.List(reply.Integer(int64(q.kind)), reply.Integer(int64(q.space)), reply.Integer(count), reply.Strings(q.names))))
}

// decodeTopicQuery reads what encode wrote, perhaps on a node of another version.
func decodeTopicQuery(text string) (topicQuery, bool) {
	v, _, err := reply.Decode([]byte(text))
	if err != nil || len(v.Elems) != 4 || !pubsub.Kind(v.Elems[0].Int).Valid() {
		return topicQuery{}, false
	}
	q := topicQuery{kind: pubsub.Kind(v.Elems[0].Int), space: uint8(v.Elems[1].Int), count: v.Elems[2].Int == 1}
	for i := range v.Elems[3].Elems {
		q.names = append(q.names, v.Elems[3].Elems[i].Str)
	}
	return q, true
}

// CountsSubscribers reports whether a broadcast query is about subscribers: Config.CountsSubscribers of the replica.
func CountsSubscribers(question string) bool {
	_, ok := decodeTopicQuery(question)
	return ok
}

// Surveyed answers a broadcast query of another node: Config.OnSurvey of the replica.
func (s *Server) Surveyed(question string) string {
	switch question {
	case console.MembersQuery:
		return s.tellMembers()
	case console.DiskQuery:
		return s.console.TellDisk()
	case topology.Query:
		return s.directory.Answer()
	case connectionsAsked:
		return s.tellConnections()
	case passwordAsked:
		return s.tellPassword()
	case auditAsked:
		return s.tellAudit()
	case auditReset:
		s.audit.Reset()
		return ""
	}
	if answer, ok := s.directory.Exchange(question); ok {
		return answer
	}
	q, ok := decodeTopicQuery(question)
	if !ok {
		return ""
	}
	return string(reply.Append(nil, reply.List(s.answerTopics(&q)...)))
}

// answerTopics answers a query for this node.
func (s *Server) answerTopics(q *topicQuery) (answers []reply.Value) {
	if q.count {
		for _, n := range s.broker.Subscribers(q.kind, q.space, q.names) {
			answers = append(answers, reply.Integer(int64(n)))
		}
		return answers
	}
	pattern := "*"
	if len(q.names) > 0 {
		pattern = q.names[0]
	}
	for _, name := range s.broker.Names(q.kind, q.space, pattern) {
		answers = append(answers, reply.String(name))
	}
	return answers
}
