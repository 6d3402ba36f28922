package client

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/tests/bubble"
)

// push is what a subscriber receives.
func push(words ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, ">%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b.String()
}

// TestHolderIsAsked: a holder hears who asks for its lock, and nothing after Unlock.
func TestHolderIsAsked(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		cl := c.client("a")
		defer cl.Close()
		c.refuse = func(_ string, args []string) string {
			if strings.ToUpper(args[0]) != "PSUBSCRIBE" {
				return ""
			}
			begun := fmt.Sprintf(">3\r\n$10\r\npsubscribe\r\n$%d\r\n%s\r\n:1\r\n", len(args[1]), args[1])
			// Each subscription brings a request for door, and one for gate.
			const door, gate = "__lock@0__:door", "__lock@0__:gate"
			return begun + push("pmessage", door, door, "7-1 grant 1 somebody else") +
				push("pmessage", door, door, "7-2 ask 0 nightly job 192.0.2.7") + push("pmessage", gate, gate, "7-3 ask 0 backup")
		}
		asked := make(chan string, 1)
		g := taken(t, cl.Mutex("door", WithAsk(func(who string) { asked <- who })))
		if who := <-asked; who != "nightly job 192.0.2.7" {
			t.Errorf("asked by %q", who)
		}
		synctest.Wait() // the client drops the first request for gate
		if err := g.Unlock(context.Background()); err != nil {
			t.Error(err)
		}

		// The locks of a client share a connection, so the second request for door arrives before that for gate.
		arrived := make(chan string, 1)
		taken(t, cl.Mutex("gate", WithAsk(func(who string) { arrived <- who })))
		<-arrived
		synctest.Wait()
		select {
		case who := <-asked:
			t.Errorf("asked by %q after Unlock", who)
		default:
		}
	})
}
