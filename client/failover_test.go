package client

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

func succeeds(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// eachFault runs f once for each fault, with five nodes under one name.
func eachFault(t *testing.T, f func(t *testing.T, nw *network, how fault)) {
	for _, how := range faults {
		t.Run(string(how), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { f(t, newNetwork(t, 5), how) })
		})
	}
}

// TestFirstCallPassesBadNodes checks that each kind of call of a new client succeeds within one second if the first two nodes are bad.
func TestFirstCallPassesBadNodes(t *testing.T) {
	calls := map[string]func(ctx context.Context, cl *Client) (any, error){
		"Lock":        func(ctx context.Context, cl *Client) (any, error) { return cl.Mutex("a").Lock(ctx) },
		"TryLock":     func(ctx context.Context, cl *Client) (any, error) { return cl.Mutex("b").TryLock(ctx) },
		"MultiLock":   func(ctx context.Context, cl *Client) (any, error) { return cl.MultiLock([]string{"c", "d"}).Lock(ctx) },
		"Campaign":    func(ctx context.Context, cl *Client) (any, error) { return cl.Election("e").Campaign(ctx, "me") },
		"Barrier":     func(ctx context.Context, cl *Client) (any, error) { return cl.Barrier("f", 1).Enter(ctx) },
		"Latch":       func(ctx context.Context, cl *Client) (any, error) { return cl.Latch("g").Start(ctx, 1) },
		"OpenSession": func(ctx context.Context, cl *Client) (any, error) { return cl.OpenSession(ctx) },
		"Observe": func(ctx context.Context, cl *Client) (any, error) {
			for leader, err := range cl.Election("h").Observe(ctx) {
				return leader, err
			}
			return nil, ctx.Err()
		},
	}
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		nw.fail(how, 0, 1)
		for name, call := range calls {
			if _, err := call(within(t, time.Second), nw.named(nil)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// TestHolderPassesBadNodes checks that leases, sessions and releases survive the failure of the client's node and of the next one.
func TestHolderPassesBadNodes(t *testing.T) {
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		cl := nw.named(nil)
		s, err := cl.OpenSession(t.Context(), WithTTL(time.Second))
		succeeds(t, "OpenSession", err)
		grants := []*Grant{
			taken(t, cl.Mutex("member", WithSession(s))),
			taken(t, nw.named(nil).Mutex("short", WithTTL(time.Second))),
			taken(t, nw.named(nil).Mutex("margin", WithTTL(6*time.Second), WithMargin(3*time.Second))),
		}
		released := taken(t, nw.named(nil).Mutex("released"))
		nw.fail(how, 0, 1)
		succeeds(t, "Unlock", released.Unlock(within(t, time.Second)))
		time.Sleep(10 * time.Second)
		for _, g := range grants {
			succeeds(t, g.Names()[0], g.Confirm(t.Context()))
		}
	})
}

// TestWaitersPassBadNodes checks that waits for a lock and for events end in time if their node fails shortly before the deadline.
func TestWaitersPassBadNodes(t *testing.T) {
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		other := nw.direct()
		held := taken(t, other.Mutex("door"))
		run, err := other.Latch("latch").Start(t.Context(), 1)
		succeeds(t, "Start", err)
		var waiters sync.WaitGroup
		for name, wait := range map[string]func(ctx context.Context, cl *Client) error{
			"Lock":    func(ctx context.Context, cl *Client) error { _, err := cl.Mutex("door").Lock(ctx); return err },
			"Barrier": func(ctx context.Context, cl *Client) error { _, err := cl.Barrier("gate", 2).Enter(ctx); return err },
			"Latch":   func(ctx context.Context, cl *Client) error { return cl.Latch("latch").Wait(ctx) },
		} {
			waiters.Go(func() {
				if err := wait(within(t, 10*time.Second), nw.named(nil)); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		time.Sleep(7 * time.Second)
		nw.fail(how, 0, 1)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		succeeds(t, "CountDown", run.CountDown(t.Context()))
		_, err = other.Barrier("gate", 2).Enter(t.Context())
		succeeds(t, "Enter", err)
		waiters.Wait()
	})
}

// TestMovedWaitEndsInTheQueue checks that a wait that moved and then ran out reports no unreachable cluster, and leaves no waiter behind.
func TestMovedWaitEndsInTheQueue(t *testing.T) {
	eachFault(t, func(t *testing.T, nw *network, how fault) {
		held := taken(t, nw.direct().Mutex("door"))
		time.AfterFunc(10*time.Millisecond, func() { nw.fail(how, 0) })
		_, err := nw.named(nil).Mutex("door").Lock(within(t, time.Second))
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUnreachable) {
			t.Errorf("the wait ended with %v", err)
		}
		time.Sleep(2 * lateFirst)
		succeeds(t, "Unlock", held.Unlock(t.Context()))
		_, err = nw.direct().Mutex("door").TryLock(t.Context())
		succeeds(t, "TryLock", err)
	})
}

// TestRequestStaysOnASlowCluster checks that a request with a deadline is sent once if no node is better than its own: a second one would
// be no faster, and would cost a waiter its place in the queue.
func TestRequestStaysOnASlowCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		cl := c.client("a", "b", "c")
		defer time.Sleep(5 * time.Second) // the nodes see it late
		defer cl.Close()
		elected := time.Now().Add(2 * time.Second)
		c.refuse = func(node string, args []string) string {
			if !strings.EqualFold(args[0], "HELLO") {
				time.Sleep(time.Until(elected))
			}
			if node == "a" { // it learns of the new leader last
				time.Sleep(30 * time.Millisecond)
			}
			return ""
		}
		g, err := cl.Mutex("door").TryLock(within(t, 2500*time.Millisecond))
		succeeds(t, "TryLock", err)
		time.AfterFunc(2900*time.Millisecond, func() { _ = g.Unlock(t.Context()) })
		_, err = cl.Mutex("door").Lock(within(t, 3*time.Second))
		succeeds(t, "Lock", err)
		if n := c.count("LOCK.ACQUIRE"); n != 4 {
			t.Errorf("%d requests for 2 tries, a wait and its reservation", n)
		}
	})
}

