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
	medium := fsm.Lease{Name: "medium", Min: 5 * second, Max: 95 * second}
	renewed := fsm.Lease{Name: "renewed", Min: 20 * second, Max: 48 * hour}
	long := fsm.Lease{Name: "long", Min: hour, Max: hour}
	for _, c := range []struct {
		flags  string
		leases []fsm.Lease
		want   time.Duration
		output string
		named  int
	}{
		{"", nil, time.Minute, "1m00s left\n50s left\n", 0},
		{"", []fsm.Lease{short}, time.Minute, "10s left\n", 0},
		{"", []fsm.Lease{medium, short}, 95 * time.Second, "15s left\n5s left\n", 0},
		{"", []fsm.Lease{renewed, medium, long}, 5 * time.Minute, "  long: 1h00m\n  renewed: 20s to 2d00h\n", 2},
		{"", append(slices.Repeat([]fsm.Lease{renewed}, 99), long), 5 * time.Minute, "longest:\n  long: 1h00m\n", leasesNamed},
		{"--wait 30s", []fsm.Lease{short, medium}, 30 * time.Second, "1 lease may outlast", 1},
		{"--wait 1h", []fsm.Lease{long}, time.Hour, "1h00m left\n", 0},
		{"--wait 0s", []fsm.Lease{long}, 0, "", 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			var out strings.Builder
			var wait leaseWait
			cmd := new(cobra.Command)
			cmd.SetErr(&out)
			wait.bind(cmd)
			if err := cmd.ParseFlags(strings.Fields(c.flags)); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			wait.after(terminal.StartProgress(io.Discard, nil))(slices.Values(c.leases))
			if took := time.Since(began); took != c.want || !strings.Contains(out.String(), c.output) || strings.Count(out.String(), "\n  ") != c.named {
				t.Errorf("%+v: waited %v, and printed:\n%s", c, took, &out)
			}
		})
	}
}
