package replica

import (
	"log/slog"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
	"github.com/redfence/redfence/server/replica/internal/transport"
	"github.com/redfence/redfence/server/replica/internal/wake"
)

const (
	// snapshotRetry is how long a snapshot waits that raft has refused.
	snapshotRetry = 5 * time.Second
	// trailingMin is how many entries stay in the log behind a snapshot at least, and consensus.TrailingMax at most.
	trailingMin = 64
	// heldSnapshots is for how many snapshots the log stays for a member that catches up.
	heldSnapshots = 4
)

// snapshots takes snapshots when enough of the log has been applied, and decides how much of the log stays behind them.
type snapshots struct {
	raft     *consensus.Raft
	state    *statemachine.Machine
	progress *transport.Progress
	entries  raft.LogStore
	bytes    int64 // of the log between two snapshots, at least
	log      *slog.Logger
	due      wake.Signal
}

func newSnapshots(r *consensus.Raft, state *statemachine.Machine, p *transport.Progress, entries raft.LogStore, bytes int64, log *slog.Logger) *snapshots {
	return &snapshots{raft: r, state: state, progress: p, entries: entries, bytes: bytes, log: log, due: wake.New()}
}

// run takes a snapshot whenever one is due, until stop is closed.
func (s *snapshots) run(stop <-chan struct{}) {
	for sleep.Until(s.due, stop) {
		err := s.take()
		if err == nil {
			continue
		}
		// A change of the membership is in flight, or there is nothing new.
		s.log.Debug("skipped snapshot", "error", err)
		if !sleep.For(snapshotRetry, stop) {
			return
		}
		s.due.Notify()
	}
}

// take takes a snapshot now. The log behind it is limited in bytes, by the average size of the latest entries, since raft counts
// entries.
func (s *snapshots) take() error {
	return s.raft.Snapshot(min(max(uint64(s.bytes/4)/s.state.EntrySize(), trailingMin), consensus.TrailingMax))
}

// firstNeeded returns the lowest index that a member still has to get from this leader's log, math.MaxUint64 if there is none. A
// member that receives a snapshot needs the entries behind it: without them it would need the next snapshot. A member that is
// further behind than heldSnapshots gets one nevertheless, since the log would fill the disk.
func (s *snapshots) firstNeeded() uint64 {
	first, err := s.entries.FirstIndex()
	if !s.raft.IsLeader() || err != nil {
		return math.MaxUint64
	}
	needed := s.progress.Needed(s.raft.Term(), first)
	if last := s.raft.LastIndex(); needed < last && (last-needed)*s.state.EntrySize() > heldSnapshots*uint64(s.state.LogPerSnapshot()) {
		return math.MaxUint64
	}
	return needed
}
