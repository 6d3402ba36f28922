package server

import (
	"slices"
	"strings"
	"testing"
)

// twoUsers starts a server with small buffers and the users bad and good.
func twoUsers(t *testing.T) *testServer {
	ts := serveFake(t, Config{BufferMemory: 8 << 20})
	admin := dial(t, ts.addr)
	admin.want("ACL SETUSER bad on >pw ~* &* +@lock", saidOK)
	admin.want("ACL SETUSER good on >pw ~* &* +@lock", saidOK)
	return ts
}

// TestFullInputBuffersSpareOtherUsers: one user leaks connections inside MULTI.
func TestFullInputBuffersSpareOtherUsers(t *testing.T) {
	ts := twoUsers(t)
	leaked, bad := dialUser(t, ts.addr, "bad"), dialUser(t, ts.addr, "bad")
	leaked.want("MULTI", saidOK)
	leaked.write(bulk(append([]string{"DEL"}, slices.Repeat([]string{strings.Repeat("k", 100_000)}, 30)...)...))
	leaked.read()
	ts.stats.Traffic.InputHeld.Add(ts.stats.Traffic.InputMax())
	bad.want("WATCH state", "-"+heldTooMuch(HeldMax).Str+"\r\n")
	good := dialUser(t, ts.addr, "good")
	good.write(bulk("SET", "state", strings.Repeat("v", 300_000)))
	if got := good.read(); got != saidOK {
		t.Fatalf("a value of 300 kB: %q", got)
	}
	good.want("WATCH state", saidOK)
	good.want("MULTI", saidOK)
	good.want("PEXPIRE state 9000", "+QUEUED\r\n")
	good.want("EXEC", "*1\r\n:1\r\n")
}

// TestFullOutputBuffersSpareOtherUsers: while the node has no room for messages, only subscribers of a user that holds much are closed.
func TestFullOutputBuffersSpareOtherUsers(t *testing.T) {
	ts := twoUsers(t)
	good, bad, publisher := dialUser(t, ts.addr, "good"), dialUser(t, ts.addr, "bad"), dial(t, ts.addr)
	good.do("SUBSCRIBE good")
	bad.do("SUBSCRIBE bad")
	ts.stats.Traffic.OutputHeld.Add(8 << 20)
	message := strings.Repeat("m", 100_000)
	for sent := 0; ts.notifier.Broker.Dropped.Load() == 0; sent += len(message) {
		if sent > 32<<20 { // more than the socket buffers take, and less than resp.UnreadMax
			t.Fatalf("the subscriber that doesn't read is still connected after %d bytes", sent)
		}
		for _, channel := range []string{"bad", "good"} {
			publisher.write(bulk("PUBLISH", channel, message))
			publisher.read()
		}
		if got := good.read(); !strings.Contains(got, message) {
			t.Fatalf("the subscriber that reads got %.100q", got)
		}
	}
}
