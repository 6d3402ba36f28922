package client

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// offer is a waiter's acquire that a holder of the same client sends behind its release. It takes the reservation that the release makes,
// which saves the round trip after the notice. It has no WAIT: if another client is next, the waiter just keeps its place.
type offer struct {
	to    *waiter
	from  *node
	sent  time.Duration
	reply chan result
}

// handOver releases the lock, with an offer to the next waiter. A reader makes none, since only the last one frees the lock.
func (k *lockRequest) handOver(ctx context.Context) answer {
	release := k.release()
	if k.shared {
		return k.c.ask(ctx, k.terms.attemptTimeout(), release)
	}
	return k.c.askNodes(ctx, ordinary, k.terms.attemptTimeout(), func(n *node) awaited {
		return func(ctx context.Context) (any, error) {
			return n.send(ctx, ordinary, func(ctx context.Context, send sender) (any, error) { return release(ctx, k.withOffer(n, send)) })
		}
	})
}

func (k *lockRequest) withOffer(n *node, send sender) sender {
	return func(ctx context.Context, commands ...[]any) []*redis.Cmd {
		o := k.c.queues.offer(k.names, n)
		if o == nil {
			return send(ctx, commands...)
		}
		replies := send(ctx, append(slices.Clip(commands), o.to.args(0))...)
		o.reply <- result{replies[len(commands)].Val(), replies[len(commands)].Err()}
		return replies[:len(commands)]
	}
}

// accept returns the grant of an offer, or a null answer. An error of the offer doesn't end the wait: the notice decides.
func (w *waiter) accept(o *offer) answer {
	up, stop := o.from.untilFailover(w.caller, tryMax)
	defer stop()
	r := result{err: errNodeDown}
	select {
	case r = <-o.reply:
	case <-up.Done():
		if w.caller.Err() != nil {
			return answer{from: o.from, late: o.reply, err: gaveUp(w.caller, context.Canceled, w.c.outage(answer{from: o.from, sent: o.sent}))}
		}
	}
	if r.err == nil {
		w.outliveClose(max(w.c.now()-o.sent, lateFirst))
		return answer{value: r.value, from: o.from, sent: o.sent}
	}
	if fateOf(r.err) == unknown {
		w.astray(o.from)
	}
	w.c.queues.declined(w)
	return answer{}
}

// outliveClose lets Unlock release the lock if the client is closed within d. A program that calls Unlock and then Close would otherwise
// leave the lock to its next waiter, for a whole lease.
func (k *lockRequest) outliveClose(d time.Duration) {
	unlocked := make(chan bool, 1)
	k.unlocked = unlocked
	k.c.background(func(ctx context.Context) {
		for over, closed := time.After(d), k.c.life.Done(); ; {
			select {
			case <-over:
				return
			case <-closed:
				over, closed = time.After(handedOverMax), nil
			case entered := <-unlocked:
				if !entered {
					k.c.ask(ctx, k.terms.attemptTimeout(), k.release())
				}
				return
			}
		}
	})
}

// dropOffer accounts for an offer that was made while the wait ended. Unless its reply follows a grant at once, it is a stray.
func (w *waiter) dropOffer(granted bool) {
	if len(w.offers) == 0 {
		return
	}
	o := <-w.offers
	if granted {
		select {
		case r := <-o.reply:
			if fateOf(r.err) != unknown {
				return
			}
		case <-time.After(lateFirst):
		}
	}
	w.astray(o.from)
}

// takeReservation repeats the request after the notice READY. Readers get their notices together, and share a commit on the connection
// for waits.
func (w *waiter) takeReservation() answer {
	if !w.shared && w.place.conn.slowerThanPool() {
		if a := w.c.askAs(w.caller, noticed, w.terms.attemptTimeout(), command(w.args(0)...)); w.decided(a) {
			return a
		}
	}
	return w.join(w.caller, noticed, false)
}
