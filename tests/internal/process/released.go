package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// The commits whose data every later version opens.
const (
	FirstRelease   = "cf53a89"
	SecondRelease  = "3b3ef40"
	ThirdRelease   = "e061b41"
	FourthRelease  = "fadba25e"
	FifthRelease   = "c6669693"
	SixthRelease   = "584f7691"
	SeventhRelease = "50dfbe5e"
	EighthRelease  = "b8f519dd"

	// PreviousRelease is the one whose nodes, proxies, clients and programs work with this version.
	PreviousRelease = EighthRelease
	// PreviousEntryVersion is the newest version of entries that PreviousRelease reads.
	PreviousEntryVersion = 19
	// RefusedRelease is the newest one whose nodes and proxies this version refuses.
	RefusedRelease = SeventhRelease
)

// Releases has the commit of each release, the oldest first.
var Releases = []string{FirstRelease, SecondRelease, ThirdRelease, FourthRelease, FifthRelease, SixthRelease, SeventhRelease, EighthRelease}

// building is held while one is built: tests that run in parallel need the same.
var building sync.Mutex

// Released returns the binary of an earlier commit, built from the repository's history and kept with its source. It skips the test
// without that history.
func Released(tb testing.TB, commit string) string {
	tb.Helper()
	building.Lock()
	defer building.Unlock()
	source := testenv.Source(tb, commit)
	bin := filepath.Join(source, "bin", "redfence")
	if _, err := os.Stat(bin); err == nil {
		return bin
	}
	partial := fmt.Sprint(bin, ".", os.Getpid()) // another process may build it at the same time
	build := exec.Command("go", "build", "-C", source, "-buildvcs=false",
		"-ldflags", "-X main.version="+commit, "-o", partial, "./cmd/redfence")
	if out, err := build.CombinedOutput(); err != nil {
		tb.Fatalf("the binary of commit %s: %v\n%s", commit, err, out)
	}
	if err := os.Rename(partial, bin); err != nil {
		tb.Fatal(err)
	}
	return bin
}
