package compat_test

const (
	// multiplexerAccess has the key and the channel that StackExchange.Redis uses for itself.
	multiplexerAccess = " %R~__Booksleeve_TieBreak &__Booksleeve_MasterChanged"
	dotnetAccess      = ownNames + multiplexerAccess

	handleHides = "it hides the owner"
)

// spokenLibraries are the libraries that the program in golang replays.
var spokenLibraries = []library{
	{Name: "redlock-cs", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess,
		TokenCode: "command", Token: "The owner is `Lock.Value`."},
	{Name: "RedLock.net", Language: ".NET", Spoken: true, Masters: true, Finds: []string{ofEndpoints}, Access: "~redlock:team:*" + multiplexerAccess,
		TokenCode: "command", Token: "See the [example](#stackexchangeredis). A renewal reacquires an expired lock, with a new token.",
		Quirks: "Raise `ConnectionTimeout` from 0.1 s, and `SyncTimeout` from 1 s."},
	{Name: "ScarletLock", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess, NoLogin: true,
		TokenCode: "command", Token: "The owner is `Identity.ToString()`."},
	{Name: "Redlock4Net", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess,
		NoToken: handleHides},
	{Name: "DistributedLock.Redis", Language: ".NET", Spoken: true, Masters: true, Access: dotnetAccess, NoToken: handleHides,
		Quirks: "It gives up a lock after one failed renewal, so watch `HandleLostToken`."},
	{Name: "DistributedLock.Redis, semaphore", Language: ".NET", Spoken: true, Access: dotnetAccess, NoToken: handleHides,
		Quirks: "The semaphore's leases expire by `TIME`, a wall clock."},
	{Name: "Deno DLM", Language: "Deno", Spoken: true, Masters: true,
		TokenCode: "command", Token: "The owner is `lock.value`."},
	{Name: "redis-plus-plus", Language: "C++", Spoken: true, Masters: true, AllMasters: true,
		TokenCode: "command", Token: "The owner is the argument of `try_lock`. `RedMutex` and `RedLock` have no safe token."},
	{Name: "redis-plus-plus, transactions", Language: "C++", Spoken: true, Masters: true, AllMasters: true,
		TokenCode: "command",
		Quirks:    "With transactions, an extension reports success even if the lock is lost."},
	{Name: "redis_queued_locks", Language: "Ruby", Spoken: true,
		TokenCode: "queued-locks", Token: "The key is `rql:lock:name`, and the owner `acq_id`.",
		Access: "~rql:lock:team:* ~rql:lock_queue:team:*",
		Quirks: "An extension doesn't check the owner.",
		None:   map[string]string{"foreign": deletesAnyLock}},
	{Name: "sidekiq-unique-jobs", Language: "Ruby", Spoken: true, None: noExtend,
		TokenCode: "command", Token: "The key is `DIGEST:LOCKED`, and the owner the job's `jid`.",
		Access: "~uniquejobs:*",
		Quirks: "Set `lock_ttl`, or the lock never expires. Before version 9, `reaper = :lua` needs a higher [`--script-budget`](limits.md#scripts) above 200 jobs. It [shares Sidekiq's Redis](migrating.md#a-shared-redis)."},
}
