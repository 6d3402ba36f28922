package client

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/respio"
)

// waitConn is the one connection that carries all asynchronous waits on a node. While it has any, its last command is a LOCK.POLL,
// which the next command ends. It closes after silenceMax without a reply, also if it is idle. The node's mutex guards it.
type waitConn struct {
	duplex
	// silence is the time without a reply. It is counted in ticks: by a clock, a pause of this process would look like a hung node.
	silence time.Duration
	lastID  int
	// writes counts the acquires and LOCK.LEAVE commands that have no reply yet.
	writes int
	// pushes is true once the node has been asked to push reservations.
	pushes bool
	places map[string]*place
	// pending holds the reply handler of each command that has no reply yet, in order.
	pending []func(result)
}

// place is one asynchronous wait.
type place struct {
	conn *waitConn
	id   string
	// joined receives the reply to the acquire.
	joined chan result
	// refusal says why the reply to the acquire calls for polling; it is "" if it doesn't.
	refusal string
	// notice is closed when the wait has ended, or if it never began.
	notice chan struct{}
	// ready is true if the lock is reserved or granted. It is set before notice is closed.
	ready bool

	// left is closed when the reply to LOCK.LEAVE arrives; it is nil if no LOCK.LEAVE was sent.
	left chan struct{}
	// unserved is true if the reply to LOCK.LEAVE shows that no lock was reserved.
	unserved bool
}

// waiting is the reply to an acquire that has joined the queue.
const waiting = "WAITING"

// join sends an acquire as an asynchronous wait. It returns nil if the node has refused a connection a moment ago.
func (n *node) join(args []any) *place {
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.waits
	if w == nil || w.life.Err() != nil {
		if n.c.now() < n.fullUntil {
			return nil
		}
		w = &waitConn{duplex: newDuplex(n), places: map[string]*place{}}
		w.beforeWrite, n.waits = w.poll, w
		go w.watch()
		go w.run()
	}
	w.lastID++
	p := &place{conn: w, id: strconv.Itoa(w.lastID), joined: make(chan result, 1), notice: make(chan struct{})}
	w.places[p.id] = p
	w.commit(p.answer, append(args, "ASYNC", p.id)...)
	return p
}

// answer handles the reply to the acquire. The caller holds the node's mutex.
func (p *place) answer(r result) {
	n, text := p.conn.n, fmt.Sprint(r.err)
	if r.value != waiting {
		delete(p.conn.places, p.id)
		p.end(r.err == nil)
	}
	switch {
	case strings.HasPrefix(text, errtext.WaitFull):
		p.refusal, r.err = text, nil
	case isFull(r.err):
		if r.err != errFull {
			p.refusal = text
		}
		r.err = nil
	case fateOf(r.err) == answered:
		n.noteAnswer()
	}
	p.joined <- r
}

// end closes notice, unless it is closed. The caller holds the node's mutex.
func (p *place) end(ready bool) {
	if !p.ended() {
		p.ready = ready
		close(p.notice)
	}
}

func (p *place) ended() bool {
	select {
	case <-p.notice:
		return true
	default:
		return false
	}
}

// lost reports whether the waiter needs another place. p may be nil.
func (p *place) lost() bool { return p == nil || p.conn.life.Err() != nil || p.ended() && !p.ready }

// leave cancels the wait, unless it has ended or p is nil.
func (p *place) leave() {
	if p == nil {
		return
	}
	p.conn.n.mu.Lock()
	defer p.conn.n.mu.Unlock()
	if p.conn.places[p.id] != nil && !p.ended() {
		delete(p.conn.places, p.id)
		p.end(false)
		p.left = make(chan struct{})
		p.conn.commit(func(r result) { p.unserved = r.value == int64(1); close(p.left) }, "LOCK.LEAVE", p.id)
	}
}

// leftUnserved waits up to d for the reply to leave, and reports whether that shows that no lock was reserved.
func (p *place) leftUnserved(d time.Duration) bool {
	if p == nil || p.left == nil {
		return false
	}
	select {
	case <-p.left:
		return p.unserved
	case <-time.After(d):
		return false
	}
}

