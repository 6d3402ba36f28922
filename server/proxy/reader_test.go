package proxy

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/respio"
	"github.com/redfence/redfence/server/internal/resp"
)

// script is a node that has written some bytes, and closed.
type script struct {
	net.Conn
	read func([]byte) (int, error)
}

func (s script) Read(b []byte) (int, error) { return s.read(b) }

// readAll returns the results of a link, of a proxy that has room for so many large rounds.
func readAll(t *testing.T, read func([]byte) (int, error), large int) (results []result) {
	client, other := net.Pipe()
	defer other.Close()
	p := New(Config{Log: slog.New(slog.DiscardHandler), Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, net.ErrClosed
	}})
	defer p.close()
	p.large = make(chan struct{}, large)
	s := newSession(p, client, 0, origin.Origin{}, nil)
	defer s.client.Release()
	go func() { _, _ = io.Copy(io.Discard, other) }() // it ends with the pipe
	l := newLink(s, &attempt{route: &route{node: &node{}, ctx: t.Context()}}, socket{Conn: script{other, read}})
	for res := l.receive(); res.kind != failed; res = l.receive() {
		l.release()
		results = append(results, res)
	}
	if len(p.large) > 0 {
		t.Error("the link has kept its room")
	}
	return results
}

// TestReaderFindsTheEndsOfReplies: a reply may look like a frame, and may be larger than the proxy holds.
func TestReaderFindsTheEndsOfReplies(t *testing.T) {
	long := strings.Repeat("@D0\r\n", heldLarge/4)
	replies := []string{
		"+OK\r\n", "$-1\r\n", "*-1\r\n", "*0\r\n", "$0\r\n\r\n", "$5\r\n@D0\r\n\r\n", "%1\r\n+a\r\n~2\r\n_\r\n,1.5\r\n", "=7\r\ntxt:abc\r\n",
		">2\r\n+invalidate\r\n_\r\n#t\r\n", "-" + strings.Repeat("*9", 3*heldSmall) + "\r\n", string(respio.AppendCommand(nil, "a", long)), "(1\r\n",
	}
	input := relay.AppendFrame(relay.AppendFrame([]byte(strings.Join(replies, "")), '?', "later"), relay.Done, "3")
	for large, limit := range []int{heldSmall, heldLarge} {
		var got []string
		var rest []byte
		results := readAll(t, iotest.HalfReader(bytes.NewReader(input)).Read, large)
		for _, res := range results {
			from := 0
			for _, end := range res.ends {
				got, rest, from = append(got, string(rest)+string(res.replies[from:end])), nil, end
			}
			rest = append(rest, res.replies[from:]...)
			if len(res.replies) > limit+readBuffer {
				t.Errorf("the link has held %d bytes", len(res.replies))
			}
		}
		if last := results[len(results)-1]; strings.Join(got, "|") != strings.Join(replies, "|") || last.kind != relay.Done || last.text != "3" {
			t.Errorf("got %d replies of %d, and the frame %c %s", len(got), len(replies), last.kind, last.text)
		}
	}
}

// FuzzReader: whatever a server sends, the proxy passes on no more than that.
func FuzzReader(f *testing.F) {
	for _, input := range []string{"+OK\r\n@D0\r\n", "*2\r\n$1\r\na\r\n:1\r\n@S1\r\nx@E3\r\nERR", "@M3\r\na b@\n", "%2147483647\r\n$9\r\n\n"} {
		f.Add([]byte(input))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		passed := 0
		for _, res := range readAll(t, bytes.NewReader(input).Read, 1) {
			passed += len(res.replies) + len(res.text)
		}
		if passed > len(input) {
			t.Errorf("%d bytes of %d", passed, len(input))
		}
	})
}

func TestTransactionKeepsItsQueue(t *testing.T) {
	client, other := net.Pipe()
	defer other.Close()
	totals := &resp.Totals{Limit: 1 << 20}
	tx := transaction{memory: resp.NewConn(client, resp.Config{Totals: totals})}
	for _, step := range []struct{ round, done, want string }{
		{"GET MULTI a", "1", "a"}, {"b c", "3", "a b c"}, {"EXEC MULTI d e f", "3", "d e f"}, {"EXEC MULTI", "0", ""}, {"g", "1", "g"},
		{strings.Repeat("x", 3<<20), "2", "RELAY"}, {"h", "3", "RELAY"}, {"EXEC MULTI i", "1", "i"}, {"EXEC", "", ""},
	} {
		var reqs []resp.Request
		for name := range strings.FieldsSeq(step.round) {
			reqs = append(reqs, resp.Request{Args: []string{name}})
		}
		tx.update(step.done, 0, reqs)
		var got []string
		for _, request := range tx.queued {
			got = append(got, strings.Fields(string(request))[2])
		}
		if strings.Join(got, " ") != step.want {
			t.Fatalf("after %.20s: %q, want %q", step.round, got, step.want)
		}
	}
	if held := totals.InputHeld.Load(); held != 0 {
		t.Errorf("%d bytes are still counted", held)
	}
}

// TestPinnedClientIsNotOverrun: a holder of an ephemeral lock that reads slowly would lose it with its connection.
func TestPinnedClientIsNotOverrun(t *testing.T) {
	client, other := net.Pipe()
	p := New(Config{Log: slog.New(slog.DiscardHandler)})
	defer p.close()
	s := newSession(p, client, 0, origin.Origin{}, nil)
	defer s.client.Release()
	s.client.StartPushes()
	const size = 4 << 20
	go func() { _, _ = pusher{&reader{s: s, l: &link{ctx: t.Context()}}}.Write(make([]byte, size)) }() // an error ends the reads
	for got, b := 0, make([]byte, writeChunk); got < size; {
		n, err := other.Read(b)
		got += n
		if err != nil || s.client.Unread() > 2*heldSmall {
			t.Fatalf("%d bytes wait for the client: %v", s.client.Unread(), err)
		}
	}
}
