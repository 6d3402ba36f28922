// Command golang drives the Go lock libraries, as their users would, against
// servers that are named on the command line. ../README.md says what it prints
// and what each case asks.
//
// It is a module of its own, so that the libraries stay out of the product's.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// library makes lockers of one lock library on one driver.
type library func(addrs []string) (factory, error)

// factory makes a locker for a name; each has a value of its own.
type factory func(name string, lease time.Duration) locker

// locker is one holder-to-be.
type locker interface {
	tryLock(ctx context.Context) (bool, error)
	lock(ctx context.Context) error // waits as the library waits
	extend(ctx context.Context) (bool, error)
	unlock(ctx context.Context) (bool, error)
}

// errNone is a case's result if the library has nothing for it.
var errNone = errors.New("none")

// extender is a locker of a library that may have no way to extend.
type extender interface{ canExtend() bool }

func canExtend(l locker) bool {
	e, ok := l.(extender)
	return !ok || e.canExtend()
}

// flaws are the ways in which a library departs from the cases, on Redis too.
type flaws struct {
	releasesAny   bool // its release deletes the lock of any holder
	extendsAny    bool // its extension reports success after the lock is lost
	keyOutlivesBy int  // the TTL of the key is longer than the lease, by this many leases
}

func flawsOf(l locker) flaws {
	if f, ok := l.(interface{ knownFlaws() flaws }); ok {
		return f.knownFlaws()
	}
	return flaws{}
}

// keyed is a locker whose keys aren't called as its lock.
type keyed interface{ keys() []string }

// absolute is a locker whose library tells the end of a lease by its own wall
// clock. Such a lease may be longer by the offset that docs/safety.md allows TIME.
type absolute interface{ lag() time.Duration }

// longest is the most that a lease may be.
func longest(l locker, lease time.Duration) time.Duration {
	lease += time.Duration(flawsOf(l).keyOutlivesBy) * lease
	if a, ok := l.(absolute); ok {
		lease += a.lag()
	}
	return lease
}

// entry is a library by the name under which the program is asked for it, and
// the modules whose versions it runs.
type entry struct {
	open    library
	modules [2]string
	as      string // of a library that is spoken: its version
}

func spoken(d *dialect, as string) entry { return entry{open: d.open, as: as} }

var libraries = map[string]entry{
	"redsync/go-redis":                 {open: redsyncOnGoRedis, modules: [2]string{"github.com/go-redsync/redsync/v4", "github.com/redis/go-redis/v9"}},
	"redsync/redigo":                   {open: redsyncOnRedigo, modules: [2]string{"github.com/go-redsync/redsync/v4", "github.com/gomodule/redigo"}},
	"redsync/rueidis":                  {open: redsyncOnRueidis, modules: [2]string{"github.com/go-redsync/redsync/v4", "github.com/redis/rueidis"}},
	"bsm/redislock":                    {open: bsmRedislock, modules: [2]string{"github.com/bsm/redislock", "github.com/redis/go-redis/v9"}},
	"rueidislock":                      {open: rueidisLock(true), modules: [2]string{"github.com/redis/rueidis", "github.com/redis/rueidis"}},
	"redlock-cs":                       spoken(dotnetLock(guidBytes).withToken(byOwner), "9765a542f8"),
	"RedLock.net":                      spoken(redLockNet().withToken(byOwner), "2.3.2"),
	"ScarletLock":                      spoken(dotnetLock(guidText).withToken(byOwner), "f882958b3a"),
	"Redlock4Net":                      spoken(dotnetLock(guidBytes), "8adaa9fea5"),
	"DistributedLock.Redis":            spoken(distributedLock(), "1.1.1"),
	"DistributedLock.Redis, semaphore": spoken(distributedSemaphore(), "1.1.1"),
	"Deno DLM":                         spoken(denoLock().withToken(byOwner), "59b97b9b87"),
	"redis-plus-plus":                  spoken(plusPlusVessel().withToken(byOwner), "2c47000b9d"),
	"redis-plus-plus, transactions":    spoken(plusPlusTx().withToken(byOwner), "2c47000b9d"),
	"redis_queued_locks":               spoken(queuedLock().withToken(byAcquirer), "4b35e2cebd"),
	"sidekiq-unique-jobs":              spoken(sidekiqUnique().withToken(byOwner), "9.0.0.alpha2"),

	"rueidislock/PXAT": {open: rueidisLock(false), modules: [2]string{"github.com/redis/rueidis", "github.com/redis/rueidis"}},
}

