package linear

import (
	"bufio"
	"cmp"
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

// wait is one LOCK.ACQUIRE with ASYNC.
type wait struct {
	Request
	id           string
	limit        time.Duration
	sent, queued time.Time
	leaves       bool
	behind       []string // owners whose first join follows in the same pipeline
}

// runAsync runs rounds on one connection after another until ctx ends.
func (c *client) runAsync() {
	c.acquire(Request{wall, "acquire", "mason"})
	for ; c.ctx.Err() == nil; c.pause() {
		socket, err := c.conn.Options().Dialer(c.ctx, "tcp", c.conn.Options().Addr)
		if err != nil {
			continue
		}
		a := &asyncConn{client: c, socket: socket, replies: bufio.NewReader(socket), open: map[string]*wait{}}
		for a.err == nil && c.ctx.Err() == nil {
			a.round()
		}
		socket.Close()
		for len(a.pending) > 0 {
			a.handle(resptest.Reply{}, net.ErrClosed)
		}
		for _, in := range a.retries {
			if in.Op == "release" || c.acquire(in) {
				c.release(in)
			}
		}
	}
}

// round pipelines some joins, and polls until all have ended. Some rounds stop polling for a while, and some disconnect.
func (a *asyncConn) round() {
	stalls, disconnects := a.rng.IntN(16) == 0, a.rng.IntN(8) == 0
	if disconnects {
		a.join(Request{wall, "acquire", a.unique()}, time.Hour, nil)
	}
	var leaving []*wait
	owners := []string{a.unique(), a.unique(), a.unique(), a.unique()}[a.rng.IntN(3):]
	for i, owner := range owners {
		in := Request{Keys[a.rng.IntN(len(Keys))], "acquire", owner}
		if a.rng.IntN(8) == 0 {
			in.Key = wall
		}
		switch n := a.rng.IntN(8); {
		case n == 0:
			a.leave(a.join(in, time.Hour, nil))
		case n == 1:
			leaving = append(leaving, a.join(in, time.Hour, nil))
		case stalls:
			a.join(in, 2*pausedAfter, nil)
		default:
			a.join(in, time.Duration(1+a.rng.IntN(500))*time.Millisecond, nil).behind = owners[i+1:]
		}
	}
	a.exchange()
	if stalls {
		a.sleep(pausedAfter + time.Duration(a.rng.IntN(1000))*time.Millisecond)
	}
	for _, w := range leaving {
		a.leave(w)
	}
	for start := time.Now(); a.err == nil && len(a.open)+len(a.unsent) > 0; {
		switch {
		case disconnects && len(a.unsent) == 0 && len(a.open) <= 2:
			a.h.count("disconnect")
			a.err = net.ErrClosed
		case time.Since(start) > overdue:
			a.breach("%d waits got no notice", len(a.open))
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
		token := ""
		switch {
		case err != nil:
		case r.Text == "WAITING":
			w.queued, a.open[w.id] = time.Now(), w
		case len(r.Elems) == 2:
			token = r.Elems[0].Text
			if ready != nil {
				a.h.served(ready, token)
			}
			release, sent := Request{in.Key, "release", in.Value}, time.Now()
			a.send(func(r resptest.Reply, err error) { a.record(release, sent, r.Text, err) }, "LOCK.RELEASE", in.Key, in.Value)
		default:
			a.breach("join %s returned %q", w.id, r.Raw)
		}
		a.record(in, w.sent, token, err)
	}, append(acquireArgs(in), "WAIT", fmt.Sprint(limit.Milliseconds()), "ASYNC", w.id)...)
	return w
}

// leave ends a wait, unless it has had its turn, and hands over its reservation. The model has no reservations, so nothing is recorded.
func (a *asyncConn) leave(w *wait) {
	if !w.queued.IsZero() && a.open[w.id] == nil {
		return
	}
	w.leaves = true
	a.send(func(r resptest.Reply, err error) {
		switch {
		case err != nil:
			return
		case r.Text == "1" && a.open[w.id] == nil:
			a.breach("LOCK.LEAVE returned 1 for %s, which is not open", w.id)
		case r.Text == "0" && !w.queued.IsZero():
			a.send(func(resptest.Reply, error) {}, "LOCK.RELEASE", w.Key, w.Value)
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
		case status == "READY" && !w.leaves:
			a.join(w.Request, a.rest, w)
		}
		a.h.count(status)
		delete(a.open, id)
	}
}
