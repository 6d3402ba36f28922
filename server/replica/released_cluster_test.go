package replica

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/bubble"
)

// releases has the commit of each release, which names its files in testdata/released.
var releases = []string{"cf53a89", "3b3ef40", "e061b41", "fadba25e", "c6669693", "584f7691", "50dfbe5e", "b8f519dd"}

// releasedCluster is an unpacked archive of testdata/released/clusters: the directories of three killed nodes, of which n3 has missed
// the last writes. TestUpgradeByStoppingAll in tests/process writes the archives, with -store-released.
type releasedCluster struct {
	dir string

	Members map[string]string // Raft addresses by node id
	Replies map[string]string // the release's replies by command
	Token   int64             // the highest one granted
	Backup  []byte            // empty for 0.1.0, which had no such command
}

func unpackCluster(t *testing.T, release, store string) *releasedCluster {
	t.Helper()
	r := &releasedCluster{dir: unpack(t, filepath.Join("testdata", "released", "clusters", release+"-"+store+".tar.gz"))}
	description, err := os.ReadFile(filepath.Join(r.dir, "cluster.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(description, r); err != nil || len(r.Replies) == 0 {
		t.Fatalf("cluster.json has %d replies: %v", len(r.Replies), err)
	}
	return r
}

// plan returns the cluster with its former addresses, and no node started.
func (r *releasedCluster) plan(t *testing.T, store string) *cluster {
	return planCluster(t, len(r.Members), func(cfg *Config) {
		cfg.Dir, cfg.RaftListen, cfg.LogStore = filepath.Join(r.dir, cfg.NodeID), r.Members[cfg.NodeID], store
		for i, p := range cfg.Cluster {
			cfg.Cluster[i].Addr = r.Members[p.ID]
		}
	})
}

// check checks that a node gives the release's replies, refuses a held lock, and grants a higher token.
func (r *releasedCluster) check(t *testing.T, n *Node) {
	t.Helper()
	for line, want := range r.Replies {
		got := do(t, n, strings.Fields(line)...)
		if got.Kind == reply.Int {
			got.Str = strconv.FormatInt(got.Int, 10)
		}
		if got.Str != want {
			t.Errorf("%s: %s: got %+v, want %s", n.cfg.NodeID, line, got, want)
		}
	}
	wantReply(t, do(t, n, "lock.acquire", "missed:native", "rival", "1000"), reply.NullArray)
	granted := do(t, n, "lock.acquire", fmt.Sprint("after:", r.Token), "me", "1000")
	if len(granted.Elems) != 2 || granted.Elems[0].Int <= r.Token {
		t.Fatalf("%s granted %v, want a token above %d", n.cfg.NodeID, granted, r.Token)
	}
	r.Token = granted.Elems[0].Int
}

// TestReleasedClustersOpen starts two of the three nodes of each release, with each log store. The third returns after they have
// served. With n1 down the quorum needs the member that is behind; with n3 down, that member gets old and new entries at once.
func TestReleasedClustersOpen(t *testing.T) {
	bubble.Parallel(t)
	for _, release := range releases {
		for store, down := range map[string]int{"wal": 0, "bolt": 2} {
			runInVirtualTime(t, fmt.Sprintf("%s/%s/n%d down", release, store, down+1), func(t *testing.T) {
				r := unpackCluster(t, release, store)
				c := r.plan(t, store)
				c.start(1)
				c.start(2 - down)
				c.ready()
				r.check(t, c.nodes[1])
				r.check(t, c.nodes[2-down])
				ready(t, c.start(down))
				r.check(t, c.nodes[down])
				c.awaitEqualStates()
			})
		}
	}
}

// TestReleasedClusterBackupsRestore checks that the backup of each release's cluster is restored with all locks and tokens.
func TestReleasedClusterBackupsRestore(t *testing.T) {
	bubble.Parallel(t)
	for _, release := range releases[1:] {
		runInVirtualTime(t, release, func(t *testing.T) {
			r := unpackCluster(t, release, "bolt") // the smaller archive
			cfg := testConfig(t, "n1", t.TempDir())
			if _, err := RestoreBackupFrom(bytes.NewReader(r.Backup), release, cfg, 0); err != nil {
				t.Fatal(err)
			}
			n := start(t, cfg)
			ready(t, n)
			r.check(t, n)
		})
	}
}
