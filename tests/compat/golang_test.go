package compat_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

const (
	redsyncPools      = "Pass one pool, or one for each seat."
	rueidislockAccess = "~rueidislock:?:team:*"
	rueidislockHides  = "it hides the owner, and cancels its context only after the lock is lost"
)

var golang = &toolchain{
	name:    "golang",
	prepare: prepareGo,
	libraries: append([]library{
		{Name: "redsync/go-redis", Language: "Go", Masters: true, Finds: sentinelOrCluster, Address: redsyncPools, TokenCode: "redsync-go-redis",
			Quirks: "Each attempt times out after 5 % of the lease (`WithTimeoutFactor`). If a master can be down, set `DialerRetries: 1` in go-redis."},
		{Name: "redsync/redigo", Language: "Go", Masters: true, Address: redsyncPools, TokenCode: "redsync-redigo"},
		{Name: "redsync/rueidis", Language: "Go", Masters: true, Finds: []string{bySentinels}, Address: redsyncPools, TokenCode: "redsync-rueidis",
			Quirks: "Give rueidis one address, or use Sentinel. It asks for cluster slots even with one address, so Redfence tells it that there is no cluster. " +
				"`DisableCache: true` saves a tracked connection."},
		{Name: "bsm/redislock", Language: "Go", TokenCode: "bsm-redislock"},
		{Name: "rueidislock", Language: "Go", Access: rueidislockAccess,
			NoToken: rueidislockHides,
			Quirks: "Set `FallbackSETPX: true`, or the expiry depends on the client's wall clock (`PXAT`). An extension always depends on it (`PEXPIREAT`). " +
				"Raise `TryNextAfter`: the default of 20 ms is short."},
		{Name: "rueidislock/PXAT", Language: "Go", Access: rueidislockAccess,
			NoToken: rueidislockHides, Quirks: "These are the default settings: the expiry depends on the client's wall clock."},
	}, spokenLibraries...),
	snippets: []snippet{
		{Title: "redsync on go-redis", File: "snippet/redsync/main.go", run: goRun},
		{Title: "redsync on go-redis, Sentinel", Finds: bySentinels, File: "snippet/sentinel/main.go", run: goRun},
		{Title: "redsync on go-redis, Cluster", Finds: inCluster, File: "snippet/cluster/main.go", run: goRun},
		{Title: "redsync on go-redis, TLS and a user", Access: ownNames, File: "snippet/tls/main.go", run: goRun},
		{Title: "bsm/redislock", File: "snippet/redislock/main.go", run: goRun},
	},
}

func prepareGo(t *testing.T) (runner, error) {
	program := filepath.Join(testenv.Root(t), "tmp", "compat", "golang") // Go links it again only after a change
	cmd := exec.Command("go", "build", "-o", program, ".")
	cmd.Dir = "golang"
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build: %v\n%s", err, out)
	}
	return func(args ...string) *exec.Cmd { return exec.Command(program, args...) }, nil
}

func goRun(_ runner, file string) *exec.Cmd {
	cmd := exec.Command("go", "run", file)
	cmd.Dir = "golang"
	return cmd
}
