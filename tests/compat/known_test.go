package compat_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// known are the lock libraries in use, as far as we know them, by the beginning of
// their names in the tests.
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
	r := readResults(t)
	page := matrixPage(t, r)
	for _, name := range known {
		// Several variants may share a row, so each is shown alone here. Its version begins with a number or a commit only if all cases passed.
		variant := regexp.MustCompile(`^` + regexp.QuoteMeta(name) + `($|[/ ,(])`)
		passes := func(l *library) bool {
			return variant.MatchString(l.Name) && passedVersion.MatchString(row{l}.cells(r)[1]) && strings.Contains(page, "\n| "+l.rowName())
		}
		if !slices.ContainsFunc(allLibraries(), passes) {
			t.Errorf("the matrix has no row that says that %s works", name)
		}
	}
}

var passedVersion = regexp.MustCompile(`^[0-9a-f]`)
