package compat_test

import (
	"os/exec"
	"testing"
)

const (
	symfonyKey    = "`$key` is the `Key` passed to `createLockFromKey`. Each reader has its own token, and keeps it when it is promoted to writer."
	laravelStore  = "`$store` is `Cache::getStore()`."
	malkuschOwner = "the owner is private, and no call confirms ownership"

	combinedStore = "For seats, use a `CombinedStore`."

	laravelPrefix  = "With the default prefixes, the key is `laravel_database_laravel_cache:name`. " + wholeSeconds
	symfonyTime    = "Its script expires leases by `TIME`, which is wall-clock time. An expired reader keeps its token until a script removes it."
	symfonyAccess  = "~team:* ~symfony_check_support_time"
	laravelAccess  = "~laravel_database_laravel_cache:team:*"
	malkuschAccess = "~lock_team:*"
	malkuschLease  = "The key is `lock_name`. The wait timeout is in whole seconds, at least 1, and the lease is one second longer."
)

var laravelNone = map[string]string{"extend": "Laravel 8 can't extend a lease."}

var php = &toolchain{
	name:    "php",
	prepare: preparePHP,
	libraries: []library{
		{Name: "php-redis", Language: "PHP", TokenCode: "php-redis", Token: "`rawCommand` would ignore `OPT_PREFIX` and the serializer.",
			Quirks: "It doesn't fall back from `EVALSHA`: check `getLastError()` for `NOSCRIPT`, and send `EVAL`."},
		{Name: "predis", Language: "PHP", TokenCode: "predis", Token: "`executeRaw` would ignore the option `prefix`.",
			Quirks: "A `ScriptCommand` falls back from `EVALSHA` to `EVAL` automatically."},
		{Name: "Symfony Lock/php-redis", Language: "PHP", Access: symfonyAccess, Masters: true, Address: combinedStore,
			TokenCode: "symfony-php-redis", Token: symfonyKey, Quirks: symfonyTime},
		{Name: "Symfony Lock/predis", Language: "PHP", Access: symfonyAccess, Masters: true, Address: combinedStore,
			TokenCode: "symfony-predis", Token: symfonyKey, Quirks: symfonyTime},
		{Name: "Laravel Cache::lock/php-redis", Language: "PHP", Access: laravelAccess, None: laravelNone, TokenCode: "laravel", Token: laravelStore,
			Quirks: laravelPrefix + " To log in with a user name, set `password` to `['name', 'password']`."},
		{Name: "Laravel Cache::lock/predis", Language: "PHP", Access: laravelAccess, None: laravelNone, TokenCode: "laravel", Token: laravelStore, Quirks: laravelPrefix},
		{Name: "malkusch/lock 2/php-redis", Language: "PHP", Access: malkuschAccess, Masters: true, AllMasters: true, None: noExtend, NoToken: malkuschOwner,
			Quirks: malkuschLease + " A release throws while a master is down, as on Redis."},
		{Name: "malkusch/lock 2/predis", Language: "PHP", Access: malkuschAccess, Masters: true, None: noExtend, NoToken: malkuschOwner, Quirks: malkuschLease},
		{Name: "php-lock/lock 3", Language: "PHP", Access: "~php-malkusch-lock:team:* ~distributed", Spoken: true, Masters: true, None: noExtend, NoToken: malkuschOwner,
			Quirks: "A `DistributedMutex` always uses the key `distributed`, with a different owner on each master. With one server, the key is `php-malkusch-lock:name`. " +
				"Set `$expireTimeout`, or the lease is 1,000 years."},
		{Name: "redlock-php", Language: "PHP", Spoken: true, NoLogin: true, Masters: true, AllMasters: true, None: noExtend,
			TokenCode: "redlock-php", Token: "`$lock` is the result of `lock`. A token of `false` means that the lock is lost.",
			Quirks: "It doesn't round its quorum down, so it needs three of three masters, or four of five. Owners are microsecond timestamps with no random part."},
		{Name: "cheprasov/php-redis-lock", Language: "PHP", Spoken: true,
			TokenCode: "cheprasov", Token: hiddenOwner + " `isAcquired()` doesn't query the server.",
			Quirks: "An owner consists of the process ID, the time and a number below 10,000."},
		{Name: "rtckit/reactphp-redlock", Language: "PHP", Spoken: true, None: noExtend,
			TokenCode: "predis", Token: "The key is `$lock->getResource()`, and the owner is `$lock->getToken()`. Its client returns a promise."},
	},
	snippets: []snippet{
		{Title: "Symfony Lock on php-redis", File: "snippet/symfony.php", run: phpRun},
		{Title: "Laravel's cache lock", File: "snippet/laravel.php", run: phpRun},
	},
}

func preparePHP(*testing.T) (runner, error) {
	if err := havePackages("php", "php"); err != nil {
		return nil, err
	}
	return func(args ...string) *exec.Cmd { return phpCommand(append([]string{"main.php"}, args...)...) }, nil
}

func phpRun(_ runner, file string) *exec.Cmd { return phpCommand(file) }

// phpCommand runs a program with the folder's vendor/autoload.php, as in a folder of
// Composer's. Laravel 8 is older than this PHP, which says so at every start.
func phpCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("php", append([]string{"-d", "display_errors=stderr", "-d", "error_reporting=E_ALL & ~E_DEPRECATED"}, args...)...)
	cmd.Dir = "php"
	return cmd
}
