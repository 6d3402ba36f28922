package incident

import (
	"cmp"
	"hash/maphash"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/model"
)

// Config configures a Recorder.
type Config struct {
	NodeID          string
	Dir             string   // of the journals; "" keeps them in memory
	MetricsPrefixes []string // of the names that get metrics of their own
	StandbyPrefixes []string // of the names whose waits may last for ever
	Log             *slog.Logger
}

// Recorder is safe for concurrent use.
type Recorder struct {
	// Processes names the clients of proxies.
	Processes origin.Directory
	// Ended has the durations of the waits of this node's clients.
	Ended prometheus.Histogram

	cfg Config
	log ratelog.Logger

	mu         sync.Mutex
	journals   [len(journalEvents)]journal
	expiries   expiries
	handovers  handovers
	contention contention
	counts     counts
	entry      entry
	logged     struct {
		since         time.Time
		lines, missed int
	}
}

// entry describes the last entry that was applied.
type entry struct {
	instant
	index     uint64
	appliedAt time.Time
	majority  int
	replayed  bool             // it was counted and logged before the node restarted
	broken    *fsm.Observation // of its latest break; valid only while it is applied
}

// instant is a time on both clocks, in microseconds.
type instant struct{ lease, wall int64 }

// since returns the longer of the two intervals. The lease clock stops while there is no leader, but clients go on working.
func (t instant) since(earlier instant) time.Duration {
	return micros(max(t.lease-earlier.lease, t.wall-earlier.wall))
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// New returns a Recorder with the saved journals. It logs and ignores those that it can't read.
func New(cfg Config) *Recorder {
	r := &Recorder{cfg: cfg, log: ratelog.New(cfg.Log), counts: newCounts(cfg.MetricsPrefixes), Ended: newWaitHistogram()}
	r.contention.processes = &r.Processes
	r.expiries.byID = map[uint64][]*expiry{}
	r.entry.appliedAt = time.Now()
	if cfg.Dir != "" {
		r.load()
	}
	return r
}

var seed = maphash.MakeSeed()

// nameID identifies a lock.
func nameID(db uint8, name string) uint64 { return maphash.String(seed, name) + uint64(db) }

// Applied takes the result of each entry, in log order. replayed says that the entry was in the log when the node started.
func (r *Recorder) Applied(res *fsm.Result, replayed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	seen := &res.Observed
	if seen.Previous > r.entry.index { // the entries that a snapshot has skipped may have had the next grant
		clear(r.handovers.chains[:])
	}
	r.entry = entry{instant{seen.Now, seen.Wall}, res.Index, time.Now(), seen.Majority, replayed, nil}
	for i := range r.journals {
		r.journals[i].cover(seen.Cluster, span{position{seen.Previous, seen.PreviousWall}, position{res.Index, seen.Wall}})
	}
	done := 0
	for i := range seen.List {
		o := &seen.List[i]
		if o.Events > done {
			r.events(res.Events[done:o.Events])
			done = o.Events
		}
		r.observation(o)
	}
	r.events(res.Events[done:])
}

func (r *Recorder) events(events []fsm.Event) {
	for i := range events {
		e := &events[i]
		if e.Kind != fsm.LockChanged || IsProbe(e.Key) {
			continue
		}
		id := nameID(e.DB, e.Key)
		switch e.Name {
		case "grant":
			r.expiries.granted(id, e, r.entry.instant)
			r.recordNextHolder(id, e)
			if waited := r.contention.granted(id, e.Holder, r.entry.lease); waited > 0 && e.Holder.Node == r.cfg.NodeID {
				r.Ended.Observe(waited.Seconds())
			}
			r.count(acquires, e.Key)
		case "release", "expire":
			r.expiries.ended(id, e, r.entry.instant)
			r.contention.ended(id, e.Name == "release")
			if p := r.counts.prefixOf(e.Key); p != nil && !r.entry.replayed {
				p.held.Observe(micros(e.Held))
			}
			if e.By != nil {
				r.count(foreignDeletes, e.Key)
				r.recordEvent(deleteJournal, model.Delete, e)
			}
		case model.Break, model.Flush:
			r.recordEvent(breakJournal, e.Name, e)
		}
	}
}

func (r *Recorder) recordEvent(to int, event string, e *fsm.Event) {
	x := r.newRecord(event, e.DB, e.Key)
	x.Token, x.Holder, x.Held, x.By = e.Token, r.clientOf(e.Holder), micros(e.Held), r.clientOf(e.By)
	if o := r.entry.broken; event == model.Break && o != nil && o.Key == e.Key && o.Client != nil {
		x.Token, x.Holder, x.Held = o.Token, r.clientOf(o.Client), micros(o.Held)
	}
	r.journals[to].put(x)
}

func (r *Recorder) newRecord(event string, db uint8, name string) *model.Incident {
	return &model.Incident{Event: event, Index: r.entry.index, Time: time.UnixMicro(r.entry.wall), DB: db, Name: strings.Clone(name)}
}

func (r *Recorder) observation(o *fsm.Observation) {
	id := nameID(o.DB, o.Key)
	switch o.Outcome {
	case fsm.KeyUsed, fsm.AcquireRefused:
		switch x := r.expiries.find(id, o.Owners); {
		case x == nil:
		case x.isRenewedBy(o) && !x.overlapped: // only once: the client then knows of its loss, and may poll with the same script
			r.overrun(x, o.Key, o)
		case !x.isRenewedBy(o) || o.Outcome == fsm.KeyUsed:
			r.expiries.forget(id, o.Owners)
		}
		if o.Outcome == fsm.AcquireRefused && !r.entry.replayed && r.contention.refused(id, o, &r.entry) {
			r.count(refusals, o.Key)
		}
		if o.Outcome == fsm.KeyUsed {
			r.contention.used(id, o, r.entry.lease)
		}
		if o.Queued {
			r.contention.queued(id, o)
		}
	case fsm.LeaseExpired:
		if IsProbe(o.Key) {
			return
		}
		at := instant{r.entry.lease - o.Overdue, r.entry.wall - o.Overdue}
		r.expiries.add(id, o, at)
		r.handovers.add(handover{id: id, index: r.entry.index, token: o.Token, expired: at, reader: o.Reader})
		x := r.newRecord(model.Expire, o.DB, o.Key)
		x.Token, x.Holder, x.Held, x.Lease = o.Token, r.clientOf(o.Client), micros(o.Held), micros(o.Lease)
		x.Stall = stallOf(o.Overdue)
		r.journals[expireJournal].put(x)
	case fsm.GrantBroken:
		r.entry.broken = o
	case fsm.OwnerMissed:
		if x := r.expiries.find(id, o.Owners); x != nil {
			r.overrun(x, o.Key, o)
		}
	case fsm.SessionMissed:
		for _, x := range r.expiries.byID[o.Session] {
			if x.holder.User == o.Client.User {
				r.overrun(x, x.name, o)
			}
		}
	}
}

// overrun records a late command for an expired grant. Later commands update the record of the first, until a release or a
// renewal that takes the lock back.
func (r *Recorder) overrun(x *expiry, name string, o *fsm.Observation) {
	now := r.entry.instant
	if micros(now.lease-x.at.lease) > expiryAgeMax || !x.isLateOnMajority(o.Space, r.entry.majority) {
		return
	}
	if o.Release || o.Outcome == fsm.KeyUsed {
		defer r.expiries.remove(x)
	}
	if x.mayHaveWaited(now) {
		return
	}
	rec := r.newRecord(model.Overrun, x.db, name)
	first, overlaps := x.reported.Index == 0, x.next != nil && !x.overlapped
	if first {
		x.reported = position{r.entry.index, now.wall}
		r.count(overruns, name)
	}
	rec.Index, rec.Time = x.reported.Index, time.UnixMicro(x.reported.Wall)
	rec.Token, rec.Holder, rec.Held, rec.Lease = x.token, r.clientOf(x.holder), micros(x.held), micros(x.lease)
	if len(x.owners) > 1 { // the key knows only the client that created it
		rec.Holder = r.clientOf(new(o.Client.Clone()))
	}
	rec.Command, rec.Late, rec.Stall = o.Command, now.since(x.at), stallOf(x.overdue)
	if n := x.next; n != nil {
		rec.Next, rec.NextToken, rec.Grants, rec.Overlap = r.clientOf(n.client), n.token, n.grants, cmp.Or(n.released, now).since(n.granted)
	}
	if overlaps {
		x.overlapped = true
		r.count(overlapping, name)
	}
	r.journals[overrunJournal].put(rec)
	if (first || overlaps) && !r.entry.replayed {
		r.logOverrun(rec)
	}
}

// logOverrun logs up to logsPerMinute warnings.
func (r *Recorder) logOverrun(x *model.Incident) {
	l := &r.logged
	if now := r.entry.appliedAt; now.Sub(l.since) >= time.Minute {
		l.since, l.lines = now, 0
	}
	l.lines++
	if l.lines > logsPerMinute {
		l.missed++
		return
	}
	fields := []any{
		"lock", x.Name[:min(len(x.Name), NameMax)], "database", x.DB, "client", x.Holder.Name, "addr", x.Holder.Addr, "user", x.Holder.User,
		"lease", x.Lease, "late", x.Late.Round(time.Millisecond),
	}
	if process := x.Holder.Origin.Describe(); process != "" {
		fields = append(fields, "process", process)
	}
	if x.Next != nil {
		fields = append(fields, "next_client", x.Next.Name, "next_addr", x.Next.Addr, "possible_overlap", x.Overlap.Round(time.Millisecond))
	}
	if x.Stall > 0 {
		fields = append(fields, "cluster_stall", x.Stall.Round(time.Millisecond))
	}
	if l.missed > 0 {
		fields, l.missed = append(fields, "suppressed", l.missed), 0
	}
	r.log.Warn("lock overrun: a client released or extended a lock after its lease had expired; see redfence history", fields...)
}

// leaseNow estimates the lease clock, which advances only with entries. The lock is held.
func (r *Recorder) leaseNow() int64 {
	return r.entry.lease + time.Since(r.entry.appliedAt).Microseconds()
}

// clientOf converts a client, which may be nil. It needs no lock.
func (r *Recorder) clientOf(c *fsm.Client) *model.Client {
	if c == nil {
		return nil
	}
	return &model.Client{Name: c.Name, Addr: c.Addr, Library: c.Library, Node: c.Node, User: cmp.Or(c.User, acl.Default), Origin: r.Processes.Find(c.Origin)}
}
