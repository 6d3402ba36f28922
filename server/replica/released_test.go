package replica

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/bubble"
)

// releasedReplies has commands and their replies for archives in testdata/released.
var releasedReplies = map[string]map[string]reply.Value{
	"cf53a89-log": {
		"lock.token door": reply.Integer(1), "lock.token native": reply.Integer(8), "lock.token insession": reply.Integer(14),
		"session.keepalive 13": reply.Integer(1),
	},
	"cf53a89-snapshot": {
		"lock.token door": reply.Integer(2), "get door": reply.String("alice"), "pttl door": reply.Integer(86_400_000),
		"lock.token native": reply.Integer(3), "lock.token readers": reply.Integer(5), "lock.token insession": reply.Integer(12),
		"hget hash g": reply.String("2"), "lindex list 2": reply.String("c"), "scard set": reply.Integer(3),
		"zcount zset 1.5 1.5": reply.Integer(1), "session.keepalive 11": reply.Integer(1),
		"evalsha fd758d1589d044dd850a6f05d52f2eefd27f033f 1 door": reply.String("alice"),
		// These are in the log behind the snapshot.
		"get later": reply.String("carol"), "lock.token later": reply.Integer(17), "get count": reply.String("2"),
	},
	"3b3ef40-snapshot": {
		"lock.token door alice": reply.Integer(58923402451712), "lock.token native": reply.Integer(58923402451717),
		"lock.token insession": reply.Integer(58923402451718), "session.keepalive 58923402451711": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58923402451725),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
		// Stored members have the token of their key.
		"lock.token h f2": reply.Integer(58923402451713), "lock.token z b": reply.Integer(58923402451716),
		"lock.token leased a": reply.Integer(58923402451722),
	},
	"e061b41-log": {
		"lock.token door alice": reply.Integer(58929300418214), "lock.token native": reply.Integer(58929300418219),
		"lock.token insession": reply.Integer(58929300418220), "session.keepalive 58929300418213": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58929300418228), "lock.token h f3": reply.Integer(58929300418225),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"e061b41-snapshot": {
		"lock.token door alice": reply.Integer(58929300499757), "lock.token native": reply.Integer(58929300499762),
		"lock.token insession": reply.Integer(58929300499763), "session.keepalive 58929300499756": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58929300499771), "lock.token h f3": reply.Integer(58929300499768),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"fadba25e-log": {
		"lock.token door alice": reply.Integer(58939140790733), "lock.token native": reply.Integer(58939140790738),
		"lock.token insession": reply.Integer(58939140790739), "session.keepalive 58939140790732": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58939140790747), "lock.token h f3": reply.Integer(58939140790744),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"fadba25e-snapshot": {
		"lock.token door alice": reply.Integer(58939140829679), "lock.token native": reply.Integer(58939140829684),
		"lock.token insession": reply.Integer(58939140829685), "session.keepalive 58939140829678": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58939140829693), "lock.token h f3": reply.Integer(58939140829690),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"c6669693-log": {
		"lock.token door alice": reply.Integer(58944083729283), "lock.token native": reply.Integer(58944083729288),
		"lock.token insession": reply.Integer(58944083729289), "session.keepalive 58944083729282": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58944083729297), "lock.token h f3": reply.Integer(58944083729294),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"c6669693-snapshot": {
		"lock.token door alice": reply.Integer(58944083879259), "lock.token native": reply.Integer(58944083879264),
		"lock.token insession": reply.Integer(58944083879265), "session.keepalive 58944083879258": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58944083879273), "lock.token h f3": reply.Integer(58944083879270),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"584f7691-log": {
		"lock.token door alice": reply.Integer(58950971940397), "lock.token native": reply.Integer(58950971940402),
		"lock.token insession": reply.Integer(58950971940403), "session.keepalive 58950971940396": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58950971940411), "lock.token h f3": reply.Integer(58950971940408),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"584f7691-snapshot": {
		"lock.token door alice": reply.Integer(58950972037008), "lock.token native": reply.Integer(58950972037013),
		"lock.token insession": reply.Integer(58950972037014), "session.keepalive 58950972037007": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58950972037022), "lock.token h f3": reply.Integer(58950972037019),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"50dfbe5e-log": {
		"lock.token door alice": reply.Integer(58954803608270), "lock.token native": reply.Integer(58954803608275),
		"lock.token insession": reply.Integer(58954803608276), "session.keepalive 58954803608269": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58954803608284), "lock.token h f3": reply.Integer(58954803608281),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"50dfbe5e-snapshot": {
		"lock.token door alice": reply.Integer(58954803642369), "lock.token native": reply.Integer(58954803642374),
		"lock.token insession": reply.Integer(58954803642375), "session.keepalive 58954803642368": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58954803642383), "lock.token h f3": reply.Integer(58954803642380),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"b8f519dd-log": {
		"lock.token door alice": reply.Integer(58967396361779), "lock.token native": reply.Integer(58967396361784),
		"lock.token insession": reply.Integer(58967396361785), "session.keepalive 58967396361778": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58967396361793), "lock.token h f3": reply.Integer(58967396361790),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
	"b8f519dd-snapshot": {
		"lock.token door alice": reply.Integer(58967396510124), "lock.token native": reply.Integer(58967396510129),
		"lock.token insession": reply.Integer(58967396510130), "session.keepalive 58967396510123": reply.Integer(1),
		"lock.token seatlock": reply.Integer(58967396510138), "lock.token h f3": reply.Integer(58967396510135),
		"evalsha f2180f334e61b6cd9beecd7eb4721473daaa9f4e 1 door": reply.String("alice"),
	},
}

// TestReleasedDataOpens checks that the whole data of a released version can be read, and that its tokens continue. Each
// archive is the data directory of a stopped node, named after the commit that wrote it.
func TestReleasedDataOpens(t *testing.T) {
	bubble.Parallel(t)
	for archive, want := range releasedReplies {
		runInVirtualTime(t, archive, func(t *testing.T) {
			n := start(t, testConfig(t, "n1", unpack(t, filepath.Join("testdata", "released", archive+".tar.gz"))))
			ready(t, n)
			highest := int64(0)
			for line, value := range want {
				got := do(t, n, strings.Fields(line)...)
				switch {
				case strings.HasPrefix(line, "pttl"): // less the time since the start
					if got.Int <= 0 || got.Int > value.Int {
						t.Errorf("%s: got %v, want at most %v", line, got, value)
					}
				case fmt.Sprint(got) != fmt.Sprint(value):
					t.Errorf("%s: got %v, want %v", line, got, value)
				}
				if strings.HasPrefix(line, "lock.token") {
					highest = max(highest, value.Int)
				}
			}
			granted := do(t, n, "lock.acquire", "new", "dave", "1000")
			if len(granted.Elems) != 2 || granted.Elems[0].Int <= highest {
				t.Errorf("the next grant is %v, want a token above %d", granted, highest)
			}
		})
	}
}

// unpack returns a new directory with the files of an archive.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	plain, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for files := tar.NewReader(plain); ; {
		head, err := files.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		if head.Typeflag == tar.TypeDir {
			continue
		}
		data, err := io.ReadAll(files)
		path := filepath.Join(dir, head.Name)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}
