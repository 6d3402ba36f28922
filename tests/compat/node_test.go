package compat_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	usingHides     = "call `acquire`: `using` hides the lock"
	universalToken = usingHides + "; put an adapter's `keyPrefix` before `handle.key`"
	semaphoreToken = "each holder has its own, which suits a fence only if the limit is 1"
	ioredis4User   = "a user name is an option (`username`), and ignored in the URL"
	// By themselves the drivers keep a dead master's commands until it is back, which
	// costs the same with Redis.
	ioredisQueue   = "where a master may be down: ioredis with `enableOfflineQueue: false`, else "
	waitsForDead   = "each lock waits 10 s for it"
	universalQueue = "where a master may be down: `enableOfflineQueue: false` (ioredis) or `disableOfflineQueue: true` (node-redis), else each lock waits 5 s for it"
)

var node = &toolchain{
	name:    "node",
	prepare: prepareNode,
	libraries: []library{
		{Name: "redlock 3/ioredis 4", Language: "Node", Masters: true, TokenCode: "node-redlock",
			Quirks: "a release doesn't tell whether there was a lock; " + ioredis4User + "; " + ioredisQueue + waitsForDead},
		{Name: "redlock 4/ioredis 5", Language: "Node", Masters: true, TokenCode: "node-redlock",
			Quirks: ioredisQueue + waitsForDead},
		{Name: "redlock 5/ioredis 5", Language: "Node", Finds: sentinelOrCluster, Masters: true, TokenCode: "node-redlock", Token: usingHides, Quirks: redlock5Quirks},
		{Name: "redlock 5/ioredis 6", Language: "Node", Masters: true, TokenCode: "node-redlock", Token: usingHides, Quirks: redlock5Quirks},
		{Name: "redlock 5/iovalkey", Language: "Node", Masters: true, TokenCode: "node-redlock", Token: usingHides, Quirks: redlock5Quirks},
		{Name: "@sesamecare-oss/redlock", Language: "Node", Masters: true, TokenCode: "node-redlock", Token: "in `using`, `lock` is `context.lock`",
			Quirks: "its scripts SELECT a database (`db`), which holds for the script alone"},
		{Name: "redis-semaphore, Mutex", Language: "Node", Access: "~mutex:team:*", TokenCode: "redis-semaphore-mutex", Quirks: semaphoreQuirks},
		{Name: "redis-semaphore, RedlockMutex", Language: "Node", Access: "~mutex:team:*", Masters: true,
			TokenCode: "redis-semaphore-mutex",
			Quirks:    semaphoreQuirks + "; " + ioredisQueue + waitsForDead + " and may have run out by then"},
		{Name: "redis-semaphore, Semaphore", Language: "Node", Access: "~semaphore:team:*",
			TokenCode: "redis-semaphore", Token: semaphoreToken,
			Quirks: semaphoreQuirks + "; it counts a holder's lease by the clients' wall clocks; tested with room for one"},
		{Name: "redis-semaphore, RedlockSemaphore", Language: "Node", Access: "~semaphore:team:*", Masters: true,
			TokenCode: "redis-semaphore", Token: semaphoreToken,
			Quirks: semaphoreQuirks + "; it counts a holder's lease by the clients' wall clocks; tested with room for one"},
		{Name: "redlock-universal/ioredis", Language: "Node", Masters: true, Address: universalCalls, TokenCode: "universal-ioredis", Token: universalToken, Quirks: universalQueue},
		{Name: "redlock-universal/node-redis 4", Language: "Node", Masters: true, Address: universalCalls, TokenCode: "universal-node-redis", Token: universalToken, Quirks: universalQueue},
		{Name: "redlock-universal/node-redis 5", Language: "Node", Masters: true, Address: universalCalls, TokenCode: "universal-node-redis", Token: universalToken, Quirks: universalQueue},
		{Name: "redlock-universal/node-redis 6", Language: "Node", Finds: sentinelOrCluster, Masters: true, Address: universalCalls, TokenCode: "universal-node-redis", Token: universalToken, Quirks: universalQueue},
		{Name: "redlock-universal/GLIDE", Language: "Node", Address: "by `createLock`", TokenCode: "universal-glide", Token: universalToken,
			Quirks: "its driver gives a command 250 ms unless `requestTimeout` says more"},
		{Name: "simple-redis-mutex", Language: "Node", Access: "~@simple-redis-mutex:lock-team:* ~@simple-redis-mutex:fencing-tokens ~@simple-redis-mutex:locks-releases &@simple-redis-mutex:locks-releases",
			NoToken: "it hides the owner, and no call reports whether the lock is held",
			Quirks:  "its `fencingToken` is a counter of its own, drawn after the grant, so a paused client can draw a higher one than its successor; release and refresh don't tell what came of them"},
		{Name: "@microfleet/ioredis-lock", Language: "Node", TokenCode: "ioredis-lock"},
		{Name: "ioredis-lock", Language: "Node", TokenCode: "ioredis-lock", Quirks: "on ioredis 4; " + ioredis4User},
		{Name: "redislock", Language: "Node", TokenCode: "ioredis-lock", Quirks: "made for the node-redis of before promises; runs on ioredis"},
		{Name: "redis-lock", Language: "Node", Access: "~lock.team:*", NoToken: "its value is a time, which it hides, and no call confirms ownership",
			Quirks: "node-redis 4 only",
			None: map[string]string{
				"contended": "it can only wait",
				"extend":    "the library has none",
				"foreign":   "it releases by a plain DEL, whoever holds the name",
			}},
	},
	snippets: []snippet{
		{Title: "redlock on ioredis", Install: redlockInstall, File: "snippet/redlock.mjs", run: nodeRun},
		{Title: "redlock on ioredis, Sentinel", Finds: bySentinels, Install: redlockInstall, File: "snippet/sentinel.mjs", run: nodeRun},
		{Title: "redlock on ioredis, Cluster", Finds: inCluster, Install: redlockInstall, File: "snippet/cluster.mjs", run: nodeRun},
		{Title: "redlock-universal on node-redis", Install: "npm install redis redlock-universal", File: "snippet/universal.mjs", run: nodeRun},
	},
}