// call queues a command. The node's mutex is held by the caller, and for onReply.
func (w *waitConn) call(onReply func(result), args ...any) {
	if len(w.pending) == 0 {
		w.silence = 0
	}
	w.pending = append(w.pending, onReply)
	w.queue(args...)
}

// commit is call for a command that goes through the log.
func (w *waitConn) commit(onReply func(result), args ...any) {
	w.writes++
	w.call(func(r result) { w.writes--; onReply(r) }, args...)
}

// slowerThanPool reports whether a command would wait here for the commit of others, and not on the pool.
func (w *waitConn) slowerThanPool() bool {
	w.n.mu.Lock()
	defer w.n.mu.Unlock()
	return w.writes > 0 && w.n.pool != nil && w.n.pool.hasRoom()
}

// poll queues a LOCK.POLL if there are waits and the last command is no open poll. The caller holds the node's mutex.
func (w *waitConn) poll() {
	if len(w.places) == 0 || len(w.unsent) == 0 && len(w.pending) > 0 {
		return
	}
	if !w.pushes {
		w.pushes = true
		w.call(w.notices, "LOCK.POLL", 0, "PUSH")
	}
	w.call(func(r result) {
		if _, ok := r.value.([]any); !ok {
			w.end(fmt.Errorf("client: LOCK.POLL failed: %v", r.err)) // not wrapped: it is no reply to the commands behind it
		}
		w.notices(r)
	}, "LOCK.POLL", millis(probeEvery))
}

// notices ends the waits in the reply to a poll. The caller holds the node's mutex.
func (w *waitConn) notices(r result) {
	pairs, _ := r.value.([]any)
	for ; len(pairs) > 1; pairs = pairs[2:] {
		if p := w.places[fmt.Sprint(pairs[0])]; p != nil {
			delete(w.places, p.id)
			p.end(pairs[1] == "READY")
		}
	}
}

// watch closes the connection after silenceMax.
func (w *waitConn) watch() {
	for w.life.Err() == nil {
		rest(w.life, probeEvery)
		w.n.mu.Lock()
		w.silence += probeEvery
		if w.silence > silenceMax {
			w.end(errSilent)
		}
		w.n.mu.Unlock()
	}
}

// run connects, and delivers replies until the connection ends.
func (w *waitConn) run() {
	r := w.driver(w.read)
	w.end(r.Ping(w.life).Err()) // makes the driver connect; read returns an error before the PING is sent
	r.Close()
	w.n.mu.Lock()
	defer w.n.mu.Unlock()
	err := context.Cause(w.life)
	if isFull(err) && err != errFull {
		w.n.fullUntil = w.n.c.now() + fullPause
	}
	for _, onReply := range w.pending {
		onReply(result{err: err})
	}
	w.pending, w.places = nil, nil
}

func (w *waitConn) read(conn net.Conn) error {
	for in := bufio.NewReader(conn); ; {
		v, err := respio.ReadReply(in, replyLengthMax, replyDepthMax)
		if err != nil {
			return err
		}
		w.deliver(v)
	}
}

func (w *waitConn) deliver(v any) {
	w.n.mu.Lock()
	defer w.n.mu.Unlock()
	if m, ok := v.(respio.Push); ok {
		if len(m) == 2 && m[0] == "lock.ready" && w.places[fmt.Sprint(m[1])] != nil {
			w.places[fmt.Sprint(m[1])].end(true) // it stays until its notice, for which the node expects a poll
		}
		return
	}
	r := result{value: v}
	if err, ok := v.(error); ok {
		r = result{err: err}
	}
	if len(w.pending) == 0 {
		w.end(errReply)
		return
	}
	w.silence = 0
	w.pending[0](r)
	w.pending = w.pending[1:]
	if len(w.pending) == 0 {
		notify(w.due)
	}
}
