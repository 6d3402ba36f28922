package transport

//lint:file-ignore SA1019 The deprecated field Leader carries a checksum: see checksumPrefix.

import (
	"bytes"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/health"
)

// A leader has every entry that was committed in its term or before, unless a voter has forgotten entries, as on a disk that was rolled
// back. Raft then truncates entries that this node has applied, and never applies their replacements. So each message is compared with
// the applied entries before raft sees it.
//
// A snapshot from beyond the applied entries can't be compared. It replaces the whole state, so the replicas stay equal.

// checksumPrefix is part of the protocol. It begins the deprecated field Leader of a message, which raft ignores, if that has the checksum
// of the entry before the message. No node id has a space.
const checksumPrefix = "after "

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
	if call, ok := command.(*raft.AppendEntriesRequest); ok && term >= t.Raft.Term() {
		if index := t.firstTwin(call); index > 0 {
			return fmt.Errorf("the log of the leader %s conflicts at entry %d with this node's entry of the same term. "+
				"A node has voted twice, probably because its disk was rolled back", leader, index)
		}
	}
	at := position{theirs.Index, theirs.Term}
	if at.term == 0 || at.index > applied || term < t.Raft.Term() || at == t.compared {
		return nil
	}
	if t.conflicts(theirs) {
		return fmt.Errorf("the log of the leader %s conflicts at entry %d with the entries that this node has applied, up to %d. "+
			"The cluster has lost acknowledged writes, probably because another node's disk was rolled back", leader, at.index, applied)
	}
	t.compared = at
	return nil
}

// firstTwin returns the first index at which a message and this log have different entries of the same term, or 0. A voter that has
// forgotten its vote can give a term two leaders. Raft would keep this node's entry, applied or not, and append the leader's behind it.
func (t *Transport) firstTwin(call *raft.AppendEntriesRequest) uint64 {
	if bytes.HasPrefix(call.Leader, []byte(checksumPrefix)) {
		if own := t.contentAt(call.PrevLogEntry, call.PrevLogTerm); len(own) > 0 && !bytes.Equal(checksum(own), call.Leader) {
			return call.PrevLogEntry
		}
	}
	for _, e := range call.Entries {
		if own := t.contentAt(e.Index, e.Term); len(own) > 0 && len(content(e)) > 0 && !bytes.Equal(own, content(e)) {
			return e.Index
		}
	}
	return 0
}

// addChecksum lets a member compare the entry before a message. A pipeline needs none: it follows a message that was accepted.
func (t *Transport) addChecksum(args *raft.AppendEntriesRequest) {
	if data := t.contentAt(args.PrevLogEntry, args.PrevLogTerm); len(data) > 0 {
		args.Leader = checksum(data)
	}
}

func checksum(data []byte) []byte {
	return fmt.Appendf(nil, "%s%08x", checksumPrefix, crc32.ChecksumIEEE(data))
}

// content returns what tells entries of the same index and term apart. It is empty for the placeholder of a snapshot's last entry.
// Only a command's data counts, since each node writes the first configuration itself.
func content(e *raft.Log) []byte {
	if e.Type != raft.LogCommand {
		return []byte{byte(e.Type)}
	}
	return e.Data
}

// contentAt returns the content of an entry in this log, nil if there is none with that index and term.
func (t *Transport) contentAt(index, term uint64) []byte {
	if index == 0 || index > t.Raft.LastIndex() {
		return nil
	}
	var e raft.Log
	if t.Log.GetLog(index, &e) != nil || e.Term != term {
		return nil
	}
	return content(&e)
}

// noteLeader returns the first leader that this node has seen in a term, itself included. It remembers only the newest term.
func (t *Transport) noteLeader(leader string, term uint64) string {
	switch known := t.newest.Load(); {
	case known == nil || known.Term < term:
		t.newest.CompareAndSwap(known, &health.Leadership{Leader: leader, Term: term})
	case known.Term == term:
		return known.Leader
	}
	return leader
}

// conflicts returns true if a leader's entry is certainly not the one that this node has applied at its index.
func (t *Transport) conflicts(theirs raft.Log) bool {
	var own raft.Log
	inLog := t.Log.GetLog(theirs.Index, &own) == nil
	if inLog && own.Term == theirs.Term {
		return false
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
