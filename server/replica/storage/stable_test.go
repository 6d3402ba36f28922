package storage

import (
	"errors"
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
		if err = errors.Join(append(errs, err)...); err != nil {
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
