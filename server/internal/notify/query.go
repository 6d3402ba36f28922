package notify

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/pubsub"
)

// Query is a broadcast query about the subscribers of each node.
type Query struct {
	Kind  pubsub.Kind
	Space uint8
	Count bool     // asks for the number of subscribers of each name; else for names that have any
	Names []string // the names to count; else a pattern, or nothing for all names
}

// askOnce asks each node once, and returns what AskAllNodes does. It adds the nodes' doubts to d.
func (n *Notifier) askOnce(q *Query, d *doubt) ([]reply.Value, reply.Value) {
	others, err := n.backend.Survey(n.ctx, q.encode())
	if err != nil {
		return nil, errs.For(err)
	}
	all := n.answerTopics(q)
	d.add(n.ownDoubt(q))
	d.absent = d.absent || len(others) < n.backend.Position().Members-1
	for _, answer := range others {
		v, rest, err := reply.Decode([]byte(answer))
		theirs, complete := decodeDoubt(rest)
		d.add(theirs)
		switch {
		case answer == "": // the node does not serve clients yet
			d.starting = true
		case err != nil, !complete, q.Count && len(v.Elems) != len(all):
			return nil, errs.Uncounted
		case !q.Count:
			all = append(all, v.Elems...)
		default:
			for i := range all {
				all[i].Int += v.Elems[i].Int
			}
		}
	}
	if !q.Count {
		slices.SortFunc(all, func(a, b reply.Value) int { return strings.Compare(a.Str, b.Str) })
		all = slices.CompactFunc(all, func(a, b reply.Value) bool { return a.Str == b.Str })
	}
	return all, reply.Value{}
}

func (q *Query) encode() string {
	return string(reply.Append(nil, reply.List(reply.Integer(int64(q.Kind)), reply.Integer(int64(q.Space)), reply.Truth(q.Count), reply.Strings(q.Names))))
}

// DecodeQuery reads what encode wrote, perhaps on a node of another version.
func DecodeQuery(text string) (Query, bool) {
	v, _, err := reply.Decode([]byte(text))
	if err != nil || len(v.Elems) != 4 || !pubsub.Kind(v.Elems[0].Int).Valid() {
		return Query{}, false
	}
	q := Query{Kind: pubsub.Kind(v.Elems[0].Int), Space: uint8(v.Elems[1].Int), Count: v.Elems[2].Int == 1}
	for i := range v.Elems[3].Elems {
		q.Names = append(q.Names, v.Elems[3].Elems[i].Str)
	}
	return q, true
}

// answerTopics answers a query for this node.
func (n *Notifier) answerTopics(q *Query) (answers []reply.Value) {
	if q.Count {
		for _, total := range n.Broker.Subscribers(q.Kind, q.Space, q.Names) {
			answers = append(answers, reply.Integer(int64(total)))
		}
		return answers
	}
	pattern := "*"
	if len(q.Names) > 0 {
		pattern = q.Names[0]
	}
	for _, name := range n.Broker.Names(q.Kind, q.Space, pattern) {
		answers = append(answers, reply.String(name))
	}
	return answers
}

// Answer answers another node's Query. It returns "" for any other question.
func (n *Notifier) Answer(question string) string {
	q, ok := DecodeQuery(question)
	if !ok {
		return ""
	}
	answer := reply.Append(nil, reply.List(n.answerTopics(&q)...))
	return string(n.ownDoubt(&q).appendTo(answer)) // behind the count, so that it covers each subscriber that has left before
}
