package transport

import "github.com/hashicorp/raft"

// A leader that has lost a follower's last answers sends entries again that the follower has compacted since. Raft can't
// compare them and refuses the message, and the leader goes back entry by entry to the beginning of its log: the follower
// gets nothing more until it or the leader is restarted. But all that a snapshot covers is committed, and the same in every
// leader's log.

// skipCompacted makes a message that begins before this node's log begin behind the newest snapshot.
func (t *Transport) skipCompacted(args *raft.AppendEntriesRequest) {
	first, err := t.Log.FirstIndex()
	if err != nil || isHeartbeat(args) || first > 0 && args.PrevLogEntry >= first {
		return // raft finds the entry before the message, or reports the error
	}
	snapshots, err := t.Snapshots.List()
	if err != nil || len(snapshots) == 0 || args.PrevLogEntry >= snapshots[0].Index {
		return
	}
	args.PrevLogEntry, args.PrevLogTerm = snapshots[0].Index, snapshots[0].Term
	for len(args.Entries) > 0 && args.Entries[0].Index <= args.PrevLogEntry {
		args.Entries = args.Entries[1:]
	}
}
