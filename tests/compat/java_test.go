package compat_test

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

const (
	redissonIDs    = "each client has an owner of its own, so that no owner has a majority"
	springOwner    = "the owner is hidden: run it once, before the first access"
	shedOwner      = springOwner + ". In a `@SchedulerLock` method confirm by `LockExtender.extendActiveLock`, which throws"
	shedNoToken    = "the owner is hidden, and `extend` takes the lock from its holder. Set `safeUpdate`"
	redissonKey    = "the lock is a hash, its fields are client and thread; give `timeout` more than its 3 s, which a node takes to wait for a leader"
	redissonDrops  = "a waiter that is not asleep yet when a release is told misses it and sleeps for the rest of the lease (on Redis too): keep leases short"
	springKey      = "the key is `registry:name`; the owner is the registry, threads are kept apart within the process"
	shedKey        = "the key is `job-lock:env:name`"
	shedAccess     = "~job-lock:default:team:*"
	redissonAccess = "~team:* ~{team:* ~redisson_*:{team:* &redisson_*:{team:*"
	springChannels = "~team:* &team-channel:*"
	shedUnsafe     = shedKey + "; without safeUpdate it extends and deletes the lock whoever holds it"
)

var (
	shedNone     = map[string]string{"wait": "it skips a task instead of waiting", "foreign": "it releases by DEL, whoever holds the lock"}
	shedSafeNone = map[string]string{"wait": "it skips a task instead of waiting"}
)

var java = &toolchain{
	name:    "java",
	prepare: prepareJava,
	libraries: []library{
		{Name: "Redisson RLock", Language: "Java", Finds: sentinelOrCluster, Access: redissonAccess, TokenCode: "redisson", Quirks: redissonKey},
		{Name: "Redisson RLock, watchdog", Language: "Java", Access: redissonAccess, TokenCode: "redisson",
			Quirks: "without a lease of its own it has `lockWatchdogTimeout`, renewed after each third of it for as long as the client lives"},
		{Name: "Redisson RFencedLock", Language: "Java", Access: redissonAccess,
			TokenCode: "redisson-fenced",
			Token:     "it acquires, and returns Redisson's own counter, which `LOCK.CHECK` doesn't know. Never use `getToken()`: it returns the latest holder's", Quirks: redissonKey},
		{Name: "Redisson RFairLock", Language: "Java", Access: redissonAccess, TokenCode: "redisson",
			Quirks: "its queue drops a waiter by the clients' wall clocks, after 5 minutes"},
		{Name: "Redisson RSpinLock", Language: "Java", Access: redissonAccess, TokenCode: "redisson", Quirks: redissonKey},
		{Name: "Redisson RReadWriteLock, write", Language: "Java", Access: redissonAccess, TokenCode: "redisson-write", Quirks: redissonDrops},
		{Name: "Redisson RReadWriteLock, read", Language: "Java", Access: redissonAccess,
			TokenCode: "redisson", Token: "each reader has its own",
			Quirks: "a reader whose lease has expired stays in the hash, with its token, while others read; " + redissonDrops},
		{Name: "Redisson RSemaphore", Language: "Java", Access: redissonAccess, None: map[string]string{
			"extend":  "a permit has no lease",
			"foreign": "a permit has no owner",
			"expiry":  "a permit has no lease",
		}, NoToken: "the semaphore is a counter, and a permit has no owner", Quirks: "permits of a client that died are lost, as on Redis"},
		{Name: "Redisson RPermitExpirableSemaphore", Language: "Java", Access: redissonAccess, TokenCode: "redisson-permit", Token: "each permit has its own",
			Quirks: "leases are scores of a sorted set that the clients' wall clocks decide; no key has a TTL. An expired permit keeps its token until a client removes it"},
		{Name: "Redisson RMultiLock", Language: "Java", Access: redissonAccess, Masters: true, AllMasters: true, Address: "several names; for seats one name with each of several clients",
			TokenCode: "redisson", Token: "`lock` is one of its locks: each has its own token", NoTokenOnSeats: redissonIDs, Quirks: "needs every one of its locks"},
		{Name: "Redisson RedLock", Language: "Java", Access: redissonAccess, Masters: true, Address: "one lock; for seats one for each of several clients",
			TokenCode: "redisson", Token: "`lock` is its one `RLock`", NoTokenOnSeats: redissonIDs,
			Quirks: "deprecated by Redisson; unlock doesn't tell; where a master may be down set `lazyInitialization` and few retries"},
		{Name: "Spring RedisLockRegistry, spin", Language: "Java", TokenCode: "spring-registry", Token: springOwner, Quirks: springKey},
		{Name: "Spring RedisLockRegistry, pub/sub", Language: "Java", Access: springChannels, TokenCode: "spring-registry", Token: springOwner, Quirks: springKey},
		{Name: "Jedis", Language: "Java", Finds: sentinelOrCluster, TokenCode: "jedis", Quirks: "a driver: SET NX PX and two scripts by EVALSHA are the user's own"},
		{Name: "Lettuce", Language: "Java", Finds: sentinelOrCluster,
			TokenCode: "lettuce", Quirks: "a driver: SET NX PX and two scripts by EVALSHA are the user's own"},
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
