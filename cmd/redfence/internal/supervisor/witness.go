package supervisor

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// witness is an idle process in the caller's process group. A signal that it has received too was sent to the whole group, as by Ctrl-C
// or timeout(1), and has reached the command already. A second copy would make many programs abort their clean-up. The kernel doesn't
// tell a process which of the two ways a signal was sent.
type witness struct {
	*helper
	replies <-chan query
	queries int
}

// query asks whether the witness has received a signal just now. The reply is the same message with Seen set.
type query struct {
	Number int
	Signal syscall.Signal
	Seen   bool
}

// startWitness starts a witness, and waits until it handles signals.
func startWitness() (*witness, error) {
	h, err := spawn(witnessRole)
	if err != nil {
		return nil, err
	}
	w := &witness{helper: h, replies: receive[query](h.link)}
	w.awaitReply(context.Background())
	return w, nil
}

// saw reports whether the witness has received s. If it doesn't reply the result is false: a duplicate is better than a lost signal.
func (w *witness) saw(ctx context.Context, s syscall.Signal) bool {
	w.queries++
	w.send(query{Number: w.queries, Signal: s})
	return w.awaitReply(ctx).Seen
}

// awaitReply returns the reply to the last query, or the zero value if none comes.
func (w *witness) awaitReply(ctx context.Context) query {
	ctx, cancel := context.WithTimeout(ctx, witnessMax)
	defer cancel()
	for {
		select {
		case reply, open := <-w.replies:
			if !open || reply.Number == w.queries {
				return reply
			}
		case <-ctx.Done():
			return query{}
		}
	}
}

// serveWitness is the witness process. It returns when the caller has exited.
func serveWitness(caller *link) {
	signals := make(chan os.Signal, signalsBuffered)
	signal.Notify(signals, forwarded...)
	caller.send(query{}) // ready
	received := map[os.Signal]time.Time{}
	for queries := receive[query](caller); ; {
		select {
		case s := <-signals:
			received[s] = time.Now()
		case q, open := <-queries:
			if !open {
				return
			}
			since, timeout := time.Now().Add(-signalSpread), time.After(witnessWait)
			for waiting := true; (waiting || len(signals) > 0) && !received[q.Signal].After(since); {
				select {
				case s := <-signals:
					received[s] = time.Now()
				case <-timeout:
					waiting = false
				}
			}
			q.Seen = received[q.Signal].After(since)
			caller.send(q)
		}
	}
}
