package storage

import (
	"errors"
	"fmt"
	"testing"
)

// TestVoteIsWrittenAtOnce checks that a restart finds the old vote until raft has set the candidate of a new one, and then the new one.
func TestVoteIsWrittenAtOnce(t *testing.T) {
	d, err := OpenDirectory(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	open := func(errs ...error) *fileStableStore {
		t.Helper()
		s, err := openStable(d)
		err = errors.Join(append(errs, err)...)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	wantVote := func(s *fileStableStore, term uint64, candidate string) {
		t.Helper()
		gotTerm, _ := s.GetUint64([]byte(voteTermKey))
		if got, _ := s.Get([]byte(voteCandidateKey)); gotTerm != term || string(got) != candidate {
			t.Errorf("a vote for %q in term %d, want %q in %d", got, gotTerm, candidate, term)
		}
	}
	s := open()
	wantVote(open(s.SetUint64([]byte(voteTermKey), 4), s.Set([]byte(voteCandidateKey), []byte("n2"))), 4, "n2")
	wantVote(open(s.SetUint64([]byte(voteTermKey), 5)), 4, "n2")
	wantVote(s, 5, "")
	wantVote(open(s.Set([]byte(voteCandidateKey), []byte("n3"))), 5, "n3")
}

// TestWritesOfAnElection checks that raft's steps take one write, and that a restart finds all that raft may have acted on.
func TestWritesOfAnElection(t *testing.T) {
	term := func(s *Stores, term uint64) error { return s.Stable.SetUint64([]byte(currentTermKey), term) }
	vote := func(s *Stores, term uint64, candidate string) error {
		return errors.Join(s.Stable.SetUint64([]byte(voteTermKey), term), s.Stable.Set([]byte(voteCandidateKey), []byte(candidate)))
	}
	stand := func(s *Stores, in uint64) error { s.SetCandidate(func() string { return "n1" }); return term(s, in) }
	batch := func(s *Stores, steps func() error) (err error) {
		written := s.BatchVote(func() { err = steps() })
		return errors.Join(err, written)
	}
	for name, c := range map[string]struct {
		steps func(*Stores) error
		want  string
	}{
		"a follower's new term": {func(s *Stores) error { return term(s, 256) }, "2 fsyncs, term 256, n2 in 255"},
		"the same term":         {func(s *Stores) error { return stand(s, 255) }, "0 fsyncs, term 255, n2 in 255"},
		"a candidate's term":    {func(s *Stores) error { return stand(s, 256) }, "2 fsyncs, term 256, n1 in 256"},
		"and its vote": {
			func(s *Stores) error { return errors.Join(stand(s, 256), vote(s, 256, "n1")) }, "2 fsyncs, term 256, n1 in 256",
		},
		"a vote is granted": {
			func(s *Stores) error {
				return batch(s, func() error { return errors.Join(term(s, 256), vote(s, 256, "n3")) })
			},
			"2 fsyncs, term 256, n3 in 256",
		},
		"a vote is refused": {
			func(s *Stores) error { return batch(s, func() error { return term(s, 256) }) }, "2 fsyncs, term 256, n2 in 255",
		},
		"a term after a batch": {
			func(s *Stores) error { return errors.Join(s.BatchVote(func() {}), term(s, 256)) }, "2 fsyncs, term 256, n2 in 255",
		},
	} {
		disk, syncs := NewMemory(), 0
		open := func(errs ...error) *Stores {
			s, err := disk.Open(WAL, nil, nil)
			err = errors.Join(append(errs, err)...)
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		s := open()
		open(term(s, 255), vote(s, 255, "n2"))
		disk.Sync = func() { syncs++ }
		s = open(c.steps(s))
		current, _ := s.Term()
		voteTerm, _ := s.Stable.GetUint64([]byte(voteTermKey))
		candidate, _ := s.Stable.Get([]byte(voteCandidateKey))
		if got := fmt.Sprintf("%d fsyncs, term %d, %s in %d", syncs, current, candidate, voteTerm); got != c.want {
			t.Errorf("%s: %s; want %s", name, got, c.want)
		}
	}
}
