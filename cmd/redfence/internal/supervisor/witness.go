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

// query asks whether the witness has received a signal at about the same time as the caller. The reply is the same message with Seen set.
type query struct {
	Number int
	Signal syscall.Signal
	At     time.Duration // by the clock of now
	Seen   bool
}

// startWitness starts a witness, and waits until it handles signals.
func startWitness() (*witness, error) {
	h, err := spawn(witnessRole)
	if err != nil {
		return nil, err
	}
	w := &witness{helper: h, replies: receive[query](h.link)}
	w.awaitReply(context.Background(), now())
	return w, nil
}

// saw reports whether the witness has received the signal of q. If it doesn't reply the result is false: a duplicate is better than a lost
// signal. All waits count from q.At, so they don't add up in a burst of signals.
func (w *witness) saw(ctx context.Context, q query) bool {
	w.queries++
	q.Number = w.queries
	w.send(q)
	return w.awaitReply(ctx, q.At).Seen
}

// awaitReply returns the reply to the last query, or the zero value if none comes within witnessMax after since.
func (w *witness) awaitReply(ctx context.Context, since time.Duration) query {
	ctx, cancel := context.WithTimeout(ctx, since+witnessMax-now())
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
	reserveThreads()
	caller.send(query{}) // ready
	received := map[os.Signal]time.Duration{}
	for queries := receive[query](caller); ; {
		select {
		case s := <-signals:
			received[s] = now()
		case q, open := <-queries:
			if !open {
				return
			}
			since, timeout := q.At-signalSpread, time.After(q.At+witnessWait-now())
			for waiting := true; (waiting || len(signals) > 0) && received[q.Signal] <= since; {
				select {
				case s := <-signals:
					received[s] = now()
				case <-timeout:
					waiting = false
				}
			}
			q.Seen = received[q.Signal] > since
			caller.send(q)
		}
	}
}
