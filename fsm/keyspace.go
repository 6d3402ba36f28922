package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/nametree"
)

// database is one database of a keyspace: the records by key.
type database struct {
	order  uint16 // space*Databases + num
	space  uint8
	num    uint8
	keys   nametree.Tree[*record]
	leased int // number of records with a lease
}

func newDatabase(order int) *database {
	return &database{
		order: uint16(order), space: uint8(order / Databases), num: uint8(order % Databases),
		keys: nametree.New[*record](),
	}
}

// db returns a database of a keyspace, or nil if this cluster doesn't have it.
func (s *State) db(space, num uint8) *database {
	i := int(space)*Databases + int(num)
	if i >= len(s.databases) || num >= Databases {
		return nil
	}
	return s.databases[i]
}

// get returns the record of key, or nil if its lease has ended by the lease clock.
func (s *State) get(d *database, key string) *record {
	return s.live(d.keys.Get(key))
}

// live returns r as commands see it: nil if its lease has ended.
func (s *State) live(r *record) *record {
	if r != nil && r.native() {
		return s.seen(r)
	}
	if r == nil || r.gone(s.clock.now) {
		return nil
	}
	return r
}

// put makes r the record of its key.
func (s *State) put(d *database, r *record) { s.replace(d, r, nil) }

// putNew puts a record that is a change for WATCH.
func (s *State) putNew(d *database, r *record) {
	s.version++
	r.version = s.version
	s.put(d, r)
}

// replace makes r the record of its key. Keyspaces change only here, in drop, and in rollback. If both r and the record before have
// holders, diff may name those that differ; nil stands for all.
func (s *State) replace(d *database, r *record, diff *holderDiff) {
	s.changes++
	r.db = uint8(d.order)
	hash := nametree.Hash(r.key)
	old := d.keys.Insert(hash, r)
	if old == nil || old.deadline != r.deadline {
		r.ttl = s.ttlUntil(r.deadline)
	} else {
		r.ttl = old.ttl
	}
	s.noteLeasesOf(d, r)
	s.reindex(d, hash, old, r, diff)
	s.undo = append(twice(s.undo), change{db: d, key: r.key, old: old, holders: diff})
	s.waiters.note(d, r)
}

// drop removes a record. It requires that the record is there.
func (s *State) drop(d *database, r *record) {
	s.changes++
	hash := nametree.Hash(r.key)
	d.keys.Remove(hash, r.key)
	s.reindex(d, hash, r, nil, nil)
	s.removedAt(d, r.key)
	s.noteFreed(d, r.key)
	s.undo = append(twice(s.undo), change{db: d, key: r.key, old: r})
}

// reindex keeps everything that is derived from records in step when new takes the place of old: deadlines, memory, clients and
// sessions. Either record may be nil. hash is that of their key, and diff as for replace.
func (s *State) reindex(d *database, hash uint64, old, new *record, diff *holderDiff) {
	sameClient := old != nil && new != nil && old.client == new.client
	if old != nil {
		if at := old.dueAt(); at != never {
			s.deadlines.Delete(due{at, hash, old})
		}
		if old.leased() {
			d.leased--
		}
		s.charge(old.client, -old.ownBytes())
		if !sameClient {
			s.releaseClient(old.client)
		}
	}
	if new != nil {
		if at := new.dueAt(); at != never {
			s.deadlines.Set(due{at, hash, new})
		}
		if new.leased() {
			d.leased++
		}
		if !sameClient {
			s.retainClient(new.client)
		}
		s.charge(new.client, new.ownBytes())
	}
	if old != nil && old.native() || new != nil && new.native() {
		s.reindexLock(d, old, new, diff)
	}
}

// holderDiff names the holders that differ between two values of a lock.
type holderDiff struct{ left, joined []*holder }

// reversed returns the difference for the way back.
func (f *holderDiff) reversed() *holderDiff {
	if f == nil {
		return nil
	}
	return &holderDiff{left: f.joined, joined: f.left}
}

