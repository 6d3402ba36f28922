package client

import (
	"context"
	"errors"
	"iter"
)

// An Election chooses one leader among its candidates. The leader is the holder of the
// exclusive lock with the election's name.
type Election struct{ lock }

// Election returns the election with the given name. It doesn't contact the cluster.
func (c *Client) Election(name string, options ...Option) *Election {
	return &Election{lock{c: c, names: []string{name}, terms: newTerms(options)}}
}

// A Leadership is the [Grant] of an elected candidate. Its context is canceled before its
// lease can expire and another candidate be elected. Its token is higher than that of
// every earlier leader.
type Leadership struct{ *Grant }

// Resign gives up the leadership, so that the next candidate is elected. It is equivalent
// to [Grant.Unlock].
func (l *Leadership) Resign(ctx context.Context) error { return l.Unlock(ctx) }

// Campaign blocks until the caller is elected or ctx is done. Other clients see value as
// [Leader.Value]. It is typically an address or a host name, and must not be longer than
// [NoteMax] bytes.
func (e *Election) Campaign(ctx context.Context, value string) (*Leadership, error) {
	candidate := e.lock
	candidate.terms.note = value
	g, err := candidate.acquire(ctx, true)
	if err != nil {
		return nil, err
	}
	return &Leadership{g}, nil
}

// Leader describes the leader of an [Election]. The zero value means that there is no
// leader.
type Leader struct {
	Value string // the value passed to Campaign
	Token int64  // the leader's fencing token
}

// Leader returns the current leader, or the zero Leader if there is none.
func (e *Election) Leader(ctx context.Context) (Leader, error) {
	v, err := e.c.do(ctx, limited, "LOCK.INFO", e.names[0])
	if err != nil || v == nil {
		return Leader{}, err
	}
	info, ok := v.(map[any]any)
	if !ok {
		return Leader{}, errReply
	}
	token, ok := info["token"].(int64)
	if !ok {
		// An offer that its candidate has not taken: nobody leads yet.
		return Leader{}, nil
	}
	value, _ := info["note"].(string)
	return Leader{Value: value, Token: token}, nil
}

// Observe returns an iterator that yields the current leader, and then the leader after
// each change. It yields the zero Leader when there is none. The iteration ends when ctx
// is done or the client is closed.
//
// Observe subscribes to the lock's events (see LOCK.WATCH) and reads the leader after
// each, so it may skip a leadership that has already ended. It yields nothing while the
// cluster is unreachable. A non-nil error is an error reply from the server; if the loop
// continues, Observe retries within a second.
func (e *Election) Observe(ctx context.Context) iter.Seq2[Leader, error] {
	return func(yield func(Leader, error) bool) {
		ctx, cancel := e.c.untilClosed(ctx)
		defer cancel()
		changed := make(chan struct{}, 1)
		look := func() {
			select {
			case changed <- struct{}{}:
			default: // whoever looks next sees this change, too
			}
		}
		go e.c.hear(ctx, e.names[0], func(lockEvent) { look() })
		var last Leader
		for first := true; ; {
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
			now, err := e.Leader(ctx)
			// The question may end with the client a moment before ctx does.
			if ctx.Err() != nil || errors.Is(err, ErrClosed) || (err != nil || first || now != last) && !yield(now, err) {
				return
			}
			if err != nil {
				rest(ctx, pauseLast)
				look()
				continue
			}
			last, first = now, false
		}
	}
}
