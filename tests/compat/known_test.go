package compat_test

import (
	"regexp"
	"testing"
)

// known are the lock libraries in use, as far as we know them, by the beginning of
// their rows' names.
var known = []string{
	"redsync", "bsm/redislock", "rueidislock",
	"Redisson", "Spring RedisLockRegistry", "ShedLock",
	"rslock",
	"redlock-py", "redlock (glasslion)", "redlock-ng", "aioredlock", "pottery",
	"redis-py 8 Lock", "django-redis", "Celery RedBeat", "python-redis-lock",
	"redlock-php", "malkusch/lock 2", "php-lock/lock 3", "cheprasov/php-redis-lock", "rtckit/reactphp-redlock",
	"Symfony Lock", "Laravel Cache::lock",
	"redlock-rb", "redis_queued_locks", "sidekiq-unique-jobs",
	"Redis::DistLock",
	"redlock-cpp", "redis-plus-plus",
	"redlock-cs", "RedLock.net", "ScarletLock", "Redlock4Net", "DistributedLock.Redis",
	"redlock 4", "redlock 5", "@sesamecare-oss/redlock", "redis-semaphore", "redlock-universal", "simple-redis-mutex",
	"Deno DLM",
}

// TestKnownLibrariesHaveRows checks that the matrix has a passing row, run or replayed, for every known library.
func TestKnownLibrariesHaveRows(t *testing.T) {
	if len(known) != 41 {
		t.Errorf("%d libraries are listed, and 41 are known", len(known))
	}
	page := matrixPage(t, readResults(t))
	for _, name := range known {
		// The cell begins with the version or commit only if all cases passed.
		row := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(name) + `([/ ,(][^|]*)? \| [0-9a-f]`)
		if !row.MatchString(page) {
			t.Errorf("the matrix has no row that says that %s works", name)
		}
	}
}
