package compat_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// The modes of a client that knows only the address of a proxy. The programs know them all as "single".
const (
	viaProxy = "proxy"
	// waitsViaProxy waits for a lock whose holder releases it at the moment of the fault. That is the worst case, since the waiter's
	// subscription is down when the release is published.
	waitsViaProxy = "proxy-waiter"
	// resubscribes waits for a lock whose holder releases it as soon as the waiter has subscribed again.
	resubscribes = "proxy-resubscriber"
)

var proxyModes = []string{viaProxy, waitsViaProxy, resubscribes}

const (
	// proxyBound is the longest time to the next lock through a proxy that passes.
	proxyBound = 3 * time.Second
	// countWait is how long a count of subscribers waits for a silent node.
	countWait = 4 * time.Second
)

// waiter is a library that waits for a held lock by a subscription, tracking or a blocking command.
type waiter struct {
	library, mode string
	// sign is a text that it sends when it begins to wait, before or with the name of the lock.
	sign string
	// bound is the longest time to the lock that passes.
	bound time.Duration
	// note explains its time.
	note string
}

const (
	missesRelease = "It misses the release message."
	hearsRelease  = "The release follows the new subscription."
)

// waiters are the rows of their table in docs/connecting.md.
var waiters = []waiter{
	{"Redisson RLock", waitsViaProxy, "redisson_lock__channel", heldLease + proxyBound, missesRelease},
	{"Redisson RLock", resubscribes, "redisson_lock__channel", proxyBound, hearsRelease},
	{"Spring RedisLockRegistry, pub/sub", waitsViaProxy, "team-channel", heldLease + proxyBound, missesRelease},
	{"Spring RedisLockRegistry, pub/sub", resubscribes, "team-channel", proxyBound, hearsRelease},
	{"python-redis-lock", waitsViaProxy, "BLPOP", proxyBound, "The proxy resends its `BLPOP`."},
	{"portalocker", waitsViaProxy, "NUMSUB", countWait + proxyBound,
		"A [count of subscribers](commands.md#counts-of-subscribers) waits 4 s for the dead node. The lock is a subscription, so a move also ends it."},
	{"rueidislock", waitsViaProxy, "TRACKING", proxyBound, "It tries again when its connection closes."},
}

func (w waiter) variant() variant {
	return variant{setup: setup{library: named(w.library), mode: w.mode}}
}

// proxied returns the library with default settings through a proxy.
func (l *library) proxied() variant { return variant{setup: setup{library: l, mode: viaProxy}} }

