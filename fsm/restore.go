package fsm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/fsm/script"
)

// ErrSnapshot is returned, wrapped with what was wrong, for bytes that are no
// whole snapshot: torn, changed, or not one at all.
var ErrSnapshot = errors.New("fsm: damaged snapshot")

// Restore reads a snapshot and makes a State of it. It returns a State only
// after the checksum at the end was right. One of another format, or one that needs
// what a newer binary knows, gives a VersionError. For unreadable records the error wraps the first UnreadableError.
func Restore(r io.Reader) (*State, error) { return newSnapshotReader(r).wholeState() }

// wholeState reads a snapshot that must have no unreadable record.
func (sr *snapshotReader) wholeState() (*State, error) {
	var first *UnreadableError
	count := 0
	sr.skipped = func(e *UnreadableError) { first, count = cmp.Or(first, e), count+1 }
	switch s, err := sr.state(); {
	case err != nil || count == 0:
		return s, err
	case count == 1:
		return nil, first
	}
	return nil, fmt.Errorf("%w (the first of %d unreadable records)", first, count)
}

// state reads a snapshot, and leaves out its unreadable records.
func (sr *snapshotReader) state() (*State, error) {
	if magic := sr.raw(len(snapshotMagic)); sr.err == nil && magic != snapshotMagic {
		return nil, fmt.Errorf("%w: it does not begin as a snapshot", ErrSnapshot)
	}
	var versions [3]uint64
	for i, v := range []struct {
		what     string
		min, max int
	}{
		{"snapshot", SnapshotVersion, SnapshotVersion},
		{"feature level of the snapshot", 0, featureLevel},
		{"script engine of the snapshot", 0, script.Version},
	} {
		got := sr.uint()
		if sr.err == nil && (got < uint64(v.min) || got > uint64(v.max)) {
			return nil, &VersionError{What: v.what, Got: int(min(got, math.MaxInt32)), Max: v.max}
		}
		versions[i] = got
	}
	s := New()
	s.format = formatOf(versions[1])
	sr.format = s.format
	s.readHead(sr)
	s.readProducers(sr)
	s.readScripts(sr)
	s.readSessions(sr)
	s.readReleased(sr)
	s.readRecords(sr)
	s.readWaiters(sr)
	s.waiters.ready = s.readPlaces(sr, s.waiters.isReady)
	s.waiters.freed = s.readPlaces(sr, s.waiters.isFreed)
	if s.format >= entry.UserVersion {
		s.readUsers(sr)
	}
	if s.format >= SharedBudgetVersion {
		s.used = usedBudget{min(sr.uint(), math.MaxInt32), min(sr.uint(), math.MaxInt32), min(sr.uint(), math.MaxInt32)}
	}
	if rule.CommandsTagged.In(s.format) {
		s.readStreams(sr)
	}
	if rule.LeasesRemembered.In(s.format) {
		s.recentLeases = readRecentLeases(sr) // in place of what the records above have noted
	}
	sum := sr.sum()
	if tail := sr.raw(4); sr.err == nil && binary.BigEndian.Uint32([]byte(tail)) != sum {
		return nil, fmt.Errorf("%w: its checksum does not fit its content", ErrSnapshot)
	}
	if sr.err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrSnapshot, cmp.Or(sr.failedAt, "outside of a record"), sr.err)
	}
	return s, nil
}

func (s *State) readHead(sr *snapshotReader) {
	s.applied = sr.uint()
	s.clock = clock{now: sr.int(), wall: sr.int()}
	s.tokens = sr.uint()
	s.version = sr.uint()
	s.cluster = BootstrapRecord{Cluster: sr.text(), Seats: uint8(min(sr.uint(), SeatsMax))}
	s.addSpaces(int(s.cluster.Seats))
	s.voters = Membership{Index: sr.uint(), Voters: sr.texts(), Others: sr.texts()}
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		m := &Member{Node: sr.text(), Disk: sr.text(), Raft: sr.text(), Client: sr.text(), HTTP: sr.text(), Version: sr.text()}
		m.Seats = sr.texts()
		m.Removed = sr.uint() == 1
		s.members[m.Node] = m
	}
	s.removed.read(sr)
}

func (s *State) readProducers(sr *snapshotReader) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		p := newProducer(sr.uint(), sr.text(), sr.text(), sr.uint())
		p.lastNumber = sr.uint()
		batches := sr.uint()
		if batches > p.lastNumber {
			sr.reject("it has more replies than there were batches")
		}
		for ; batches > 0 && sr.err == nil; batches-- {
			if k := sr.cachedReplies(); sr.stores() {
				p.cached, p.cachedSize = append(p.cached, k), p.cachedSize+k.size
			}
		}
		for k := sr.uint(); k > 0 && sr.err == nil; k-- {
			if requestID, a := sr.uint(), sr.answer(); sr.stores() {
				p.woken.Set(requestID, a)
				p.wokenSize += a.Value.Size()
			}
		}
		if s.format >= OrderedDeferralsVersion {
			for k := sr.uint(); k > 0 && sr.err == nil; k-- {
				if hash, last := sr.uint(), sr.uint(); sr.stores() {
					p.deferred[hash] = last
				}
			}
		}
		if !sr.endRecord(func() string { return fmt.Sprintf("the reply cache of node %.200q", p.node) }) {
			p.cached, p.cachedSize = nil, 0 // the producer stays, or its later batches would not run
		}
		s.producers[p.node] = p
		s.producersByID[p.id] = p
	}
}

