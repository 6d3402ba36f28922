package compat_test

import (
	"slices"
	"strings"
	"testing"
)

// unseenReleases are the libraries whose late release is not in LOCK.HISTORY.
var unseenReleases = exceptions{
	{libraries: []string{"malkusch/lock 2/php-redis", "malkusch/lock 2/predis", "redis-lock", "Celery RedBeat", "redis-plus-plus, transactions"},
		reason: "It checks its clock or reads the key, and sends no release for a lost lock."},
	{libraries: []string{"ShedLock/Spring", "ShedLock/Jedis", "ShedLock/Lettuce", "django-redis cache.add", "redis_queued_locks"},
		reason: "Its release names no owner."},
	{libraries: []string{"Redisson RPermitExpirableSemaphore", "DistributedLock.Redis, semaphore"},
		reason: "The lease is a score in a sorted set."},
	{libraries: []string{"Redisson RSemaphore", "portalocker"}, reason: "It has no lease."},
	{libraries: []string{"Redisson RMultiLock", "Redisson RedLock", "php-lock/lock 3"}, onSeats: true,
		reason: "Only on seats: each has a different owner."},
	{libraries: []string{"Symfony Lock/php-redis", "Symfony Lock/predis", "redis-semaphore, RedlockSemaphore"}, onSeats: true,
		reason: "Only on seats: the lock is a sorted set."},
}

// unseenRefusals are the libraries whose refused acquire is not in LOCK.CONTENTION.
var unseenRefusals = exceptions{
	{libraries: []string{"redis_queued_locks"}, reason: "It reads the key, and sends no acquire while the lock is held."},
	{libraries: []string{"portalocker"}, reason: "The lock is a subscription."},
	{libraries: []string{"Redisson RMultiLock"}, onSeats: true,
		reason: "Only on seats: it stops at the first refusal."},
}

// exception is a row of the matrix. TestLibraries fails if a library is missing, or is listed without need.
type exception struct {
	libraries []string
	onSeats   bool // only there
	reason    string
}

type exceptions []exception

func (list exceptions) has(l *library, top topology) bool {
	return slices.ContainsFunc(list, func(e exception) bool { return slices.Contains(e.libraries, l.Name) && (top.masters || !e.onSeats) })
}

func (list exceptions) rows() (rows []string) {
	for _, e := range list {
		rows = append(rows, tableRow(strings.Join(e.libraries, "; "), e.reason))
	}
	return rows
}

func TestExceptionsNameLibraries(t *testing.T) {
	for _, e := range slices.Concat(unseenReleases, unseenRefusals) {
		for _, name := range e.libraries {
			if !listed()[name] {
				t.Errorf("%s is not a listed library", name)
			}
		}
	}
}