// proxyVariants returns the libraries of the failover table through a proxy, and then the waiters.
func proxyVariants() (all []variant) {
	for _, v := range rankedVariants() {
		if p := v.library.proxied(); v.library != goClient && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	for _, w := range waiters {
		all = append(all, w.variant())
	}
	return all
}

func waiterOf(v variant) waiter {
	return waiters[slices.IndexFunc(waiters, func(w waiter) bool { return w.variant() == v })]
}

// judgeProxied returns an error unless a client of the proxy met its bound.
func judgeProxied(v variant, o outcome) error {
	bound := proxyBound
	if v.mode != viaProxy {
		bound = waiterOf(v).bound
	}
	if o.Left || !(&fault{bound: bound}).met(o) {
		return fmt.Errorf("%s: %s, and the limit is %v", v.name(), o, bound)
	}
	return nil
}

// measureProxied runs the fault under the clients of one proxy, which all have the mode. The proxy uses the leader.
func (f *fault) measureProxied(t *testing.T, mode string, clients []contender, table failovers) {
	tr := &trial{t: t, fault: f, servers: startRedfence(t, mode, false)}
	tr.victim = tr.servers.master()
	tr.proxy = startProxy(t, tr.addresses()...)
	for _, c := range clients {
		tr.clients = append(tr.clients, &subject{contender: c})
	}
	tr.connect()
	if mode != viaProxy {
		tr.sufferWaiting()
	} else {
		tr.awaitProxyOnVictim()
		tr.suffer()
	}
	for _, c := range tr.clients {
		fmt.Printf("%-58s %-16s %s\n%s", c.name(), f.name, c.outcome, strings.Join(c.errors, ""))
		c.outcome.Failed = c.failed
		table.set(c.variant, f, c.outcome)
		if err := judgeProxied(c.variant, c.outcome); err != nil {
			t.Errorf("%v\n%.1000s", err, c.end())
		}
	}
}

// awaitProxyOnVictim waits until the proxy uses the victim, which must still lead. The load of starting clients can make a proxy move.
func (tr *trial) awaitProxyOnVictim() {
	process.UntilWithin(tr.t, programLimit, "the proxy uses its first address", func() bool { return tr.proxyUses(tr.victim) })
	if tr.servers.master() != tr.victim {
		tr.t.Fatal("the leader has changed before the fault")
	}
}

// proxyUses reports whether the proxy sends commands to a machine, and doesn't suspect it.
func (tr *trial) proxyUses(machine int) bool {
	const name = namePrefix + "route"
	c := process.NewClient(tr.proxy.shared)
	defer c.Close()
	return tr.proxy.isReady() && c.Exists(tr.t.Context(), name).Err() == nil && tr.lastToReceive(name) == machine
}

// sufferWaiting causes the fault while each client waits for a lock. Then its holder, another client of the proxy, releases it.
func (tr *trial) sufferWaiting() {
	holders, results := map[*subject]stepper{}, map[*subject]<-chan error{}
	for _, c := range tr.clients {
		holders[c] = startStepper(tr.t, c.program(c.library.Name, c.library.urls(tr.proxy.shared), c.lockName("held"), "steps"), 2*programLimit)
		holders[c].ask("acquire", heldLease.Milliseconds(), "started") // so that no start shortens a lease
	}
	tr.awaitProxyOnVictim()
	for _, c := range tr.clients {
		holders[c].acquire(heldLease)
		asked := time.Now()
		results[c] = c.ask("wait", c.lockName("held"))
		process.Until(tr.t, c.name()+" waits", func() bool {
			m := tr.servers.machines()[tr.victim]
			sent := m.LastReceived(waiterOf(c.variant).sign)
			return sent.After(asked) && !m.LastReceived(c.lockName("held")).Before(sent)
		})
	}
	for c, result := range results {
		if len(result) > 0 {
			tr.t.Fatalf("%s has stopped waiting before the fault: %v", c.name(), <-result)
		}
	}
	tr.fault.cause(tr.servers, tr.victim)
	began := time.Now()
	tr.each(func(c *subject) {
		if c.mode == resubscribes {
			process.Until(tr.t, c.name()+" subscribes again", func() bool { return tr.hasResubscribed(c.library.slug()) })
		}
		// portalocker's release reports nothing.
		if !holders[c].ask("release").ok && c.library.Name != "portalocker" {
			tr.t.Errorf("%s: the holder's release has failed", c.name())
		}
		tr.awaitLock(c, results[c], began)
	})
}

// hasResubscribed reports whether a user has a subscription at the proxy's new node. A SUBSCRIBE takes effect only after the election,
// during which the proxy may move a second time. PUBSUB would wait for the victim.
func (tr *trial) hasResubscribed(user string) bool {
	return slices.ContainsFunc(others(tr.victim), func(machine int) bool {
		c := process.NewClient(tr.servers.machines()[machine].Addr())
		defer c.Close()
		list, _ := c.Do(tr.t.Context(), "CLIENT", "LIST", "TYPE", "pubsub").Text()
		return slices.Contains(strings.Fields(list), "user="+user) && tr.proxyUses(machine)
	})
}

// awaitLock measures a wait. After an error the client waits again, as an application would.
func (tr *trial) awaitLock(c *subject, result <-chan error, began time.Time) {
	c.errors, c.failed = nil, 0
	limit := time.After(2 * heldLease)
	for {
		select {
		case err := <-result:
			if err == nil {
				c.outcome.Seconds = time.Since(began).Round(100 * time.Millisecond).Seconds()
				return
			}
			c.note(began, err)
		case <-limit:
			c.outcome.Stuck = true
			return
		}
		<-time.After(retryPause)
		result = c.ask("wait", c.lockName("held"))
	}
}
