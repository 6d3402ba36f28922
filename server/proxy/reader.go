package proxy

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
)

// reader reads a link. It finds the ends of replies and the frames between them, and holds a bounded number of bytes.
type reader struct {
	s         *session
	l         *link
	in        *bufio.Reader
	held      result
	inReplies bool // replies of a round have begun, so messages must pass with them
	owed      bool // the session has not released the last result
	endedLate bool // see drain
}

func newReader(s *session, l *link) *reader {
	return &reader{s: s, l: l, in: bufio.NewReaderSize(l, readBuffer)}
}

// run reads until the link fails.
func (r *reader) run() error {
	defer r.freeLarge()
	for {
		first, err := r.in.Peek(1)
		switch {
		case err != nil:
		case first[0] == relay.Mark:
			err = r.frame()
		case r.l.pinned.Load():
			_, err = r.in.WriteTo(pusher{r})
			return errors.Join(err, io.EOF)
		case first[0] == '>' && !r.l.confirms.Load(): // as for the target of a tracking REDIRECT
			err = r.message(nil)
		default:
			err = r.reply()
		}
		if err != nil {
			return err
		}
	}
}

// drain discards the rest of a link that has ended, until its socket closes. It reports whether an End frame came after the link's end.
func (r *reader) drain() bool {
	end := relay.AppendFrame(nil, relay.End, "")
	buffered, _ := r.in.Peek(r.in.Buffered())
	in := bufio.NewReader(io.MultiReader(bytes.NewReader(buffered), r.l.conn))
	for {
		if rest, err := in.Peek(len(end) + 1); err != nil {
			return r.endedLate || bytes.Equal(rest, end)
		}
		_, _ = in.Discard(in.Buffered() - len(end))
	}
}

// pusher writes to the client of a pinned connection. It waits for a slow client, so that the node decides whether that is closed.
type pusher struct{ *reader }

func (p pusher) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, heldSmall) {
		if err := p.awaitClient(); err != nil {
			return 0, err
		}
		p.s.client.Push(piece) // if the client is gone, the session still needs the link to say so
	}
	return len(b), nil
}

// awaitClient waits until the client has read most of what was pushed.
func (r *reader) awaitClient() error {
	for pause := 50 * time.Microsecond; r.s.client.Unread() > heldSmall; pause = min(2*pause, pauseMin) {
		if !sleep.For(pause, r.l.ctx.Done()) {
			return context.Cause(r.l.ctx)
		}
	}
	return nil
}

// readFrame reads a frame of package relay.
func readFrame(in *bufio.Reader) (kind byte, payload string, err error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return 0, "", err
	}
	if len(line) < 2 || line[0] != relay.Mark {
		return 0, "", notAFrame(bytes.TrimSpace(line))
	}
	kind, size := line[1], lengthIn(line[1:])
	if size < 0 || size > frameMax {
		return 0, "", fmt.Errorf("malformed frame %.40q", line)
	}
	b := make([]byte, size)
	_, err = io.ReadFull(in, b)
	return kind, string(b), err
}

// notAFrame is the error for a line that a server has sent in place of a frame.
type notAFrame string

func (e notAFrame) Error() string { return fmt.Sprintf("unexpected reply %.200q", string(e)) }

// lengthIn returns the number behind the first byte of a line, or -1.
func lengthIn(line []byte) int {
	n, err := strconv.ParseInt(string(bytes.TrimSpace(line[1:])), 10, 32)
	if err != nil {
		return -1
	}
	return int(n)
}

