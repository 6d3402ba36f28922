package compat_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
)

const (
	redsyncPools      = "one pool; for seats several"
	rueidislockAccess = "~rueidislock:?:team:*"
	rueidislockHides  = "it hides the owner, and its context learns of a loss only afterwards"
)

var golang = &toolchain{
	name:    "golang",
	prepare: prepareGo,
	libraries: append([]library{
		{Name: "redsync/go-redis", Language: "Go", Masters: true, Finds: sentinelOrCluster, Address: redsyncPools, TokenCode: "redsync-go-redis",
			Quirks: "gives each try 5 % of the lease (`WithTimeoutFactor`); set go-redis to `DialerRetries: 1` where a master may be down"},
		{Name: "redsync/redigo", Language: "Go", Masters: true, Address: redsyncPools, TokenCode: "redsync-redigo"},
		{Name: "redsync/rueidis", Language: "Go", Masters: true, Finds: []string{bySentinels}, Address: redsyncPools, TokenCode: "redsync-rueidis",
			Quirks: "`DisableCache: true` saves a tracked connection; of several addresses without a Sentinel rueidis makes no client: Redfence tells it that there is no cluster, since it asks with one address too"},
		{Name: "bsm/redislock", Language: "Go", TokenCode: "bsm-redislock"},
		{Name: "rueidislock", Language: "Go", Access: rueidislockAccess,
			NoToken: rueidislockHides,
			Quirks:  "`FallbackSETPX: true`, else the lease ends by the client's wall clock (PXAT), as an extended one does anyhow (PEXPIREAT); `TryNextAfter` of 20 ms is short"},
		{Name: "rueidislock/PXAT", Language: "Go", Access: rueidislockAccess,
			NoToken: rueidislockHides, Quirks: "as it is by default: the lease ends by the client's wall clock"},
	}, spokenLibraries...),
	snippets: []snippet{
		{Title: "redsync on go-redis", File: "snippet/redsync/main.go", run: goRun},
		{Title: "redsync on go-redis, Sentinel", Finds: bySentinels, File: "snippet/sentinel/main.go", run: goRun},
		{Title: "redsync on go-redis, Cluster", Finds: inCluster, File: "snippet/cluster/main.go", run: goRun},
		{Title: "bsm/redislock", File: "snippet/redislock/main.go", run: goRun},
	},
}

func prepareGo(t *testing.T) (runner, error) {
	program := filepath.Join(t.TempDir(), "golang")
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
