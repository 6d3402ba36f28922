package main

// subscriptionMutants break the rules by which the subscriptions of a proxy move between nodes.
var subscriptionMutants = []mutant{
	{
		name: "resume-repeats-a-message", promise: "P6", file: "server/internal/pubsub/cursor.go",
		find: "at.got > from.got", replace: "at.got >= from.got",
		pkg: "./tests/sim", run: "TestRelayResumesBehindEachMessage",
	},
	{
		name: "resume-crosses-a-gap", promise: "P6", file: "server/internal/pubsub/cursor.go",
		find: "if c.place.Before(l.floor) || ", replace: "if ",
		pkg: "./tests/sim", run: "TestRelayRefusesToResume",
	},
	{
		name: "message-is-dropped-with-a-reply", promise: "P6", file: "server/proxy/reader.go",
		find: "!r.l.foreign.Load()", replace: "true",
		pkg: "./tests/sim", run: "TestProxyPassesMessagesWhileItQueuesAgain",
	},
	{
		name: "holder-outlasts-the-count-of-its-node", promise: "P1", file: "server/proxy/guard.go",
		find: "relay.CountedTime - time.Since", replace: "2*relay.CountedTime - time.Since",
		pkg: "./tests/sim", run: "TestHolderOfASubscriptionLearnsFirst",
	},
	{
		name: "uncounted-subscriber-resumes", promise: "P1", file: "server/internal/pubsub/fence.go",
		find: "if g.fence > index {", replace: "if g.fence < 0*index {",
		pkg: "./tests/sim", run: "TestRelayCountsOrRefuses",
	},
	{
		name: "count-forgets-who-has-left", promise: "P1", file: "server/internal/notify/count.go",
		find: "left: max(left, since),", replace: "left: max(0*left, since),",
		pkg: "./tests/sim", run: "TestRelayCountsOrRefuses",
	},
	{
		name: "count-forgets-a-restart", promise: "P1", file: "server/internal/notify/count.go",
		find: "left: max(left, since),", replace: "left: max(left, 0*since),",
		pkg: "./tests/sim", run: "TestRelayCountsOrRefuses",
	},
	{
		name: "count-ignores-a-silent-node", promise: "P1", file: "server/internal/notify/count.go",
		find: "(!d.absent || ", replace: "(asked > 0 || ",
		pkg: "./tests/sim", run: "TestRelayCountsOrRefuses",
	},
}
