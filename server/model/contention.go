package model

import (
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// Contention is one lock of LOCK.CONTENTION.
type Contention struct {
	Name        string
	Refusals    int64         // acquires that were refused in the last minute
	LastRefusal time.Duration // since the last of them
	Clients     []Client      // that were refused, the latest first; they have no Owner
	MoreClients bool          // Clients is incomplete
	Waiting     int64         // clients that wait, in the queue or otherwise
	Waited      time.Duration // the longest of their waits
	Waiters     []Waiter      // the first of those that are not in the queue, which LOCK.INFO shows
	Listeners   []Client      // that watch the lock's events, if it was selected by its name
}

// Waiter is a client that waits for a lock outside its queue.
type Waiter struct {
	Client
	How  string
	Wake []string // the command that makes a sleeping client try again
}

// Values of Waiter.How.
const (
	Polls      = "polls"
	Subscribes = "subscribes"
	Blocks     = "blocks"
)

func (w *Waiter) reply() reply.Value {
	v := w.Client.reply()
	v.Elems = append(v.Elems,
		reply.String("how"), reply.String(w.How), reply.String("waited-ms"), reply.Integer(w.Waited.Milliseconds()),
		reply.String("wake"), reply.Strings(w.Wake),
	)
	return v
}

func parseWaiter(v reply.Value) Waiter {
	return Waiter{Client: parseClient(v), How: field(v, "how").Str, Wake: parseList(field(v, "wake"), func(word reply.Value) string { return word.Str })}
}

// ContentionList encodes the reply of LOCK.CONTENTION.
func ContentionList(locks []Contention) reply.Value {
	return listOf(locks, func(c *Contention) reply.Value {
		return reply.Pairs(
			reply.String("name"), reply.String(c.Name), reply.String("refusals"), reply.Integer(c.Refusals),
			reply.String("last-refusal-ms"), reply.Integer(c.LastRefusal.Milliseconds()),
			reply.String("clients"), listOf(c.Clients, (*Client).reply), reply.String("more-clients"), reply.Truth(c.MoreClients),
			reply.String("waiting"), reply.Integer(c.Waiting), reply.String("waited-ms"), reply.Integer(c.Waited.Milliseconds()),
			reply.String("waiters"), listOf(c.Waiters, (*Waiter).reply), reply.String("listeners"), listOf(c.Listeners, (*Client).reply),
		)
	})
}

// ParseContention decodes the reply of LOCK.CONTENTION.
func ParseContention(list reply.Value) []Contention {
	return parseList(list, func(v reply.Value) Contention {
		return Contention{
			Name: field(v, "name").Str, Refusals: field(v, "refusals").Int, LastRefusal: millis(field(v, "last-refusal-ms")),
			Clients: parseList(field(v, "clients"), parseClient), MoreClients: field(v, "more-clients").Int == 1,
			Waiting: field(v, "waiting").Int, Waited: millis(field(v, "waited-ms")),
			Waiters: parseList(field(v, "waiters"), parseWaiter), Listeners: parseList(field(v, "listeners"), parseClient),
		}
	})
}
