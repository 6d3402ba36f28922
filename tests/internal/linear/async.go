package linear

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/testenv/resptest"
)

const (
	// wall is a lock that is never released, so a waiter that the server forgets stays in its queue.
	wall = "wall"
	// pausedAfter is how long after a READY a connection must poll again. A reservation lasts longer.
	pausedAfter = 1500 * time.Millisecond
	// overdue is longer than any fault delays a reply or a notice.
	overdue = 30 * time.Second
	// forever is a wait that no run outlives.
	forever = time.Hour
)

// asyncConn is one connection that carries several waits: LOCK.ACQUIRE with ASYNC, LOCK.POLL and LOCK.LEAVE.
type asyncConn struct {
	*client
	socket  net.Conn
	replies *bufio.Reader
	err     error                         // the first one; nothing is sent after it
	unsent  []string                      // commands for the next write
	pending []func(resptest.Reply, error) // a handler for each command without a reply, the unsent ones last
	open    map[string]*wait              // by id, from WAITING until the notice or LOCK.LEAVE
	retries []Request                     // commands that failed
}

// wait is one acquire with ASYNC.
type wait struct {
	Request
	id           string
	limit        time.Duration
	sent, queued time.Time
	eager        bool      // see tryEarly
	ignoresReady bool      // LOCK.LEAVE or an early acquire deals with the reservation
	behind       []Request // those whose first join follows in the same pipeline
}

// runAsync runs rounds on one connection after another until ctx ends.
func (c *client) runAsync(ctx context.Context) {
	c.acquire(Request{wall, "acquire", "mason"})
	for ; ctx.Err() == nil; c.pause() {
		socket, err := c.conn.Options().Dialer(c.ctx, "tcp", c.conn.Options().Addr)
		if err != nil {
			continue
		}
		a := &asyncConn{client: c, socket: socket, replies: bufio.NewReader(socket), open: map[string]*wait{}}
		for a.err == nil && ctx.Err() == nil {
			a.round()
		}
		if a.err == nil && c.mixed {
			a.lastRound()
		}
		socket.Close()
		for len(a.pending) > 0 {
			a.handle(resptest.Reply{}, net.ErrClosed)
		}
		for _, in := range a.retries {
			if in.Releases() {
				c.ask(in)
			} else if c.acquire(in) {
				c.release(in)
			}
		}
	}
}

// round pipelines some joins, and polls until all have ended. Some rounds stop polling for a while, and some disconnect.
func (a *asyncConn) round() {
	stalls, disconnects := a.rng.IntN(16) == 0, a.rng.IntN(8) == 0
	if disconnects {
		a.join(Request{wall, "acquire", a.unique()}, forever, nil)
	}
	var leaving []*wait
	var requests []Request
	for range 2 + a.rng.IntN(3) {
		switch {
		case a.rng.IntN(8) == 0:
			requests = append(requests, Request{wall, "acquire", a.unique()})
		case a.mixed && a.rng.IntN(4) > 0:
			requests = append(requests, a.request(Kinds[a.rng.IntN(len(Kinds))]))
		default:
			requests = append(requests, a.request("acquire"))
		}
	}
	for i, in := range requests {
		switch n := a.rng.IntN(8); {
		case n == 0:
			a.leave(a.join(in, forever, nil))
		case n == 1:
			leaving = append(leaving, a.join(in, forever, nil))
		case stalls:
			a.join(in, 2*pausedAfter, nil)
		default:
			limit := time.Duration(1+a.rng.IntN(500)) * time.Millisecond
			if a.mixed && n < 5 && in.Key != wall {
				limit = forever
			}
			w := a.join(in, limit, nil)
			w.behind, w.eager = requests[i+1:], a.mixed && a.rng.IntN(2) == 0
		}
	}
	a.exchange()
	if stalls {
		a.sleep(pausedAfter + time.Duration(a.rng.IntN(1000))*time.Millisecond)
	}
	for _, w := range leaving {
		a.leave(w)
	}
	a.drain(disconnects)
}

// drain polls until all waits have ended, or until few are left if it disconnects.
func (a *asyncConn) drain(disconnects bool) {
	for start := time.Now(); a.err == nil && len(a.open)+len(a.unsent) > 0; {
		switch {
		case disconnects && len(a.unsent) == 0 && len(a.open) <= 2:
			a.h.count("disconnect")
			a.err = net.ErrClosed
		case time.Since(start) > overdue:
			var stuck []Request
			for _, w := range a.open {
				stuck = append(stuck, w.Request)
			}
			a.breach("still waiting after %v: %v", overdue, stuck)
		default:
			a.exchange()
		}
	}
}

// exchange writes the unsent commands and a LOCK.POLL, and handles the replies. It may leave the poll for the next write to interrupt.
func (a *asyncConn) exchange() {
	a.send(a.notices, "LOCK.POLL", fmt.Sprint(a.rest.Milliseconds()))
	_ = a.socket.SetDeadline(time.Now().Add(overdue)) // the write fails too
	_, err := io.WriteString(a.socket, strings.Join(a.unsent, ""))
	a.unsent = nil
	for left := len(a.pending); left > 0; left-- {
		if left == 1 && len(a.unsent) > 0 {
			a.pause()
			return
		}
		var r resptest.Reply
		if err == nil {
			r, err = resptest.Read(a.replies)
		}
		a.handle(r, err)
	}
}

