package compat_test

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

const (
	redissonIDs    = "each client stores a different owner, so no owner has a majority"
	shedOwner      = hiddenOwner + " In a `@SchedulerLock` method, confirm with `LockExtender.extendActiveLock`, which throws if the lock is lost."
	shedNoToken    = "it hides the owner, and `extend` overwrites another holder's lock. Set `safeUpdate`"
	redissonKey    = "The lock is a hash whose fields name the client and thread. Its default `timeout` is safe, but [10 s](connecting.md#timeouts) fails fewer calls."
	redissonDrops  = "Keep leases short: a waiter that isn't blocked yet misses the release message and sleeps for the rest of the lease, as on Redis."
	springKey      = "The key is `registry:name`. The owner is the registry, which excludes its own threads with a local lock."
	shedKey        = "The key is `job-lock:env:name`."
	shedAccess     = "~job-lock:default:team:*"
	redissonAccess = "~team:* ~{team:* ~redisson_*:{team:* &redisson_*:{team:*"
	springChannels = "~team:* &team-channel:*"
	shedUnsafe     = shedKey + " Without `safeUpdate` it extends a lock without checking the owner."
)

var (
	shedNone     = map[string]string{"wait": "It skips the task instead of waiting.", "foreign": "Its release is a `DEL`, which also deletes another holder's lock."}
	shedSafeNone = map[string]string{"wait": "It skips the task instead of waiting."}
)

var java = &toolchain{
	name:    "java",
	prepare: prepareJava,
	libraries: []library{
		{Name: "Redisson RLock", Language: "Java", Finds: sentinelOrCluster, Access: redissonAccess, TokenCode: "redisson", Quirks: redissonKey},
		{Name: "Redisson RLock, watchdog", Language: "Java", Access: redissonAccess, TokenCode: "redisson",
			Quirks: "If you pass no lease, the lease is `lockWatchdogTimeout`. The client renews it after each third of that time."},
		{Name: "Redisson RFencedLock", Language: "Java", Access: redissonAccess,
			TokenCode: "redisson-fenced",
			Token: "This acquires the lock and returns Redisson's own counter, which doesn't work with `LOCK.CHECK`. " +
				"Never use `getToken()`: it returns the latest holder's token.", Quirks: "See RLock."},
		{Name: "Redisson RFairLock", Language: "Java", Access: redissonAccess, TokenCode: "redisson",
			Quirks: "Its queue drops a waiter after 5 minutes, measured on the clients' wall clocks. " +
				"Behind more than 13,000 expired waiters, an acquire needs a higher [`--script-budget`](limits.md#scripts)."},
		{Name: "Redisson RSpinLock", Language: "Java", Access: redissonAccess, TokenCode: "redisson", Quirks: "See RLock."},
		{Name: "Redisson RReadWriteLock, write", Language: "Java", Access: redissonAccess, TokenCode: "redisson-write", Quirks: redissonDrops},
		{Name: "Redisson RReadWriteLock, read", Language: "Java", Access: redissonAccess,
			TokenCode: "redisson", Token: "Each reader has its own token.",
			Quirks: "An expired reader stays in the hash and keeps its token while other readers hold the lock. " + redissonDrops},
		{Name: "Redisson RSemaphore", Language: "Java", Access: redissonAccess, None: map[string]string{
			"extend":  "Permits have no lease.",
			"foreign": "Any client can release a permit.",
			"expiry":  "Permits have no lease.",
		}, NoToken: "the semaphore is a counter, and permits have no owner", Quirks: "A crashed client's permits are lost, as on Redis."},
		{Name: "Redisson RPermitExpirableSemaphore", Language: "Java", Access: redissonAccess, TokenCode: "redisson-permit", Token: "Each permit has its own token.",
			Quirks: "Expiry times are scores in a sorted set and come from the clients' wall clocks. No key has a TTL. " +
				"An expired permit keeps its token until a client removes it."},
		{Name: "Redisson RMultiLock", Language: "Java", Access: redissonAccess, Masters: true, AllMasters: true, Address: "Pass locks with different names, or the same name from one client for each seat.",
			TokenCode: "redisson", Token: "`lock` is one of its locks. Each has its own token.", NoTokenOnSeats: redissonIDs, Quirks: "It must acquire all of them."},
		{Name: "Redisson RedLock", Language: "Java", Access: redissonAccess, Masters: true, Address: "Pass one lock, or one for each seat's client.",
			TokenCode: "redisson", Token: "`lock` is its only `RLock`.", NoTokenOnSeats: redissonIDs,
			Quirks: "Redisson has deprecated it. `unlock` doesn't report whether the lock was held. " +
				"If a master can be down, set `lazyInitialization` and few retries."},
		{Name: "Spring RedisLockRegistry, spin", Language: "Java", TokenCode: "spring-registry", Token: hiddenOwner, Quirks: springKey},
		{Name: "Spring RedisLockRegistry, pub/sub", Language: "Java", Access: springChannels, TokenCode: "spring-registry", Token: hiddenOwner, Quirks: springKey},
		{Name: "Jedis", Language: "Java", Finds: sentinelOrCluster, TokenCode: "jedis", Quirks: plainDriver},
		{Name: "Lettuce", Language: "Java", Finds: sentinelOrCluster,
			TokenCode: "lettuce", Quirks: plainDriver},
		{Name: "ShedLock/Spring", Language: "Java", Access: shedAccess, None: shedNone, NoToken: shedNoToken, Quirks: shedUnsafe},
		{Name: "ShedLock/Spring, safeUpdate", Language: "Java", Access: shedAccess, None: shedSafeNone,
			TokenCode: "shedlock-spring", Token: shedOwner, Quirks: shedKey},
		{Name: "ShedLock/Jedis", Language: "Java", Access: shedAccess, Spoken: true, None: shedNone, NoToken: shedNoToken, Quirks: shedUnsafe},
		{Name: "ShedLock/Lettuce", Language: "Java", Access: shedAccess, Spoken: true, None: shedNone, NoToken: shedNoToken, Quirks: shedUnsafe},
		{Name: "ShedLock/Lettuce, safeUpdate", Language: "Java", Access: shedAccess, Spoken: true, None: shedSafeNone,
			TokenCode: "shedlock-lettuce", Token: shedOwner, Quirks: shedKey},
	},
	snippets: []snippet{
		{Title: "Redisson", File: "snippet/RedissonReport.java", run: javaSnippet},
		{Title: "Redisson, Sentinel", Finds: bySentinels, File: "snippet/RedissonSentinel.java", run: javaSnippet},
		{Title: "Redisson, Cluster", Finds: inCluster, File: "snippet/RedissonCluster.java", run: javaSnippet},
		{Title: "Redisson, TLS and a user", Access: redissonAccess, File: "snippet/RedissonTls.java", run: javaSnippet},
		{Title: "Spring Integration's RedisLockRegistry", File: "snippet/SpringReport.java", run: javaSnippet},
	},
}

