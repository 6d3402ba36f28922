package members

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/redfence/redfence/fsm"
)

// ledger has what the nodes of one cluster id have done, and fails the test at the first contradiction.
type ledger struct {
	t *testing.T

	mu        sync.Mutex
	leaders   map[uint64]*machine // by term
	terms     map[uint64]uint64   // of the applied entries, by index
	committed uint64              // the highest of those indexes
	values    map[int64]bool      // of the counter, that were acknowledged
	highest   int64
	broken    bool
}

func newLedger(t *testing.T) *ledger {
	return &ledger{t: t, leaders: map[uint64]*machine{}, terms: map[uint64]uint64{}, values: map[int64]bool{}}
}

func (l *ledger) breach(format string, args ...any) {
	if !l.broken {
		l.t.Error("safety: " + fmt.Sprintf(format, args...))
	}
	l.broken = true
}

func (l *ledger) elected(m *machine, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if other := l.leaders[term]; other != nil {
		l.breach("term %d has two leaders, %v and %v", term, other, m)
	}
	l.leaders[term] = m
}

func (l *ledger) applied(m *machine, index, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if other, ok := l.terms[index]; ok && other != term {
		l.breach("%v applied an entry of term %d at index %d, where one of term %d was committed", m, term, index, other)
	}
	l.terms[index], l.committed = term, max(l.committed, index)
}

// commitIndex returns an index up to which the log is known to be committed.
func (l *ledger) commitIndex() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.committed
}

// counter returns the highest value that was acknowledged.
func (l *ledger) counter() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.highest
}

// acknowledged takes the reply to an increment that was sent when the counter had reached floor.
func (l *ledger) acknowledged(m *machine, floor int64, a fsm.Answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	value := a.Value.Int
	if value <= floor || l.values[value] {
		l.breach("%v replied %d to INCR after %d was acknowledged: an entry is lost", m, value, max(floor, value))
	}
	l.values[value], l.highest = true, max(l.highest, value)
}

// elections is a log handler that reports each term in which its node leads, even if it commits nothing.
type elections struct {
	slog.Handler
	won func(term uint64)
}

func (h elections) WithAttrs(attrs []slog.Attr) slog.Handler {
	return elections{h.Handler.WithAttrs(attrs), h.won}
}

func (h elections) Handle(ctx context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if r.Message == "became leader" && a.Key == "term" {
			h.won(a.Value.Uint64())
		}
	}
	return h.Handler.Handle(ctx, r)
}
