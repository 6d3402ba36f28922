// Package fsm is the replicated state machine: keyspaces, leases, fencing tokens, locks, the script cache, and the producers of
// batches. Log entries move it forward, and it is deterministic.
//
// A State applies the entries of the log in order (Apply), answers reads in between (Read), and can be written to a snapshot and
// restored from one. Two States that have applied the same entries have the same bytes in their snapshots, on every machine and at
// every time. server/replica owns the one State of a node and is the only package that may call Apply. Package server reads the
// command table (Find, Table) and makes Commands.
//
// The package never reads a clock, a random source, a file, a socket or the environment. It starts no goroutine, and the order of a
// map never reaches a reply, an event or a snapshot. The leader settles everything that isn't deterministic, and puts it in the
// entry. tests/arch checks these rules.
//
// # Promises
//
// What Redfence promises its users. The tests cite them by number ("promise 2");
// docs/safety.md has a short argument for each, and links to the full one.
//
//	P1  One holder: at every point of the log an exclusive lock has at most one holder, and a key of a seat at most one value.
//	P2  Never early: a relative TTL doesn't expire before its time has passed on the leader's monotonic clock, whatever wall clocks do.
//	P3  Tokens only rise: each grant's fencing token is greater than every token before it, through restarts and snapshots.
//	P4  Acknowledged is durable: a reply to a write means that a majority has it on disk. The leader may not have applied it yet.
//	P5  Reads are linearizable: a read reflects every write that was acknowledged before the read was sent.
//	P6  Exactly once through a failover: a command on a node that survives is executed once, or its error says "outcome unknown".
//	P7  Any node, any command: a follower forwards, a client need not know the leader.
//	P8  Nothing a client sends can stop a node: all of it is bounded, and fails alike on every replica.
//	P9  A refusal is clear and changes nothing: bad input gets Redis's error for it, or one in the same style.
//	P10 Nothing outlives its use: memory and disk grow with the locks that exist, not with the names ever used.
//
// # Bounds and refusals
//
// The front end bounds the input of a connection before it is parsed, and more tightly before AUTH. limits.go bounds commands, arguments,
// keys and values before they enter the log. Scripts are bounded by counts of instructions, bytes and nesting levels, which are equal on
// all replicas. A command that panics is rolled back on every replica, answered with an internal error, and logged (promise 8).
//
// A failed command is rolled back as far as in Redis. A plain command changes nothing, and a script that raises an error keeps its
// earlier writes. A script that exceeds its budget is rolled back. Where Redis has the same error, the message is that of Redis, and a
// differential test compares the two (promise 9).
//
// A record ends with its lease, and so does a session. A release is remembered for a minute of the lease clock, in case its owner
// retries. Releases, cached replies and scripts are bounded by count and bytes. The details of a client are dropped with its last record,
// except for a bounded number of recent clients. A removed key leaves only a hash among those of the last 65,536. The
// lanes of proxies expire after a minute (promise 10).
//
// # Reading order
//
//   - internal/entry and result.go: the contents of an entry, and its result
//   - state.go and apply.go: the state, and how an entry is applied; internal/rule: the effects that depend on its version
//   - clock.go: the lease clock and its term rule
//   - record.go and keyspace.go: a key, and the only place where keyspaces and their indexes change
//   - call.go and member_token.go: how a command changes keys, and how keys and members get their fencing tokens
//   - memory.go and memory_limit.go: the memory of each user, and the limits on it
//   - lock.go: the states of a lock; lock_change.go: how it moves from one to another; lock_holds.go: re-entrant locks; lock_ephemeral.go:
//     locks that end with a connection; session.go: leases over many locks
//   - producer.go: each batch runs exactly once; run.go and deferral.go: how its commands run, and which are deferred
//   - stream.go: each command of a proxy runs exactly once; stream_table.go: the lanes, their expiry and their limit
//   - watch.go: how EXEC notices a change
//   - seats.go: one name on two kinds of port
//   - row.go and table.go: the command table, whose rows stand beside their functions, here and in internal/datatype
//   - keyspace_view.go: the interface through which the commands of Redis's data types reach the keyspace
//   - script_run.go: how scripts run
//   - waiter.go and serve.go: blocking commands
//   - observe.go: what a node learns about refused and late commands, outside the state
//   - snapshot.go and restore.go: how the state is written and read; snapshot_format.go: the layout
//
// # Internal packages
//
// None of them can import this package, so none can reach a State. entry.go and spec.go export the names that the server needs. The
// packages are deterministic. DEL, RENAME, SCAN, FLUSHDB and similar commands are not in datatype, because they need waiters, sessions or
// whole databases, and an interface for those would hide nothing.
//
//	datatype     the commands of strings, hashes, lists, sets and sorted sets, and EXPIRE, TTL, EXISTS, TYPE and OBJECT
//	command      the description of all commands: arity, flags, keys and ACL categories
//	entry        entries, batches and their bytes
//	rule         the changes between entry versions
//	cost         the price of a command's work
//	collection   hash, list, set and sorted set
//	nametree     the keys of a database, in the order of their hashes
//	scriptcache  compiled scripts
//	number       integers, doubles and long doubles
//	glob         patterns
//	ascii        names without regard to case
//	lease        arithmetic on deadlines
package fsm
