package wire

import (
	"context"
	"errors"
	"sync"
)

var errNoAnswer = errors.New("replica: a node did not answer")

// Queries matches the answers of other nodes to this node's questions. It is safe for concurrent use.
type Queries struct {
	mu   sync.Mutex
	last uint64 // id of a question
	open map[uint64]chan []string
}

// Ask sends a question and waits for its answer, which is nil if the other node had none. message makes the message of a
// Query. It returns an error if ctx ends first or broken is closed.
func (q *Queries) Ask(ctx context.Context, to *Writer, broken <-chan struct{}, question string, message func(Query) Message) ([]string, error) {
	answer := make(chan []string, 1)
	q.mu.Lock()
	if q.open == nil {
		q.open = map[uint64]chan []string{}
	}
	q.last++
	id := q.last
	q.open[id] = answer
	q.mu.Unlock()
	defer func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.open, id)
	}()
	to.Send(message(Query{id, []string{question}}))
	select {
	case texts := <-answer:
		return texts, nil
	case <-broken:
	case <-ctx.Done():
	}
	return nil, errNoAnswer
}

// Answered takes the answer of another node.
func (q *Queries) Answered(a Query) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if c := q.open[a.ID]; c != nil {
		c <- a.Texts
		delete(q.open, a.ID)
	}
}