func prepareJava(*testing.T) (runner, error) {
	program, err := builtJava()
	return func(args ...string) *exec.Cmd { return program("Main", args...) }, err
}

// builtJava copies the libraries by Maven, builds the program against them, and
// returns how to run a class of it: once for all tests.
var builtJava = sync.OnceValues(func() (func(class string, args ...string) *exec.Cmd, error) {
	if err := havePrograms("java", "javac", "mvn"); err != nil {
		return nil, err
	}
	libraries, err := javaLibraries()
	if err != nil {
		return nil, err
	}
	sources, err := filepath.Glob("java/src/compat/*.java")
	if err != nil {
		return nil, err
	}
	classes, err := buildOnce("java/classes", append(sources, "java/pom.xml"), func(dir string) error {
		return runBounded(".", "javac", append([]string{"--release", javaOldest, "-proc:none", "-nowarn", "-d", dir, "-cp", libraries + "/*"}, sources...)...)
	})
	if err != nil {
		return nil, err
	}
	return func(class string, args ...string) *exec.Cmd {
		return javaCommand(append([]string{"-cp", classes + ":" + libraries + "/*", "compat." + class}, args...)...)
	}, nil
})

// javaOldest is the oldest version of Java that today's libraries run on.
const javaOldest = "17"

// javaLibraries are the jars that pom.xml names, with what they need.
func javaLibraries() (string, error) {
	pom, err := filepath.Abs("java/pom.xml")
	if err != nil {
		return "", err
	}
	cache, err := compatDir("maven")
	if err != nil {
		return "", err
	}
	return buildOnce("java/lib", []string{"java/pom.xml"}, func(dir string) error {
		return runTwice(dir, "mvn", "-B", "-q", "-Dmaven.repo.local="+cache, "-f", pom, "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+dir)
	})
}

// javaCommand starts a small machine that doesn't spend long on compiling: a program
// lives for seconds, several side by side. Lettuce uses the epoll transport only where a program turns it on.
func javaCommand(args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{"-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dio.lettuce.core.epoll=false"}, args...)...)
}

func javaSnippet(_ runner, file string) *exec.Cmd {
	libraries, err := javaLibraries()
	if err != nil {
		// It was there when the snippets began.
		panic(err)
	}
	return javaCommand("-cp", libraries+"/*", file)
}
