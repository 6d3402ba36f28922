package compat_test

import (
	"os/exec"
	"testing"
)

const (
	symfonyKey    = "`$key` is the `Key` of `createLockFromKey`."
	malkuschOwner = "it hides the owner"

	symfonyTime    = "For seats, use a `CombinedStore`. Leases expire by `TIME`, a wall clock."
	symfonyAccess  = "~team:* ~symfony_check_support_time"
	laravelAccess  = "~laravel_database_laravel_cache:team:*"
	malkuschAccess = "~lock_team:*"
)

var laravelNone = map[string]string{"extend": "Laravel 8 can't extend a lease."}

var php = &toolchain{
	name:    "php",
	prepare: preparePHP,
	libraries: []library{
		{Name: "php-redis", Language: "PHP", TokenCode: "php-redis"},
		{Name: "predis", Language: "PHP", TokenCode: "predis"},
		{Name: "Symfony Lock/php-redis", Language: "PHP", Access: symfonyAccess, Masters: true,
			TokenCode: "symfony-php-redis", Token: symfonyKey, Quirks: symfonyTime},
		{Name: "Symfony Lock/predis", Language: "PHP", Access: symfonyAccess, Masters: true,
			TokenCode: "symfony-predis", Token: symfonyKey, Quirks: symfonyTime},
		{Name: "Laravel Cache::lock/php-redis", Language: "PHP", Access: laravelAccess, None: laravelNone, TokenCode: "laravel",
			Quirks: "For a user name in php-redis, set `password` to `['name', 'password']`."},
		{Name: "Laravel Cache::lock/predis", Language: "PHP", Access: laravelAccess, None: laravelNone, TokenCode: "laravel"},
		{Name: "malkusch/lock 2/php-redis", Language: "PHP", Access: malkuschAccess, Masters: true, AllMasters: true, None: noExtend, NoToken: malkuschOwner},
		{Name: "malkusch/lock 2/predis", Language: "PHP", Access: malkuschAccess, Masters: true, None: noExtend, NoToken: malkuschOwner},
		{Name: "php-lock/lock 3", Language: "PHP", Access: "~php-malkusch-lock:team:* ~distributed", Spoken: true, Masters: true, None: noExtend, NoToken: malkuschOwner,
			Quirks: "Set `$expireTimeout`, or the lease is 1,000 years."},
		{Name: "redlock-php", Language: "PHP", Spoken: true, NoLogin: true, Masters: true, AllMasters: true, None: noExtend,
			TokenCode: "redlock-php"},
		{Name: "cheprasov/php-redis-lock", Language: "PHP", Spoken: true,
			TokenCode: "cheprasov"},
		{Name: "rtckit/reactphp-redlock", Language: "PHP", Spoken: true, None: noExtend,
			TokenCode: "predis", Token: "Pass `$lock->getResource()` and `$lock->getToken()`."},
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
