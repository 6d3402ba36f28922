package process_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestSubscriberHearsNothingOld: a node that was killed replays its log when it is started. A client that
// subscribes as soon as it can connect receives new messages only.
func TestSubscriberHearsNothingOld(t *testing.T) {
	t.Parallel()
	const messages = 2000
	ctx := context.Background()
	c := process.Start(t, 3, "--notify-keyspace-events", "Ex")
	node := c.Others(c.Leader())[0]
	other := c.Others(node)[0].Redis()
	for from := 0; from < messages; from += 100 {
		p := other.Pipeline()
		for i := range 100 {
			p.Publish(ctx, "job", fmt.Sprint("old ", from+i))
			p.Do(ctx, "SET", fmt.Sprint("t", from+i), "v", "PX", 1)
		}
		if _, err := p.Exec(ctx); err != nil {
			t.Fatal(err)
		}
	}
	for _, end := range []func(){node.Kill, func() { _ = node.Terminate() }} {
		end()
		node.Start()
		conn := subscribed(t, node)
		process.Until(t, "a message is told", func() bool {
			if err := other.Publish(ctx, "job", "new").Err(); err != nil {
				t.Fatal(err)
			}
			return heard(t, conn, "new")
		})
		conn.Close()
	}
}

// subscribed returns a connection that has subscribed to everything, as soon as the node allows it.
func subscribed(t *testing.T, node *process.Node) net.Conn {
	t.Helper()
	var conn net.Conn
	process.Until(t, "the node takes a subscription", func() bool {
		var err error
		conn, err = net.Dial("tcp", node.Client)
		if err != nil {
			return false
		}
		conn.SetDeadline(time.Now().Add(process.Wait))
		fmt.Fprint(conn, "PSUBSCRIBE *\r\n")
		said := make([]byte, len("*3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n:1\r\n"))
		_, err = io.ReadFull(conn, said)
		if err != nil || !strings.Contains(string(said), "psubscribe") {
			conn.Close()
			return false
		}
		return true
	})
	return conn
}

// heard reads for a moment and reports whether the message came. An old message fails the test.
func heard(t *testing.T, conn net.Conn, message string) bool {
	t.Helper()
	conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	b := make([]byte, 1<<20)
	n, _ := conn.Read(b)
	said := string(b[:n])
	if strings.Contains(said, "old ") || strings.Contains(said, ":expired") {
		t.Fatalf("an old message came: %.200q", said)
	}
	return strings.Contains(said, message)
}

// TestNothingWaitsOnANodeThatIsCutOff: subscriptions and waits there end within seconds, and new subscriptions
// are refused until the node is back.
func TestNothingWaitsOnANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	c, nw := process.StartApart(t, 3)
	leader := c.Leader()
	away := c.Others(leader)[0]
	others := c.Others(away)
	if err := leader.Redis().Do(context.Background(), "SET", "door", "x", "NX", "PX", 600_000).Err(); err != nil {
		t.Fatal(err)
	}
	begin := func(command string) net.Conn {
		conn, err := net.Dial("tcp", away.Client)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(process.Wait))
		fmt.Fprint(conn, command+"\r\n")
		return conn
	}
	waits := map[string]net.Conn{}
	for _, command := range []string{"SUBSCRIBE c", "LOCK.WATCH *", "BLPOP l 0", "LOCK.ACQUIRE door me 1000 WAIT 60000"} {
		waits[command] = begin(command)
	}
	process.Until(t, "all four wait", func() bool {
		return away.Info("blocked_clients") == "2" && away.Info("pubsub_clients") == "2"
	})
	nw.Isolate(away, others)
	began := time.Now()
	for command, conn := range waits {
		if said := untilEnd(t, conn, "-WAITLOST"); strings.HasPrefix(command, "LOCK.ACQUIRE") != strings.Contains(said, "-WAITLOST") {
			t.Errorf("%s ends with %q", command, said)
		}
	}
	if took := time.Since(began); took > 6*time.Second {
		t.Errorf("the last connection ended after %v", took)
	}
	if said := untilEnd(t, begin("SUBSCRIBE c"), "$9\r\nsubscribe"); !strings.HasPrefix(said, "-CLUSTERDOWN") {
		t.Errorf("a node that is cut off answers SUBSCRIBE with %q", said)
	}
	nw.Heal()
	subscribed(t, away).Close()
}

// untilEnd reads until the connection ends or last was received.
func untilEnd(t *testing.T, conn net.Conn, last string) (said string) {
	t.Helper()
	b := make([]byte, 4096)
	for !strings.Contains(said, last) {
		n, err := conn.Read(b)
		said += string(b[:n])
		if errors.Is(err, io.EOF) || err != nil && strings.Contains(err.Error(), "reset") {
			return said
		}
		if err != nil {
			t.Fatalf("%v after %q", err, said)
		}
	}
	return said
}
