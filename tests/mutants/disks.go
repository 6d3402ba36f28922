package main

// diskMutants each remove a guard of the invariant in server/replica/internal/disks, or one that keeps a quorum available under it.
var diskMutants = []mutant{
	{
		name: "any-disk-votes", promise: "P4", file: "server/replica/build.go",
		find: "n.disks.Has(node, disk) },", replace: "n.disks.Has(node, disk) || !n.raft.IsLeader() },",
		pkg: "./tests/sim/members", run: "TestReplacementWithAStaleMembersFile",
	},
	{
		name: "any-disk-acknowledges", promise: "P4", file: "server/replica/build.go",
		find: "n.disks.Has(node, disk) },", replace: "n.disks.Has(node, disk) || n.raft.IsLeader() },",
		pkg: "./server/replica", run: "TestLeaderCommitsNothingWithAnotherDisk",
	},
	{
		name: "answer-of-a-replaced-disk", promise: "P4", file: "server/replica/internal/connect/counted.go",
		find: "n > 0 && !c.counts()", replace: "n < 0",
		pkg: "./server/replica/internal/connect", run: "TestCountedConnection",
	},
	{
		name: "early-commit-to-a-replaced-disk", promise: "P4", file: "server/replica/internal/connect/counted.go",
		find: "if !c.counts() {", replace: "if false {",
		pkg: "./server/replica/internal/connect", run: "TestCountedConnection",
	},
	{
		name: "wiped-node-times-out", promise: "P4", file: "server/replica/internal/consensus/config.go",
		find: "if r.abstains() || time", replace: "if time",
		pkg: "./tests/sim/members", run: "TestWipedFirstNodeDoesNotLeadAlone/timeout",
	},
	{
		name: "wiped-node-starts-with-a-timeout", promise: "P4", file: "server/replica/internal/consensus/config.go",
		find: "held := r.abstains()", replace: "held := false",
		pkg: "./server/replica/internal/consensus", run: "TestAbstainingVoterBeginsNoElection",
	},
	{
		name: "wiped-node-takes-over", promise: "P4", file: "server/replica/internal/transport/receive.go",
		find: "case *raft.TimeoutNowRequest, *raft.RequestVoteRequest,", replace: "case *raft.RequestVoteRequest,",
		pkg: "./tests/sim/members", run: "TestWipedFirstNodeDoesNotLeadAlone/early",
	},
	{
		name: "wiped-node-votes", promise: "P4", file: "server/replica/internal/transport/receive.go",
		find: ", *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:", replace: ":",
		pkg: "./server/replica/internal/transport", run: "TestAbstainingNodeRefusesElections",
	},
	{
		name: "voter-changes-its-disk", promise: "P4", file: "server/replica/internal/membership/reconcile.go",
		find: "if !m.Disks.Has(r.Node, r.Disk) {", replace: "if m.Peers.Match(r.Node, r.Disk) != peers.SameDisk {",
		pkg: "./server/replica", run: "TestMemberCannotAnnounceAnotherDisk",
	},
	{
		name: "promotion-during-a-join", promise: "P4", file: "server/replica/internal/membership/join.go",
		find: "m.edit(t, func() error { return m.addMember(t, &r.Member) })", replace: "m.addMember(t, &r.Member)",
		pkg: "./server/replica", run: "TestJoinDuringAMembershipChange",
	},
	{
		name: "promotion-before-the-record", promise: "P4", file: "server/replica/internal/membership/reconcile.go",
		find: " && p.Index >= m.Disks.Index(node)", replace: "",
		pkg: "./tests/sim/members", run: "TestPromotionWaitsForTheRecord",
	},
	{
		name: "truncated-record-counts", promise: "P4", file: "server/replica/internal/disks/log.go",
		find: "n > 0 && l.entries[n-1].index >= entries[0].Index", replace: "n < 0",
		pkg: "./server/replica/internal/disks", run: "TestRecordCountsFromItsAppendToItsTruncation",
	},
	{
		name: "record-outlives-a-snapshot", promise: "P4", file: "server/replica/internal/disks/log.go",
		find: "if installed {", replace: "if false {",
		pkg: "./server/replica/internal/disks", run: "TestInstalledSnapshotReplacesTheRecords",
	},
	{
		name: "refused-member-stays-unknown", promise: "P4", file: "server/replica/internal/membership/duplicate.go",
		find: "m.learn(a.Members)", replace: "m.learn(nil)",
		pkg: "./tests/sim/members", run: "TestReplacementWithAStaleMembersFile",
	},
	{
		name: "searching-member-stays-unknown", promise: "P4", file: "server/replica/internal/membership/control.go",
		find: "r.Searches && m.Raft.Leader() == \"\"", replace: "false",
		pkg: "./tests/sim/members", run: "TestQuorumWithAVoterThatMissedItsPromotion",
	},
	{
		name: "invitation-is-ignored", promise: "P4", file: "server/replica/internal/membership/bootstrap.go",
		find: `addr != "" && id.Phase == peers.PhaseNew`, replace: "false",
		pkg: "./tests/sim/members", run: "TestEmptyNodesJoinARecoveredOne",
	},
	{
		name: "invitation-by-outdated-flags", promise: "P4", file: "server/replica/internal/membership/invite.go",
		find: " || len(m.Peers.All()) > 1", replace: "",
		pkg: "./tests/sim/members", run: "TestRestartEndsInvitations",
	},
	{
		name: "wiped-node-keeps-a-dead-leader", promise: "P4", file: "server/replica/internal/transport/heartbeat.go",
		find: "contacts == before &&", replace: "contacts < before &&",
		pkg: "./tests/sim/members", run: "TestAbstainingNodeForgetsItsLeader",
	},
}
