package run

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/tests/bubble"
)

const (
	replyGranted = "*2\r\n:7\r\n:30000\r\n"
	replyHeld    = "_\r\n"
	replyNone    = ""
)

// lockReplies are the replies of a scripted node to LOCK.ACQUIRE with and without WAIT.
type lockReplies struct{ waiting, final string }

// TestWaitIsKept checks that a node that leaves requests unanswered makes a wait hardly longer than --wait.
func TestWaitIsKept(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		o := options{ttl: ttlDefault, grace: graceMax, wait: time.Second}
		c := scriptedClient(t, lockReplies{replyNone, replyNone})
		began := time.Now()
		_, err := o.acquire(t.Context(), c, "door", nil)
		if took := time.Since(began); took < o.wait || took > o.wait+reasonMax {
			t.Errorf("it gave up after %v, want %v and up to %v more", took, o.wait, reasonMax)
		}
		if err == nil || !strings.Contains(err.Error(), "no node could serve") {
			t.Errorf("got %v", err)
		}
	})
}

// TestConflictStatusRequiresARefusal checks that only the cluster's refusal at the end of --wait gives the status of -E. The node
// replies to all other commands, as it does when an election has just ended.
func TestConflictStatusRequiresARefusal(t *testing.T) {
	const conflict = 75
	const noLeader, denied = "-CLUSTERDOWN no leader\r\n", "-NOPERM no access to the key\r\n"
	for name, tt := range map[string]struct {
		replies lockReplies
		code    int
		text    string // "" for a grant
	}{
		"held":          {lockReplies{replyNone, replyHeld}, conflict, "door is held by others"},
		"free":          {lockReplies{replyNone, replyGranted}, exit.OK, ""},
		"elected late":  {lockReplies{noLeader, replyGranted}, exit.OK, ""},
		"no reply":      {lockReplies{replyNone, replyNone}, exit.Failed, "no node could serve"},
		"no leader":     {lockReplies{noLeader, noLeader}, exit.Failed, "no node could serve"},
		"quorum lost":   {lockReplies{replyNone, noLeader}, exit.Failed, "no node could serve"},
		"no permission": {lockReplies{denied, denied}, exit.Failed, "NOPERM"},
		"denied late":   {lockReplies{replyNone, denied}, exit.Failed, "NOPERM"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, o := range []options{{}, {wait: time.Second}, {wait: time.Second, shared: true}, {wait: time.Minute, permits: 2}} {
				o.ttl, o.grace, o.conflict = ttlDefault, graceMax, conflict
				bubble.Test(t, func(t *testing.T) {
					_, err := o.acquire(t.Context(), scriptedClient(t, tt.replies), "door", nil)
					code, text := exit.OK, ""
					if err != nil {
						code, text = exit.StatusOf(err), err.Error()
					}
					if code != tt.code || !strings.Contains(text, tt.text) {
						t.Errorf("--wait %v, --shared %v, --permits %d: status %d, %q", o.wait, o.shared, o.permits, code, text)
					}
				})
			}
		})
	}
}

// TestConnectionLimitComesFirst checks that a node that refuses the connection is not reported as silent.
func TestConnectionLimitComesFirst(t *testing.T) {
	const refusal = "ERR max number of clients reached for user 'billing'"
	bubble.Test(t, func(t *testing.T) {
		o := options{ttl: ttlDefault, grace: graceMax, wait: time.Second, conflict: 75}
		_, err := o.acquire(t.Context(), scriptedClient(t, lockReplies{"-" + refusal + "\r\n", "-" + refusal + "\r\n"}), "door", nil)
		if err == nil || err.Error() != refusal || exit.StatusOf(err) != exit.Failed {
			t.Errorf("got %v", err)
		}
	})
}

// scriptedClient returns a client of one scripted node. The test must run in a bubble of virtual time.
func scriptedClient(t *testing.T, replies lockReplies) *client.Client {
	node, stop := context.WithCancel(context.Background())
	c, err := client.Open(client.Options{Addresses: []string{"node:6379"}, Dial: func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go replies.serve(theirs)
		context.AfterFunc(node, func() { theirs.Close() })
		return ours, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		stop()
	})
	return c
}

// serve replies to the commands of one connection.
func (r lockReplies) serve(conn net.Conn) {
	defer conn.Close()
	for in := redcon.NewReader(conn); ; {
		cmd, err := in.ReadCommand()
		if err != nil {
			return
		}
		reply := ":0\r\n"
		switch strings.ToLower(string(cmd.Args[0])) {
		case "hello":
			reply = "%1\r\n+proto\r\n:3\r\n"
		case "lock.acquire":
			reply = r.final
			if bytes.Contains(cmd.Raw, []byte("\nWAIT\r")) {
				reply = r.waiting
			}
		}
		if reply == replyNone { // replies keep their order, so the commands behind it get none either
			_, _ = io.Copy(io.Discard, conn)
			return
		}
		if _, err := io.WriteString(conn, reply); err != nil {
			return
		}
	}
}
