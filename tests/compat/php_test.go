package compat_test

import (
	"os/exec"
	"testing"
)

const (
	symfonyKey    = "`$key` is the `Key` given to `createLockFromKey`. Each reader has its own token, and keeps it when it is promoted"
	laravelStore  = "`$store` is `Cache::getStore()`"
	malkuschOwner = "the owner is private, and no call confirms ownership"

	combinedStore = "for seats a `CombinedStore`"

	laravelPrefix  = "the key is `laravel_database_laravel_cache:name` with the prefixes of a fresh application; whole seconds"
	symfonyTime    = "its script ends the lease by TIME, which is wall time; an expired reader keeps its token until a script removes it"
	symfonyAccess  = "~team:* ~symfony_check_support_time"
	laravelAccess  = "~laravel_database_laravel_cache:team:*"
	malkuschAccess = "~lock_team:*"
	malkuschLease  = "the key is `lock_name`; it waits whole seconds, at least one, and the lease is a second longer"
)

var laravelNone = map[string]string{"extend": "Laravel 8 has none"}

var php = &toolchain{
	name:    "php",
	prepare: preparePHP,
	libraries: []library{
		{Name: "php-redis", Language: "PHP", TokenCode: "php-redis", Token: "`rawCommand` would ignore `OPT_PREFIX` and the serializer",
			Quirks: "it never falls back from EVALSHA: look at `getLastError()` for NOSCRIPT and send EVAL"},
		{Name: "predis", Language: "PHP", TokenCode: "predis", Token: "`executeRaw` would ignore the option `prefix`",
			Quirks: "a `ScriptCommand` falls back from EVALSHA by itself"},
		{Name: "Symfony Lock/php-redis", Language: "PHP", Access: symfonyAccess, Masters: true, Address: combinedStore,
			TokenCode: "symfony-php-redis", Token: symfonyKey, Quirks: symfonyTime},
		{Name: "Symfony Lock/predis", Language: "PHP", Access: symfonyAccess, Masters: true, Address: combinedStore,
			TokenCode: "symfony-predis", Token: symfonyKey, Quirks: symfonyTime},
		{Name: "Laravel Cache::lock/php-redis", Language: "PHP", Access: laravelAccess, None: laravelNone, TokenCode: "laravel", Token: laravelStore,
			Quirks: laravelPrefix + "; for a user's name set `password` to `['name', 'password']`"},
		{Name: "Laravel Cache::lock/predis", Language: "PHP", Access: laravelAccess, None: laravelNone, TokenCode: "laravel", Token: laravelStore, Quirks: laravelPrefix},
		{Name: "malkusch/lock 2/php-redis", Language: "PHP", Access: malkuschAccess, Masters: true, AllMasters: true, None: noExtend, NoToken: malkuschOwner,
			Quirks: malkuschLease + "; while a master is dead its release throws, on Redis too"},
		{Name: "malkusch/lock 2/predis", Language: "PHP", Access: malkuschAccess, Masters: true, None: noExtend, NoToken: malkuschOwner, Quirks: malkuschLease},
		{Name: "php-lock/lock 3", Language: "PHP", Access: "~php-malkusch-lock:team:* ~distributed", Spoken: true, Masters: true, None: noExtend, NoToken: malkuschOwner,
			Quirks: "a `DistributedMutex` has the key `distributed` whatever it locks, and a value of its own on each master; with one server the key is `php-malkusch-lock:name`; " +
				"without `$expireTimeout` the lease is 1,000 years: give one"},
		{Name: "redlock-php", Language: "PHP", Spoken: true, NoLogin: true, Masters: true, AllMasters: true, None: noExtend,
			TokenCode: "redlock-php", Token: "`lock` returns `$lock`; false means that it is lost",
			Quirks: "its quorum isn't rounded: it takes all of three, or four of five; its values are the clock's microseconds, with nothing random"},
		{Name: "cheprasov/php-redis-lock", Language: "PHP", Spoken: true,
			TokenCode: "cheprasov", Token: "the owner is hidden: run it once, before the first access. `isAcquired()` doesn't ask the server",
			Quirks: "its values are process, time and a number below 10,000"},
		{Name: "rtckit/reactphp-redlock", Language: "PHP", Spoken: true, None: noExtend,
			TokenCode: "predis", Token: "the key is `$lock->getResource()`, the owner `$lock->getToken()`; its client returns a promise"},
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