func (a *asyncConn) send(handler func(resptest.Reply, error), args ...string) {
	a.unsent, a.pending = append(a.unsent, resptest.Command(args...)), append(a.pending, handler)
}

// handle passes a reply to the oldest pending command.
func (a *asyncConn) handle(r resptest.Reply, err error) {
	if r.IsError() {
		err = errors.New(r.Text)
	}
	if a.err == nil && errors.Is(err, os.ErrDeadlineExceeded) {
		a.breach("no reply within %v", overdue)
	}
	handler := a.pending[0]
	a.pending, a.err = a.pending[1:], cmp.Or(a.err, err)
	handler(r, err)
}

// record adds a command to the history, and to the retries if it failed.
func (a *asyncConn) record(in Request, sent time.Time, text string, err error) {
	if a.h.record(a.id, in, sent, text, err).Unknown {
		a.retries = append(a.retries, in)
	}
}

func (a *asyncConn) breach(format string, args ...any) {
	a.err = fmt.Errorf(format, args...)
	a.h.fail(fmt.Errorf("client %d: %w", a.id, a.err))
}

// join sends an acquire, and a release if it is granted. ready is the owner's wait that ended with READY, or nil.
// The history has WAITING as a refusal, since a queued wait never becomes a grant by itself.
func (a *asyncConn) join(in Request, limit time.Duration, ready *wait) *wait {
	w := &wait{Request: in, id: a.unique(), limit: limit, sent: time.Now()}
	a.send(func(r resptest.Reply, err error) {
		tokens := ""
		switch {
		case err != nil:
		case r.Text == "WAITING":
			w.queued, a.open[w.id] = time.Now(), w
		case len(r.Elems) == 2:
			tokens = a.granted(in, r)
			if ready != nil {
				a.h.served(ready, tokens)
			}
		default:
			a.breach("join %s returned %q", w.id, r.Raw)
		}
		a.record(in, w.sent, tokens, err)
	}, append(in.args(), "WAIT", fmt.Sprint(limit.Milliseconds()), "ASYNC", w.id)...)
	return w
}

// granted returns the tokens of a grant, and starts to release its locks.
func (a *asyncConn) granted(in Request, r resptest.Reply) string {
	op := "release"
	if in.Op == "session" && a.rng.IntN(2) == 0 {
		op = "close"
	}
	a.releaseEach(in.names(), op, in.Value)
	if in.Op != "all" {
		return r.Elems[0].Text
	}
	var tokens []string
	for _, token := range r.Elems[0].Elems {
		tokens = append(tokens, token.Text)
	}
	return strings.Join(tokens, " ")
}

// releaseEach releases one name per round trip, so that other clients find a set partly free.
func (a *asyncConn) releaseEach(names []string, op, owner string) {
	in, sent := Request{names[0], op, owner}, time.Now()
	a.send(func(r resptest.Reply, err error) {
		a.record(in, sent, r.Text, err)
		if len(names) > 1 {
			a.releaseEach(names[1:], op, owner)
		}
	}, in.args()...)
	a.tryEarly(in.Key)
}

// leave ends a wait, unless it has had its turn, and hands over its reservation. The model has no reservations, so nothing is recorded.
func (a *asyncConn) leave(w *wait) {
	if !w.queued.IsZero() && a.open[w.id] == nil {
		return
	}
	w.ignoresReady = true
	a.send(func(r resptest.Reply, err error) {
		switch {
		case err != nil:
			return
		case r.Text == "1" && a.open[w.id] == nil:
			a.breach("LOCK.LEAVE returned 1 for %s, which is not open", w.id)
		case r.Text == "0" && !w.queued.IsZero():
			for _, name := range w.names() {
				a.send(func(resptest.Reply, error) {}, "LOCK.RELEASE", name, w.Value)
			}
		}
		a.h.count("LEAVE " + r.Text)
		delete(a.open, w.id)
	}, "LOCK.LEAVE", w.id)
}

// notices handles the reply to LOCK.POLL.
func (a *asyncConn) notices(r resptest.Reply, err error) {
	if err != nil {
		return
	}
	for pair := range slices.Chunk(r.Elems, 2) {
		id := pair[0].Text
		status, _, _ := strings.Cut(pair[1].Text, " ")
		switch w := a.open[id]; {
		case w == nil:
			a.breach("%s for %s, which is not open", status, id)
		case status == "TIMEOUT" && time.Since(w.sent) < w.limit, status == "READY" && w.Key == wall, status == "CANCELED":
			a.breach("%s for %s after %v of a wait of %v for %s", status, id, time.Since(w.sent), w.limit, w.Key)
		case status == "READY" && !w.ignoresReady:
			if !a.mixed { // the reservation may have lapsed, and the next holder may end with the run
				w.limit = min(w.limit, 2*pausedAfter)
			}
			a.join(w.Request, w.limit, w)
		}
		a.h.count(status)
		delete(a.open, id)
	}
}