// TestCrowdPassesAHungNode checks that requests at a hung node don't block those that wait for their turn.
func TestCrowdPassesAHungNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 3)
		cl := nw.named(nil)
		nw.fail(hung, 0)
		var all sync.WaitGroup
		for i := range 4 * requestsMax {
			all.Go(func() {
				if _, err := cl.Mutex(fmt.Sprint(i)).TryLock(within(t, time.Second)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	})
}

// TestShortOutage checks that many short leases and a wait survive if the only address refuses connections for a moment.
func TestShortOutage(t *testing.T) {
	for _, outage := range []time.Duration{150 * time.Millisecond, 450 * time.Millisecond} {
		bubble.Test(t, func(t *testing.T) {
			nw := newNetwork(t, 1)
			cl := nw.named(nil)
			grants := make([]*Grant, 100)
			var all sync.WaitGroup
			for i := range grants {
				all.Go(func() { grants[i] = taken(t, cl.Mutex(fmt.Sprint(i), WithTTL(time.Second))) })
			}
			all.Wait()
			time.Sleep(300 * time.Millisecond)
			nw.fail(refusing, 0)
			time.AfterFunc(outage, func() { nw.fail("", 0) })
			_, err := cl.Mutex("door").Lock(within(t, outage+200*time.Millisecond))
			succeeds(t, "Lock", err)
			time.Sleep(2 * time.Second)
			for _, g := range grants {
				succeeds(t, fmt.Sprint("an outage of ", outage), context.Cause(g.Context()))
			}
		})
	}
}

// TestDeadConnectionsCostOneAttempt checks that the client doesn't try each idle connection to a node that hangs behind a load balancer.
func TestDeadConnectionsCostOneAttempt(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl := nw.named(nil)
		cl.dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			if nw.faultOf(ip(0)) != "" {
				return nw.dial(ctx, network, ip(1)+":6379")
			}
			return nw.dial(ctx, network, ip(0)+":6379")
		}
		var all sync.WaitGroup
		for i := range poolSize {
			all.Go(func() { _, _ = cl.Do(t.Context(), "BLPOP", i, 0.1) }) // fills the pool
		}
		all.Wait()
		g := taken(t, cl.Mutex("door", WithTTL(time.Second)))
		nw.fail(hung, 0)
		time.Sleep(3 * time.Second)
		succeeds(t, "Confirm", g.Confirm(t.Context()))
	})
}

