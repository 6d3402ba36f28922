package compat_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	redisPyQuirks = "Set `timeout`, or the lock never expires. A waiter polls every 0.1 s (`sleep`)."
)

var python = &toolchain{
	name:    "python",
	prepare: preparePython,
	libraries: []library{
		{Name: "redis-py 4 Lock", Language: "Python", Finds: []string{bySentinels}, TokenCode: "redis-py", Token: sameThread,
			Quirks: redisPyQuirks + " `RedisCluster` in 4.3 doesn't fail over, on Redis either: use Sentinel mode or 4.4."},
		{Name: "redis-py 4 Lock/asyncio", Language: "Python", TokenCode: "redis-py-asyncio", Quirks: redisPyQuirks},
		{Name: "redis-py 6 Lock", Language: "Python", TokenCode: "redis-py", Token: sameThread, Quirks: redisPyQuirks},
		{Name: "redis-py 6 Lock/asyncio", Language: "Python", TokenCode: "redis-py-asyncio", Quirks: redisPyQuirks},
		{Name: "redis-py 8 Lock", Language: "Python", Finds: sentinelOrCluster, TokenCode: "redis-py", Token: sameThread, Quirks: redisPyQuirks},
		{Name: "redis-py 8 Lock/asyncio", Language: "Python", TokenCode: "redis-py-asyncio", Quirks: redisPyQuirks},
		{Name: "redlock-py", Language: "Python", Masters: true, AllMasters: true, None: noExtend, TokenCode: "redlock-py",
			Quirks: majorityThrows + " " + silentRelease},
		{Name: "redlock (glasslion)", Language: "Python", Masters: true, AllMasters: true, None: noExtend, TokenCode: "glasslion",
			Quirks: majorityThrows + " " + silentRelease},
		{Name: "redlock-ng", Language: "Python", Masters: true, TokenCode: "redlock-ng",
			Quirks: "Raise `socket_timeout`: the default is 0.1 s. " + silentRelease},
		{Name: "redlock-ng/asyncio", Language: "Python", Masters: true, None: noExtend, TokenCode: "redlock-ng-asyncio",
			Quirks: "Raise `socket_timeout`: the default is 0.1 s. " + silentRelease},
		{Name: "aioredlock", Language: "Python", NoUser: true, Masters: true, TokenCode: "aioredlock",
			Quirks: "It needs aioredis 1, and setuptools on Python 3.12 or later."},
		{Name: "pottery Redlock", Language: "Python", Access: "~redlock:team:*", Masters: true, TokenCode: "pottery", Quirks: potteryQuirks},
		{Name: "pottery AIORedlock", Language: "Python", Access: "~redlock:team:*", Masters: true, TokenCode: "pottery-asyncio", Quirks: potteryQuirks},
		{Name: "python-redis-lock", Language: "Python", Access: "~lock:team:* ~lock-signal:team:*", TokenCode: "python-redis-lock", Token: "If you pass an `id`, it must be unique.",
			Quirks: wholeSeconds},
		{Name: "django-redis cache.lock", Language: "Python", Access: "~:1:team:*", TokenCode: "redis-py", Token: sameThread,
			Quirks: "With the default prefix and version, the key is `:1:name`."},
		{Name: "django-redis cache.add", Language: "Python", Access: "~:1:team:*", TokenCode: "django-add", Token: "With a constant value there is no safe token.",
			Quirks: "This is a cache call that is often used as a lock. Your program chooses the value.",
			None: map[string]string{
				"extend":  cannotExtend,
				"foreign": "`delete` doesn't check the owner.",
				"wait":    "It can't wait for a lock.",
			}},
		{Name: "Celery RedBeat", Language: "Python", TokenCode: "redis-py", Token: "`lock` is `scheduler.lock`. Run the code in the scheduler's thread.",
			Quirks: "The lock selects the active scheduler, which acquires, renews and releases it. Keys begin with `redbeat_key_prefix`.",
			None:   map[string]string{"contended": alwaysWaits}},
		{Name: "portalocker", Language: "Python", Access: "~team:* &team:*", TokenCode: "portalocker",
			Token: "Set `fencing=True`. The token is portalocker's own counter, which doesn't work with `LOCK.CHECK`.",
			Quirks: "The lock is a [subscription](commands.md#counts-of-subscribers), and is released when its connection closes. " +
				"When a node fails, an acquire can take 4 s. " +
				"A waiter evicts a holder that doesn't answer " +
				"within `unavailable_timeout` (1 s; the tests set 60 s). " +
				"Eviction needs `+client|list +client|kill`.",
			None: map[string]string{"extend": "The lock has no lease.", "expiry": "The lock has no lease."}},
		{Name: "tooz", Language: "Python", Access: "~_tooz_team:* ~_tooz_beats:*", TokenCode: "tooz", Token: hiddenOwner + " `client` is your own redis-py client.",
			Quirks: "The key is `_tooz_name_lock`. The lease is `lock_timeout`, in whole seconds, and the coordinator's heartbeat renews it. " +
				"For TLS, add `?ssl=true` to the `redis://` URL. Its Sentinel mode and its groups are not tested."},
		{Name: "sherlock", Language: "Python", TokenCode: "sherlock", Token: hiddenOwner + " With a `namespace`, the key is `namespace_name`.",
			Quirks: wholeSeconds + " With `expire=None` its script deletes the key at once, so every client gets the lock, as on Redis."},
	},
	snippets: []snippet{
		{Title: "redis-py Lock", Install: "pip install redis", File: "snippet/lock.py", run: pythonRun},
		{Title: "redis-py Lock, Sentinel", Finds: bySentinels, Install: "pip install redis", File: "snippet/sentinel.py", run: pythonRun},
		{Title: "redis-py Lock, Cluster", Finds: inCluster, Install: "pip install redis", File: "snippet/cluster.py", run: pythonRun},
		{Title: "redis-py Lock, TLS and a user", Access: ownNames, Install: "pip install redis", File: "snippet/tls.py", run: pythonRun},
		{Title: "Pottery's Redlock", Install: "pip install pottery", File: "snippet/redlock.py", run: pythonRun},
	},
}