const (
	redlockInstall = "npm install ioredis redlock@5.0.0-beta.2"

	universalCalls  = "by `createLock`; for seats by `createRedlock`"
	redlock5Quirks  = "counts validity from before it began to wait: after a wait longer than the lease `extend` refuses; with several masters a lost try's votes run out by themselves, so keep leases short"
	semaphoreQuirks = "renews by itself (`refreshInterval`); a release doesn't tell whether there was a lock"
)

const (
	// nodeOldest is the oldest major version of Node that today's drivers run on.
	nodeOldest = 20
	npmLimit   = 3 * time.Minute
)

// prepareNode installs the libraries, and lays the program beside them.
func prepareNode(t *testing.T) (runner, error) {
	if err := haveNode(); err != nil {
		return nil, err
	}
	installed, err := installNode()
	if err != nil {
		return nil, err
	}
	dir := t.TempDir()
	if err := os.Symlink(filepath.Join(installed, "node_modules"), filepath.Join(dir, "node_modules")); err != nil {
		return nil, err
	}
	files, err := filepath.Glob("node/*.mjs")
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if err := copyInto(dir, f); err != nil {
			return nil, err
		}
	}
	return func(args ...string) *exec.Cmd {
		cmd := exec.Command("node", append([]string{"main.mjs"}, args...)...)
		cmd.Dir = dir
		return cmd
	}, nil
}

// nodeRun runs a snippet as a module of the program's folder, where its imports are.
func nodeRun(r runner, file string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", `exec node --input-type=module - < "$0"`, file)
	cmd.Dir = r().Dir
	return cmd
}

func haveNode() error {
	if err := havePrograms("node", "npm"); err != nil {
		return err
	}
	out, err := exec.Command("node", "--version").Output()
	if err != nil {
		return err
	}
	version := strings.TrimSpace(string(out))
	major, _, _ := strings.Cut(strings.TrimPrefix(version, "v"), ".")
	if n, err := strconv.Atoi(major); err != nil || n < nodeOldest {
		return fmt.Errorf("version %d of Node or a newer one, not %s", nodeOldest, version)
	}
	return nil
}

// installNode installs what the lock file says, unless it is there, and returns
// where.
func installNode() (string, error) {
	lock, err := os.ReadFile("node/package-lock.json")
	if err != nil {
		return "", err
	}
	return installOnce("node", string(lock), func(fresh string) error {
		for _, f := range []string{"node/package.json", "node/package-lock.json", "node/.npmrc"} {
			if err := copyInto(fresh, f); err != nil {
				return err
			}
		}
		return npmInstall(fresh)
	})
}

func npmInstall(dir string) error {
	var err error
	for range 2 {
		ctx, cancel := context.WithTimeout(context.Background(), npmLimit)
		cmd := exec.CommandContext(ctx, "npm", "ci")
		cmd.Dir = dir
		var out []byte
		out, err = cmd.CombinedOutput()
		cancel()
		if err == nil {
			return nil
		}
		err = fmt.Errorf("npm ci: %v\n%s", err, out)
	}
	return err
}

func copyInto(dir, file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, filepath.Base(file)), text, 0o644)
}
