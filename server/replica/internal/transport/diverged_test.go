package transport

//lint:file-ignore SA1019 The deprecated field Leader carries a checksum: see checksumPrefix.

import (
	"testing"

	"github.com/hashicorp/raft"
)

// appliedRaft is a raft in term 5 that has applied 20 entries.
type appliedRaft struct{ Raft }

func (appliedRaft) Term() uint64         { return 5 }
func (appliedRaft) LastIndex() uint64    { return 25 }
func (appliedRaft) AppliedIndex() uint64 { return 20 }

// followerAt20 has a snapshot up to entry 10 of term 3. Its log has entries 8 to 10 of term 2, as after a crash during the snapshot's
// installation, and 11 to 25 of term 4.
func followerAt20(t *testing.T) *Transport {
	log, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	for index := uint64(8); index <= 25; index++ {
		e := &raft.Log{Index: index, Term: 4, Data: []byte("same")}
		if index <= 10 {
			e.Term = 2
		}
		if err := log.StoreLog(e); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := snapshots.Create(1, 10, 3, raft.Configuration{}, 1, nil); err != nil {
		t.Fatal(err)
	}
	return newTransport(Config{Raft: appliedRaft{}, Log: log, Snapshots: snapshots})
}

func TestWhichCallsContradictTheLog(t *testing.T) {
	after := func(index, term uint64, entries ...*raft.Log) any {
		return &raft.AppendEntriesRequest{Term: 5, PrevLogEntry: index, PrevLogTerm: term, Entries: entries}
	}
	afterData := func(index, term uint64, data string) any {
		return &raft.AppendEntriesRequest{Term: 5, PrevLogEntry: index, PrevLogTerm: term, Leader: checksum([]byte(data))}
	}
	snapshot := func(index, term uint64) any {
		return &raft.InstallSnapshotRequest{Term: 5, LastLogIndex: index, LastLogTerm: term}
	}
	for name, tt := range map[string]struct {
		call     any
		diverged bool
	}{
		"heartbeat":                          {after(0, 0), false},
		"vote":                               {&raft.RequestVoteRequest{Term: 6, LastLogIndex: 20, LastLogTerm: 5}, false},
		"repeated entry":                     {after(19, 4, &raft.Log{Index: 20, Term: 4, Data: []byte("same")}), false},
		"replaces an unapplied entry":        {after(20, 4, &raft.Log{Index: 21, Term: 5}), false},
		"deposed leader":                     {&raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 20, PrevLogTerm: 3}, false},
		"compacted entry":                    {after(5, 2), false},
		"entry that the snapshot replaced":   {after(9, 3), false},
		"repeated snapshot":                  {snapshot(10, 3), false},
		"late snapshot":                      {snapshot(15, 4), false},
		"snapshot over unapplied entries":    {snapshot(21, 5), false},
		"replaces an applied entry":          {after(19, 4, &raft.Log{Index: 20, Term: 5}, &raft.Log{Index: 21, Term: 5}), true},
		"follows another entry":              {after(20, 3), true},
		"second leader of a term":            {&raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ID: []byte("n2")}, Term: 5}, true},
		"other entry of the same term":       {after(19, 4, &raft.Log{Index: 20, Term: 4, Data: []byte("other")}), true},
		"unapplied entry of the same term":   {after(21, 4, &raft.Log{Index: 22, Term: 4, Data: []byte("other")}), true},
		"other checksum":                     {afterData(20, 4, "other"), true},
		"same checksum":                      {afterData(20, 4, "same"), false},
		"checksum of another term":           {afterData(22, 5, "other"), false},
		"replaces a compacted entry":         {after(4, 2, &raft.Log{Index: 5, Term: 5}), true},
		"replaces the snapshot's last entry": {after(10, 1), true},
		"snapshot over applied entries":      {snapshot(15, 5), true},
	} {
		follower := followerAt20(t)
		if err := follower.checkApplied(after(20, 4)); err != nil {
			t.Fatal(err)
		}
		if err := follower.checkApplied(tt.call); (err != nil) != tt.diverged {
			t.Errorf("%s: %v, want a conflict: %v", name, err, tt.diverged)
		}
	}
}

// TestTwinsOfAnotherType checks that the first entry of a term's second leader, a no-op, is told apart from a command of the first.
func TestTwinsOfAnotherType(t *testing.T) {
	entries := map[string]raft.Log{
		"command":       {Type: raft.LogCommand, Data: []byte("same")},
		"no-op":         {Type: raft.LogNoop},
		"barrier":       {Type: raft.LogBarrier},
		"configuration": {Type: raft.LogConfiguration, Data: []byte("same")},
		"placeholder":   {Type: raft.LogCommand},
	}
	with := func(e raft.Log) (*Transport, *raft.Log) {
		e.Index, e.Term = 25, 4
		node := followerAt20(t)
		if err := node.Log.StoreLog(&e); err != nil {
			t.Fatal(err)
		}
		return node, &e
	}
	for own := range entries {
		for theirs := range entries {
			follower, _ := with(entries[own])
			leader, e := with(entries[theirs])
			behind := &raft.AppendEntriesRequest{Term: 5, PrevLogEntry: 25, PrevLogTerm: 4}
			leader.addChecksum(behind)
			want := own != theirs && own != "placeholder" && theirs != "placeholder"
			for _, call := range []*raft.AppendEntriesRequest{behind, {Term: 5, PrevLogEntry: 24, PrevLogTerm: 4, Entries: []*raft.Log{e}}} {
				if err := follower.checkApplied(call); (err != nil) != want {
					t.Errorf("own %s, the leader's %s, message after %d: %v, want a conflict: %v", own, theirs, call.PrevLogEntry, err, want)
				}
			}
		}
	}
}

func TestEntriesBehindOwnSnapshotCanBeContradicted(t *testing.T) {
	follower := followerAt20(t)
	if _, err := follower.Snapshots.Create(1, 20, 4, raft.Configuration{}, 1, nil); err != nil {
		t.Fatal(err)
	}
	if follower.checkApplied(&raft.AppendEntriesRequest{Term: 5, PrevLogEntry: 15, PrevLogTerm: 3}) == nil {
		t.Error("raft may truncate an applied entry")
	}
}
