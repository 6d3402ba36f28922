package resp

import (
	"bytes"
	"errors"
	"net"
	"os"
	"time"

	"github.com/redfence/redfence/fsm"
)

// ErrClosing is the error of ReadRequests while Config.Closing returns true. It loses no input.
var ErrClosing = errors.New("the server is closing")

// Request is one command as a client sent it.
type Request struct {
	Args    []string // at least one, unless Refusal is set; their bytes are never overwritten
	Refusal string   // the error reply to a command over a limit, "" for none
}

// requestReader reads requests from a connection into a bounded buffer. Only the owner of
// the connection uses it, or stalledReader while the owner is in replyWriter.write.
type requestReader struct {
	conn   net.Conn
	framer framer
	buf    []byte // buf[start:end] was read and not yet returned
	start  int
	end    int

	// What Totals.InputHeld counts for this connection: the bytes beyond readBufferKept.
	totals       *Totals
	held         holding
	heldBuffer   int64 // in buf
	heldRequests int64 // in the requests that were returned last

	idleTimeout func() time.Duration
	keepIdle    func() bool
	closing     func() bool
	deadlineSet bool // a read deadline may be set
	frames      []span
	parsed      [][]byte // scratch of parseCommand
	err         error    // found after the last returned requests: the next call returns it
}

// span is a frame and its place in the buffer.
type span struct {
	frame
	from, to int
}

// next does what Conn.ReadRequests promises.
func (r *requestReader) next(reqs []Request) ([]Request, error) {
	r.holdRequests(0)
	for {
		if r.err == ErrClosing {
			r.err = nil
			return nil, ErrClosing
		}
		if r.err != nil {
			return nil, r.err
		}
		r.frameBuffered()
		reqs, r.err = r.parse(reqs)
		if len(reqs) > 0 {
			return reqs, nil
		}
		if r.err == nil && len(r.frames) == 0 { // after empty requests, the buffer may have more
			r.err = r.read()
		}
	}
}

// frameBuffered finds the requests in the buffer, as many as are returned together.
func (r *requestReader) frameBuffered() {
	r.frames = r.frames[:0]
	for begin := r.start; r.start < r.end && r.err == nil; {
		if len(r.frames) >= requestsMax || r.start-begin > gatherMax/2 {
			return
		}
		fr, done, err := r.framer.next(r.buf[r.start:r.end])
		r.start += r.framer.dropped()
		r.err = err
		if !done {
			return
		}
		r.frames = append(r.frames, span{fr, r.start, r.start + fr.length})
		r.start += fr.length
		if !r.framer.authenticated {
			return
		}
	}
}

// parse appends the requests that frameBuffered has found. One copy of their bytes serves
// them all.
func (r *requestReader) parse(reqs []Request) ([]Request, error) {
	if len(r.frames) == 0 {
		return reqs, r.err
	}
	base := r.frames[0].from
	raw := r.detach(r.buf[base:r.frames[len(r.frames)-1].to])
	args := 0
	for i := range r.frames {
		f := &r.frames[i]
		if f.empty {
			continue
		}
		req := Request{Refusal: f.refusal}
		args += f.args
		text := raw[f.from-base : f.to-base]
		ok := true
		switch {
		case f.refusal != "":
		case f.inline:
			req.Args, ok = splitInline(bytes.TrimSuffix(text[:len(text)-1], []byte{'\r'}))
			if !ok {
				return reqs, ProtocolError("unbalanced quotes in request")
			}
			if len(req.Args) == 0 {
				continue
			}
		default:
			req.Args, r.parsed, ok = parseCommand(text, r.parsed)
			if !ok {
				return reqs, ProtocolError("invalid command")
			}
		}
		reqs = append(reqs, req)
	}
	if args > requestsMax {
		r.holdRequests(r.heldRequests + int64(args*fsm.ArgOverhead))
	}
	// An idle connection must not keep its last commands alive.
	clear(r.parsed[:cap(r.parsed)])
	if cap(r.parsed) > 1024 {
		r.parsed = nil
	}
	return reqs, r.err
}

// detach returns the bytes of the buffer in memory that is never written again: a copy, or
// the buffer itself if it is large and holds nothing else, so that a large value isn't in
// memory twice.
func (r *requestReader) detach(b []byte) []byte {
	if r.start == r.end && len(r.buf) > readBufferKept {
		r.holdRequests(0) // next may have come here before, for an empty request
		r.heldRequests, r.heldBuffer = r.heldBuffer, 0
		r.buf, r.start, r.end = nil, 0, 0
		return b
	}
	r.holdRequests(int64(max(0, len(b)-readBufferKept)))
	return bytes.Clone(b)
}

// holdRequests changes how many bytes Totals.InputHeld counts for returned requests.
func (r *requestReader) holdRequests(size int64) {
	r.held.add(size - r.heldRequests)
	r.heldRequests = size
}

