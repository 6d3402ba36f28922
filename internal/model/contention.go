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
	Waiting     int64         // clients in the queue
	Waited      time.Duration // by the first of them
}

// ContentionList encodes the reply of LOCK.CONTENTION.
func ContentionList(locks []Contention) reply.Value {
	return listOf(locks, func(c *Contention) reply.Value {
		return reply.Pairs(
			reply.String("name"), reply.String(c.Name), reply.String("refusals"), reply.Integer(c.Refusals),
			reply.String("last-refusal-ms"), reply.Integer(c.LastRefusal.Milliseconds()),
			reply.String("clients"), listOf(c.Clients, (*Client).reply), reply.String("more-clients"), reply.Truth(c.MoreClients),
			reply.String("waiting"), reply.Integer(c.Waiting), reply.String("waited-ms"), reply.Integer(c.Waited.Milliseconds()),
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
		}
	})
}
