package compat_test

const (
	// multiplexerAccess has the key and the channel that StackExchange.Redis uses for itself.
	multiplexerAccess = " %R~__Booksleeve_TieBreak &__Booksleeve_MasterChanged"
	dotnetAccess      = ownNames + multiplexerAccess

	handleHides   = "it hides the owner, and cancels `HandleLostToken` only after the lock is lost"
	releaseThrows = "A release throws while a master is down."
	lockThrows    = "An acquire throws while a master is down."
	userByDriver  = "To log in with a user name, pass a `ConnectionMultiplexer`."
)

// spokenLibraries are the libraries that the program in golang replays.
var spokenLibraries = []library{
	{Name: "redlock-cs", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess,
		TokenCode: "command", Token: "The owner is `Lock.Value`.",
		Quirks: "Owners are 16 binary bytes. The library refuses duplicate addresses. " + releaseThrows},
	{Name: "RedLock.net", Language: ".NET", Spoken: true, Masters: true, Finds: []string{ofEndpoints}, Access: "~redlock:team:*" + multiplexerAccess,
		TokenCode: "command", Token: "The owner is `LockId`, and the key is `redlock:name` (`RedisKeyFormat`). A renewal reacquires an expired lock, with a new token.",
		Quirks: "Raise `ConnectionTimeout` and `SyncTimeout`: the defaults are 0.1 s and 1 s. " + userByDriver},
	{Name: "ScarletLock", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess, NoLogin: true,
		TokenCode: "command", Token: "The owner is `Identity.ToString()`.", Quirks: releaseThrows},
	{Name: "Redlock4Net", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess,
		NoToken: "it hides the owner, and has no call that confirms ownership", Quirks: releaseThrows + " " + userByDriver},
	{Name: "DistributedLock.Redis", Language: ".NET", Spoken: true, Masters: true, Access: dotnetAccess, NoToken: handleHides},
	{Name: "DistributedLock.Redis, semaphore", Language: ".NET", Spoken: true, Access: dotnetAccess, NoToken: handleHides,
		Quirks: "Its script expires leases by `TIME`, which is wall-clock time. The key's TTL is three leases."},
	{Name: "Deno DLM", Language: "Deno", Spoken: true, Masters: true,
		TokenCode: "command", Token: "The owner is `lock.value`."},
	{Name: "redis-plus-plus", Language: "C++", Spoken: true, Masters: true, AllMasters: true, Quirks: lockThrows,
		TokenCode: "command", Token: "The owner is the string that you pass to `RedLockMutex::try_lock`. `RedMutex` hides it, and has no safe token."},
	{Name: "redis-plus-plus, transactions", Language: "C++", Spoken: true, Masters: true, AllMasters: true,
		TokenCode: "command", Token: "The owner is the string that you pass to `RedMutexTx::try_lock`. `RedMutex` and `RedLock` hide it, and have no safe token.",
		Quirks: "An extension reports success even if the lock is lost. The votes of a failed attempt stay until they expire, which the replay doesn't reproduce. " + lockThrows},
	{Name: "redis_queued_locks", Language: "Ruby", Spoken: true,
		TokenCode: "queued-locks", Token: "The key is `rql:lock:name`. The owner is `acq_id` in the result of `lock`.",
		Access: "~rql:lock:team:* ~rql:lock_queue:team:*",
		Quirks: "Its queue is ordered by the clients' wall clocks. An extension adds to the lease without checking the owner.",
		None:   map[string]string{"foreign": "A release doesn't check the owner."}},
	{Name: "sidekiq-unique-jobs", Language: "Ruby", Spoken: true, None: noExtend,
		TokenCode: "command", Token: "The key is the job's lock digest followed by `:LOCKED`. The owner is the job's `jid`.",
		Access: "~uniquejobs:*",
		Quirks: "Keys contain a digest of the job instead of a name. Set `lock_ttl`, or the lock never expires. " +
			"Before version 9, with `reaper = :lua` and over 200 waiting jobs, raise [`--script-budget`](limits.md#scripts): 16000000 covers 600. " +
			"The default reaper, `:ruby`, doesn't search in a script. " +
			"It shares Sidekiq's Redis, and Sidekiq's own commands and keys were not replayed."},
}
