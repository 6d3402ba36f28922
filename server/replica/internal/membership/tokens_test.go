package membership

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
)

// TestTokenFloor checks that the tokens of each later cluster are higher, also with the same floor. A clock that is not set
// can't ensure that, and is refused without a high floor.
func TestTokenFloor(t *testing.T) {
	now := time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC)
	at := func(when time.Time, floor uint64) (uint64, error) {
		return TokenFloor(when.UnixMicro(), floor)
	}
	for _, floor := range []uint64{0, 1, 1 << 45, tokensBy(now.UnixMicro()), tokensBy(now.UnixMicro()) + 1, 60_000_000_000_000, TokenFloorMax} {
		last := floor
		for _, later := range []time.Duration{0, time.Second, time.Hour, 30 * 365 * 24 * time.Hour} {
			got, err := at(now.Add(later), floor)
			if err != nil || got <= last || got >= fsm.TokenFloorMax {
				t.Errorf("floor %d after %v: %d, %v; the cluster before had %d", floor, later, got, err, last)
			}
			last = got
		}
	}
	for _, unset := range []time.Time{time.Unix(-5, 0), time.Unix(0, 0), time.Date(2000, 1, 1, 0, 0, 9, 0, time.UTC), time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)} {
		if got, err := at(unset, 0); err == nil || !strings.Contains(err.Error(), unset.UTC().Format(time.DateTime)) {
			t.Errorf("clock %v: %d, %v", unset, got, err)
		}
		if got, err := at(unset, 70_000_000_000_000); err != nil || got != 70_000_000_000_000 {
			t.Errorf("clock %v with a floor: %d, %v", unset, got, err)
		}
	}
}
