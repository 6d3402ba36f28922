package main

// proxyMutants break the rules by which the commands of a proxy run once.
var proxyMutants = []mutant{
	{
		name: "resent-command-runs-twice", promise: "P6", file: "fsm/stream.go",
		find: "l.next, l.arrival = l.next+1, 0\n", replace: "return sealed(a)\n",
		pkg: "./fsm", run: "TestResentCommandsRunOnce",
	},
	{
		name: "lane-takes-a-late-attempt", promise: "P6", file: "fsm/stream.go",
		find: "max(l.attempt, l.stream.fence)", replace: "l.stream.fence",
		pkg: "./fsm", run: "TestLateAttemptsAreRefused",
	},
	{
		name: "command-runs-after-a-later-one", promise: "P6", file: "fsm/stream.go",
		find: "case t.Number < l.next:", replace: "case false:",
		pkg: "./fsm", run: "TestNoCommandRunsAfterALaterOne",
	},
	{
		name: "cached-grant-never-ages", promise: "P2", file: "fsm/stream.go",
		find: "max(1, r.grant-(s.clock.now-r.at))", replace: "r.grant",
		pkg: "./fsm", run: "TestCachedGrantShrinks",
	},
	{
		name: "expired-lane-comes-back", promise: "P6", file: "fsm/stream_table.go",
		find: "t.Since < horizon ||", replace: "t.Since+horizon == 0 ||",
		pkg: "./fsm", run: "TestLanesExpire",
	},
	{
		name: "resent-wait-goes-last", promise: "P6", file: "fsm/waiter.go",
		find: "resent := in != nil && in.arrival != 0", replace: "resent := false",
		pkg: "./fsm", run: "TestResentWaitKeepsItsPlace",
	},
	{
		name: "exec-misses-a-removal", promise: "P1", file: "fsm/watch.go",
		find: "mark^own <= spaceBits &&", replace: "mark == own &&",
		pkg: "./fsm", run: "TestExecFailsOnlyForItsKeys",
	},
	{
		name: "wait-is-given-up-without-a-fence", promise: "P6", file: "server/proxy/attempt.go",
		find: "to.number, to.fence, to.discover", replace: "to.number, 0, to.discover",
		pkg: "./tests/sim", run: "TestProxyFencesWhatItHasSent",
	},
	{
		name: "proxy-takes-the-first-answer", promise: "P1", file: "internal/onecluster/onecluster.go",
		find: "2*votes[cluster] > len(clusters)", replace: "votes[cluster] > 0",
		pkg: "./internal/onecluster", run: "TestChoose",
	},
	{
		name: "proxy-misses-a-rollback", promise: "P1", file: "server/proxy/probe.go",
		find: "a.report.Latest && a.report.Index < q.since", replace: "false",
		pkg: "./tests/sim", run: "TestProxyRefusesARolledBackCluster",
	},
	{
		name: "client-without-a-link-starves-a-holder", promise: "P6", file: "server/proxy/dial.go",
		find: "return blocked &&", replace: "return false && blocked &&",
		pkg: "./tests/sim", run: "TestProxyServesAHolderBesideBlockedNodes",
	},
	{
		name: "release-overtakes-its-acquire", promise: "P6", file: "server/proxy/order.go",
		find: "len(after) < relay.AfterMax &&", replace: "false &&",
		pkg: "./tests/sim", run: "TestProxyKeepsAReleaseBehindItsAcquire",
	},
	{
		name: "pooled-write-overtakes-an-earlier-one", promise: "P6", file: "server/proxy/pool.go",
		find: "|| !g.mayTravelIn(f)", replace: "",
		pkg: "./tests/sim", run: "TestPoolsKeepTheOrderOfWrites",
	},
	{
		name: "retry-overtakes-its-release", promise: "P6", file: "server/proxy/group.go",
		find: "|| now.Sub(g.arrivedAt) > copyDelayMax", replace: "",
		pkg: "./tests/sim", run: "TestSeatsGetOnlyTheirOwnCommands",
	},
	{
		name: "node-refuses-a-command-that-has-run", promise: "P6", file: "server/relay_resend.go",
		find: "case !c.relay.mayHaveRun() || isUnserved(v):", replace: "case true:",
		pkg: "./tests/sim", run: "TestProxyResendsOnce",
	},
	{
		name: "resent-watch-guards-a-cached-read", promise: "P1", file: "server/transaction.go",
		find: " || c.relay.mayHaveRun()", replace: "",
		pkg: "./tests/sim", run: "TestProxyResendsOnce",
	},
	{
		name: "watch-survives-a-move", promise: "P1", file: "server/relay_state.go",
		find: "s.broken && s.multi, s.watches", replace: "s.broken && s.multi, false",
		pkg: "./tests/sim", run: "TestProxyCarriesTheConnection",
	},
	{
		name: "script-error-is-a-signal", promise: "P6", file: "server/relay_resend.go",
		find: "case sealed, outcome", replace: "case sealed && !v.IsError(), outcome",
		pkg: "./tests/sim", run: "TestProxyResendsOnce",
	},
	{
		name: "killed-client-lives-on", promise: "P6", file: "server/serve.go",
		find: "	c.writeEnd()\n", replace: "",
		pkg: "./tests/sim", run: "TestProxyStaysWhenAConnectionEnds",
	},
	{
		name: "proxy-restart-frees-an-ephemeral-lock", promise: "P2", file: "server/connection.go",
		find: " && !c.hasLostProxy()", replace: "",
		pkg: "./tests/sim", run: "TestOnlyByeReleasesEphemeralLocks",
	},
	{
		name: "full-node-refuses-a-resent-round", promise: "P6", file: "server/relay_link.go",
		find: "resuming || r.isResent() ||", replace: "resuming ||",
		pkg: "./tests/sim", run: "TestProxyResendsToAUserAtItsQuota",
	},
	{
		name: "administration-is-resent", promise: "P6", file: "server/relay_resend.go",
		find: "spec.Has(fsm.Unrepeatable) && c.relay.isResent()", replace: "false",
		pkg: "./tests/sim", run: "TestProxyResendsOnce",
	},
	{
		name: "resent-wait-begins-its-timeout-again", promise: "P6", file: "server/batch.go",
		find: "time.Now().Add(-c.relay.age())", replace: "time.Now()",
		pkg: "./tests/sim", run: "TestProxyKeepsTimeouts",
	},
	{
		name: "proxy-moves-on-one-answer", promise: "P6", file: "server/proxy/decide.go",
		find: "other.shownAt.After(h.rivalAt.Add(wait))", replace: "wait >= 0",
		pkg: "./server/proxy", run: "TestDecide",
	},
	{
		name: "probe-needs-no-quorum", promise: "P6", file: "server/relay_probe.go",
		find: "if quorum && ", replace: "if quorum && false && ",
		pkg: "./tests/sim", run: "TestProxyMovesInTime",
	},
	{
		name: "move-aborts-a-watch", promise: "P6", file: "server/proxy/attempt.go",
		find: "res.stay || res.kind == part", replace: "res.kind == part",
		pkg: "./tests/sim", run: "TestShortPauseEndsNothing",
	},
	{
		name: "write-ends-with-its-client", promise: "P6", file: "server/proxy/attempt.go",
		find: "delayed && r.traits&waits != 0 && s.hasLeft()", replace: "delayed && s.hasLeft()",
		pkg: "./tests/sim", run: "TestProxyRunsWhatItHasRead",
	},
	{
		name: "write-waits-for-earlier-commits", promise: "P6", file: "server/relay_order.go",
		find: "func() { c.server.passTurn(t) }", replace: "func() {}",
		pkg: "./tests/sim", run: "TestContendersStarveNoHolder",
	},
	{
		name: "restart-frees-an-ephemeral-lock", promise: "P2", file: "server/connection.go",
		find: " && !c.hasLostProxy()", replace: "",
		pkg: "./tests/sim", run: "TestProxyShutsDownAtItsLimit",
	},
	{
		name: "suspicion-frees-an-ephemeral-lock", promise: "P2", file: "server/proxy/pinned.go",
		find: "&binding != 0 {", replace: "&binding > binding {",
		pkg: "./tests/sim", run: "TestProxyPinsConnections",
	},
}
