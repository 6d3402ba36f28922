package pubsub

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/resp"
)

// newSubscriber returns a subscriber on keyspace 0, and the other end of its connection.
func newSubscriber(t *testing.T, b *Broker) (*Subscriber, net.Conn) {
	near, far := net.Pipe()
	conn := resp.NewConn(near, resp.Config{
		Totals: new(resp.Totals), IdleTimeout: func() time.Duration { return 0 }, Closing: func() bool { return false },
		RepliesFull: func() bool { return false }, Warn: func(string, ...any) {},
	})
	t.Cleanup(conn.Release)
	far.SetDeadline(time.Now().Add(10 * time.Second))
	return b.NewSubscriber(conn, 0), far
}

// A subscriber gets what is published after its confirmation, in that order, from its own
// keyspace only.
func TestMessagesFollowTheConfirmation(t *testing.T) {
	subscriptions := 0
	b := NewBroker(func(n int) { subscriptions += n })
	s, far := newSubscriber(t, b)
	b.Publish(0, "c", "early")
	if _, ok := s.Subscribe(Channel, []string{"c"}, false); !ok || !s.Active() || subscriptions != 1 {
		t.Fatalf("subscribed %v, %d subscriptions", ok, subscriptions)
	}
	b.StartEvents()
	b.Publish(1, "c", "of a seat")
	b.Publish(0, "c", "m")
	want := "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n"
	got := make([]byte, len(want))
	if _, err := io.ReadFull(far, got); err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if n := b.Receivers(Channel, 0, "c"); n != 1 || b.Overrun() {
		t.Errorf("%d receivers, overrun %v", n, b.Overrun())
	}
	s.Leave()
	if s.Active() || s.Size() != 0 || subscriptions != 0 || len(b.Names(Channel, 0, "*")) != 0 {
		t.Errorf("%d subscriptions of %d bytes are left", subscriptions, s.Size())
	}
}

// In an EXEC the confirmations are part of its reply.
func TestConfirmationsInPlace(t *testing.T) {
	s, _ := newSubscriber(t, NewBroker(func(int) {}))
	got, ok := s.Subscribe(Pattern, []string{"a*", "a*"}, true)
	more, _ := s.Unsubscribe(Pattern, nil, true)
	if v := reply.List(append(got, more...)...); !ok || len(v.Elems) != 3 || v.Elems[1].Elems[2].Int != 1 || v.Elems[2].Elems[2].Int != 0 {
		t.Errorf("%+v %v", v, ok)
	}
}
