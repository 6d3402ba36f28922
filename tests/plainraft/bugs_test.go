// Package plainraft_test reproduces the safety bugs of server/replica/WORKAROUNDS.md in the unmodified hashicorp/raft.
// A test passes while the library has its bug.
package plainraft_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// TestPlainTwoLeadersInATerm shows that a late vote for term 2 makes a candidate the leader of term 3, which c already leads.
func TestPlainTwoLeadersInATerm(t *testing.T) {
	reproduce(t, func(n *node) bool {
		vote := n.next(n.net.votes)
		if n.net.heartbeatHandler == nil {
			return false
		}
		heartbeat := &raft.AppendEntriesRequest{RPCHeader: from("c"), Term: 3}
		n.net.heartbeatHandler(raft.RPC{Command: heartbeat, RespChan: make(chan raft.RPCResponse, 1)})
		synctest.Wait()
		grant(vote)
		return n.State() == raft.Leader && n.CurrentTerm() == 3
	})
}

// TestPlainTornVote shows that a crash between the writes of a vote gives it to the candidate of an older term, even though that
// candidate lacks committed entries.
func TestPlainTornVote(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.require(n.votesFor("b", 2, entry{1, 1}), "vote")
		n.require(n.accepts(message{leader: "c", term: 3, prev: entry{1, 1}, entries: []uint64{3}, commit: 2}), "append")
		n.store.loseCandidate = true
		n.votesFor("c", 4, entry{2, 3})
		n.stop()
		n.store.loseCandidate = false
		n.start()
		return n.votesFor("b", 4, entry{1, 1})
	})
}

// TestPlainSnapshotKeepsStaleEntries shows that a node keeps uncommitted entries that a snapshot has replaced, and replicates them
// once it leads.
func TestPlainSnapshotKeepsStaleEntries(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.follow(1)
		n.require(n.installs("c", entry{5, 3}), "snapshot")
		n.elect()
		first := n.next(n.net.appends)
		first.Respond(raft.AppendEntriesResponse{Term: n.CurrentTerm(), LastLog: 1, NoRetryBackoff: true}, nil)
		return slices.Contains(n.nextEntries(), entry{2, 2})
	})
}

// TestPlainCommitBeyondTheMessage shows that a follower applies an older leader's entries that no message of the new leader has matched.
func TestPlainCommitBeyondTheMessage(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.follow(1)
		n.require(n.accepts(message{leader: "c", term: 3, prev: entry{1, 1}, entries: []uint64{2, 2}, commit: 4}), "append")
		return n.AppliedIndex() == 4
	})
}

// TestPlainFormerLeaderMixesLogs shows that a former leader sends its own entry 3 followed by its successor's entry 4. No log has both.
func TestPlainFormerLeaderMixesLogs(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.store.slowIndex, n.store.resume = 4, make(chan struct{})
		n.elect()
		noop := n.next(n.net.appends)
		if len(noop.Command.(*raft.AppendEntriesRequest).Entries) == 0 { // replication can start before the no-op entry is stored
			grant(noop)
			noop = n.next(n.net.appends)
		}
		n.Apply(nil, 0)
		n.Apply(nil, 0)
		synctest.Wait()
		grant(noop) // replication reads entry 3, and waits for entry 4
		replaced := make(chan bool)
		go func() {
			replaced <- n.accepts(message{leader: "c", term: 3, prev: entry{2, 2}, entries: []uint64{3, 3}})
		}()
		synctest.Wait()
		close(n.store.resume)
		sent := n.nextEntries()
		n.require(<-replaced, "append")
		return slices.Equal(sent, []entry{{3, 2}, {4, 3}})
	})
}

// TestPlainLateSnapshot shows that a late snapshot deletes or undoes the committed entries after it.
func TestPlainLateSnapshot(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.store.monotonic = true
		n.follow(4)
		n.installs("b", entry{2, 2})
		return n.termAt(4) == 0 || n.AppliedIndex() < 4
	})
}

// TestPlainLastIndexAfterASnapshot shows that a follower refuses the entry after a snapshot that has replaced a longer log.
func TestPlainLastIndexAfterASnapshot(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.store.monotonic = true
		n.follow(1)
		n.require(n.installs("c", entry{3, 3}), "snapshot")
		return !n.accepts(message{leader: "c", term: 3, prev: entry{3, 3}, entries: []uint64{3}})
	})
}

// TestPlainTruncatesAppliedEntries shows that a follower replaces an entry that it has applied. A leader can lack that entry only
// if a voter has lost data, as on a disk that was rolled back.
func TestPlainTruncatesAppliedEntries(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.follow(4)
		n.require(n.AppliedIndex() == 4, "apply")
		n.accepts(message{leader: "c", term: 3, prev: entry{3, 2}, entries: []uint64{3}})
		return n.termAt(4) == 3
	})
}

// TestPlainVerifyLeaderCountsOldAnswers shows that VerifyLeader succeeds on a heartbeat that was sent before the call. The other
// voters may have elected a leader while the answer was in flight.
func TestPlainVerifyLeaderCountsOldAnswers(t *testing.T) {
	reproduce(t, func(n *node) bool {
		n.elect()
		old := n.next(n.net.heartbeats)
		verified := n.VerifyLeader()
		synctest.Wait()
		grant(old)
		return verified.Error() == nil
	})
}
