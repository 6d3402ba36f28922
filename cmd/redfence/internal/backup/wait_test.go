package backup

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/tests/bubble"
)

func TestWaitForLeases(t *testing.T) {
	const second, hour = 1_000_000, 3600_000_000
	short := fsm.Lease{Name: "short", Min: second, Max: 20 * second}
	medium := fsm.Lease{Name: "medium", Min: 95 * second, Max: 95 * second}
	renewed := fsm.Lease{Name: "renewed", Min: 20 * second, Max: 48 * hour}
	long := fsm.Lease{Name: "long", Min: hour, Max: hour}
	const refused = -1
	for _, c := range []struct {
		flags  string
		isOld  bool
		leases []fsm.Lease
		want   time.Duration
		output string
		named  int
	}{
		{"", false, nil, time.Minute, "1m00s left\n50s left\n", 0},
		{"", false, []fsm.Lease{short}, time.Minute, "10s left\n", 0},
		{"", false, []fsm.Lease{medium, short, renewed}, 95 * time.Second, "15s left\n5s left\n", 0},
		{"", false, []fsm.Lease{renewed, medium, long}, refused, "  long: 1h00m\n  renewed: 20s to 2d00h\nthe former cluster has granted a lease of 1h00m", 2},
		{"", false, append(slices.Repeat([]fsm.Lease{renewed}, 99), long), refused, "longest:\n  long: 1h00m\n", leasesNamed},
		{"", true, []fsm.Lease{short}, refused, "before version 0.9.0", 0},
		{"--wait 30s", false, []fsm.Lease{short, medium}, 30 * time.Second, "1 lease may last longer than --wait", 1},
		{"--wait 1h", false, []fsm.Lease{long, renewed}, time.Hour, "1h00m left\n", 0},
		{"--wait 1h", true, []fsm.Lease{long, renewed}, time.Hour, "  renewed: 20s to 2d00h\n", 1},
		{"--wait 0s", true, []fsm.Lease{long}, 0, "", 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			var out strings.Builder
			var w leaseWait
			cmd := new(cobra.Command)
			cmd.SetErr(&out)
			w.bind(cmd)
			if err := cmd.ParseFlags(strings.Fields(c.flags)); err != nil {
				t.Fatal(err)
			}
			began, took := time.Now(), time.Duration(refused)
			if wait, err := w.planner(terminal.StartProgress(io.Discard, nil))(slices.Values(c.leases), !c.isOld); err != nil {
				out.WriteString(err.Error())
			} else {
				wait()
				took = time.Since(began)
			}
			if took != c.want || !strings.Contains(out.String(), c.output) || strings.Count(out.String(), "\n  ") != c.named {
				t.Errorf("%+v: waited %v, and printed:\n%s", c, took, &out)
			}
		})
	}
}
