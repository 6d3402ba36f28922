package clients_test

import "slices"

// The reasons why a released test doesn't run.
const (
	privateQueues = "it tests the private queues that kept a client's waiters out of the cluster's queue"
	oneWaiter     = "it expects one place in the queue for all waiters of a client, which let later clients overtake them"
	waitSockets   = "it counts or replaces the connections of blocking waits; waits now share one connection"
	privateThread = "it expects a thread or task for each call; one now serves all, and lingers for the next"
	serialFake    = "its fake node charges a round trip for each command of a pipeline; today's test of that name doesn't"
	extraTry      = "it counts requests, and a node without ASYNC gets one more before a blocking wait"
	hungNode      = "it expects an error while one of two nodes hangs; the other now grants the lock"
	earlyAuth     = "it expects locks to have the user of an auth() before Locks; an own connection now comes before borrowing"
	newConnection = "it expects a new connection of the client to change the locks' database, which gave one lock two holders"
)

var (
	// The fake cluster of the Go tests must refuse unknown options and take whole pipelines, as the nodes of its release do.
	goAdapted = []string{
		"\tc.counts[name]++\n", "\tif strings.Contains(fmt.Sprint(args), \" ASYNC \") || args[len(args)-1] == \"FINAL\" {\n" +
			"return \"-ERR syntax error\\r\\n\" }\nc.counts[name]++\n",
		"bufio.NewReader(conn)", "bufio.NewReaderSize(conn, 64<<10)",
		"bufio.NewReader(front)", "bufio.NewReaderSize(front, 64<<10)",
		"in := make(chan []string)\n", "in := make(chan []string)\ndefer func() { conn.Close(); for range in {} }()\n",
		`case "EXISTS":`, `case "EXISTS", "TIME":`,
		`{"localhost"}, {"h:1", "h:"}, {"redis://h:1"}`, `{"h:1", "h:"}`, // these addresses have become valid
		"\t\t\tend := c.until(", "<-time.After(1)\nend := c.until(", // a renewal may be due at that instant
		"cl.current = 0", "cl.nodes.current = nil",
		"Background(), cl.newClaim", "Background(), ordinary, cl.newLockRequest",
		"cl.newClaim", "cl.newLockRequest",
		"g.claim", "g.request",
		".release()(ctx, r)", ".release()(ctx, direct(r))",
		"cl.nodes[0].redis", `func(ctx context.Context, commands ...[]any) (replies []*redis.Cmd) {
			cl.nodes.all[0].send(ctx, ordinary, func(ctx context.Context, send sender) (any, error) {
				replies = send(ctx, commands...)
				return nil, firstError(replies)
			})
			return replies
		}`,
		`cl.connections("a", 1)`, "cl.nodes.all[0].connection()",
		"waitShort", "2 * time.Second",
	}
	// The connections opened in four hours. The driver replaces one after each long turn in the fallback.
	goTurns       = []string{`c.count("HELLO") > 100`, `c.count("HELLO") > 200`}
	pythonAdapted = []string{
		`"QUEUE_CHECK"`, `"BLOCKING_CHECK"`,
		`_request, "CLEANUP_TIMEOUT"`, `"redfence._hold.CLEANUP_TIMEOUT"`,
		`_request, "REPLY_TIMEOUT"`, `"redfence._hold.REPLY_TIMEOUT"`,
		"return tasks", "return await lock.locked() and tasks", // the cluster shows a grant before its task has it
		"driver.pool, None", "driver.source, None, {}",
		"driver.new_connection(name)", "driver.connection(driver.source, None, {})",
		"sum(map(len, Dispatcher.of(lock.driver).waiting._queues.copy().values()))", "len(Dispatcher.of(lock.driver).waits)",
		"_dispatcher, _waiting", "_dispatcher",
	}
)

