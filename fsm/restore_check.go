package fsm

import (
	"fmt"
	"io"
)

// UnreadableError is the error for a record that this binary can't use, in a snapshot whose checksum is right. Its cause is a bug, so all
// replicas are likely to have the record. It wraps ErrSnapshot.
type UnreadableError struct {
	Record string // such as `user "billing"`
	Reason string
}

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("%s is unreadable: %s", e.Record, e.Reason)
}

func (e *UnreadableError) Unwrap() error { return ErrSnapshot }

// CheckSnapshot returns the error that Restore would return, or that Refound would return for any token floor. It keeps no keys,
// elements, scripts or waiters in memory.
func CheckSnapshot(r io.Reader) error {
	sr := newSnapshotReader(r)
	sr.checkOnly = true
	s, err := sr.wholeState()
	if err != nil {
		return err
	}
	return s.Refound(&Refounding{Tokens: s.tokens + 1})
}

// SnapshotCluster returns the cluster id at the start of a snapshot, also of one with a newer feature level. It verifies no checksum, and
// returns "" for bytes with another layout.
func SnapshotCluster(r io.Reader) string {
	sr, s := newSnapshotReader(r), New()
	if sr.raw(len(snapshotMagic)) != snapshotMagic || sr.uint() != SnapshotVersion {
		return ""
	}
	_, _ = sr.uint(), sr.uint() // feature level and script engine
	s.readHead(sr)
	return s.cluster.Cluster
}

// Salvage is Restore without the unreadable records, which it passes to skipped. It then calls replay, which may apply later entries. The
// state differs from that of other replicas, so it is only fit for Refound.
//
// An unreadable user is disabled and has no permissions, also after replay: later rules may have relied on the lost ones.
func Salvage(r io.Reader, skipped func(*UnreadableError), replay func(*State) error) (*State, error) {
	var unreadable []*UnreadableError
	sr := newSnapshotReader(r)
	sr.skipped = func(e *UnreadableError) { unreadable = append(unreadable, e) }
	s, err := sr.state()
	if err != nil {
		return nil, err
	}
	for _, e := range unreadable {
		skipped(e)
	}
	if err := replay(s); err != nil {
		return nil, err
	}
	for _, u := range sr.disabled {
		if s.users.Find(u.Name) != nil {
			s.users = s.users.With(u)
		}
	}
	return s, nil
}
