package fsm

import (
	"maps"
	"slices"

	"github.com/redfence/redfence/fsm/acl"
)

// settings writes the part "settings" of snapshot_format.go.
func (sw *snapshotWriter) settings(s *acl.Settings) {
	sw.source(&s.File)
	sw.source(&s.Password)
	sw.uint(uint64(len(s.Lines)))
	for _, name := range slices.Sorted(maps.Keys(s.Lines)) {
		sw.text(name)
		sw.uint(uint64(len(s.Lines[name])))
		for _, digest := range s.Lines[name] {
			sw.uint(digest)
		}
	}
	sw.texts(s.Upgraded)
}

func (sw *snapshotWriter) source(s *acl.Source) {
	sw.uint(s.Applied)
	sw.flag(s.Restored)
	sw.uint(uint64(len(s.Nodes)))
	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		sw.text(node)
		sw.uint(s.Nodes[node])
	}
}

// settings reads what snapshotWriter.settings wrote.
func (sr *snapshotReader) settings() acl.Settings {
	s := acl.Settings{Lines: map[string][]uint64{}}
	s.File = sr.source()
	s.Password = sr.source()
	for users := sr.uint(); users > 0 && sr.err == nil; users-- {
		name := sr.text()
		var digests []uint64
		for n := sr.uint(); n > 0 && sr.err == nil; n-- {
			digests = append(digests, sr.uint())
		}
		s.Lines[name] = digests
	}
	s.Upgraded = sr.texts()
	return s
}

func (sr *snapshotReader) source() acl.Source {
	s := acl.Source{Nodes: map[string]uint64{}}
	s.Applied = sr.uint()
	s.Restored = sr.uint() == 1
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		node := sr.text()
		s.Nodes[node] = sr.uint()
	}
	return s
}