// reindexLock is the part of reindex that concerns native locks: the clients and memory of holders, sessions, and ephemeral locks.
func (s *State) reindexLock(d *database, old, new *record, diff *holderDiff) {
	if diff == nil {
		diff = &holderDiff{left: lockOf(old).all(), joined: lockOf(new).all()}
	}
	for _, x := range diff.joined {
		s.retainClient(x.client)
		s.charge(x.client, x.bytes())
	}
	for _, x := range diff.left {
		s.charge(x.client, -x.bytes())
		s.releaseClient(x.client)
		s.sessions.leave(sessionLock{x.options.sessionID(), d.order, old.key, x.owner, x.token})
		s.ephemeral.leave(sessionLock{x.options.connectionID(), d.order, old.key, x.owner, x.token})
	}
	for _, x := range diff.joined {
		s.sessions.join(sessionLock{x.options.sessionID(), d.order, new.key, x.owner, x.token})
		s.ephemeral.join(sessionLock{x.options.connectionID(), d.order, new.key, x.owner, x.token})
	}
	// The only owner of a string is not among the holders.
	if old != nil {
		s.sessions.leave(sessionLock{old.options.sessionID(), d.order, old.key, "", old.token})
		s.ephemeral.leave(sessionLock{old.options.connectionID(), d.order, old.key, "", old.token})
	}
	if new != nil {
		s.sessions.join(sessionLock{new.options.sessionID(), d.order, new.key, "", new.token})
		s.ephemeral.join(sessionLock{new.options.connectionID(), d.order, new.key, "", new.token})
	}
}

// change is one step of the undo list: the record that key had before, nil for none; or how to take back a change of
// something else.
type change struct {
	db      *database
	key     string
	old     *record
	holders *holderDiff // as given to replace
	revert  func()
}

// savepoint is a point to which rollback can return. It has what a command may change beside the records.
type savepoint struct {
	changes  int
	events   int
	tokens   uint64
	ready    int // length of waiters.ready
	ended    int // length of waiters.ended
	observed int // length of observer.list
	leases   *recentLeases
}

func (s *State) savepoint() savepoint {
	return savepoint{len(s.undo), len(s.events), s.tokens, len(s.waiters.ready), len(s.waiters.ended), len(s.observer.list), s.recentLeases}
}

// rollback takes back all changes since p, the newest first. Versions and the versions of removed keys stay as they are: a version
// used twice could hide a change from WATCH.
func (s *State) rollback(p savepoint) {
	s.changes++
	for len(s.undo) > p.changes {
		c := s.undo[len(s.undo)-1]
		s.undo[len(s.undo)-1] = change{}
		s.undo = s.undo[:len(s.undo)-1]
		if c.revert != nil {
			c.revert()
			continue
		}
		hash := nametree.Hash(c.key)
		current := c.db.keys.Find(hash, c.key)
		if c.old == nil {
			c.db.keys.Remove(hash, c.key)
		} else {
			c.db.keys.Insert(hash, c.old)
		}
		s.reindex(c.db, hash, current, c.old, c.holders.reversed())
	}
	s.events = s.events[:p.events]
	clear(s.observer.list[p.observed:])
	s.observer.list = s.observer.list[:p.observed]
	s.tokens = p.tokens
	s.recentLeases = p.leases
	s.waiters.unnote(p.ready)
	s.waiters.ended = s.waiters.ended[:p.ended]
}

// compactUndo removes those changes from index from on that would restore a collection written after version. An earlier change restores
// the same key. Each write copies some 10 KB of a large collection's tree, and a script would otherwise keep all those copies.
// It requires that no savepoint taken after version is still in use.
func (s *State) compactUndo(from int, version uint64) {
	kept := slices.DeleteFunc(s.undo[from:], func(c change) bool {
		return c.old != nil && c.old.version > version && c.old.obj != nil && !c.old.native()
	})
	s.undo = s.undo[:from+len(kept)]
}

// twice doubles the capacity of a full list. A command may change a million keys: append alone grows by a quarter each time, and
// would copy and throw away five times as much.
func twice[T any](list []T) []T {
	if len(list) < cap(list) {
		return list
	}
	return slices.Grow(list, len(list))
}

// undoKept is the number of changes for which the undo list keeps its capacity.
const undoKept = 1024

// commit makes the changes final and releases the records that were replaced. Otherwise the records that one command removed would
// stay in memory until another changes as many.
func (s *State) commit() {
	s.issuer, s.growth = issuer{}, growth{}
	clear(s.undo)
	s.undo = s.undo[:0]
	if cap(s.undo) > undoKept {
		s.undo = nil
	}
}
