package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"io"
	"maps"
	"slices"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/nametree"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/internal/scriptcache"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/fsm/script"
)

// SnapshotVersion is the version of the snapshot format that this binary writes and reads. snapshot_format.go has the layout.
const SnapshotVersion = 4

// A snapshot's feature level says which entries a binary must be able to read to go on from it: 1 stands for the
// versions up to 5, and each later version has a level of its own. So an older binary refuses what it would fail at.
const (
	firstLevel   = 1
	featureLevel = EntryVersion - levelLag
	levelLag     = 4
)

func (sn *Snapshot) level() uint64 {
	return max(firstLevel, uint64(max(sn.state.format, levelLag)-levelLag))
}

// formatOf is what a snapshot's level says of the entries before it.
func formatOf(level uint64) byte {
	if level <= firstLevel {
		return EntryVersionMin
	}
	return byte(level + levelLag)
}

const snapshotMagic = "REDFENCE"

// Snapshot is a State as it was at one entry. It doesn't change, and may be
// written while the State goes on.
type Snapshot struct {
	state     State // only plain fields and copies
	databases []nametree.Tree[*record]
	producers []producer
	members   []Member
	scripts   []*scriptcache.Script // see scriptcache.Cache.OldestFirst
	arrivals  uint64
	waiters   *btree.Map[uint64, *waiter]
	ready     []place
	freed     []place
	streams   streamsCopy
}

// Snapshot returns a copy of the state. It takes time for producers, lanes and scripts, but not for records: both sides share the trees
// until one of them changes.
func (s *State) Snapshot() *Snapshot {
	sn := &Snapshot{
		state: State{
			applied: s.applied, format: s.format, clock: s.clock, tokens: s.tokens, version: s.version,
			cluster: s.cluster, removed: s.removed.copy(), users: s.users, used: s.used, recentLeases: s.recentLeases,
			sessions: s.sessions.copy(), released: s.released.copy(), finals: s.finals.copy(), votesLeft: s.votesLeft.copy(),
			voters: Membership{s.voters.Index, slices.Clone(s.voters.Voters), slices.Clone(s.voters.Others)},
		},
		members:  s.Members(),
		scripts:  s.scripts.OldestFirst(),
		arrivals: s.waiters.arrivals,
		waiters:  s.waiters.all.Copy(),
		ready:    slices.Clone(s.waiters.ready),
		freed:    slices.Clone(s.waiters.freed),
		streams:  s.streams.copy(),
	}
	for _, d := range s.databases {
		sn.databases = append(sn.databases, d.keys.Copy())
	}
	for _, o := range s.producers {
		c := *o
		c.cached = slices.Clone(o.cached)
		c.waiting, c.woken, c.deferred = nil, o.woken.Copy(), maps.Clone(o.deferred)
		sn.producers = append(sn.producers, c)
	}
	slices.SortFunc(sn.producers, func(a, b producer) int { return int(int64(a.id - b.id)) })
	return sn
}

// Index returns the index of the last entry in the snapshot.
func (sn *Snapshot) Index() uint64 { return sn.state.applied }

// Hash returns a digest of the whole state. It is equal on replicas that agree.
func (s *State) Hash() [32]byte { return s.Snapshot().Hash() }

// Hash returns a digest of the snapshot: that of the state when it was made.
func (sn *Snapshot) Hash() [32]byte {
	h := sha256.New()
	_, _ = sn.WriteTo(h) // a hash accepts every write
	return [32]byte(h.Sum(nil))
}

// WriteTo writes the snapshot with a checksum at its end.
func (sn *Snapshot) WriteTo(w io.Writer) (int64, error) { return sn.write(&snapshotWriter{w: w}) }

func (sn *Snapshot) write(sw *snapshotWriter) (int64, error) {
	sw.format, sw.clients = sn.state.format, map[clientKey]uint64{}
	sw.raw(snapshotMagic)
	sw.uint(SnapshotVersion)
	sw.uint(sn.level())
	sw.uint(script.Version)
	sn.writeHead(sw)
	sn.writeProducers(sw)
	sn.writeScripts(sw)
	sn.state.writeSessions(sw)
	sn.state.writeReleased(sw)
	sn.writeRecords(sw)
	sn.writeWaiters(sw)
	if sn.state.format >= entry.UserVersion {
		sn.state.writeUsers(sw)
	}
	if sn.state.format >= SharedBudgetVersion {
		sw.uint(sn.state.used.overruns)
		sw.uint(sn.state.used.steps)
		sw.uint(sn.state.used.replied)
	}
	if rule.CommandsTagged.In(sn.state.format) {
		sn.streams.write(sw)
	}
	if rule.LeasesRemembered.In(sn.state.format) {
		sn.state.recentLeases.write(sw)
	}
	sw.flush()
	sw.buf = binary.BigEndian.AppendUint32(sw.buf, sw.crc)
	sw.flush()
	return sw.n, sw.err
}

