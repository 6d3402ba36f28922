package fsm

import (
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
// what a newer binary knows, gives a VersionError.
func Restore(r io.Reader) (*State, error) {
	sr := newSnapshotReader(r)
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
	sum := sr.sum()
	if tail := sr.raw(4); sr.err == nil && binary.BigEndian.Uint32([]byte(tail)) != sum {
		return nil, fmt.Errorf("%w: its checksum does not fit its content", ErrSnapshot)
	}
	if sr.err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, sr.err)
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
	for i := range s.removed {
		s.removed[i] = sr.uint()
	}
}

func (s *State) readProducers(sr *snapshotReader) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		o := newProducer(sr.uint(), sr.text(), sr.text(), sr.uint())
		o.lastNumber = sr.uint()
		for k := sr.uint(); k > 0 && sr.err == nil; k-- {
			o.cached = append(o.cached, sr.cachedReplies())
			o.cachedSize += o.cached[len(o.cached)-1].size
		}
		if uint64(len(o.cached)) > o.lastNumber {
			sr.fail("an origin keeps more replies than it had batches")
		}
		for k := sr.uint(); k > 0 && sr.err == nil; k-- {
			ticket, a := sr.uint(), sr.answer()
			o.woken.Set(ticket, a)
			o.wokenSize += a.Value.Size()
		}
		s.producers[o.node] = o
		s.producersByID[o.id] = o
	}
}

func (s *State) readScripts(sr *snapshotReader) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		loaded := sr.uint() == 1
		c := compileScript(sr.text())
		if sr.err == nil && c.Fault != "" {
			sr.fail("a script that does not compile")
			return
		}
		c.Loaded = loaded
		if rule.ScriptsGrouped.In(s.format) {
			c.User = sr.text()
		}
		s.scripts.Add(c)
	}
}

func (s *State) readRecords(sr *snapshotReader) {
	if n := sr.uint(); sr.err == nil && n != uint64(len(s.databases)) {
		sr.fail("a number of databases that does not fit the seats")
	}
	for _, d := range s.databases {
		for n := sr.uint(); n > 0 && sr.err == nil; n-- {
			r := &record{
				kind: valueKind(sr.uint()), key: sr.text(), str: sr.text(), deadline: sr.int(),
				token: sr.uint(), grant: sr.uint(), version: sr.uint(), since: sr.int(),
			}
			r.client, r.options = sr.client(), s.readLockOptions(sr)
			switch {
			case r.kind.Name() == "":
				sr.fail("a record of an unknown kind")
			case r.kind == lockKind:
				r.obj = s.readHolders(sr)
			case r.kind != stringKind:
				r.obj = sr.readCollection(r.kind)
				s.readTokens(sr, r)
			}
			if sr.err != nil {
				return
			}
			s.put(d, r)
			r.ttl = 0 // snapshots don't have it
			s.commit()
		}
	}
}

func (s *State) readWaiters(sr *snapshotReader) {
	s.waiters.arrivals = sr.uint()
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		arrival, origin, ticket, db, texts, args := sr.uint(), sr.uint(), sr.uint(), sr.uint(), sr.texts(), sr.texts()
		o := s.producersByID[origin]
		client, ok := clientOf(texts)
		if sr.err != nil || o == nil || db >= uint64(len(s.databases)) || !ok || arrival > s.waiters.arrivals {
			sr.fail("a command that waits for nobody or nowhere")
			return
		}
		w := &waiter{arrival: arrival, producer: origin, requestID: ticket, db: s.databases[db], args: args, client: client, since: s.clock.now}
		spec, bad := (*row)(nil), reply.Null
		if len(args) > 0 {
			spec = byName[args[0]]
		}
		if spec != nil && spec.want != nil && spec.ArityFits(len(args)) {
			w.want, bad = spec.want(args)
		}
		if len(w.want.keys) == 0 || bad.IsError() {
			sr.fail("a command that waits and can't")
			return
		}
		s.waiters.add(w)
		o.waiting.Set(ticket, w)
	}
}

// readPlaces reads places, none of them twice, which known then has.
func (s *State) readPlaces(sr *snapshotReader, known map[place]bool) (out []place) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		db, key := sr.uint(), sr.text()
		p := place{uint16(db), key}
		if db >= uint64(len(s.databases)) || known[p] {
			sr.fail("a key that waits to be looked at twice, or in no database")
			return nil
		}
		known[p] = true
		out = append(out, p)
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
	if sr.err == nil && (err != nil || len(rest) > 0) {
		sr.fail("a kept reply that can't be read")
	}
	a.Value = v
	return a
}
