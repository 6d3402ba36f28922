package process_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

var storeReleased = flag.Bool("store-released", false, "have TestUpgradeByStoppingAll store the data of releases that "+storedClusters+" lacks")

// storedClusters has the archives that TestReleasedClustersOpen of package replica reads.
const storedClusters = "../../server/replica/testdata/released/clusters"

// TestUpgradeByStoppingAll kills three nodes of each release, and starts the binary under test on their data. One member stays down
// at first, so the quorum needs a member that has missed the last writes.
func TestUpgradeByStoppingAll(t *testing.T) {
	t.Parallel()
	for _, commit := range process.Releases {
		for _, store := range []string{"wal", "bolt"} {
			t.Run(commit+"/"+store, func(t *testing.T) {
				t.Parallel()
				c := startReleased(t, commit, "--log-store", store, "--snapshot-bytes=1mb")
				data := writeReleased(t, c, commit)
				if *storeReleased {
					data.store(t, c, filepath.Join(storedClusters, commit+"-"+store+".tar.gz"))
				}
				for _, n := range c.Nodes {
					n.Bin = ""
				}
				c.Nodes[1].Start()
				c.Nodes[2].Start()
				c.Ready()
				data.check(t, c)
				c.Nodes[0].Start()
				c.Ready()
				data.check(t, c)
				awaitOutput(t, c.Nodes[0], true, "equal", "cluster", "verify")
			})
		}
	}
}

// releasedData describes the data that a release has written. An archive has it as cluster.json.
type releasedData struct {
	Members map[string]string // Raft addresses by node id
	Replies map[string]string // the release's replies by command
	Token   int64             // the highest one granted
	Backup  []byte            // empty for 0.1.0, which had no such command
}

// writeReleased writes to a cluster of a release, and kills its nodes. A third of the data is in their snapshots, a third in their
// logs, and a third only in the logs of n1 and n2.
func writeReleased(t *testing.T, c *process.Cluster, commit string) *releasedData {
	d := &releasedData{Members: map[string]string{}, Replies: map[string]string{}}
	first := c.Nodes[0]
	d.write(t, first, "snapshot:")
	awaitSnapshots(t, c)
	run(t, first.Redis(), "del filler")
	d.write(t, first, "log:")
	run(t, c.Nodes[2].Redis(), "get log:plain") // so it has these entries
	c.Nodes[2].Kill()
	firstSuccess(t, first)
	d.write(t, first, "missed:")
	if commit != process.FirstRelease {
		d.Backup = takeBackup(t, first)
	}
	for _, n := range c.Nodes {
		d.Members[n.ID] = n.Raft
		n.Kill()
	}
	return d
}

// write stores each kind of lock and of data under a prefix, and records the node's replies to commands that read them.
func (d *releasedData) write(t *testing.T, n *process.Node, prefix string) {
	const day = "86400000"
	r := n.Redis()
	script, err := r.ScriptLoad(t.Context(), "return redis.call('get', '"+prefix+"plain')").Result()
	if err != nil {
		t.Fatal(err)
	}
	session := run(t, r, "session.open "+day)
	expand := strings.NewReplacer("@", prefix, "DAY", day, "SESSION-ID", session, "SHA", script).Replace
	for _, addr := range n.Seats {
		seat := process.NewClient(addr)
		run(t, seat, expand("set @redlock alice nx px DAY"))
		seat.Close()
	}
	for _, line := range []string{
		"set @plain alice nx px DAY", "hset @hash f 1 g 2", "rpush @list a b c", "sadd @set a b", "zadd @zset 1.5 a", "incrby @count 7",
		"lock.acquire @native alice DAY", "lock.acquire @session alice 0 session SESSION-ID",
		"lock.acquire @shared alice DAY shared", "lock.acquire @shared bob DAY shared", "lock.acquire @permits alice DAY permits 2",
		"lock.acquire @released alice DAY",
	} {
		run(t, r, expand(line))
	}
	d.Token, err = strconv.ParseInt(run(t, r, expand("lock.token @released")), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	run(t, r, expand("lock.release @released alice"))
	for _, line := range []string{
		"lock.token @plain alice", "lock.token @redlock", "lock.token @hash", "lock.token @native alice", "lock.token @session alice",
		"lock.token @shared alice", "lock.token @shared bob", "lock.token @permits alice", "exists @released",
		"evalsha SHA 0", "hget @hash g", "lindex @list 2", "scard @set", "zcount @zset 1.5 1.5", "get @count",
		"session.keepalive SESSION-ID",
	} {
		d.Replies[expand(line)] = run(t, r, expand(line))
	}
}

// check checks that each running node gives the release's replies, refuses a held lock, and grants a higher token.
func (d *releasedData) check(t *testing.T, c *process.Cluster) {
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		r := n.Redis()
		for line, want := range d.Replies {
			if got := run(t, r, line); got != want {
				t.Errorf("%s: %s: got %s, want %s", n.ID, line, got, want)
			}
		}
		if err := r.Do(t.Context(), "lock.acquire", "missed:native", "rival", 1000).Err(); !errors.Is(err, redis.Nil) {
			t.Errorf("%s: a rival for a held lock got %v, want null", n.ID, err)
		}
		grant, err := r.Do(t.Context(), "lock.acquire", fmt.Sprint("after:", d.Token), "me", 1000).Int64Slice()
		if err != nil || grant[0] <= d.Token {
			t.Fatalf("%s granted %v (%v), want a token above %d", n.ID, grant, err, d.Token)
		}
		d.Token = grant[0]
	}
}

// store writes an archive with cluster.json and a directory for each node. It keeps an archive that exists.
func (d *releasedData) store(t *testing.T, c *process.Cluster, archive string) {
	if _, err := os.Stat(archive); err == nil {
		return
	}
	dir := t.TempDir()
	description, err := json.Marshal(d)
	testenv.WriteFile(t, dir, "cluster.json", string(description))
	for _, n := range c.Nodes {
		err = errors.Join(err, os.CopyFS(filepath.Join(dir, n.ID), os.DirFS(n.Dir)))
	}
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	files := tar.NewWriter(zipped)
	if err := errors.Join(err, files.AddFS(os.DirFS(dir)), files.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(archive, packed.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// run returns the reply to a command whose arguments have no spaces. An error or a null fails the test.
func run(t *testing.T, r *redis.Client, line string) string {
	t.Helper()
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	value, err := r.Do(t.Context(), args...).Result()
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return fmt.Sprint(value)
}

// takeBackup returns a backup that a node's own binary has taken from it.
func takeBackup(t *testing.T, n *process.Node) []byte {
	file := filepath.Join(t.TempDir(), "backup")
	if out, err := exec.Command(n.Bin, "backup", file, "--addr", n.Client).CombinedOutput(); err != nil {
		t.Fatalf("backup: %v\n%s", err, out)
	}
	backup, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return backup
}

// awaitSnapshots writes the key "filler" until each node has a snapshot with all entries so far. An older one, from a restore or from
// a join, doesn't count.
func awaitSnapshots(t *testing.T, c *process.Cluster) {
	t.Helper()
	committed, err := strconv.ParseUint(c.Leader().Info("commit_index"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		process.Until(t, n.ID+" takes a snapshot", func() bool {
			set(t, n, "filler", strings.Repeat("x", 100_000))
			files, _ := filepath.Glob(filepath.Join(n.Dir, "snapshots", "*.snap"))
			// A name begins with the index, in 20 digits.
			return len(files) > 0 && filepath.Base(slices.Max(files)) > fmt.Sprintf("%020d", committed)
		})
	}
}
