package locks

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/respio"
	"github.com/redfence/redfence/server/model"
)

// lockEvent is an event of a lock, as LOCK.WATCH sends it.
type lockEvent struct {
	Place  string // in the log
	Event  string // grant, release, expire, free, break, ask, flush or watch
	Name   string
	Token  uint64
	Client string // the owner, or the client that caused it

	// The details are zero if they are unknown or don't apply.
	Time       time.Time
	Holder, By *model.Client
}

// parseDetails takes the details from the beginning of Client.
func (e *lockEvent) parseDetails() {
	details, who, _ := strings.Cut(e.Client, " ")
	query, _ := url.ParseQuery(details)
	if ms, err := strconv.ParseInt(query.Get("time-ms"), 10, 64); err == nil {
		e.Time = time.UnixMilli(ms)
	}
	client := func(role string) *model.Client {
		get := func(field string) string { return query.Get(role + "." + field) }
		if get("user") == "" {
			return nil
		}
		return new(model.ClientOf(get))
	}
	e.Client, e.Holder, e.By = who, client("holder"), client("by")
}

// subscription has the arguments of LOCK.WATCH.
type subscription struct {
	pattern string
	place   string // "" for the events from now on
	details bool
}

const (
	// pingInterval is the time without an event after which a stream pings its node.
	pingInterval = 5 * time.Second
	// replyLengthMax and replyDepthMax bound the strings and arrays that a node sends. A name has at most 1 MiB.
	replyLengthMax = 2 << 20
	replyDepthMax  = 1
)

// errMissed means that a node doesn't know all events after a place.
var errMissed = errors.New("events may be missing here: the node doesn't have the history to resume from")

// eventStream is a connection that receives the events of locks. It uses LOCK.WATCH, which resumes from a place, so that no event is
// missed. go-redis can't send it.
type eventStream struct {
	conn    net.Conn
	in      *bufio.Reader
	prefix  string // of the channels, before the name
	details bool
}

// openStream opens a stream of events. The caller closes it.
func openStream(ctx context.Context, o *operator.Target, sub subscription) (*eventStream, error) {
	conn, err := o.Dial(ctx)
	if err != nil {
		return nil, err
	}
	s := &eventStream{conn: conn, in: bufio.NewReader(conn), prefix: fmt.Sprintf("__lock@%d__:", o.DB), details: sub.details}
	if err := s.begin(o, sub); err != nil {
		conn.Close()
		return nil, o.Explain(err)
	}
	return s, nil
}

// begin logs in and subscribes.
func (s *eventStream) begin(o *operator.Target, sub subscription) error {
	var commands [][]string
	switch {
	case o.User != "":
		commands = append(commands, []string{"auth", o.User, o.Password})
	case o.Password != "":
		commands = append(commands, []string{"auth", o.Password})
	}
	if o.DB != 0 {
		commands = append(commands, []string{"select", strconv.Itoa(o.DB)})
	}
	watch := []string{"lock.watch", sub.pattern}
	if sub.place != "" {
		watch = append(watch, "after", sub.place)
	}
	if sub.details {
		watch = append(watch, "details")
	}
	for _, words := range append(commands, watch) {
		if err := s.conn.SetDeadline(time.Now().Add(operator.Timeout)); err != nil {
			return err
		}
		if err := s.send(words...); err != nil {
			return err
		}
		if _, err := s.read(); err != nil {
			if strings.Contains(err.Error(), errtext.CantResume) {
				return errMissed
			}
			return err
		}
	}
	return s.conn.SetDeadline(time.Time{})
}

func (s *eventStream) send(words ...string) error {
	_, err := s.conn.Write(respio.AppendCommand(nil, words...))
	return err
}

// next returns the next event. It returns an error if the node is gone, or if the stream was closed.
func (s *eventStream) next() (lockEvent, error) {
	for pinged := false; ; {
		if err := s.conn.SetReadDeadline(time.Now().Add(pingInterval)); err != nil {
			return lockEvent{}, err
		}
		// Peek takes nothing, so that the deadline can't pass within a message.
		if _, err := s.in.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
			if pinged {
				return lockEvent{}, errors.New("the node is not responding")
			}
			pinged = true
			if err := s.send("ping"); err != nil {
				return lockEvent{}, err
			}
			continue
		}
		pinged = false
		if err := s.conn.SetReadDeadline(time.Now().Add(operator.Timeout)); err != nil {
			return lockEvent{}, err
		}
		words, err := s.read()
		if err != nil {
			return lockEvent{}, err
		}
		if e, ok := s.event(words); ok {
			return e, nil
		}
	}
}

// event returns the event of a message, false for other messages.
func (s *eventStream) event(words []string) (e lockEvent, ok bool) {
	if len(words) != 4 || words[0] != "pmessage" {
		return e, false
	}
	parts := strings.SplitN(words[3], " ", 4)
	if len(parts) != 4 {
		return e, false
	}
	token, _ := strconv.ParseUint(parts[2], 10, 64)
	e = lockEvent{Place: parts[0], Event: parts[1], Name: strings.TrimPrefix(words[2], s.prefix), Token: token, Client: parts[3]}
	if s.details {
		e.parseDetails()
	}
	return e, true
}

func (s *eventStream) close() { s.conn.Close() }

// follow calls use for each event after a place, or from now on, until ctx ends or use returns an error. If the connection breaks it resumes at
// the first node that serves, after the last event. onLost gets the reason, and errMissed if events may be missing.
func follow(ctx context.Context, o operator.Target, sub subscription, use func(lockEvent) error, onLost func(error)) error {
	for began := false; ; {
		at := o
		s, err := openStream(ctx, &at, sub)
		if err == nil {
			began = true
			stop := context.AfterFunc(ctx, s.close)
			for err == nil {
				var e lockEvent
				e, err = s.next()
				if err == nil {
					sub.place = e.Place
					if err := use(e); err != nil {
						s.close()
						return err
					}
				}
			}
			stop()
			s.close()
			if errors.Is(err, io.EOF) {
				err = errors.New("the node has closed the connection")
			}
			err = at.Explain(err)
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errMissed):
			sub.place = ""
		case !began || isRefusal(err):
			return err
		}
		onLost(err)
		if operator.Pause(ctx) != nil {
			return nil
		}
	}
}

// isRefusal reports whether an error stays the same if the command is sent again.
func isRefusal(err error) bool {
	var refusal respio.Error
	return errors.As(err, &refusal) && !operator.CantServe(refusal)
}

// read returns the elements of the next reply if it is an array, with "" for a number. It returns an error reply as a respio.Error.
func (s *eventStream) read() ([]string, error) {
	v, err := respio.ReadReply(s.in, replyLengthMax, replyDepthMax)
	if errors.Is(err, respio.ErrMalformed) {
		return nil, errNoRedfence
	}
	if refusal, ok := v.(respio.Error); ok {
		return nil, refusal
	}
	elems, _ := v.([]any)
	words := make([]string, len(elems))
	for i, elem := range elems {
		words[i], _ = elem.(string)
	}
	return words, err
}
