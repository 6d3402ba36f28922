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
	universalToken = "Prepend any `keyPrefix` to the key."
	semaphoreToken = "It fences only with a limit of 1."
	ioredis4User   = "ioredis 4 needs the option `username` for a login."
)

var node = &toolchain{
	name:    "node",
	prepare: prepareNode,
	libraries: []library{
		{Name: "redlock 3/ioredis 4", Language: "Node", Masters: true, TokenCode: "node-redlock",
			Quirks: ioredis4User},
		{Name: "redlock 4/ioredis 5", Language: "Node", Masters: true, TokenCode: "node-redlock"},
		{Name: "redlock 5/ioredis 5", Language: "Node", Finds: sentinelOrCluster, Masters: true, TokenCode: "node-redlock", Quirks: redlock5Quirks},
		{Name: "redlock 5/ioredis 6", Language: "Node", Masters: true, TokenCode: "node-redlock", Quirks: redlock5Quirks},
		{Name: "redlock 5/iovalkey", Language: "Node", Masters: true, TokenCode: "node-redlock", Quirks: redlock5Quirks},
		{Name: "@sesamecare-oss/redlock", Language: "Node", Masters: true, TokenCode: "node-redlock", Token: "Inside `using`, `lock` is `context.lock`."},
		{Name: "redis-semaphore, Mutex", Language: "Node", Access: "~mutex:team:*", TokenCode: "redis-semaphore-mutex"},
		{Name: "redis-semaphore, RedlockMutex", Language: "Node", Access: "~mutex:team:*", Masters: true,
			TokenCode: "redis-semaphore-mutex"},
		{Name: "redis-semaphore, Semaphore", Language: "Node", Access: "~semaphore:team:*",
			TokenCode: "redis-semaphore", Token: semaphoreToken,
			Quirks: clientClocks},
		{Name: "redis-semaphore, RedlockSemaphore", Language: "Node", Access: "~semaphore:team:*", Masters: true,
			TokenCode: "redis-semaphore", Token: semaphoreToken,
			Quirks: clientClocks},
		{Name: "redlock-universal/ioredis", Language: "Node", Masters: true, TokenCode: "universal-ioredis", Token: universalToken},
		{Name: "redlock-universal/node-redis 4", Language: "Node", Masters: true, TokenCode: "universal-node-redis", Token: universalToken},
		{Name: "redlock-universal/node-redis 5", Language: "Node", Masters: true, TokenCode: "universal-node-redis", Token: universalToken},
		{Name: "redlock-universal/node-redis 6", Language: "Node", Finds: sentinelOrCluster, Masters: true, TokenCode: "universal-node-redis", Token: universalToken},
		{Name: "redlock-universal/GLIDE", Language: "Node", TokenCode: "universal-glide", Token: universalToken,
			Quirks: "Raise GLIDE's `requestTimeout` from 250 ms."},
		{Name: "simple-redis-mutex", Language: "Node", Access: "~@simple-redis-mutex:lock-team:* ~@simple-redis-mutex:fencing-tokens ~@simple-redis-mutex:locks-releases &@simple-redis-mutex:locks-releases",
			NoToken: "it increments its `fencingToken` after the grant"},
		{Name: "@microfleet/ioredis-lock", Language: "Node", TokenCode: "ioredis-lock"},
		{Name: "ioredis-lock", Language: "Node", TokenCode: "ioredis-lock", Quirks: ioredis4User},
		{Name: "redislock", Language: "Node", TokenCode: "ioredis-lock"},
		{Name: "redis-lock", Language: "Node", Access: "~lock.team:*", NoToken: "it hides the owner",
			None: map[string]string{
				"contended": alwaysWaits,
				"extend":    cannotExtend,
				"foreign":   deletesAnyLock,
			}},
	},
	snippets: []snippet{
		{Title: "redlock on ioredis", File: "snippet/redlock.mjs", run: nodeRun},
		{Title: "redlock on ioredis, Sentinel", Finds: bySentinels, File: "snippet/sentinel.mjs", run: nodeRun},
		{Title: "redlock on ioredis, Cluster", Finds: inCluster, File: "snippet/cluster.mjs", run: nodeRun},
		{Title: "redlock on ioredis, TLS and a user", Access: ownNames, File: "snippet/tls.mjs", run: nodeRun},
		{Title: "redlock-universal on node-redis", File: "snippet/universal.mjs", run: nodeRun},
	},
}

const (
	redlock5Quirks = "Version 5 can't extend after a wait longer than the lease, and [keeps the votes](moving.md#libraries) of a failed attempt."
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
