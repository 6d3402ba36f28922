package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
)

// lockEvent is an event of a lock, as LOCK.WATCH sends it.
type lockEvent struct {
	Place string // in the log
	Event string // grant, release, expire, free, break, ask, flush or watch
	Name  string
	Token uint64
	Who   string // the owner, or the client that caused it
}

const (
	// feedPing is after how long without an event a feed asks whether its node is there.
	feedPing = 5 * time.Second
	// feedTextMax bounds a text that a node sends: a name has at most 1 MiB.
	feedTextMax = 2 << 20
)

// errMissed says that a node doesn't know all events after a place.
var errMissed = errors.New("events may be missing here: the node doesn't know all since the last one")

// lockFeed is a connection that receives the events of locks. It uses LOCK.WATCH, which goes on from a place, so that no event is
// missed. go-redis can't send it.
type lockFeed struct {
	conn   net.Conn
	in     *bufio.Reader
	prefix string // of the channels, before the name
}

// watchLocks opens a feed of the events after a place, or from now on if place is "". The caller closes it.
func (o *operator) watchLocks(ctx context.Context, pattern, place string) (*lockFeed, error) {
	client, err := o.connect(ctx) // finds the node that answers, and reads the password and the certificates
	if err != nil {
		return nil, err
	}
	client.Close()
	network, addr := o.place()
	dialer := &net.Dialer{Timeout: operatorTimeout}
	dial := dialer.DialContext
	if o.tls != nil {
		dial = (&tls.Dialer{NetDialer: dialer, Config: o.tlsConfig()}).DialContext
	}
	conn, err := dial(ctx, network, addr)
	if err != nil {
		return nil, o.failed(err)
	}
	f := &lockFeed{conn: conn, in: bufio.NewReader(conn), prefix: fmt.Sprintf("__lock@%d__:", o.db)}
	if err := f.begin(o, pattern, place); err != nil {
		conn.Close()
		return nil, o.failed(err)
	}
	return f, nil
}

// begin logs in and subscribes.
func (f *lockFeed) begin(o *operator, pattern, place string) error {
	var commands [][]string
	switch {
	case o.user != "":
		commands = append(commands, []string{"auth", o.user, o.password})
	case o.password != "":
		commands = append(commands, []string{"auth", o.password})
	}
	if o.db != 0 {
		commands = append(commands, []string{"select", strconv.Itoa(o.db)})
	}
	watch := []string{"lock.watch", pattern}
	if place != "" {
		watch = append(watch, "after", place)
	}
	for _, words := range append(commands, watch) {
		if err := f.conn.SetDeadline(time.Now().Add(operatorTimeout)); err != nil {
			return err
		}
		if err := f.send(words...); err != nil {
			return err
		}
		if _, err := f.read(); err != nil {
			if strings.Contains(err.Error(), "can't resume") {
				return errMissed
			}
			return err
		}
	}
	return f.conn.SetDeadline(time.Time{})
}

func (f *lockFeed) send(words ...string) error {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(word), word)
	}
	_, err := f.conn.Write(b)
	return err
}

// next returns the next event. It returns an error if the node is gone, or if the feed was closed.
func (f *lockFeed) next() (lockEvent, error) {
	for asked := false; ; {
		if err := f.conn.SetReadDeadline(time.Now().Add(feedPing)); err != nil {
			return lockEvent{}, err
		}
		// Peek takes nothing, so that the deadline can't pass within a message.
		if _, err := f.in.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
			if asked {
				return lockEvent{}, errors.New("the node doesn't answer")
			}
			asked = true
			if err := f.send("ping"); err != nil {
				return lockEvent{}, err
			}
			continue
		}
		asked = false
		if err := f.conn.SetReadDeadline(time.Now().Add(operatorTimeout)); err != nil {
			return lockEvent{}, err
		}
		words, err := f.read()
		if err != nil {
			return lockEvent{}, err
		}
		if e, ok := f.event(words); ok {
			return e, nil
		}
	}
}

// event returns the event of a message, false for other messages.
func (f *lockFeed) event(words []string) (e lockEvent, ok bool) {
	if len(words) != 4 || words[0] != "pmessage" {
		return e, false
	}
	parts := strings.SplitN(words[3], " ", 4)
	if len(parts) != 4 {
		return e, false
	}
	token, _ := strconv.ParseUint(parts[2], 10, 64)
	return lockEvent{Place: parts[0], Event: parts[1], Name: strings.TrimPrefix(words[2], f.prefix), Token: token, Who: parts[3]}, true
}

func (f *lockFeed) close() { f.conn.Close() }

// follow calls use for each event after a place, or from now on, until ctx ends or use returns an error. If the connection breaks it goes on at
// the first node that serves, behind the last event. tell gets the reason, and errMissed if events may be missing.
func (o operator) follow(ctx context.Context, pattern, place string, use func(lockEvent) error, tell func(error)) error {
	for began := false; ; {
		at := o
		f, err := at.watchLocks(ctx, pattern, place)
		if err == nil {
			began = true
			stop := context.AfterFunc(ctx, f.close)
			for err == nil {
				var e lockEvent
				if e, err = f.next(); err == nil {
					place = e.Place
					if err := use(e); err != nil {
						f.close()
						return err
					}
				}
			}
			stop()
			f.close()
			if errors.Is(err, io.EOF) {
				err = errors.New("the node has closed the connection")
			}
			err = at.failed(err)
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errMissed):
			place = ""
		case !began || isRefusal(err):
			return err
		}
		tell(err)
		if rest(ctx) != nil {
			return nil
		}
	}
}

// isRefusal reports whether an error stays the same if the command is sent again.
func isRefusal(err error) bool {
	var said nodeError
	return errors.As(err, &said) && !cantServe(said)
}

// nodeError is an error reply.
type nodeError string

func (e nodeError) Error() string { return string(e) }

// read returns the texts and numbers of one reply of RESP2.
func (f *lockFeed) read() ([]string, error) {
	line, err := f.in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	kind, rest := line[0], strings.TrimRight(line[1:], "\r\n")
	switch kind {
	case '+', ':':
		return []string{rest}, nil
	case '-':
		return nil, nodeError(rest)
	case '$':
		size, err := strconv.Atoi(rest)
		if err != nil || size > feedTextMax {
			return nil, errNoRedfence
		}
		b := make([]byte, max(0, size)+len("\r\n"))
		if size < 0 {
			return []string{""}, nil
		}
		_, err = io.ReadFull(f.in, b)
		return []string{string(b[:size])}, err
	case '*':
		size, err := strconv.Atoi(rest)
		if err != nil {
			return nil, errNoRedfence
		}
		var words []string
		for range size {
			word, err := f.read()
			if err != nil {
				return nil, err
			}
			words = append(words, word...)
		}
		return words, nil
	}
	return nil, errNoRedfence
}
