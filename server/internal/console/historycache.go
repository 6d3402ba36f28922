package console

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/redfence/redfence/server/model"
)

// historyCache runs the broadcast queries for incidents in the background, and shares their results among pages. It is safe for
// concurrent use.
type historyCache struct {
	load    func(model.Selection) model.History
	mu      sync.Mutex
	queries map[model.Selection]*historyQuery
}

// historyQuery is the last query for one selection.
type historyQuery struct {
	began  time.Time
	done   chan struct{}
	ended  bool
	result *model.History // until it has ended, that of the previous query or nil
}

// get returns the latest result, which is read-only, or nil if there is none yet. It waits for at most historyWait.
func (h *historyCache) get(ctx context.Context, sel model.Selection) *model.History {
	q := h.refresh(sel)
	if q == nil {
		return nil
	}
	select {
	case <-q.done:
	case <-time.After(historyWait - time.Since(q.began)):
	case <-ctx.Done():
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return q.result
}

// refresh returns the query for a selection, and starts a new one if that is due. It returns nil if the cache is full.
func (h *historyCache) refresh(sel model.Selection) *historyQuery {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.queries, func(_ model.Selection, q *historyQuery) bool {
		return q.ended && (time.Since(q.began) > historyKept || h.queries[sel] == nil && len(h.queries) == historiesMax)
	})
	q := &historyQuery{began: time.Now(), done: make(chan struct{})}
	if last := h.queries[sel]; last != nil {
		if !last.ended || time.Since(last.began) < historyRefresh {
			return last
		}
		q.result = last.result
	} else if len(h.queries) == historiesMax {
		return nil
	}
	h.queries[sel] = q
	go func() {
		result := h.load(sel)
		h.mu.Lock()
		defer h.mu.Unlock()
		q.result, q.ended = &result, true
		close(q.done)
	}()
	return q
}
