package client

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// listed returns a client with an entry for each node of the network, and its log.
func (nw *network) listed(o Options) (*Client, *strings.Builder) {
	log := new(strings.Builder)
	for _, host := range nw.ips {
		o.Addresses = append(o.Addresses, net.JoinHostPort(host, "6379"))
	}
	o.Dial, o.Logger = nw.dial, slog.New(slog.NewTextHandler(log, nil))
	cl, err := Open(o)
	succeeds(nw.t, "Open", err)
	nw.t.Cleanup(func() { cl.Close() })
	began := time.Now()
	cl.now = func() time.Duration { return time.Since(began) }
	return cl, log
}

// replace restarts nodes as a new cluster.
func (nw *network) replace(nodes ...int) {
	other := newNetwork(nw.t, 1).served
	nw.fail(refusing, nodes...)
	for _, i := range nodes {
		nw.change(func() { nw.others[ip(i)] = other })
	}
	nw.fail("", nodes...)
}

// unreachable fails the test unless an attempt to take the lock "door" ends with a reason.
func unreachable(t *testing.T, cl *Client, reason string) {
	t.Helper()
	_, err := cl.Mutex("door").TryLock(within(t, 10*time.Second))
	if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), reason) {
		t.Fatalf("got %v, want ErrUnreachable with %q", err, reason)
	}
}

func refusedAsHeld(t *testing.T, cl *Client) {
	t.Helper()
	if _, err := cl.Mutex("door").TryLock(within(t, time.Second)); !errors.Is(err, ErrHeld) {
		t.Fatalf("got %v, want ErrHeld", err)
	}
}

// TestClientTakesTheMajority checks that a stray first address gets no request, although it answers first.
func TestClientTakesTheMajority(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 3)
		taken(t, nw.direct().Mutex("door"))
		nw.replace(0)
		cl, log := nw.listed(Options{})
		cl.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if !strings.HasPrefix(addr, ip(0)) {
				rest(ctx, 20*time.Millisecond)
			}
			return nw.dial(ctx, network, addr)
		}
		refusedAsHeld(t, cl)
		if !strings.Contains(log.String(), `another cluster" address=`+ip(0)) {
			t.Errorf("the log is %q", log)
		}
		refusedAsHeld(t, nw.named(nil))
	})
}

// TestClientAsksAgainWithoutAResult checks a tie, and a node that is alone while the others are silent.
func TestClientAsksAgainWithoutAResult(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 3)
		taken(t, nw.direct().Mutex("door"))
		nw.replace(0)
		cl, _ := nw.listed(Options{})
		nw.fail(refusing, 1, 2)
		unreachable(t, cl, "no cluster has most of the addresses")
		nw.fail("", 1)
		unreachable(t, cl, "none at "+ip(2))
		nw.fail("", 2)
		refusedAsHeld(t, cl)
	})
}

// TestClientKeepsItsCluster checks that a holder passes a node that has become a stray, and that no new cluster replaces the first.
func TestClientKeepsItsCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 3)
		cl, _ := nw.listed(Options{})
		g := taken(t, cl.Mutex("door", WithTTL(time.Second)))
		nw.replace(0)
		time.Sleep(5 * time.Second)
		succeeds(t, "Confirm", g.Confirm(t.Context()))
		refusedAsHeld(t, cl)
		nw.replace(1, 2)
		unreachable(t, cl, "restart the program")
	})
}

// TestClientPassesAStrayWithoutItsUser checks that only the client's own cluster can refuse its login.
func TestClientPassesAStrayWithoutItsUser(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 3)
		nw.user("~*")
		holder, _ := nw.listed(Options{Username: "app", Password: "secret"})
		g := taken(t, holder.Mutex("door", WithTTL(time.Second)))
		nw.replace(0)
		time.Sleep(5 * time.Second)
		succeeds(t, "Confirm", g.Confirm(t.Context()))
		rival, _ := nw.listed(Options{Username: "app", Password: "secret"})
		refusedAsHeld(t, rival)
		wrong, _ := nw.listed(Options{Username: "app", Password: "wrong"})
		if _, err := wrong.Mutex("door").TryLock(within(t, time.Second)); err == nil || !strings.HasPrefix(err.Error(), "WRONGPASS") {
			t.Errorf("a wrong password: %v", err)
		}
	})
}
