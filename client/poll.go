package client

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"time"
)

// poll tries once after about pause. It is for a waiter that has no place in the queue, because a limit on waits or connections was reached.
func (w *waiter) poll(ctx context.Context, pause time.Duration) answer {
	w.c.queues.settle(w, nil)
	if w.place != nil && w.place.refusal != "" {
		w.c.pollWarning.Do(func() {
			cmp.Or(w.c.opt.Logger, slog.Default()).Warn("redfence: lock waits fall back to polling", "reason", w.place.refusal)
		})
	}
	pollers := w.c.pollers.Add(1)
	defer w.c.pollers.Add(-1)
	pause = max(pause, time.Duration(pollers)*pollGap)
	select {
	case <-time.After(pause*3/4 + rand.N(pause/2)):
	case <-w.queue.released:
	case <-w.ownerHolds:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return answer{err: gaveUp(ctx, context.Canceled, w.c.outage(answer{}))}
	}
	return w.ask(ctx)
}
