package compat_test

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

const (
	redissonIDs    = "each has a different owner"
	shedOwner      = "In a `@SchedulerLock` method, confirm with `LockExtender.extendActiveLock`."
	shedNoToken    = "it hides the owner"
	redissonDrops  = "Keep leases short: as on Redis, a waiter can miss the release message, and sleep for the rest of the lease."
	shedAccess     = "~job-lock:default:team:*"
	redissonAccess = "~team:* ~{team:* ~redisson_*:{team:* &redisson_*:{team:*"
	springChannels = "~team:* &team-channel:*"
	shedUnsafe     = "Set `safeUpdate`, or it can extend another holder's lock."
)

var (
	shedNone     = map[string]string{"wait": "It skips the task instead of waiting.", "foreign": deletesAnyLock}
	shedSafeNone = map[string]string{"wait": "It skips the task instead of waiting."}
)

var java = &toolchain{
	name:    "java",
	prepare: prepareJava,
	libraries: []library{
		{Name: "Redisson RLock", Language: "Java", Finds: sentinelOrCluster, Access: redissonAccess, TokenCode: "redisson"},
		{Name: "Redisson RLock, watchdog", Language: "Java", Access: redissonAccess, TokenCode: "redisson"},
		{Name: "Redisson RFencedLock", Language: "Java", Access: redissonAccess,
			TokenCode: "redisson-fenced",
			Token:     "That is Redisson's own counter. Never use `getToken()`, which returns the latest holder's."},
		{Name: "Redisson RFairLock", Language: "Java", Access: redissonAccess, TokenCode: "redisson",
			Quirks: "Behind 13,000 expired waiters, `RFairLock` needs a higher [`--script-budget`](limits.md#scripts)."},
		{Name: "Redisson RSpinLock", Language: "Java", Access: redissonAccess, TokenCode: "redisson"},
		{Name: "Redisson RReadWriteLock, write", Language: "Java", Access: redissonAccess, TokenCode: "redisson-write", Quirks: redissonDrops},
		{Name: "Redisson RReadWriteLock, read", Language: "Java", Access: redissonAccess,
			TokenCode: "redisson", Token: "A reader omits `:write`.",
			Quirks: redissonDrops},
		{Name: "Redisson RSemaphore", Language: "Java", Access: redissonAccess, None: map[string]string{
			"extend":  "Permits have no lease.",
			"foreign": "Any client can release a permit.",
			"expiry":  "Permits have no lease.",
		}, NoToken: "permits have no owner"},
		{Name: "Redisson RPermitExpirableSemaphore", Language: "Java", Access: redissonAccess, TokenCode: "redisson-permit",
			Quirks: clientClocks},
		{Name: "Redisson RMultiLock", Language: "Java", Access: redissonAccess, Masters: true, AllMasters: true,
			TokenCode: "redisson", Token: "`lock` is one of its locks.", NoTokenOnSeats: redissonIDs},
		{Name: "Redisson RedLock", Language: "Java", Access: redissonAccess, Masters: true,
			TokenCode: "redisson", Token: "`lock` is one of its locks.", NoTokenOnSeats: redissonIDs},
		{Name: "Spring RedisLockRegistry, spin", Language: "Java", TokenCode: "spring-registry"},
		{Name: "Spring RedisLockRegistry, pub/sub", Language: "Java", Access: springChannels, TokenCode: "spring-registry"},
		{Name: "Jedis", Language: "Java", Finds: sentinelOrCluster, TokenCode: "jedis"},
		{Name: "Lettuce", Language: "Java", Finds: sentinelOrCluster,
			TokenCode: "lettuce"},
		{Name: "ShedLock/Spring", Language: "Java", Access: shedAccess, None: shedNone, NoToken: shedNoToken, Quirks: shedUnsafe},
		{Name: "ShedLock/Spring, safeUpdate", Language: "Java", Access: shedAccess, None: shedSafeNone,
			TokenCode: "shedlock-spring", Token: shedOwner},
		{Name: "ShedLock/Jedis", Language: "Java", Access: shedAccess, Spoken: true, None: shedNone, NoToken: shedNoToken, Quirks: shedUnsafe},
		{Name: "ShedLock/Lettuce", Language: "Java", Access: shedAccess, Spoken: true, None: shedNone, NoToken: shedNoToken, Quirks: shedUnsafe},
		{Name: "ShedLock/Lettuce, safeUpdate", Language: "Java", Access: shedAccess, Spoken: true, None: shedSafeNone,
			TokenCode: "shedlock-lettuce", Token: shedOwner},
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
