package replica

import (
	"time"

	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/leader"
	"github.com/redfence/redfence/server/replica/internal/membership"
	"github.com/redfence/redfence/server/replica/internal/wallclock"
)

// Defaults and limits of Config, which describes the settings.
const (
	// DefaultHeartbeat keeps a failover well below 700 ms. A value of 200 ms causes needless elections on two busy CPUs, where a
	// process can pause for 200 to 375 ms.
	DefaultHeartbeat     = 300 * time.Millisecond
	DefaultNoLeaderWait  = health.NoLeaderWait
	defaultAnswerWait    = 10 * time.Second
	defaultSnapshotBytes = 64 << 20
	defaultQueueCommands = 200_000
	// spareBatches is how many batches a node may have in flight beyond one for each entry: the next entry takes them.
	spareBatches = 2
	// HeartbeatMin and HeartbeatMax limit Config.Heartbeat, EntriesInFlightMax limits Config.EntriesInFlight.
	HeartbeatMin       = 20 * time.Millisecond
	HeartbeatMax       = time.Minute
	EntriesInFlightMax = 64
	// DefaultHashCheckInterval and HashCheckIntervalMin are for Config.HashCheckInterval.
	DefaultHashCheckInterval = time.Minute
	HashCheckIntervalMin     = 100 * time.Millisecond
	// LeaderPriorityMax limits Config.LeaderPriority.
	LeaderPriorityMax = 100
	// RepliesMax is the default of Config.ReplyMemory: the size of the largest reply.
	RepliesMax = 256 << 20
	// QueueBytesMax is the default of Config.QueueBytes.
	QueueBytesMax = 256 << 20
	// TokenFloorMax limits Config.TokenFloor.
	TokenFloorMax = membership.TokenFloorMax
	// SubscriberLease is how long a node may serve subscribers after the beginning of a successful ConfirmContact.
	SubscriberLease = leader.SubscriberLease
	// ClockOffsetMax is the largest MemberStatus.ClockOffset that is no fault.
	ClockOffsetMax = wallclock.Tolerance
	// SlowFsync is the lowest Status.Fsync at which the log and the status warn of slow storage.
	SlowFsync = health.SlowFsync
	// SilenceMax is how long a node may be silent before it counts as unreachable.
	SilenceMax = health.SilenceMax
	// ElectionHeartbeats is how many times Config.Heartbeat an ordinary election takes at most.
	ElectionHeartbeats = health.ElectionHeartbeats
	// CaughtUpWithin is how many entries a member may lack to get its vote.
	CaughtUpWithin = membership.CaughtUpWithin
)

// Periods of a node.
const (
	// clockTick is how often the lease clock is stepped. Each stamp steps it, too, so the tick matters only on an idle node.
	clockTick = health.Tick
	// holdsPerTimeout divides the heartbeat timeout. The result is how long the leader delays heartbeats to a follower that recent
	// reads didn't need for their quorum. It is shorter than the heartbeat interval of an idle leader.
	holdsPerTimeout = 2 * heartbeatsPerTimeout
	// openRetryWait is the pause before the next attempt to get a producer id.
	openRetryWait = 250 * time.Millisecond
	// leaderLossWait is how much longer CatchUp waits if the leader has just failed, and a request to it is in vain.
	leaderLossWait = 3 * time.Second
	// faultLogInterval limits the log of a fault that comes and goes.
	faultLogInterval = 10 * time.Second
)
