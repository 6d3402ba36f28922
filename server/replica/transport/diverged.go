package transport

import (
	"bytes"
	"fmt"

	"github.com/hashicorp/raft"
)

// A leader has every entry that was committed in its term or before, unless a voter has forgotten entries, as on a disk that was rolled
// back. Raft then truncates entries that this node has applied, and never applies their replacements. So each message is compared with
// the applied entries before raft sees it.
//
// A snapshot from beyond the applied entries can't be compared. It replaces the whole state, so the replicas stay equal.

// position identifies an entry.
type position struct{ index, term uint64 }

// checkApplied returns an error if a call shows that the leader lacks an entry that this node has applied. Only Run calls it.
func (t *Transport) checkApplied(command any) error {
	applied := t.Raft.AppliedIndex() // before the term: a deposed leader may lack what a later term has committed
	var theirs raft.Log              // the call's last entry up to applied
	var leader []byte
	var term uint64
	switch call := command.(type) {
	case *raft.InstallSnapshotRequest:
		leader, term, theirs = call.ID, call.Term, raft.Log{Index: call.LastLogIndex, Term: call.LastLogTerm}
	case *raft.AppendEntriesRequest:
		leader, term, theirs = call.ID, call.Term, raft.Log{Index: call.PrevLogEntry, Term: call.PrevLogTerm}
		for _, e := range call.Entries {
			if e.Index <= applied {
				theirs = *e
			}
		}
	default:
		return nil
	}
	if first := t.noteLeader(string(leader), term); first != string(leader) {
		return fmt.Errorf("term %d has two leaders, %s and %s, whose entries can't be told apart. "+
			"A node has voted twice, probably because its disk was rolled back", term, first, leader)
	}
	at := position{theirs.Index, theirs.Term}
	if at.term == 0 || at.index > applied || term < t.Raft.Term() || at == t.compared && theirs.Data == nil {
		return nil
	}
	if t.conflicts(theirs) {
		return fmt.Errorf("the log of the leader %s conflicts at entry %d with the entries that this node has applied, up to %d. "+
			"The cluster has lost acknowledged writes, probably because another node's disk was rolled back", leader, at.index, applied)
	}
	t.compared = at
	return nil
}

// noteLeader returns the first leader that this node has seen in a term, itself included. It remembers only the newest term.
func (t *Transport) noteLeader(leader string, term uint64) string {
	switch known := t.newest.Load(); {
	case known == nil || known.term < term:
		t.newest.CompareAndSwap(known, &leadership{leader: leader, term: term})
	case known.term == term:
		return known.leader
	}
	return leader
}

// conflicts returns true if a leader's entry is certainly not the one that this node has applied at its index.
func (t *Transport) conflicts(theirs raft.Log) bool {
	var own raft.Log
	inLog := t.Log.GetLog(theirs.Index, &own) == nil
	// A voter that has forgotten its vote can give a term two leaders, so equal terms don't prove equal entries.
	if inLog && own.Term == theirs.Term {
		return len(own.Data) > 0 && len(theirs.Data) > 0 && !bytes.Equal(own.Data, theirs.Data)
	}
	snapshots, err := t.Snapshots.List()
	switch {
	case err != nil:
		return false
	case len(snapshots) == 0 || theirs.Index > snapshots[0].Index:
		return inLog
	case theirs.Index == snapshots[0].Index:
		return theirs.Term != snapshots[0].Term
	}
	// Before the snapshot's end the log counts only if it leads there: a crash during an installation leaves uncommitted entries.
	var last raft.Log
	leadsThere := t.Log.GetLog(snapshots[0].Index, &last) == nil && last.Term == snapshots[0].Term && len(last.Data) > 0
	return inLog && leadsThere || theirs.Term > snapshots[0].Term
}
