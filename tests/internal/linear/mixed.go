package linear

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv/resptest"
)

// Kinds are the values of [Request.Op] for which MixedClient waits with ASYNC.
var Kinds = []string{"acquire", "shared", "session", "all"}

// MixedClient is NativeClient with ASYNC waits of all Kinds, some without a timeout. When ctx ends, it waits once more for each kind,
// and releases all that it holds. It requires a healthy cluster by then, and nodes that never hang: an acquire that runs after its
// owner's release would block those waits.
func MixedClient(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, rest time.Duration, h *History) {
	longer, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*overdue)
	defer cancel()
	c := client{ctx: longer, id: id, conn: conn, rng: rng, rest: rest, h: h, mixed: true}
	c.runNative(ctx)
}

// request returns an acquire of a kind, with a new owner.
func (c *client) request(kind string) Request {
	in := Request{Keys[c.rng.IntN(len(Keys))], kind, c.unique()}
	if kind == "acquire" {
		return in
	}
	names := []string{"door", "gate", "hatch"}
	c.rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	switch kind {
	case "shared":
		in.Key = "door" // one name, so that readers meet
	case "all":
		in.Key = strings.Join(names[:2], " ")
	case "session":
		id, err := c.conn.Do(c.ctx, "SESSION.OPEN", leaseMillis).Int64()
		if err != nil {
			return c.request("acquire")
		}
		in.Key, in.Value = names[0], fmt.Sprint(id)
	}
	return in
}

// lastRound waits for each kind. No later round wakes a queue that is stuck on a free lock.
func (a *asyncConn) lastRound() {
	for _, kind := range slices.Repeat(Kinds, 2) {
		a.join(a.request(kind), forever, nil)
	}
	// Only the timeout of the set can hand this free name to the waiter behind it.
	name := a.unique()
	a.join(Request{wall + " " + name, "all", a.unique()}, a.rest, nil)
	a.join(Request{name, "acquire", a.unique()}, forever, nil)
	a.drain(false)
}

// tryEarly sends an acquire without WAIT for the eager waits that are open for a name, as clients do behind a release.
func (a *asyncConn) tryEarly(name string) {
	for _, id := range slices.Sorted(maps.Keys(a.open)) {
		w, sent := a.open[id], time.Now()
		if !w.eager || w.ignoresReady || !slices.Contains(w.names(), name) {
			continue
		}
		w.ignoresReady = true
		a.send(func(r resptest.Reply, err error) {
			tokens := ""
			switch {
			case err != nil:
			case len(r.Elems) == 2:
				a.h.count(EarlyGrant)
				tokens = a.granted(w.Request, r)
			default:
				a.h.count(EarlyRefusal)
				w.ignoresReady = false
			}
			a.record(w.Request, sent, tokens, err)
		}, w.args()...)
	}
}