// read waits for the client and reads once, after making room.
func (r *requestReader) read() error {
	if err := r.makeRoom(); err != nil {
		return err
	}
	for began := (time.Time{}); ; {
		timeout := r.idleTimeout()
		if timeout > 0 {
			if began.IsZero() {
				began = time.Now()
			}
			r.deadlineSet = true
			r.conn.SetReadDeadline(began.Add(timeout))
		} else if r.deadlineSet {
			r.deadlineSet = false
			r.conn.SetReadDeadline(time.Time{})
		}
		// Checked after the deadline was set: an Interrupt, which sets one of its own, either
		// comes later or its reason is seen here.
		if r.closing() {
			return ErrClosing
		}
		if r.idleTimeout() != timeout {
			continue
		}
		n, err := r.conn.Read(r.buf[r.end:])
		r.end += n
		r.totals.BytesRead.Add(int64(n))
		if n > 0 {
			r.gather(n)
			return nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if timeout > 0 && time.Since(began) >= timeout {
			if r.keepIdle == nil || !r.keepIdle() {
				return err
			}
			began = time.Time{}
		}
		r.deadlineSet = true // by Interrupt
	}
}

// gather reads the rest of a pipeline after a read of n bytes, since each part that is returned by itself takes a log entry. It waits
// only if the read has stopped short of what the client sent, and for gatherTime at most. The next read repeats an error.
func (r *requestReader) gather(n int) {
	limit := gatherMax
	if r.totals.InputHeld.Load() >= gatherHeldMax {
		limit = readBufferKept
	}
	for first := true; r.framer.authenticated && r.end-r.start < limit && r.stoppedShort(n); first = false {
		if first {
			r.deadlineSet = true
			_ = r.conn.SetReadDeadline(time.Now().Add(gatherTime)) // after an error the read fails, too
		}
		before := r.end - r.start
		if full, err := r.readAhead(limit); full || err != nil {
			return
		}
		n = r.end - r.start - before
	}
}

// stoppedShort reports whether more is likely to follow a read of n bytes: it has ended within a line, or with the buffer or a full TLS
// record.
func (r *requestReader) stoppedShort(n int) bool {
	return r.end == len(r.buf) || n == tlsRecordMax || r.buf[r.end-1] != '\n'
}

// readAhead reads once more while the returned requests are being answered. It returns full at
// once if limit bytes are in the buffer already, or no more can be kept.
func (r *requestReader) readAhead(limit int) (full bool, err error) {
	if r.end-r.start >= limit || r.makeRoom() != nil {
		return true, nil
	}
	until := r.end + min(len(r.buf)-r.end, limit-(r.end-r.start))
	n, err := r.conn.Read(r.buf[r.end:until])
	r.end += n
	r.totals.BytesRead.Add(int64(n))
	if n > 0 {
		return false, nil
	}
	return false, err
}

// makeRoom makes room for at least one byte. The buffer grows as bytes arrive. One that is
// larger than readBufferKept is dropped when it is empty.
func (r *requestReader) makeRoom() error {
	if r.start == r.end {
		r.start, r.end = 0, 0
		if len(r.buf) > readBufferKept {
			r.resize(readBufferMin)
		}
	}
	if r.end < len(r.buf) {
		return nil
	}
	// A large buffer is only moved when half of it is free: else each read would copy it.
	if r.start > 0 && (r.start >= len(r.buf)/2 || len(r.buf) <= readBufferKept) {
		r.end = copy(r.buf, r.buf[r.start:r.end])
		r.start = 0
		return nil
	}
	size := max(readBufferMin, len(r.buf)*2)
	if whole := r.framer.argumentEnd() + readBufferMin; whole > len(r.buf) {
		// For an argument of known length the buffer grows just enough, but always by a quarter:
		// otherwise each of many arguments would copy all those before it.
		size = min(size, max(whole, len(r.buf)*5/4))
	}
	if size > readBufferKept && !r.held.fits(int64(size-len(r.buf)), r.totals.InputMax()) {
		return ProtocolError("too many unfinished commands on this server")
	}
	r.resize(size)
	return nil
}

// resize moves what was read into a buffer of another size.
func (r *requestReader) resize(size int) {
	buf := make([]byte, size)
	r.end = copy(buf, r.buf[r.start:r.end])
	r.start = 0
	r.buf = buf
	held := int64(max(0, size-readBufferKept))
	r.held.add(held - r.heldBuffer)
	r.heldBuffer = held
}

// release frees what the reader holds.
func (r *requestReader) release() {
	r.holdRequests(0)
	r.held.add(-r.heldBuffer)
	r.heldBuffer, r.buf, r.start, r.end = 0, nil, 0, 0
}