const (
	sameThread     = "Run it in the thread that acquired the lock."
	majorityThrows = "While a master is down, an acquire throws even if a majority granted it, as on Redis."
	potteryQuirks  = "The key is `redlock:name`. If a master can be down, set `retry=Retry(NoBackoff(), 0)` in redis-py, or every acquire waits for that master."
)

const (
	// pythonOldest is the oldest minor version of Python 3 that all pinned versions run on.
	pythonOldest = 11
	pipLimit     = 3 * time.Minute
	// pythonPackages is the list, of those in python/requirements, that a library is
	// installed from unless pythonLists says another.
	pythonPackages = "redis-8"
)

// pythonLists names the list of a library that has an environment of its own, such as
// another version of redis-py, or another package that is imported as redlock.
var pythonLists = map[string]string{
	"redis-py 4 Lock":         "redis-4",
	"redis-py 4 Lock/asyncio": "redis-4",
	"redis-py 6 Lock":         "redis-6",
	"redis-py 6 Lock/asyncio": "redis-6",
	"redlock-py":              "redlock-py",
	"redlock (glasslion)":     "redlock",
	"redlock-ng":              "redlock-ng",
	"redlock-ng/asyncio":      "redlock-ng",
	"aioredlock":              "aioredlock",
	"portalocker":             "portalocker",
	"tooz":                    "tooz",
	"sherlock":                "sherlock",
}

func preparePython(*testing.T) (runner, error) {
	version, err := havePython()
	if err != nil {
		return nil, err
	}
	pip, err := installOnce("python/pip", version, func(fresh string) error {
		return python3("-m", "venv", fresh)
	})
	if err != nil {
		return nil, err
	}
	lists, err := filepath.Glob("python/requirements/*.txt")
	if err != nil {
		return nil, err
	}
	for _, list := range lists {
		if err := installPython(pip, version, list); err != nil {
			return nil, err
		}
	}
	return func(args ...string) *exec.Cmd {
		list := cmp.Or(pythonLists[args[0]], pythonPackages)
		return pythonCommand(list, append([]string{"main.py"}, args...)...)
	}, nil
}

func pythonRun(_ runner, file string) *exec.Cmd { return pythonCommand(pythonPackages, file) }

// pythonCommand runs the interpreter of a list's environment.
func pythonCommand(list string, args ...string) *exec.Cmd {
	interpreter, err := compatDir(filepath.Join("python", list, "bin/python"))
	cmd := exec.Command(interpreter, args...)
	cmd.Err = err
	cmd.Dir = "python"
	// Nothing is left in the program's folder.
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1")
	return cmd
}

// havePython sees that Python and its venv are there, and tells the version.
func havePython() (string, error) {
	if exec.Command("python3", "-c", "import venv, ensurepip").Run() != nil {
		return "", errors.New("python3 with venv")
	}
	out, err := exec.Command("python3", "--version").Output()
	if err != nil {
		return "", err
	}
	var minor int
	if _, err := fmt.Sscanf(string(out), "Python 3.%d", &minor); err != nil || minor < pythonOldest {
		return "", fmt.Errorf("version 3.%d of Python or a newer one, not %s", pythonOldest, out)
	}
	return string(out), nil
}

// installPython makes an environment of its own with what a list says, by the pip
// of another. An environment belongs to a version of Python.
func installPython(pip, version, list string) error {
	text, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	if list, err = filepath.Abs(list); err != nil {
		return err
	}
	name := strings.TrimSuffix(filepath.Base(list), ".txt")
	_, err = installOnce("python/"+name, version+string(text), func(fresh string) error {
		if err := python3("-m", "venv", "--without-pip", fresh); err != nil {
			return err
		}
		return pipInstall(pip, fresh, list)
	})
	return err
}

// pipInstall takes the list as it is: it names what the packages need in turn.
func pipInstall(pip, environment, list string) error {
	program := filepath.Join(pip, "bin/python")
	var err error
	for range 2 {
		err = runPython(program, "-m", "pip", "--python", filepath.Join(environment, "bin/python"),
			"--disable-pip-version-check", "install", "--no-deps", "-r", list)
		if err == nil {
			return nil
		}
	}
	return err
}

func python3(args ...string) error { return runPython("python3", args...) }

func runPython(program string, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), pipLimit)
	defer cancel()
	if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}