// TestBadResolver checks that a slow resolver only delays the first call, and that a slow or failing one costs no lease.
func TestBadResolver(t *testing.T) {
	errDNS := &net.DNSError{Err: "server misbehaving", Name: "locks.test"}
	slow := func() error { time.Sleep(5 * time.Second); return nil }
	for _, dns := range []func() error{slow, func() error { return errDNS }} {
		bubble.Test(t, func(t *testing.T) {
			nw := newNetwork(t, 2)
			cl := nw.named(nil)
			nw.change(func() { nw.dns = func() error { return errDNS } })
			if _, err := cl.Mutex("door").Lock(within(t, time.Second)); !errors.Is(err, ErrUnreachable) || !errors.Is(err, errDNS) {
				t.Errorf("without an address: %v", err)
			}
			nw.change(func() { nw.dns = slow })
			g, err := cl.Mutex("door", WithTTL(time.Second)).TryLock(within(t, 6*time.Second))
			succeeds(t, "TryLock", err)
			nw.change(func() { nw.dns = dns })
			time.Sleep(lookupEvery)
			nw.fail(refusing, 0)
			time.Sleep(3 * time.Second)
			succeeds(t, "Confirm", g.Confirm(t.Context()))
		})
	}
}

// TestNameGetsNewAddress checks that the client follows its name after a failure and after an idle time, and that a waiter keeps its place
// on a node that the name no longer lists.
func TestNameGetsNewAddress(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 1)
		cl, idle := nw.named(nil), nw.named(nil)
		g := taken(t, cl.Mutex("door", WithTTL(time.Second)))
		succeeds(t, "Unlock", taken(t, idle.Mutex("idle")).Unlock(t.Context()))
		nw.change(func() { nw.ips = []string{ip(1)} })
		nw.fail(silent, 0)
		time.Sleep(2 * time.Second)
		succeeds(t, "Confirm", g.Confirm(t.Context()))

		first := make(chan *Grant)
		go func() { first <- taken(t, cl.Mutex("door")) }()
		time.Sleep(time.Second)
		go nw.direct().Mutex("door").Lock(t.Context())
		nw.change(func() { nw.ips = []string{ip(2)} })
		time.Sleep(idleMax)
		succeeds(t, "Unlock", g.Unlock(t.Context()))
		select {
		case <-first:
		case <-time.After(time.Second):
			t.Fatal("the first waiter has lost its place")
		}

		_, err := idle.Do(within(t, 2*stepMin), "TIME")
		succeeds(t, "the idle client", err)
		time.Sleep(2 * strayMax)
		if a, b := nw.open(0), nw.open(1); a+b > 0 {
			t.Errorf("%d and %d connections to former addresses", a, b)
		}
	})
}

// TestTLSVerifiesTheName checks that the certificate of each address is verified for the host name, or for the configured ServerName.
func TestTLSVerifiesTheName(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		succeeds(t, "key", err)
		template := &x509.Certificate{DNSNames: []string{"locks.test"}, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		succeeds(t, "certificate", err)
		cert, err := x509.ParseCertificate(der)
		succeeds(t, "certificate", err)
		roots := x509.NewCertPool()
		roots.AddCert(cert)

		nw := newNetwork(t, 3)
		nw.tls = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, SessionTicketsDisabled: true}
		nw.fail(silent, 0)
		_, err = nw.named(&tls.Config{RootCAs: roots}).Mutex("door").Lock(within(t, time.Second))
		succeeds(t, "Lock", err)
		nw.fail("", 0)
		_, err = nw.named(&tls.Config{RootCAs: roots, ServerName: "other.test"}).Do(within(t, 20*time.Second), "TIME")
		if !errors.As(err, new(x509.HostnameError)) {
			t.Errorf("a certificate for another name: %v", err)
		}
	})
}

// TestImmediateRefusals checks that a holder and a waiter outlast 20 s in which all nodes refuse at once, and pause between attempts.
func TestImmediateRefusals(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		nw := newNetwork(t, 3)
		cl := nw.named(nil)
		var dials atomic.Int64 // each refusal closes its connection
		cl.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return nw.dial(ctx, network, addr)
		}
		held, err := cl.Mutex("a").Lock(t.Context())
		succeeds(t, "the first Lock", err)
		nw.fail(cutLong, 0, 1, 2)
		time.AfterFunc(20*time.Second, func() { nw.fail("", 0, 1, 2) })
		_, err = cl.Mutex("b").Lock(within(t, 22*time.Second))
		succeeds(t, "the second Lock", err)
		rest(t.Context(), DefaultTTL)
		succeeds(t, "the lease", held.Context().Err())
		if n := dials.Load(); n > 400 {
			t.Errorf("%d attempts", n)
		}
	})
}