func (r *reader) frame() error {
	kind, payload, err := readFrame(r.in)
	switch {
	case err != nil:
		return err
	case kind == relay.State:
		r.held.state = payload
	case kind == relay.Pool:
		r.held.offer = &payload
	case kind == relay.LeftOut:
		r.held.ends = append(r.held.ends, len(r.held.replies))
	case kind == relay.Kept:
		return errKept
	case kind == relay.Stay:
		r.held.stay = true
	case kind == relay.Beat && payload == relay.Placed:
		r.s.p.order.leave(r.l.turn.Load())
	case kind == relay.Message:
		return r.message(&payload)
	case kind == relay.Cursor && r.inReplies:
		r.held.cursor = &payload
	case kind == relay.Cursor:
		return r.push(nil, &payload, false)
	case kind == relay.Members:
		r.s.p.router.discovered(r.l.route.cluster, strings.Fields(payload))
	case kind == relay.End && payload != "":
		r.held.replies, r.held.ends = nil, nil
		fallthrough
	case kind == relay.End:
		// The node also answers the BYE behind a wait. The session has another link then, or gets one for the next commands.
		r.endedLate = r.l.ctx.Err() != nil
		if !r.endedLate && !r.l.halfClosed.Load() {
			defer r.s.end()
		}
		fallthrough
	case kind == relay.Done:
		r.held.kind, r.held.text, r.inReplies = kind, payload, false
		return r.deliver(len(r.held.replies))
	}
	return nil
}

// reply reads one reply of a round.
func (r *reader) reply() error {
	r.inReplies = !r.l.foreign.Load()
	if err := r.value(r.hold); err != nil {
		return err
	}
	r.held.ends = append(r.held.ends, len(r.held.replies))
	return nil
}

// value reads one value of RESP2 or RESP3, and gives it to take in pieces.
func (r *reader) value(take func([]byte) error) error {
	for left := 1; left > 0; left-- {
		line, err := r.in.ReadSlice('\n')
		if len(line) == 0 {
			return err
		}
		kind, count := line[0], 0
		if err == nil && strings.IndexByte("*~>%$=", kind) >= 0 {
			count = lengthIn(line)
		}
		for ; errors.Is(err, bufio.ErrBufferFull); line, err = r.in.ReadSlice('\n') { // a script's status or error may be long
			if err := take(line); err != nil {
				return err
			}
		}
		if err == nil {
			err = take(line)
		}
		switch {
		case err != nil || count < 0:
		case kind == '$' || kind == '=':
			err = r.bulk(count+len("\r\n"), take)
		case kind == '%':
			left += 2 * count
		default:
			left += count
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) bulk(size int, take func([]byte) error) error {
	for size > 0 {
		b, err := r.in.Peek(min(size, max(1, r.in.Buffered())))
		if err != nil {
			return err
		}
		if err := take(b); err != nil {
			return err
		}
		n, _ := r.in.Discard(len(b)) // they are in the buffer
		size -= n
	}
	return nil
}

// hold appends bytes of a reply. If there is no room, it first delivers the complete replies, or else the beginning of the only one.
func (r *reader) hold(b []byte) error {
	h := &r.held
	if len(h.replies) >= heldSmall && !h.large {
		select {
		case r.s.p.large <- struct{}{}:
			h.large = true
		default:
		}
	}
	if len(h.replies) >= heldLarge || len(h.replies) >= heldSmall && !h.large {
		n := len(h.replies)
		h.kind = part
		if len(h.ends) > 0 {
			n = h.ends[len(h.ends)-1]
		}
		if err := r.deliver(n); err != nil {
			return err
		}
	}
	h.replies = append(h.replies, b...)
	return nil
}

// deliver gives the session what is held, with the first n bytes of replies.
func (r *reader) deliver(n int) error {
	res, rest := r.held, bytes.Clone(r.held.replies[n:])
	res.replies = res.replies[:n]
	if err := r.awaitRelease(); err != nil {
		return err
	}
	select {
	case r.l.results <- res:
	case <-r.l.ctx.Done():
		return context.Cause(r.l.ctx)
	}
	r.owed = true
	r.s.client.Interrupt()
	if res.large {
		if err := r.awaitRelease(); err != nil {
			return err
		}
	}
	if len(rest) < heldSmall {
		r.freeLarge()
	}
	r.held = result{replies: rest, large: r.held.large}
	return nil
}

// awaitRelease waits until the session has done with all results.
func (r *reader) awaitRelease() error {
	if !r.owed {
		return nil
	}
	select {
	case <-r.l.released:
		r.owed = false
		return nil
	case <-r.l.ctx.Done():
		return context.Cause(r.l.ctx)
	}
}

func (r *reader) freeLarge() {
	if r.held.large {
		r.held.large = false
		<-r.s.p.large
	}
}
