package model

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/origin"
)

// Values of Incident.Event.
const (
	Overrun = "overrun" // a holder released or extended a lock after its lease had expired
	Expire  = "expire"
	Delete  = "delete" // by another client than the holder
	Break   = "break"
	Flush   = "flush" // of a database; it has no name
)

// Incident is one record of LOCK.HISTORY. Its clients have no Owner. A client that is unknown or doesn't apply is nil.
type Incident struct {
	Event  string
	Index  uint64    // of the log entry
	Time   time.Time // of that entry
	DB     uint8
	Name   string
	Token  uint64 // 0 if unknown
	Holder *Client
	Held   time.Duration // from the grant until it expired, or was deleted or broken
	Lease  time.Duration // of an expiry or an overrun: its length when it was last set; 0 if unknown
	Stall  time.Duration // of an expiry or an overrun: for how long a stall of the cluster lasted beyond the lease; 0 for none
	By     *Client       // the client that deleted, broke or flushed

	Next      *Client // of an expiry or an overrun: the first client that acquired the lock after the expiry
	NextToken uint64
	NextAfter time.Duration // of an expiry: from the end of the lease to that grant

	// The rest describes an overrun, as of the holder's last late command.
	Command string        // the name of that command
	Late    time.Duration // since the expiry
	Overlap time.Duration // for how long Next held the lock before that command
	Grants  int64         // between the expiry and that command, including that to Next
}

// Place orders all incidents, also those of one entry, so that a page of them can begin after any. It is an index, a time and a checksum.
type Place [3]uint64

// Place returns the place of the incident, which is the same on every node.
func (x *Incident) Place() Place {
	return Place{x.Index, uint64(x.Time.UnixMicro()), x.Token<<32 | uint64(crc32.ChecksumIEEE([]byte(x.Event+x.Name)))}
}

// Compare returns a negative number if p is before q, a positive one if it is after q, and else 0.
func (p Place) Compare(q Place) int { return slices.Compare(p[:], q[:]) }

// Gap is a time for which records of some events may be missing.
type Gap struct {
	Events   []string
	From, To time.Time // From is zero if the gap includes all earlier time
}

// History is the reply of LOCK.HISTORY.
type History struct {
	Incidents []Incident // oldest first
	Gaps      []Gap      // oldest first
	More      bool       // COUNT has left out older records; a gap covers them
	// Nodes of all Members have answered. The newest records may be missing unless they are a majority.
	Nodes, Members int64
}

// Reply encodes the history.
func (h *History) Reply() reply.Value {
	return reply.Pairs(
		reply.String("incidents"), listOf(h.Incidents, (*Incident).reply), reply.String("gaps"), listOf(h.Gaps, (*Gap).reply),
		reply.String("more"), reply.Truth(h.More),
		reply.String("nodes"), reply.Integer(h.Nodes), reply.String("members"), reply.Integer(h.Members),
	)
}

// ParseHistory decodes the reply of LOCK.HISTORY.
func ParseHistory(v reply.Value) History {
	return History{
		Incidents: parseList(field(v, "incidents"), parseIncident), Gaps: parseList(field(v, "gaps"), parseGap),
		More: field(v, "more").Int == 1, Nodes: field(v, "nodes").Int, Members: field(v, "members").Int,
	}
}

func (x *Incident) reply() reply.Value {
	v := reply.Pairs(
		reply.String("event"), reply.String(x.Event), reply.String("index"), reply.Integer(int64(x.Index)),
		reply.String("time-ms"), timeReply(x.Time), reply.String("db"), reply.Integer(int64(x.DB)),
		reply.String("name"), reply.String(x.Name), reply.String("token"), reply.Integer(int64(x.Token)),
		reply.String("holder"), x.Holder.reply(), reply.String("held-ms"), reply.Integer(x.Held.Milliseconds()),
		reply.String("lease-ms"), reply.Integer(x.Lease.Milliseconds()), reply.String("by"), x.By.reply(),
	)
	if x.Event == Overrun {
		v.Elems = append(v.Elems,
			reply.String("command"), reply.String(x.Command), reply.String("late-ms"), reply.Integer(x.Late.Milliseconds()),
			reply.String("next"), x.Next.reply(), reply.String("next-token"), reply.Integer(int64(x.NextToken)),
			reply.String("overlap-ms"), reply.Integer(x.Overlap.Milliseconds()), reply.String("grants"), reply.Integer(x.Grants),
		)
	}
	v.Elems = append(v.Elems, reply.String("stall-ms"), reply.Integer(x.Stall.Milliseconds()))
	if x.Event == Expire {
		v.Elems = append(v.Elems,
			reply.String("next"), x.Next.reply(), reply.String("next-token"), reply.Integer(int64(x.NextToken)),
			reply.String("next-after-ms"), reply.Integer(x.NextAfter.Milliseconds()),
		)
	}
	return v
}

