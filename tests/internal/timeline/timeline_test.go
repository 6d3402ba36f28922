package timeline

import (
	"fmt"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// run is a test whose result is given, and whose output is kept.
type run struct {
	testing.TB
	failed bool
	end    func()
	output string
}

func (r *run) Failed() bool     { return r.failed }
func (r *run) Cleanup(f func()) { r.end = f }
func (r *run) Log(args ...any)  { r.output += fmt.Sprint(args...) }

func TestPrintsOnlyAFailedRun(t *testing.T) {
	const all = "timeline:\n00:00.000000 >>> crash n1\n01:01.500000 level=DEBUG msg=election term=2\n"
	for failed, want := range map[bool]string{false: "", true: all} {
		bubble.Test(t, func(t *testing.T) {
			r := &run{failed: failed}
			l := New(r)
			l.Note("crash %s", "n1")
			<-time.After(61500 * time.Millisecond)
			l.Logger().Debug("election", "term", 2)
			r.end()
			if r.output != want {
				t.Errorf("failed=%v: the output is %q, want %q", failed, r.output, want)
			}
		})
	}
}
