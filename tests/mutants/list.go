package main

import "slices"

// mutants are the seeded bugs, by the promise that each breaks.
var mutants = append([]mutant{
	{
		name: "no-term-rule", promise: "P2", file: "fsm/clock.go",
		find: "if st.Term != term {", replace: "if st.Term > term {",
		pkg: "./fsm", run: "TestStampOfAnotherTermIsIgnored",
	},
	{
		name: "clock-goes-back", promise: "P2", file: "fsm/clock.go",
		find: "next.now = max(c.now, now)", replace: "next.now = now",
		pkg: "./fsm", run: "TestClockNeverGoesBack", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "wall-clock-unbounded", promise: "P2", file: "fsm/clock.go",
		find: "min(wall, c.wall+passed+passed/wallSlack)", replace: "max(wall, passed)",
		pkg: "./fsm", run: "TestWallJumpEndsNothing",
	},
	{
		name: "one-clock-sets-the-time", promise: "P2", file: "server/replica/internal/wallclock/agree.go",
		find: "confirmations >= p.Quorum &&", replace: "confirmations >= 1 &&",
		pkg: "./tests/sim", run: "TestOneWrongClockMovesNothing",
	},
	{
		name: "leader-serves-without-the-time", promise: "P2", file: "server/replica/internal/leader/term.go",
		find: "knowsTime := t.awaitClocks()", replace: "knowsTime := true",
		pkg: "./tests/sim", run: "TestTimeUnderFaults",
	},
	{
		name: "batch-runs-twice", promise: "P6", file: "fsm/producer.go",
		find: "case b.Sequence <= p.lastNumber:", replace: "case b.Sequence+1 <= p.lastNumber:",
		pkg: "./fsm", run: "TestBatchRunsOnce",
	},
	{
		name: "cancel-is-forgotten", promise: "P6", file: "fsm/producer.go",
		find: "p.cache(cachedReplies{status: Cancelled, nonce: b.Nonce})", replace: "p.cachedSize += 0",
		pkg: "./fsm", run: "TestCancelledBatchNeverRuns",
	},
	{
		name: "waiter-stays-after-it-was-served", promise: "P1", file: "fsm/serve.go",
		find: "s.unwait(w)\n\tif lost", replace: "if lost",
		pkg: "./fsm", run: "TestWaitersAgainstAModel", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "last-come-first-served", promise: "P6", file: "fsm/serve.go",
		find: "_, first, _ := q.Min()", replace: "_, first, _ := q.Max()",
		pkg: "./fsm", run: "TestWaitersAgainstAModel", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "settled-before-it-waits", promise: "P6", file: "fsm/producer.go",
		find: "if b.Sequence <= p.lastNumber+1 {", replace: "if b.Sequence > 0 {",
		pkg: "./fsm", run: "TestWaitOfARefusedBatch",
	},
	{
		name: "dead-nodes-keep-their-waits", promise: "P10", file: "server/replica/internal/leader/liveness.go", quick: true,
		find: "silence <= SilenceMax", replace: "silence >= 0",
		pkg: "./server/replica", run: "TestWaitsOfADeadNodeEnd",
	},
	{
		name: "expiry-without-bound", promise: "P8", file: "fsm/apply.go", quick: true,
		find: "for left := ExpirePerEntry; left > 0; {", replace: "for left := ExpirePerEntry; left > -1_000_000; {",
		pkg: "./fsm", run: "TestExpiryIsBounded",
	},
	{
		name: "release-by-anybody", promise: "P1", file: "fsm/cmd_lock_acquire.go", quick: true,
		find: "if !ok || !c.releaseHold", replace: "if !ok && l.state != lockExclusive || !c.releaseHold",
		pkg: "./fsm", run: "TestNativeLocks", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "owner-check-removed", promise: "P1", file: "fsm/cmd_lock_acquire.go",
		find: "if !ok || !c.releaseHold", replace: "if !ok && l.state != lockExclusive || !c.releaseHold",
		pkg: "./tests/process", run: "TestNativeLocksUnderNemesis", flags: []string{"-faults=2"},
	},
	{
		name: "owner-check-removed-sim", promise: "P1", file: "fsm/cmd_lock_acquire.go",
		find: "if !ok || !c.releaseHold", replace: "if !ok && l.state != lockExclusive || !c.releaseHold",
		pkg: "./tests/sim", run: "TestNativeLocksUnderFaults", flags: []string{"-runs=8"},
	},
	{
		name: "release-ends-other-holds", promise: "P1", file: "fsm/lock_holds.go",
		find: "case len(ids) > 1:", replace: "case len(ids) > 2:",
		pkg: "./fsm", run: "TestNativeLocks", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "lock-stays-with-a-closed-connection", promise: "P2", file: "fsm/cmd_lock_acquire.go",
		find: "if a.connection != 0 {", replace: "if a.connection != 0 && o.connection == 0 {",
		pkg: "./fsm", run: "TestTraces/native_ephemeral",
	},
	{
		name: "reservation-out-of-turn", promise: "P1", file: "fsm/cmd_lock_wait.go",
		find: "_, w, _ := q.Min()", replace: "_, w, _ := q.Max()",
		pkg: "./fsm", run: "TestLockQueue", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "reservation-for-anybody", promise: "P1", file: "fsm/cmd_lock_acquire.go",
		find: "_, holds := l.holder(a.owner)\n\tswitch {\n\tcase !holds:", replace: "_, holds := l.holder(a.owner)\n\tswitch {\n\tcase !holds && a.reserve:",
		pkg: "./fsm", run: "TestLockQueue", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "permits-uncounted", promise: "P1", file: "fsm/cmd_lock_acquire.go",
		find: "h.permits > 0 && int64(h.Len()) >= h.permits:", replace: "h.permits > 0 && int64(h.Len()) > h.permits:",
		pkg: "./fsm", run: "TestNativeLocks", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "delay-ends-early", promise: "P2", file: "fsm/lock_options.go",
		find: "return end + d", replace: "return end + d/2",
		pkg: "./fsm", run: "TestNativeLocks", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "session-ends-early", promise: "P2", file: "fsm/apply.go",
		find: "x.deadline <= s.clock.now && (!ok", replace: "x.deadline <= s.clock.now+5_000 && (!ok",
		pkg: "./fsm", run: "TestNativeLocks", flags: []string{"-rapid.nofailfile"},
	},
	{
		name: "snapshot-not-checked", promise: "P8", file: "fsm/restore.go",
		find: "Uint32([]byte(tail)) != sum", replace: "Uint32([]byte(tail)) != sum && tail == \"\"",
		pkg: "./fsm", run: "TestDamagedSnapshotIsRefused",
	},
	{
		name: "clock-steps-uncapped", promise: "P2", file: "server/replica/internal/leaseclock/clock.go", quick: true,
		find: "counted := min(passed, stepMax)", replace: "counted := passed",
		pkg: "./server/replica/internal/leaseclock", run: "TestClockCapsItsSteps",
	},
	{
		name: "clock-not-the-machines", promise: "P2", file: "server/replica/internal/leader/term.go",
		find: "t.l.Clock.Set(applied.Now)", replace: "t.l.Clock.Set(applied.Now + 2_000_000)",
		pkg: "./tests/sim", run: "TestLeasesUnderFaults", flags: []string{"-args", "-runs", "20"},
	},
	{
		name: "same-value-keeps-its-token", promise: "P3", file: "fsm/keyspace.go",
		find: "if r == nil || r.gone(s.clock.now) {", replace: "if r == nil || r.deadline+1_000_000 <= s.clock.now {",
		pkg: "./fsm", run: "Test", flags: []string{"-short"},
	},
	{
		name: "members-inherit-the-key's-token", promise: "P3", file: "fsm/member_token.go",
		find: "if in.exists && in.issued == collection.KeyToken {", replace: "if false {",
		pkg: "./fsm", run: "MemberTokens",
	},
	{
		name: "one-seat-gives-a-member-a-token", promise: "P3", file: "fsm/member_token.go",
		find: "ballot{quorum: c.s.majority()}", replace: "ballot{quorum: 1}",
		pkg: "./fsm", run: "MemberTokens",
	},
	{
		name: "tokens-stand-still", promise: "P3", file: "fsm/call.go", quick: true,
		find: "c.s.tokens++", replace: "c.s.tokens = max(c.s.tokens, 1)",
		pkg: "./fsm", run: "TestTraces",
	},
	{
		name: "seats-don't-see-the-shared-port", promise: "P1", file: "fsm/seats.go",
		find: "return s.get(s.db(SharedSpace, d.num), key)", replace: "return nil",
		pkg: "./fsm", run: "Test", flags: []string{"-short"},
	},
	{
		name: "read-trusts-old-answers", promise: "P5", file: "server/replica/internal/readindex/barrier.go",
		find: "if b.acked[id] > number {", replace: "if b.acked[id] > 0 {",
		pkg: "./server/replica", run: "TestOldAnswersDoNotConfirmReads",
	},
	{
		name: "sent-counts-as-never-sent", promise: "P6", file: "server/replica/internal/producer/take.go", quick: true,
		find: "b.sent, b.retried, b.exposed = true, b.exposed, true", replace: "b.sent, b.retried, b.exposed = true, b.exposed, false",
		pkg: "./server/replica/internal/producer", run: "TestWithdrawIsCertainOnlyIfNotProposed",
	},
	{
		name: "late-grant-is-answered", promise: "P2", file: "server/internal/clock/clock.go",
		find: "passed+passed/11 >= grant", replace: "passed >= 1000*grant",
		pkg: "./server", run: "TestLateGrantIsNotAnswered",
	},
	{
		name: "sleep-is-not-counted", promise: "P2", file: "server/internal/clock/clock.go",
		find: "passed := (c.Elapsed() - readAt)", replace: "passed := (c.Cached(time.Now()) - readAt)",
		pkg: "./server", run: "TestGrantThatSleptIsNotAnswered",
	},
	{
		name: "listeners-are-not-told-of", promise: "P6", file: "server/internal/pubsub/broker.go",
		find: "b.changed(1)", replace: "b.changed(0)",
		pkg: "./server", run: "TestListenersAreTold",
	},
	{
		name: "read-without-confirmation", promise: "P5", file: "server/replica/reads.go", quick: true,
		find: "if w != nil && !w.Confirmed() {", replace: "if w != nil && term == 0 && !w.Confirmed() {",
		pkg: "./server/replica", run: "TestOldAnswersDoNotConfirmReads",
	},
	{
		name: "answers-of-another-run", promise: "P6", file: "fsm/producer.go",
		find: "case b.Sequence <= p.lastNumber:", replace: "case b.Sequence+1 <= p.lastNumber:",
		pkg: "./tests/sim", run: "TestLinearizableUnderFaults", flags: []string{"-args", "-runs", "120"},
	},
	{
		name: "uncertain-counts-as-certain", promise: "P6", file: "server/replica/internal/consensus/change.go",
		find: "errors.Is(err, raft.ErrLeadershipTransferInProgress)", replace: "errors.Is(err, raft.ErrLeadershipLost)",
		pkg: "./server/replica", run: "TestLostAnswersAreUnknown",
	},
	{
		name: "rights-of-yesterday", promise: "P9", file: "fsm/run.go", quick: true,
		find: "if v := c.refused(spec, args); v.IsError() {", replace: "if v := c.refused(spec, args); v.IsError() && cap(args) < 0 {",
		pkg: "./fsm", run: "TestRightsEndWithTheirEntry",
	},
	{
		name: "scripts-may-do-all", promise: "P9", file: "fsm/script_run.go",
		find: "return errNotInScript\n\t}\n\tif v := r.refusedInScript(spec, args); v.IsError() {", replace: "return errNotInScript\n\t}\n\tif v := r.refusedInScript(spec, args); v.IsError() && cap(args) < 0 {",
		pkg: "./server", run: "TestTranscripts",
	},
	{
		name: "minority-elects-early", promise: "P7", file: "server/replica/internal/health/poll.go",
		find: "Others) + 1) / 2", replace: "Others) - 1) / 2",
		pkg: "./server/replica", run: "TestHealthyLeaderStays",
	},
	{
		name: "voter-takes-the-candidates-word", promise: "P7", file: "server/replica/internal/health/poll.go",
		find: "d.startProbe()\n\treturn Undecided", replace: "return Agrees",
		pkg: "./server/replica", run: "TestHealthyLeaderStays",
	},
	{
		name: "stall-takes-the-candidates-word", promise: "P7", file: "server/replica/internal/health/poll.go",
		find: "return d.evidence(Stalled)", replace: "return Agrees",
		pkg: "./server/replica", run: "TestStallNeedsAQuorum",
	},
	{
		name: "stall-poll-is-not-padded", promise: "P7", file: "server/replica/internal/transport/poll.go",
		find: "wire.Padding()", replace: "wire.Padding()[:0]",
		pkg: "./tests/sim", run: "TestAllLinksDropLargePackets",
	},
	{
		name: "stalls-do-not-back-off", promise: "P7", file: "server/replica/internal/health/trial.go",
		find: ">= t.backoff", replace: ">= 0",
		pkg: "./server/replica", run: "TestStallsBackOff",
	},
	{
		name: "slow-voter-blames-the-leader", promise: "P7", file: "server/replica/trial.go",
		find: "<-ownDelay < limit", replace: "<-ownDelay >= 0",
		pkg: "./server/replica", run: "TestAllDisksAreSlow",
	},
	{
		name: "stalled-leader-returns-at-once", promise: "P7", file: "server/replica/internal/health/ranking.go",
		find: " || now < s.notBefore", replace: "",
		pkg: "./server/replica", run: "TestStalledLeaderWaits",
	},
	{
		name: "term-of-a-refusal-is-not-written", promise: "P4", file: "server/replica/storage/stable.go", quick: true,
		find: "return s.votes.write(s.votes.values)", replace: "return nil",
		pkg: "./server/replica", run: "TestVotesOnASlowDisk",
	},
	{
		name: "name-of-a-segment-is-not-synced", promise: "P4", file: "server/replica/storage/logfile.go",
		find: "if f.zeroed == 0 {", replace: "if false {",
		pkg: "./server/replica/storage", run: "TestPowerCutsInHousekeeping",
	},
	{
		name: "late-pre-vote-is-granted", promise: "P7", file: "server/replica/internal/transport/vote.go",
		find: "= false, call.Term", replace: "= r.Granted, call.Term",
		pkg: "./server/replica", run: "TestVotesOnASlowDisk",
	},
	{
		name: "election-timeout-is-fixed", promise: "P7", file: "server/replica/internal/health/timer.go",
		find: "Candidate: heartbeat + wait", replace: "Candidate: heartbeat",
		pkg: "./tests/sim", run: "TestElectionOnSlowDisks", flags: []string{"-count=30"}, // raft's random timeout hides the bug in half of the runs
	},
	{
		name: "votes-are-not-measured", promise: "P7", file: "server/replica/internal/transport/vote.go",
		find: "t.Voted(time.Since(asked))", replace: "_ = asked",
		pkg: "./tests/sim", run: "TestSlowVoter",
	},
	{
		name: "probe-ignores-the-disk", promise: "P7", file: "server/replica/internal/health/poll.go",
		find: " && d.probe.silence >= d.view.Cost", replace: "",
		pkg: "./tests/sim", run: "TestShortPauseOnSlowDisks",
	},
	{
		name: "hung-node-stays", promise: "P7", file: "server/replica/internal/health/monitor.go",
		find: "AppendTime > HungAfter", replace: "AppendTime > time.Hour",
		pkg: "./tests/sim", run: "TestStallOfAQuorum",
	},
	{
		name: "hung-node-keeps-its-commands", promise: "P7", file: "server/replica/role.go",
		find: "n.raft.NewestLeader()", replace: "n.raft.Leader()",
		pkg: "./tests/sim", run: "TestHungLeaderForwards",
	},
	{
		name: "probe-never-times-out", promise: "P7", file: "server/replica/internal/health/probe.go",
		find: "return Agrees", replace: "return Abstains",
		pkg: "./tests/sim", run: "TestHungLeaderIsReplacedEarly",
	},
	{
		name: "candidate-ignores-its-poll", promise: "P7", file: "server/replica/internal/transport/heartbeat.go",
		find: "Max}, Term: term}", replace: "Max}}",
		pkg: "./server/replica", run: "TestEarlyElection",
	},
	{
		name: "ready-despite-a-fault", promise: "P7", file: "server/replica/ready.go",
		find: "case s.Fault != \"\":", replace: "case false:",
		pkg: "./tests/sim", run: "TestFollowerWithABrokenLink",
	},
	{
		name: "refusal-during-an-election", promise: "P7", file: "server/replica/internal/health/monitor.go",
		find: "ElectionHeartbeats*m.Heartbeat", replace: "0",
		pkg: "./server/replica", run: "TestRefusalWithoutAQuorum",
	},
	{
		name: "objection-is-ignored", promise: "P7", file: "server/replica/internal/health/poll.go",
		find: "answer != Objects", replace: "true",
		pkg: "./server/replica", run: "TestHealthyLeaderStays",
	},
	{
		name: "pre-vote-counts-in-a-poll", promise: "P7", file: "server/replica/internal/transport/poll.go",
		find: "err != nil || string(resp.ID) != string(args.ID):", replace: "err != nil:",
		pkg: "./server/replica", run: "TestOlderVersionAbstains",
	},
	{
		name: "restarted-leader-objects", promise: "P7", file: "server/replica/internal/health/poll.go",
		find: "p.Leader == d.Node:\n\t\treturn Agrees", replace: "p.Leader == d.Node:\n\t\treturn Objects",
		pkg: "./server/replica", run: "TestEarlyElectionAfterARestart",
	},
	{
		name: "campaign-in-a-newer-term", promise: "P7", file: "server/replica/internal/transport/election.go", quick: true,
		find: "r.Term == term &&", replace: "r.Term >= term &&",
		pkg: "./server/replica/internal/transport", run: "TestCampaignAfterAVote",
	},
	{
		name: "release-overtakes-acquire", promise: "P6", file: "server/replica/internal/schedule/queue/order.go",
		find: "return r.behind > 0", replace: "return false",
		pkg: "./server/replica/internal/producer", run: "TestReleaseWaitsForItsAcquire",
	},
	{
		name: "deferred-loses-its-place", promise: "P6", file: "server/replica/internal/schedule/queue/queue.go",
		find: "done == len(r.Rest) {", replace: "done <= len(r.Rest) {",
		pkg: "./server/replica/internal/producer", run: "TestDeferredCommandKeepsItsPlace",
	},
	{
		name: "promotion-runs-a-repeated-batch", promise: "P6", file: "fsm/promotion.go",
		find: "b.Sequence == p.lastNumber+taken[p]+1", replace: "b.Sequence <= p.lastNumber+taken[p]+1",
		pkg: "./fsm", run: "TestSmallWorldsOfPromotions",
	},
	{
		name: "promotion-runs-twice", promise: "P6", file: "fsm/promotion.go",
		find: "pr.answers[at]; done {", replace: "pr.answers[at]; !done && done {",
		pkg: "./fsm", run: "TestSmallWorldsOfPromotions",
	},
	{
		name: "promotion-passes-its-client", promise: "P6", file: "fsm/promotion.go",
		find: "if !done {", replace: "if !done && at.Command == 0 {",
		pkg: "./fsm", run: "TestSmallWorldsOfPromotions",
	},
	{
		name: "deferred-is-overtaken", promise: "P6", file: "fsm/deferral.go",
		find: "len(p.deferred) > 0", replace: "len(p.deferred) < 0",
		pkg: "./tests/sim", run: "TestReleaseFollowsItsDeferredAcquire",
	},
	{
		name: "vote-passes-any-command", promise: "P6", file: "server/replica/internal/schedule/rounds/promote.go",
		find: "if r.race != c.race {", replace: "if r.race == nil {",
		pkg: "./server/replica/internal/schedule/rounds", run: "TestPromotionsKeepOrder",
	},
	{
		name: "favorite-is-not-awaited", promise: "P7", file: "server/replica/internal/schedule/batching/seats.go",
		find: "HasShared()), schedule.DelayMax", replace: "HasShared()), 0",
		pkg: "./server/replica", run: "TestRaceOnSeats",
	},
	{
		name: "favorites-stall-the-shared-port", promise: "P7", file: "server/replica/internal/schedule/batching/seats.go",
		find: "h.mayDelayShared() && p.Rounds.HasShared() {", replace: "!h.mayDelayShared() {",
		pkg: "./server/replica", run: "TestMissingFavoritesSpareTheSharedPort",
	},
	{
		name: "messages-are-not-filled", promise: "P7", file: "server/replica/internal/transport/transport.go",
		find: "t.fill(args)", replace: "",
		pkg: "./server/replica/internal/transport", run: "TestMessagesAreFilled",
	},
	{
		name: "broken-connection-fails-a-call", promise: "P7", file: "server/replica/internal/transport/transport.go",
		find: "err := retryIdle(send)", replace: "err := send()",
		pkg: "./server/replica/internal/transport", run: "TestCallAfterARestart",
	},
	{
		name: "single-call-is-not-checked", promise: "P1", file: "server/replica/internal/transport/transport.go",
		find: "t.prepare(args); err != nil", replace: "t.prepare(args); false",
		pkg: "./server/replica/internal/transport", run: "TestFormerLeaderSendsNoNewerEntries",
	},
	{
		name: "transfer-is-repeated-at-once", promise: "P7", file: "server/replica/internal/leader/handover.go",
		find: "l.Progress.AskedToLead(successor, l.Raft.LastIndex())", replace: "",
		pkg: "./server/replica", run: "TestLeaderAfterAFailedHandover",
	},
	{
		name: "vote-is-not-batched", promise: "P7", file: "server/replica/build.go",
		find: "BatchVote: s.BatchVote, ", replace: "",
		pkg: "./server/replica", run: "TestVotesOnASlowDisk",
	},
	{
		name: "diverged-node-stays", promise: "P1", file: "server/replica/build.go",
		find: "Diverged: n.haltDiverged, Heartbeat", replace: "Heartbeat",
		pkg: "./tests/sim", run: "TestRolledBackDisks",
	},
	{
		name: "early-commit-is-not-read", promise: "P5", file: "server/replica/reads.go",
		find: "n.progress.EarlyCommit(term)", replace: "0",
		pkg: "./tests/sim", run: "TestReadAfterAnEarlyReply",
	},
	{
		name: "subscriber-lease-waits-for-disks", promise: "P7", file: "server/replica/reads.go",
		find: "confirm = (*Node).confirmLeader", replace: "confirm = (*Node).confirm",
		pkg: "./tests/sim", run: "TestSubscribersOutlastStalledFollowers",
	},
	{
		name: "subscriber-count-waits-for-disks", promise: "P7", file: "server/replica/build.go",
		find: "Confirm: n.confirmLeader, Counts", replace: "Confirm: n.confirm, Counts",
		pkg: "./server/replica", run: "TestContactDuringAnEarlyCommit",
	},
	{
		name: "client-read-passes-as-contact", promise: "P5", file: "server/replica/survey.go",
		find: "client.User == fsm.System && ", replace: "",
		pkg: "./server/replica", run: "TestStateDuringAnEarlyCommit",
	},
	{
		name: "node-read-passes-as-contact", promise: "P5", file: "server/replica/survey.go",
		find: "slices.Equal(cmds[0].Args, contactRead)", replace: "slices.Contains(cmds[0].Args, contactRead[0])",
		pkg: "./server/replica", run: "TestStateDuringAnEarlyCommit",
	},
	{
		name: "rival-waits-for-disks", promise: "P1", file: "server/replica/build.go",
		find: "ConfirmLeader: n.confirmLeader", replace: "ConfirmLeader: n.confirm",
		pkg: "./server/replica", run: "TestRivalDuringAnEarlyCommit",
	},
	{
		name: "member-passes-as-a-rival", promise: "P5", file: "server/replica/internal/connect/port.go",
		find: " && cluster != p.Self.Get().Cluster", replace: "",
		pkg: "./server/replica", run: "TestStateDuringAnEarlyCommit",
	},
	{
		name: "early-commit-escapes-the-simulation", promise: "P5", file: "server/replica/internal/transport/commit.go",
		find: "return p.early", replace: "return 0",
		pkg: "./tests/sim", run: "TestLinearizableUnderFaults", flags: []string{"-runs=40"},
	},
	{
		name: "early-commit-before-the-write", promise: "P4", file: "server/replica/internal/transport/parallel.go",
		find: "args.LeaderCommitIndex = p.t.Raft.CommitIndex()", replace: "p.t.commitEarly(p.id, &args)",
		pkg: "./tests/sim", run: "TestEarlyReplyNeedsTheLeadersDisk",
	},
	{
		name: "early-commit-among-four", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: "<= 2", replace: "<= 3",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-commit-at-a-non-voter", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: "slices.Contains(others, member)", replace: "!slices.Contains(others, t.Node)",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-commit-by-a-non-voter", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: "self &&", replace: "(self || n > 0) &&",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-commit-of-an-old-term", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: "last.Term == args.Term", replace: "last.Term > 0",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-commit-of-a-membership", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: " && last.Type == raft.LogCommand", replace: "",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-commit-by-a-former-leader", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: " || t.Raft.Term() != args.Term", replace: "",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-commit-is-not-recorded", promise: "P4", file: "server/replica/internal/transport/commit.go",
		find: "return p.term == term", replace: "return true",
		pkg: "./server/replica/internal/transport", run: "TestGuardsOfTheEarlyCommit",
	},
	{
		name: "early-replies-drop-the-link", promise: "P7", file: "server/replica/internal/leader/follower.go",
		find: "2 * fsm.CachedBatches", replace: "fsm.CachedBatches",
		pkg: "./tests/sim", run: "TestEarlyRepliesKeepTheConnection",
	},
	{
		name: "early-reply-joins-a-round", promise: "P7", file: "server/replica/internal/schedule/rounds/tracker.go",
		find: "t.EarlyReply > 0", replace: "t.EarlyReply < 0",
		pkg: "./tests/sim", run: "TestSeatsInTurn",
	},
}, slices.Concat(diskMutants, entryMutants, proxyMutants, subscriptionMutants)...)
