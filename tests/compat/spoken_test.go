package compat_test

// spokenLibraries are those that no registry serves: golang speaks what they send.

var (
	noExtend      = map[string]string{"extend": "the library has none"}
	onMultiplexer = "greeted as StackExchange.Redis greets: the role must be master, CLUSTER an error, ECHO exact"
	handleHides   = "it hides the owner, and `HandleLostToken` learns of a loss only afterwards"
)

var spokenLibraries = []library{
	{Name: "redlock-cs", Language: ".NET", Spoken: true, Masters: true, None: noExtend,
		TokenCode: "command", Token: "the owner is `Lock.Value`",
		Quirks: "values of 16 bytes that are no text; the same address twice is refused by the library; " + onMultiplexer},
	{Name: "RedLock.net", Language: ".NET", Spoken: true, Masters: true, Finds: []string{ofEndpoints},
		TokenCode: "command", Token: "the owner is `LockId`, the key `redlock:name` (`RedisKeyFormat`); its renewal takes an expired lock again, with a new token",
		Quirks: "the replay uses the bare name: with the default `RedisKeyFormat` the rule is `~redlock:team:*`; " + onMultiplexer},
	{Name: "ScarletLock", Language: ".NET", Spoken: true, Masters: true, None: noExtend,
		TokenCode: "command", Token: "the owner is `Identity.ToString()`", Quirks: onMultiplexer},
	{Name: "Redlock4Net", Language: ".NET", Spoken: true, Masters: true, None: noExtend,
		NoToken: "it hides the owner, and has no call that confirms ownership", Quirks: onMultiplexer},
	{Name: "DistributedLock.Redis", Language: ".NET", Spoken: true, Masters: true,
		NoToken: handleHides, Quirks: onMultiplexer},
	{Name: "DistributedLock.Redis, semaphore", Language: ".NET", Spoken: true,
		NoToken: handleHides,
		Quirks:  "its script decides by TIME, which is wall time"},
	{Name: "Deno DLM", Language: "Deno", Spoken: true, Masters: true,
		TokenCode: "command", Token: "the owner is `lock.value`",
		Quirks: "the error must begin with NOSCRIPT"},
	{Name: "redis-plus-plus", Language: "C++", Spoken: true, Masters: true,
		TokenCode: "command", Token: "the owner is the string that you pass to `RedLockMutex::try_lock`; `RedMutex` hides it, and has no safe token"},
	{Name: "redis-plus-plus, transactions", Language: "C++", Spoken: true, Masters: true,
		TokenCode: "command", Token: "the owner is the string that you pass to `RedMutexTx::try_lock`; `RedMutex` and `RedLock` hide it, and have no safe token"},
	{Name: "redis_queued_locks", Language: "Ruby", Spoken: true,
		TokenCode: "queued-locks", Token: "the key is `rql:lock:name`, the owner `acq_id` in the result of `lock`",
		Access: "~rql:lock:team:* ~rql:lock_queue:team:*",
		Quirks: "its queue goes by the clients' wall clocks"},
	{Name: "sidekiq-unique-jobs", Language: "Ruby", Spoken: true, None: noExtend,
		TokenCode: "command", Token: "the key is the job's lock digest with `:LOCKED`, the owner its `jid`",
		Access: "~uniquejobs:team:* ~uniquejobs:digests",
		Quirks: "it lives in Sidekiq's own Redis, so only its scripts are of interest here"},
}
