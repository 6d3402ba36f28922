package transport

import (
	"testing"

	"github.com/hashicorp/raft"
)

// commitScene is a leader that is about to send an entry to member b.
type commitScene struct {
	Raft
	term, answeredIn uint64
	votes, awaited   bool
	others           []string
	entry            raft.Log
}

func (s *commitScene) Term() uint64             { return s.term }
func (s *commitScene) Voters() (bool, []string) { return s.votes, s.others }

// TestGuardsOfTheEarlyCommit: promises 4 and 5.
func TestGuardsOfTheEarlyCommit(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*commitScene)
		want   uint64
	}{
		"three voters":         {func(*commitScene) {}, 7},
		"two voters":           {func(s *commitScene) { s.others = []string{"b"} }, 7},
		"four voters":          {func(s *commitScene) { s.others = []string{"b", "c", "d"} }, 0},
		"to a non-voter":       {func(s *commitScene) { s.others = []string{"c", "d"} }, 0},
		"from a non-voter":     {func(s *commitScene) { s.votes = false }, 0},
		"entry of an old term": {func(s *commitScene) { s.entry.Term-- }, 0},
		"membership change":    {func(s *commitScene) { s.entry.Type = raft.LogConfiguration }, 0},
		"deposed leader":       {func(s *commitScene) { s.term++ }, 0},
		"reads would not wait": {func(s *commitScene) { s.answeredIn-- }, 0},
		"no client waits":      {func(s *commitScene) { s.awaited = false }, 0},
	} {
		s := &commitScene{term: 3, answeredIn: 3, votes: true, awaited: true, others: []string{"b", "c"}, entry: raft.Log{Index: 7, Term: 3}}
		c.change(s)
		tr := newTransport(Config{Raft: s, Progress: NewProgress(), Awaits: func(string) bool { return s.awaited }})
		tr.Progress.Update("b", s.answeredIn, 6)
		args := &raft.AppendEntriesRequest{Term: 3, Entries: []*raft.Log{&s.entry}}
		if tr.commitEarly("b", args) != (c.want > 0) || args.LeaderCommitIndex != c.want || tr.Progress.EarlyCommit(3) != c.want {
			t.Errorf("%s: the commit index is %d, and reads wait for %d; want %d", name, args.LeaderCommitIndex, tr.Progress.EarlyCommit(3), c.want)
		}
		before := tr.Progress.EarlyCommit(5)
		tr.Progress.Update("b", 5, 1)
		if before != 0 || tr.Progress.EarlyCommit(5) != 0 {
			t.Errorf("%s: reads of a later term wait for an entry that may be gone", name)
		}
	}
}
