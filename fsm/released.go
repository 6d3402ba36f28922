package fsm

import (
	"encoding/binary"
	"strings"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// released has the locks that were released lately, by which owner, and which hold of it. If the reply to a LOCK.RELEASE was lost and the
// owner asks again, it gets the same reply. Its bounds are its own: if these count as records, locks that are gone could reach the memory
// limit.
//
// A second table has the final releases, whose owners can't acquire their names again. They are kept longer, and in one table they would
// displace the others. A third has the votes that a release has left: see stale_votes.go.
type released struct {
	byName *btree.Map[string, *release] // by releaseID
	ends   *btree.BTreeG[*release]      // by the time until which they are remembered
	size   int64
}

type release struct {
	db         uint16
	key, owner string
	hold       string // plainHold, finalHold, or the one that HOLD named
	until      int64
}

// finalHold marks a final release. No other release has it, since HOLD can't name it.
const finalHold = countedHold

// releases returns the table for the releases of a hold.
func (s *State) releases(hold string) *released {
	if hold == finalHold {
		return &s.finals
	}
	return &s.released
}

// releaseBytes is what a release counts for in memory, beside its texts.
const releaseBytes = 150

func (x *release) bytes() int64 { return releaseBytes + int64(len(x.key)+len(x.owner)+len(x.hold)) }

func newReleased() released {
	return released{
		byName: new(btree.Map[string, *release]),
		ends:   btree.NewBTreeGOptions(releaseEndsBefore, btree.Options{NoLocks: true}),
	}
}

func (t *released) copy() released {
	return released{byName: t.byName.Copy(), ends: t.ends.Copy(), size: t.size}
}

func releaseEndsBefore(a, b *release) bool {
	if a.until != b.until {
		return a.until < b.until
	}
	return a.id() < b.id()
}

func (x *release) id() string { return releaseID(x.db, x.key, x.owner, x.hold) }

// releaseID returns a text for a database, a name, an owner and a hold. It is unique: it contains the length of the name and, with a hold, that of
// the owner, and then begins with a byte with which no database begins.
func releaseID(db uint16, key, owner, hold string) string {
	head := binary.BigEndian.AppendUint16(make([]byte, 0, 11), db)
	head = binary.BigEndian.AppendUint32(head, uint32(len(key)))
	if hold == plainHold {
		return string(head) + key + owner
	}
	head = binary.BigEndian.AppendUint32(append([]byte{0xff}, head...), uint32(len(owner)))
	return string(head) + key + owner + hold
}

// databasePrefix returns the beginning of the releaseID of all plain releases in a database.
func databasePrefix(db uint16) string { return string(binary.BigEndian.AppendUint16(nil, db)) }

// keyPrefix returns the beginning of the releaseID of all plain releases of a key.
func keyPrefix(db uint16, key string) string { return releaseID(db, key, "", plainHold) }

// get returns a release of key, also if its time has passed, or nil.
func (t *released) get(db uint16, key, owner, hold string) *release {
	if t.byName.Len() == 0 || len(owner) > OwnerMax {
		return nil
	}
	x, _ := t.byName.Get(releaseID(db, key, owner, hold))
	return x
}

// find reports whether a release of key is remembered at now.
func (t *released) find(db uint16, key, owner, hold string, now int64) bool {
	x := t.get(db, key, owner, hold)
	return x != nil && x.until > now
}

func (t *released) add(x *release) {
	t.byName.Set(x.id(), x)
	t.ends.Set(x)
	t.size += x.bytes()
}

func (t *released) drop(x *release) {
	t.byName.Delete(x.id())
	t.ends.Delete(x)
	t.size -= x.bytes()
}

// keepRelease remembers that owner has released a hold of key, and forgets the oldest releases above the limits.
func (s *State) keepRelease(d *database, key, owner, hold string) {
	s.forgetRelease(d, key, owner, hold)
	kept, bytesMax := int64(ReleaseKept), int64(ReleasesBytesMax)
	if hold == finalHold {
		kept, bytesMax = finalReleaseKept, finalReleasesBytesMax
	}
	t := s.releases(hold)
	s.addRelease(t, &release{d.order, strings.Clone(key), strings.Clone(owner), strings.Clone(hold), s.clock.now + kept})
	for t.byName.Len() > ReleasesMax || t.size > bytesMax {
		oldest, _ := t.ends.Min()
		s.dropRelease(t, oldest)
	}
}

// forgetRelease forgets that owner has released a hold of key: the owner has it again.
func (s *State) forgetRelease(d *database, key, owner, hold string) {
	t := s.releases(hold)
	s.dropRelease(t, t.get(d.order, key, owner, hold))
}

func (s *State) addRelease(t *released, x *release) {
	t.add(x)
	s.undo = append(s.undo, change{revert: func() { t.drop(x) }})
}

// dropRelease does nothing for nil.
func (s *State) dropRelease(t *released, x *release) {
	if x != nil {
		t.drop(x)
		s.undo = append(s.undo, change{revert: func() { t.add(x) }})
	}
}

// forgetReleases forgets the releases whose time has passed, at most ExpirePerEntry of each table in one entry.
func (s *State) forgetReleases() {
	for _, t := range []*released{&s.released, &s.finals, &s.votesLeft} {
		for range ExpirePerEntry {
			x, ok := t.ends.Min()
			if !ok || x.until > s.clock.now {
				break
			}
			s.dropRelease(t, x)
		}
	}
}

func (s *State) writeReleased(sw *snapshotWriter) {
	sw.uint(uint64(s.released.byName.Len() + s.finals.byName.Len()))
	s.released.write(sw)
	s.finals.write(sw)
	if rule.VotesReleased.In(sw.format) {
		sw.uint(uint64(s.votesLeft.byName.Len()))
		s.votesLeft.write(sw)
	}
}

func (t *released) write(sw *snapshotWriter) {
	t.byName.Scan(func(_ string, x *release) bool {
		sw.uint(uint64(x.db))
		sw.text(x.key)
		sw.text(x.owner)
		if sw.format >= byte(rule.HoldsNamed) {
			sw.text(x.hold)
		}
		sw.int(x.until)
		return sw.err == nil
	})
}

func (s *State) readReleased(sr *snapshotReader) {
	s.readReleases(sr, s.releases)
	if rule.VotesReleased.In(s.format) {
		s.readReleases(sr, func(string) *released { return &s.votesLeft })
	}
}

// readReleases reads a list of releases into the tables for their holds.
func (s *State) readReleases(sr *snapshotReader, table func(hold string) *released) {
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		db := sr.uint()
		x := &release{db: uint16(db), key: sr.text(), owner: sr.text()}
		if s.format >= byte(rule.HoldsNamed) {
			x.hold = sr.text()
		}
		x.until = sr.int()
		if db >= uint64(len(s.databases)) {
			sr.reject("its database does not exist")
		}
		if sr.endRecord(func() string { return "the recent release of " + describeKey(db, x.key) }) {
			table(x.hold).add(x)
		}
	}
}
