package tracking

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/resp"
)

// newClient returns a client of a table, and the other end of its connection.
func newClient(t *testing.T) (*Client, net.Conn) {
	near, far := net.Pipe()
	conn := resp.NewConn(near, resp.Config{
		Totals: new(resp.Totals), IdleTimeout: func() time.Duration { return 0 }, Closing: func() bool { return false },
		RepliesFull: func() bool { return false }, Warn: func(string, ...any) {},
	})
	conn.SetProtocol(3)
	conn.StartPushes()
	t.Cleanup(conn.Release)
	far.SetDeadline(time.Now().Add(10 * time.Second))
	return &Client{ID: 1, Conn: conn, Node: "n1", Addr: "127.0.0.1:1"}, far
}

func set(key, by string) []fsm.Event {
	return []fsm.Event{{Kind: fsm.KeyChanged, Class: '$', Name: "set", Key: key, Node: "n1", Owner: by}}
}

// An invalidation that comes before the reply to the read is pushed behind it, once, and a
// client that asked for it isn't told of its own changes.
func TestInvalidationWaitsForTheReply(t *testing.T) {
	table := NewTable()
	c, far := newClient(t)
	table.Enable(c, Mode{NoLoop: true})
	table.Read(c, []string{"a", "b"})
	table.Changed(set("a", c.Addr))
	table.Changed(set("b", "127.0.0.1:2"))
	table.Changed(set("b", "127.0.0.1:2"))
	c.Conn.Write(reply.String("x"))
	go func() {
		c.Conn.Flush()
		table.Replied(c)
	}()
	want := "$1\r\nx\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nb\r\n"
	got := make([]byte, len(want))
	if _, err := io.ReadFull(far, got); err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if clients, keys := table.Sizes(); clients != 1 || keys != 1 {
		t.Errorf("%d clients and %d keys, want one of each", clients, keys)
	}
	if !table.Disable(c) || table.Disable(c) {
		t.Error("the client was not in the table once")
	}
	if clients, keys := table.Sizes(); clients != 0 || keys != 0 || table.bytes != 0 {
		t.Errorf("%d clients, %d keys and %d bytes are left", clients, keys, table.bytes)
	}
}

func TestPrefixesDoNotOverlap(t *testing.T) {
	for _, c := range []struct {
		before, added []string
		ok            bool
	}{
		{nil, nil, true}, {nil, []string{"a", "b"}, true}, {nil, []string{"a", "ab"}, false},
		{[]string{"a"}, []string{"b"}, true}, {[]string{"ab"}, []string{"a"}, false}, {[]string{""}, nil, true},
	} {
		m := Mode{Broadcast: true, Prefixes: c.added}
		if refusal := m.AddPrefixes(&Mode{Broadcast: true, Prefixes: c.before}); refusal.IsError() == c.ok {
			t.Errorf("%q added to %q: %q", c.added, c.before, refusal.Str)
		}
	}
}