var suites = []suite{
	{"cf53a89", goClient, slices.Concat(goAdapted, []string{
		"if err := try(); !", "<-time.After(idleMax)\nif err := try(); !", // the driver can't see that an idle pipe is closed
		"if n := c.waitingFor(", "<-time.After(2 * lateFirst)\nif n := c.waitingFor(", // the cleanup first waits for the node's own timeout
	}), map[string]string{
		"TestFarCluster":     serialFake,
		"TestGivenUpGrant":   hungNode,
		"TestForgottenGrant": "it expects the garbage collector to end a grant, which freed the locks of running work; 3b3ef40 has fixed that",
	}},
	{"3b3ef40", goClient, goAdapted, map[string]string{"TestFarCluster": serialFake, "TestCrowd": serialFake, "TestGivenUpGrant": hungNode}},
	{"e061b41", goClient, goAdapted, map[string]string{"TestCrowd": serialFake, "TestRequestStaysOnASlowCluster": extraTry}},
	{"fadba25e", goClient, slices.Concat(goAdapted, goTurns, []string{
		`slices.Contains(args, "WAIT")`, `slices.Contains(args, "WAIT") && !slices.Contains(args, "ASYNC")`,
	}), map[string]string{
		"TestAbandonedWaitsLeaveNothing": privateQueues,
		"TestOrderOfWaiters":             oneWaiter,
		"TestStrayOfAQueuedWaiter":       privateQueues,
		"TestNewcomersStarveNoWaiter":    privateQueues,
	}},
	// The tests of e061b41 inject their faults into the application's client, which now sends no lock commands.
	{"e061b41", "Python", slices.Concat(pythonAdapted, []string{
		"def execute_command(self, *args, **options):\n        self.fault(args[0])\n        return super().execute_command(*args, **options)",
		`def __init__(self, **settings):
        class Connection(redis.Connection):
            def pack_commands(_, commands):
                return super().pack_commands([(self.fault(command[0]), command)[1] for command in commands])
        super().__init__(connection_pool=redis.ConnectionPool(Connection, **settings))`,
	}), map[string]string{
		"test_a_wait_that_the_cluster_has_dropped_joins_the_queue_again":  waitSockets,
		"test_a_renewal_that_hangs_delays_no_signal_and_revives_no_lease": privateThread,
		"test_a_cancellation_at_any_step_leaves_nothing":                  privateThread,
		"test_a_crowd_leaves_connections_to_renewals":                     privateThread,
	}},
	{"e061b41", "Node", []string{
		"client.call = async (...args) => (await fault(args[0]), call(...args));",
		`client.duplicate = (settings) => Object.assign(Redis.prototype.duplicate.call(client, settings), {
			async call(...args) { return await fault(args[0]), Redis.prototype.call.apply(this, args); } });`,
	}, nil},
	{"fadba25e", "Python", pythonAdapted, map[string]string{
		"test_waits_outlast_the_read_timeout_and_leave_the_pool_to_renewals": oneWaiter,
		"test_waiters_leave_the_local_queue_at_any_position":                 oneWaiter,
		"test_each_polling_waiter_gets_a_turn_in_the_queue_of_the_cluster":   privateQueues,
		"test_new_waiters_do_not_take_every_turn":                            privateQueues,
		"test_a_wait_that_the_cluster_has_dropped_joins_the_queue_again":     waitSockets,
		"test_waits_make_room_for_commands_and_do_not_redial_at_each_poll":   waitSockets,
		"test_commands_and_waits_have_the_name":                              waitSockets,
	}},
	{"fadba25e", "Node", []string{`import { Queues, Waiter } from "../dist/queues.cjs";`, "", "[hung, proxy]", "[proxy]"}, map[string]string{
		"waits keep their places beyond the driver's timeouts, and block no renewal":          oneWaiter,
		"a multi lock waits for all its names, and is lost with one":                          oneWaiter,
		"the waiters for one name share a connection, and keep their order":                   oneWaiter,
		"waiting readers hold together, and don't overtake a writer":                          oneWaiter,
		"a head that has had a turn gets another, although new heads keep arriving":           privateQueues,
		"standbys use 16 connections, and leave another name its turn in the cluster's queue": waitSockets,
		"at the quota, waiters poll and make room for a release":                              waitSockets,
		`${mode}: commands and waits have the client name "${want}", also after a reconnect`:  waitSockets,
	}},
	{"fadba25e", javaClient, []string{", new Queues.Intervals(100, 1, 1, 1, 0)", ""}, map[string]string{
		"interruptedWaitsLeaveNothing":                oneWaiter,
		"closingEndsGrantsAndWaitsAndReleasesNothing": oneWaiter,
	}},
	{"c6669693", goClient, append([]string{"cl.signals.topics", "cl.queues.byName", "cl.waitSlots", "cl.fallback.blocking"}, goTurns...), nil},
	// No hook sees these two forms of SELECT.
	{"c6669693", "Python", []string{`"one string":`, "#", `"another client of the pool":`, "#"}, map[string]string{
		"test_a_connection_is_asked_once_and_a_reconnect_undoes_select":       newConnection,
		"test_connections_in_two_databases_are_an_error":                      newConnection,
		"test_locks_have_the_user_of_auth":                                    earlyAuth,
		"test_a_dead_connection_of_the_application_is_given_up":               "it expects the package to close a private socket of the application",
		"test_the_task_and_the_socket_end_with_the_client":                    "it raises the private idle limit, which now ends the connection",
		"test_the_commands_of_the_application_wait_for_a_borrowed_connection": "that took a replaced method of the application's pool",
	}},
	{"c6669693", "Node", []string{"[hung, proxy]", "[proxy]"}, map[string]string{"${kind}: locks have the user of an auth() before new Locks()": earlyAuth}},
	{"c6669693", javaClient, nil, nil},
	{"584f7691", goClient, nil, nil},
	{"584f7691", "Python", nil, nil},
	{"584f7691", "Node", []string{"[hung, proxy]", "[proxy]"}, nil},
	{"584f7691", javaClient, nil, nil},
}