// defaultSettings makes libraries and drivers keep their own timeouts and retries.
var defaultSettings = os.Getenv("DEFAULT_SETTINGS") != ""

// caseLimit bounds one case.
const caseLimit = time.Minute

func main() {
	if len(os.Args) == 4 && os.Args[1] == "late-release" {
		runLateRelease(strings.Split(os.Args[2], ","), os.Args[3])
		return
	}
	if len(os.Args) == 4 && os.Args[1] == "bare-token" {
		runBareToken(os.Args[2], os.Args[3])
		return
	}
	if len(os.Args) == 5 && os.Args[1] == "redsync/go-redis" && os.Args[4] == "loop" {
		runLoop(strings.Split(os.Args[2], ","), strings.Split(os.Args[3], ","))
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "renewing" {
		runRenewing(strings.Split(os.Args[2], ","))
		return
	}
	if len(os.Args) == 5 && os.Args[4] == "steps" {
		if err := runSteps(os.Args[1], strings.Split(os.Args[2], ","), os.Args[3]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) == 6 && os.Args[2] == "failover" {
		if err := runFailover(os.Args[1], os.Args[3], strings.Split(os.Args[4], ","), os.Args[5] == "tuned"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) != 4 && len(os.Args) != 6 || libraries[os.Args[1]].open == nil {
		fmt.Fprintln(os.Stderr, "usage: golang LIBRARY ADDRESS[,ADDRESS...] PREFIX [MODE ADDRESS,ADDRESS,ADDRESS]")
		os.Exit(2)
	}
	// What the driver logs about a dead master is no news.
	redis.SetLogger(silence{})
	lib, addrs, prefix := libraries[os.Args[1]], strings.Split(os.Args[2], ","), os.Args[3]
	newLocker, err := open(os.Args[1], addrs, os.Args[4:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("version", lib.version())
	r := runner{newLocker: newLocker, prefix: prefix}
	for _, addr := range addrs {
		opt := goRedisOptions(addr)
		opt.MaxRetries, opt.DialerRetries = -1, 1
		r.probes = append(r.probes, redis.NewClient(opt))
	}
	if !r.runAll() {
		os.Exit(1)
	}
}

// open opens a library on clients of the addresses, or on one that is told a mode and finds a node by itself.
func open(library string, addrs, finding []string) (factory, error) {
	if len(finding) == 0 {
		return libraries[library].open(addrs)
	}
	find := finders[library]
	if find == nil {
		return nil, errMode
	}
	return find(finding[0], strings.Split(finding[1], ","))
}

// goRedisOptions are the driver's for the URL of a server.
func goRedisOptions(addr string) *redis.Options {
	opt, err := redis.ParseURL(addr)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	return opt
}

// runLateRelease is no case of a library but a race of one with itself.
func runLateRelease(addrs []string, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), caseLimit)
	defer cancel()
	if err := lateRelease(ctx, addrs, name); err != nil {
		fmt.Println("late-release FAIL", err)
		os.Exit(1)
	}
	fmt.Println("late-release ok")
}

type silence struct{}

func (silence) Printf(context.Context, string, ...any) {}

// version is the library's and its driver's.
func (e entry) version() string {
	if e.as != "" {
		return "replay of " + e.as
	}
	driver := strings.TrimSuffix(e.modules[1], "/v9")
	return versionOf(e.modules[0]) + " on " + driver[strings.LastIndex(driver, "/")+1:] + " " + versionOf(e.modules[1])
}

// versionOf is the version of a module as it was built in.
func versionOf(module string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			if dep.Path == module {
				return strings.TrimPrefix(dep.Version, "v")
			}
		}
	}
	return "unknown"
}

// runAll runs all cases and says whether none failed.
func (r *runner) runAll() bool {
	passed := true
	for _, c := range []struct {
		name string
		run  func(*runner, context.Context, string) error
	}{
		{"acquire", (*runner).acquire},
		{"contended", (*runner).contended},
		{"extend", (*runner).extend},
		{"release", (*runner).release},
		{"foreign", (*runner).foreign},
		{"expiry", (*runner).expiry},
		{"token", (*runner).token},
		{"wait", (*runner).wait},
	} {
		ctx, cancel := context.WithTimeout(context.Background(), caseLimit)
		switch err := c.run(r, ctx, r.prefix+":"+c.name); {
		case err == errNone:
			fmt.Printf("%s none\n", c.name)
		case err != nil:
			fmt.Printf("%s FAIL %v\n", c.name, err)
			passed = false
		default:
			fmt.Printf("%s ok\n", c.name)
		}
		cancel()
	}
	return passed
}