func (s *State) readScripts(sr *snapshotReader) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		loaded := sr.uint() == 1
		c := compileScript(sr.text())
		if c.Fault != "" {
			sr.reject("it does not compile")
		}
		c.Loaded = loaded
		if rule.ScriptsGrouped.In(s.format) {
			c.User = sr.text()
		}
		if sr.endRecord(func() string { return "script " + c.SHA }) {
			s.scripts.Add(c)
		}
	}
}

func (s *State) readRecords(sr *snapshotReader) {
	if n := sr.uint(); sr.err == nil && n != uint64(len(s.databases)) {
		sr.fail("the number of databases does not match the seats")
	}
	for _, d := range s.databases {
		for n := sr.uint(); n > 0 && sr.err == nil; n-- {
			r := &record{
				kind: valueKind(sr.uint()), key: sr.text(), str: sr.text(), deadline: sr.int(),
				token: sr.uint(), grant: sr.uint(), version: sr.uint(), since: sr.int(),
			}
			r.client, r.options = sr.client(), s.readLockOptions(sr)
			switch {
			case r.kind == acquiredKind:
				r.kind, r.source = stringKind, fromAcquire
			case r.kind.Name() == "":
				sr.fail("its type is unknown")
			case r.kind == lockKind:
				r.obj = s.readHolders(sr)
			case r.kind != stringKind:
				elements := sr.uint()
				r.obj = sr.readCollection(r.kind, elements)
				s.readTokens(sr, r, elements)
			}
			if sr.endRecord(func() string { return describeKey(uint64(d.order), r.key) }) {
				s.put(d, r)
				r.ttl = 0 // snapshots don't have it
				s.commit()
			}
		}
	}
}

// describeKey names a key for an operator. db is the index of its database.
func describeKey(db uint64, key string) string {
	name := fmt.Sprintf("key %.200q in database %d", key, db%Databases)
	if seat := db / Databases; seat != SharedSpace {
		name += fmt.Sprintf(" of seat %d", seat)
	}
	return name
}

func (s *State) readWaiters(sr *snapshotReader) {
	s.waiters.arrivals = sr.uint()
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		arrival, producer, requestID, db, texts, args := sr.uint(), sr.uint(), sr.uint(), sr.uint(), sr.texts(), sr.texts()
		p := s.producersByID[producer]
		client, ok := clientKeyOf(texts)
		if p == nil || db >= uint64(len(s.databases)) || !ok || arrival > s.waiters.arrivals {
			sr.reject("its node, client, database or position in the queue is unknown")
		}
		w := &waiter{arrival: arrival, producer: producer, requestID: requestID, args: args, client: client.Client, since: s.clock.now}
		spec, bad := (*row)(nil), reply.Null
		if len(args) > 0 {
			spec = byName[args[0]]
		}
		if spec != nil && spec.want != nil && spec.ArityFits(len(args)) {
			w.want, bad = spec.want(args)
		}
		if len(w.want.keys) == 0 || bad.IsError() {
			sr.reject("it is not a valid blocking command")
		}
		if sr.endRecord(func() string { return fmt.Sprintf("the waiting command %.200q", args[:min(len(args), 2)]) }) {
			w.db = s.databases[db]
			s.waiters.add(w)
			p.waiting.Set(requestID, w)
		}
	}
}

// readPlaces reads places, and adds them to known.
func (s *State) readPlaces(sr *snapshotReader, known map[place]bool) (out []place) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		db, key := sr.uint(), sr.text()
		if db >= uint64(len(s.databases)) {
			sr.reject("its database does not exist")
		}
		if sr.endRecord(func() string { return "the pending wake-up for " + describeKey(db, key) }) {
			p := place{uint16(db), key}
			known[p], out = true, append(out, p)
		}
	}
	return out
}

func (sr *snapshotReader) cachedReplies() cachedReplies {
	k := cachedReplies{status: BatchStatus(sr.uint())}
	if sr.format >= entry.NonceVersion {
		k.nonce = sr.uint()
	}
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		a := sr.answer()
		k.answers = append(k.answers, a)
		k.size += a.Value.Size()
	}
	return k
}

func (sr *snapshotReader) answer() Answer {
	a := Answer{Grant: sr.int(), Cost: sr.int()}
	v, rest, err := reply.Decode([]byte(sr.text()))
	if err != nil || len(rest) > 0 {
		sr.reject("a reply is malformed")
	}
	a.Value = v
	return a
}
