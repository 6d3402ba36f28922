package compat_test

// spokenLibraries are those that the program in golang replays.

const (
	// multiplexerAccess has the key and the channel that StackExchange.Redis uses for itself.
	multiplexerAccess = " %R~__Booksleeve_TieBreak &__Booksleeve_MasterChanged"
	dotnetAccess      = ownNames + multiplexerAccess

	handleHides   = "it hides the owner, and `HandleLostToken` learns of a loss only afterwards"
	releaseThrows = "while a master is dead its release throws"
	lockThrows    = "while a master is dead its lock throws"
	userByDriver  = "for a user name pass it a `ConnectionMultiplexer`"
)

var noExtend = map[string]string{"extend": "the library has none"}

var spokenLibraries = []library{
	{Name: "redlock-cs", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess,
		TokenCode: "command", Token: "the owner is `Lock.Value`",
		Quirks: "values of 16 bytes that are no text; the same address twice is refused by the library; " + releaseThrows},
	{Name: "RedLock.net", Language: ".NET", Spoken: true, Masters: true, Finds: []string{ofEndpoints}, Access: "~redlock:team:*" + multiplexerAccess,
		TokenCode: "command", Token: "the owner is `LockId`, the key `redlock:name` (`RedisKeyFormat`); its renewal takes an expired lock again, with a new token",
		Quirks: "gives a server 0.1 s to connect and 1 s to answer: set `ConnectionTimeout` and `SyncTimeout` higher; " + userByDriver},
	{Name: "ScarletLock", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess, NoLogin: true,
		TokenCode: "command", Token: "the owner is `Identity.ToString()`", Quirks: releaseThrows},
	{Name: "Redlock4Net", Language: ".NET", Spoken: true, Masters: true, AllMasters: true, None: noExtend, Access: dotnetAccess,
		NoToken: "it hides the owner, and has no call that confirms ownership", Quirks: releaseThrows + "; " + userByDriver},
	{Name: "DistributedLock.Redis", Language: ".NET", Spoken: true, Masters: true, Access: dotnetAccess, NoToken: handleHides},
	{Name: "DistributedLock.Redis, semaphore", Language: ".NET", Spoken: true, Access: dotnetAccess, NoToken: handleHides,
		Quirks: "its script decides by TIME, which is wall time; the key lives for three leases"},
	{Name: "Deno DLM", Language: "Deno", Spoken: true, Masters: true,
		TokenCode: "command", Token: "the owner is `lock.value`"},
	{Name: "redis-plus-plus", Language: "C++", Spoken: true, Masters: true, AllMasters: true, Quirks: lockThrows,
		TokenCode: "command", Token: "the owner is the string that you pass to `RedLockMutex::try_lock`; `RedMutex` hides it, and has no safe token"},
	{Name: "redis-plus-plus, transactions", Language: "C++", Spoken: true, Masters: true, AllMasters: true,
		TokenCode: "command", Token: "the owner is the string that you pass to `RedMutexTx::try_lock`; `RedMutex` and `RedLock` hide it, and have no safe token",
		Quirks: "its extension reports success after the lock is lost; votes of a failed try stay until they expire, but not in the replay; " + lockThrows},
	{Name: "redis_queued_locks", Language: "Ruby", Spoken: true,
		TokenCode: "queued-locks", Token: "the key is `rql:lock:name`, the owner `acq_id` in the result of `lock`",
		Access: "~rql:lock:team:* ~rql:lock_queue:team:*",
		Quirks: "its queue goes by the clients' wall clocks; its extension adds to the lease of any holder",
		None:   map[string]string{"foreign": "it releases the lock of any holder"}},
	{Name: "sidekiq-unique-jobs", Language: "Ruby", Spoken: true, None: noExtend,
		TokenCode: "command", Token: "the key is the job's lock digest with `:LOCKED`, the owner its `jid`",
		Access: "~uniquejobs:*",
		Quirks: "a key has a hash of the job, not a name; without `lock_ttl` the lock has no lease; it uses the Redis of Sidekiq, whose own commands and keys were not replayed"},
}
