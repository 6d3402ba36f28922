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
	redisPyQuirks = "Set `timeout`, or the lock never expires."
)

var python = &toolchain{
	name:    "python",
	prepare: preparePython,
	libraries: []library{
		{Name: "redis-py 4 Lock", Language: "Python", Finds: []string{bySentinels}, TokenCode: "redis-py",
			Quirks: redisPyQuirks},
		{Name: "redis-py 4 Lock/asyncio", Language: "Python", TokenCode: "redis-py-asyncio", Quirks: redisPyQuirks},
		{Name: "redis-py 6 Lock", Language: "Python", TokenCode: "redis-py", Quirks: redisPyQuirks},
		{Name: "redis-py 6 Lock/asyncio", Language: "Python", TokenCode: "redis-py-asyncio", Quirks: redisPyQuirks},
		{Name: "redis-py 8 Lock", Language: "Python", Finds: sentinelOrCluster, TokenCode: "redis-py", Quirks: redisPyQuirks},
		{Name: "redis-py 8 Lock/asyncio", Language: "Python", TokenCode: "redis-py-asyncio", Quirks: redisPyQuirks},
		{Name: "redlock-py", Language: "Python", Masters: true, AllMasters: true, None: noExtend, TokenCode: "redlock-py"},
		{Name: "redlock (glasslion)", Language: "Python", Masters: true, AllMasters: true, None: noExtend, TokenCode: "glasslion"},
		{Name: "redlock-ng", Language: "Python", Masters: true, TokenCode: "redlock-ng",
			Quirks: "Raise `socket_timeout` from 0.1 s."},
		{Name: "redlock-ng/asyncio", Language: "Python", Masters: true, None: noExtend, TokenCode: "redlock-ng-asyncio",
			Quirks: "Raise `socket_timeout` from 0.1 s."},
		{Name: "aioredlock", Language: "Python", NoUser: true, Masters: true, TokenCode: "aioredlock",
			Quirks: "It needs aioredis 1, and setuptools on Python 3.12 or later."},
		{Name: "pottery Redlock", Language: "Python", Access: "~redlock:team:*", Masters: true, TokenCode: "pottery"},
		{Name: "pottery AIORedlock", Language: "Python", Access: "~redlock:team:*", Masters: true, TokenCode: "pottery-asyncio", Token: "With asyncio, await both calls."},
		{Name: "python-redis-lock", Language: "Python", Access: "~lock:team:* ~lock-signal:team:*", TokenCode: "python-redis-lock", Token: "If you pass an `id`, it must be unique."},
		{Name: "django-redis cache.lock", Language: "Python", Access: "~:1:team:*", TokenCode: "redis-py"},
		{Name: "django-redis cache.add", Language: "Python", Access: "~:1:team:*", TokenCode: "django-add",
			None: map[string]string{
				"extend":  cannotExtend,
				"foreign": deletesAnyLock,
				"wait":    "It can't wait for a lock.",
			}},
		{Name: "Celery RedBeat", Language: "Python", TokenCode: "redis-py", Token: "`lock` is `scheduler.lock`.",
			None: map[string]string{"contended": alwaysWaits}},
		{Name: "portalocker", Language: "Python", Access: "~team:* &team:*", TokenCode: "portalocker",
			Token:  "That is its own counter, with `fencing=True`.",
			Quirks: "The lock is a [subscription](commands.md#counts-of-subscribers), which a failure can end. Evicting a hung holder needs `+client|list +client|kill`.",
			None:   map[string]string{"extend": "The lock has no lease.", "expiry": "The lock has no lease."}},
		{Name: "tooz", Language: "Python", Access: "~_tooz_team:* ~_tooz_beats:*", TokenCode: "tooz", Token: "`client` is your own redis-py client."},
		{Name: "sherlock", Language: "Python", TokenCode: "sherlock", Token: "Prepend any `namespace` and `_` to the key.",
			Quirks: "With `expire=None`, every client gets the lock, as on Redis."},
	},
	snippets: []snippet{
		{Title: "redis-py Lock", File: "snippet/lock.py", run: pythonRun},
		{Title: "redis-py Lock, Sentinel", Finds: bySentinels, File: "snippet/sentinel.py", run: pythonRun},
		{Title: "redis-py Lock, Cluster", Finds: inCluster, File: "snippet/cluster.py", run: pythonRun},
		{Title: "redis-py Lock, TLS and a user", Access: ownNames, File: "snippet/tls.py", run: pythonRun},
		{Title: "Pottery's Redlock", File: "snippet/redlock.py", run: pythonRun},
	},
}

const ()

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
	list, err = filepath.Abs(list)
	if err != nil {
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