func (sn *Snapshot) writeHead(sw *snapshotWriter) {
	s := &sn.state
	sw.uint(s.applied)
	sw.int(s.clock.now)
	sw.int(s.clock.wall)
	sw.uint(s.tokens)
	sw.uint(s.version)
	sw.text(s.cluster.Cluster)
	sw.uint(uint64(s.cluster.Seats))
	sw.uint(s.voters.Index)
	sw.texts(s.voters.Voters)
	sw.texts(s.voters.Others)
	sw.uint(uint64(len(sn.members)))
	for i := range sn.members {
		sw.buf = entry.AppendMember(sw.buf, &sn.members[i])
	}
	s.removed.write(sw)
}

func (sn *Snapshot) writeProducers(sw *snapshotWriter) {
	sw.uint(uint64(len(sn.producers)))
	for i := range sn.producers {
		o := &sn.producers[i]
		sw.uint(o.id)
		sw.text(o.node)
		sw.text(o.disk)
		sw.uint(o.epoch)
		sw.uint(o.lastNumber)
		sw.uint(uint64(len(o.cached)))
		for _, k := range o.cached {
			sw.uint(uint64(k.status))
			if sw.format >= entry.NonceVersion {
				sw.uint(k.nonce)
			}
			sw.uint(uint64(len(k.answers)))
			for i := range k.answers {
				sw.answer(&k.answers[i])
			}
		}
		sw.uint(uint64(o.woken.Len()))
		o.woken.Scan(func(requestID uint64, a Answer) bool {
			sw.uint(requestID)
			sw.answer(&a)
			return sw.err == nil
		})
		if sw.format >= OrderedDeferralsVersion {
			sw.uint(uint64(len(o.deferred)))
			for _, hash := range slices.Sorted(maps.Keys(o.deferred)) {
				sw.uint(hash)
				sw.uint(o.deferred[hash])
			}
		}
	}
}

func (sw *snapshotWriter) answer(a *Answer) {
	grant := a.Grant
	if grant == deferredUnmarked {
		grant = 0
	}
	sw.int(grant)
	sw.int(a.Cost)
	sw.text(string(reply.Append(nil, a.Value)))
}

// writeWaiters writes the commands that wait, by arrival, from which the queues follow. Behind them it writes the keys and locks that may
// still serve one.
func (sn *Snapshot) writeWaiters(sw *snapshotWriter) {
	sw.uint(sn.arrivals)
	sw.uint(uint64(sn.waiters.Len()))
	sn.waiters.Scan(func(arrival uint64, w *waiter) bool {
		sw.uint(arrival)
		sw.uint(w.producer)
		sw.uint(w.requestID)
		sw.uint(uint64(w.db.order))
		sw.texts((&clientKey{w.client, w.client.User}).texts())
		sw.texts(w.args)
		return sw.err == nil
	})
	sw.places(sn.ready)
	sw.places(sn.freed)
}

func (sw *snapshotWriter) places(places []place) {
	sw.uint(uint64(len(places)))
	for _, p := range places {
		sw.uint(uint64(p.db))
		sw.text(p.key)
	}
}

func (sn *Snapshot) writeScripts(sw *snapshotWriter) {
	sw.uint(uint64(len(sn.scripts)))
	for _, c := range sn.scripts {
		sw.flag(c.Loaded)
		sw.text(c.Text)
		if rule.ScriptsGrouped.In(sw.format) {
			sw.text(c.User)
		}
	}
}

// writeRecords writes each database's records in the order of the hashes of their keys.
func (sn *Snapshot) writeRecords(sw *snapshotWriter) {
	sw.uint(uint64(len(sn.databases)))
	for _, keys := range sn.databases {
		sw.uint(uint64(keys.Len()))
		keys.Each(0, func(_ uint64, r *record) bool {
			kind := r.kind
			if kind == stringKind && r.source == fromAcquire {
				kind = acquiredKind
			}
			sw.uint(uint64(kind))
			sw.text(r.key)
			sw.text(r.str)
			sw.int(r.deadline)
			sw.uint(r.token)
			sw.uint(r.grant)
			sw.uint(r.version)
			sw.int(r.since)
			sw.client(r.client)
			r.options.write(sw)
			if r.obj != nil {
				sw.writeValue(r.obj)
				r.writeTokens(sw)
			}
			return sw.err == nil
		})
	}
}