func parseIncident(v reply.Value) Incident {
	return Incident{
		Event: field(v, "event").Str, Index: uint64(field(v, "index").Int), Time: parseTime(field(v, "time-ms")), DB: uint8(field(v, "db").Int),
		Name: field(v, "name").Str, Token: uint64(field(v, "token").Int), Holder: optionalClient(field(v, "holder")),
		Held: millis(field(v, "held-ms")), Lease: millis(field(v, "lease-ms")), By: optionalClient(field(v, "by")),
		Command: field(v, "command").Str, Late: millis(field(v, "late-ms")), Next: optionalClient(field(v, "next")),
		NextToken: uint64(field(v, "next-token").Int), Overlap: millis(field(v, "overlap-ms")), Grants: field(v, "grants").Int,
		Stall: millis(field(v, "stall-ms")), NextAfter: millis(field(v, "next-after-ms")),
	}
}

func (g *Gap) reply() reply.Value {
	return reply.Pairs(
		reply.String("events"), listOf(g.Events, func(e *string) reply.Value { return reply.String(*e) }),
		reply.String("from-ms"), timeReply(g.From), reply.String("to-ms"), timeReply(g.To),
	)
}

func parseGap(v reply.Value) Gap {
	events := parseList(field(v, "events"), func(e reply.Value) string { return e.Str })
	return Gap{Events: events, From: parseTime(field(v, "from-ms")), To: parseTime(field(v, "to-ms"))}
}

// reply encodes a client without its owner, and nil as null.
func (c *Client) reply() reply.Value {
	if c == nil {
		return reply.Null
	}
	return WithOrigin(reply.Pairs(
		reply.String("client-name"), reply.String(c.Name), reply.String("client-addr"), reply.String(c.Addr),
		reply.String("client-library"), reply.String(c.Library), reply.String("node"), reply.String(c.Node),
		reply.String("user"), reply.String(c.User),
	), c.Origin)
}

// WithOrigin returns a map with the fields of an origin added.
func WithOrigin(pairs reply.Value, o origin.Origin) reply.Value {
	for name, value := range o.Fields {
		pairs.Elems = append(pairs.Elems, reply.String(name), reply.String(value))
	}
	return pairs
}

func optionalClient(v reply.Value) *Client {
	if v.IsNull() {
		return nil
	}
	c := parseClient(v)
	return &c
}

func timeReply(t time.Time) reply.Value {
	if t.IsZero() {
		return reply.Null
	}
	return reply.Integer(t.UnixMilli())
}

func parseTime(v reply.Value) time.Time {
	if v.IsNull() {
		return time.Time{}
	}
	return time.UnixMilli(v.Int)
}

func listOf[T any](items []T, encode func(*T) reply.Value) reply.Value {
	list := make([]reply.Value, len(items))
	for i := range items {
		list[i] = encode(&items[i])
	}
	return reply.List(list...)
}

// Selection has the options of LOCK.HISTORY and LOCK.CONTENTION.
type Selection struct {
	User  string // only the locks that this user may read
	DB    uint8
	Name  string // a prefix, unless Exact is set
	Exact bool
	Since time.Duration // of a history: how far back; 0 for no limit
	Count int           // the most locks, or the most records of each event

	// Only the console sets the rest.
	Search   Search
	OtherDBs uint64 // bit n adds database n
	Before   Place  // of a history: only earlier records, and Count keeps the last by their places; zero for no limit
}

// HasDB reports whether a database is selected.
func (s *Selection) HasDB(db uint8) bool { return db == s.DB || s.OtherDBs>>db&1 == 1 }
