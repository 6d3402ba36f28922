package compat_test

import (
	"slices"
	"strings"
	"testing"
)

// unseenReleases are the libraries whose late release is not in LOCK.HISTORY.
var unseenReleases = exceptions{
	{libraries: []string{"malkusch/lock 2/php-redis", "malkusch/lock 2/predis", "redis-lock"},
		reason: "It checks its own clock, and sends nothing after the lease."},
	{libraries: []string{"Celery RedBeat"}, reason: "It reads the key first, and sends no release for a lost lock."},
	{libraries: []string{"redis-plus-plus, transactions"}, reason: "It sends only `WATCH` and `GET`, and compares the owner itself."},
	{libraries: []string{"ShedLock/Spring", "ShedLock/Jedis", "ShedLock/Lettuce"},
		reason: "Its release is a `DEL` without the owner, which deletes the next holder's lock. Set `safeUpdate`."},
	{libraries: []string{"django-redis cache.add", "redis_queued_locks"},
		reason: "Its release names no owner, and deletes the next holder's lock."},
	{libraries: []string{"Redisson RPermitExpirableSemaphore", "DistributedLock.Redis, semaphore"},
		reason: "The lease is a score in a sorted set. The library removes the member, so Redfence sees no expiry."},
	{libraries: []string{"Redisson RSemaphore", "portalocker"}, reason: "It has no lease."},
	{libraries: []string{"Redisson RMultiLock", "Redisson RedLock", "php-lock/lock 3"}, onSeats: true,
		reason: "Only on seats: each seat stores a different owner, so no owner has a majority."},
	{libraries: []string{"Symfony Lock/php-redis", "Symfony Lock/predis", "redis-semaphore, RedlockSemaphore"}, onSeats: true,
		reason: "Only on seats: the lock is a sorted set, and only strings count as votes of one grant."},
}

// unseenRefusals are the libraries whose refused acquire is not in LOCK.CONTENTION.
var unseenRefusals = exceptions{
	{libraries: []string{"redis_queued_locks"}, reason: "It reads the key, and sends no acquire while the lock is held."},
	{libraries: []string{"portalocker"}, reason: "The lock is a subscription."},
	{libraries: []string{"Redisson RMultiLock"}, onSeats: true,
		reason: "Only on seats: it stops at the first refusal, and an attempt counts when a majority has refused it."},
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
		var names []string
		for _, l := range allLibraries() {
			switch {
			case !slices.Contains(e.libraries, l.Name):
			case l.Spoken:
				names = append(names, l.Name+" ("+replayOnly+")")
			default:
				names = append(names, l.Name)
			}
		}
		rows = append(rows, tableRow(strings.Join(names, "<br>"), e.reason))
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
