package compat_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

const (
	rueidislockAccess = "~rueidislock:?:team:*"
	rueidislockHides  = "it hides the owner"
)

var golang = &toolchain{
	name:    "golang",
	prepare: prepareGo,
	libraries: append([]library{
		{Name: "redsync/go-redis", Language: "Go", Masters: true, Finds: sentinelOrCluster, TokenCode: "redsync-go-redis",
			Quirks: "An attempt times out after 5 % of the lease (`WithTimeoutFactor`)."},
		{Name: "redsync/redigo", Language: "Go", Masters: true, TokenCode: "redsync-redigo"},
		{Name: "redsync/rueidis", Language: "Go", Masters: true, Finds: []string{bySentinels}, TokenCode: "redsync-rueidis"},
		{Name: "bsm/redislock", Language: "Go", TokenCode: "bsm-redislock"},
		{Name: "rueidislock", Language: "Go", Access: rueidislockAccess,
			NoToken: rueidislockHides,
			Quirks:  "Raise `TryNextAfter` from 20 ms. Set `FallbackSETPX: true`, or an acquire depends on the client's wall clock, as each extension does."},
		{Name: "rueidislock/PXAT", Language: "Go", Access: rueidislockAccess,
			NoToken: rueidislockHides},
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
