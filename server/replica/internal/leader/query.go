package leader

import (
	"context"
	"errors"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

var errSilentNode = errors.New("replica: a node did not answer")

// Query asks all nodes but asker a question and returns their answers, if this node leads. Such questions are about what each
// node alone knows, for example who listens there. A node that has sent nothing for SilenceMax is left out; for a count of
// subscribers see countSilence.
func (l *Leader) Query(ctx context.Context, asker, question string) ([]string, error) {
	t := l.serving.Load()
	if t == nil {
		return nil, readindex.ErrNotLeader
	}
	counts, silenceMax := l.CountsSubscribers(question), SilenceMax
	if counts {
		silenceMax = UncountedAfter
	}
	answers := []string{}
	if asker != l.Node {
		answers = append(answers, l.AnswerQuery(question))
	}
	type result struct {
		answers []string
		err     error
	}
	results, asked := make(chan result), 0
	for _, m := range l.Raft.Members() {
		if m.ID != asker && m.ID != l.Node {
			asked++
			go func() {
				answers, err := l.queryNode(ctx, t, m.ID, question, silenceMax)
				results <- result{answers, err}
			}()
		}
	}
	var err error
	for range asked {
		r := <-results
		answers, err = append(answers, r.answers...), errors.Join(err, r.err)
	}
	if err == nil && counts {
		err = l.Confirm(ctx) // a newer leader may have renewed the lease of a node that is silent here, or have added a node
	}
	if err == nil && t.HasEnded() {
		err = readindex.ErrNotLeader // the nodes may know of another leader by now
	}
	return answers, err
}

// queryNode asks one node until it answers or has sent nothing for silenceMax.
func (l *Leader) queryNode(ctx context.Context, t *Term, node, question string, silenceMax time.Duration) ([]string, error) {
	for l.liveness.silence(node, l.Clock.Elapsed()) <= silenceMax {
		for _, f := range l.followers.ofNode(node) {
			short, cancel := context.WithTimeout(ctx, wire.AliveInterval)
			answers, err := l.queries.Ask(short, f.Writer, t.end, question, func(q wire.Query) wire.Message { return wire.QueryNode{Query: q} })
			cancel()
			if err == nil && answers != nil {
				return answers, nil
			}
		}
		if ctx.Err() != nil || t.HasEnded() {
			return nil, errSilentNode
		}
		sleep.For(retryWait, ctx.Done())
	}
	return nil, nil
}

// query asks all nodes for a follower.
func (f *follower) query(q wire.Query) error {
	if len(q.Texts) != 1 || f.reads.Add(1) > readsMax {
		return wire.ErrMessage
	}
	go func() {
		defer f.reads.Add(-1)
		ctx, cancel := context.WithTimeout(f.l.Context, f.l.QueryTimeout)
		defer cancel()
		answers, err := f.l.Query(ctx, f.node, q.Texts[0])
		if err != nil {
			answers = nil
		}
		f.Send(wire.AllAnswers{Query: wire.Query{ID: q.ID, Texts: answers}})
	}()
	return nil
}
