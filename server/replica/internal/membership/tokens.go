package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
)

const (
	// tokensPerSecond is how many grants a cluster may make without getting near the tokens of a later one. Lua writes numbers
	// with 14 digits, and scripts may write their tokens that way: with this many that is exact until 2066.
	tokensPerSecond = 1 << 15
	// ClockedTokens is less than any token of a cluster whose tokens began by the clock, and more than other clusters reach.
	// Those keep their counter.
	ClockedTokens = 1 << 45
	// TokenFloorMax is the highest configured floor. Above it a restored cluster would soon have no tokens left.
	TokenFloorMax = 4_400_000_000_000_000
)

// A clock outside of these times is not set. Two clusters that begin with such a clock could have the same tokens: many machines
// without a battery begin in the same second at each start.
var (
	clockFrom  = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	clockUntil = time.Date(2065, 1, 1, 0, 0, 0, 0, time.UTC)
)

func isSet(wall int64) bool { return wall > clockFrom.UnixMicro() && wall < clockUntil.UnixMicro() }

// tokensBy returns how many tokens there are for the time from 1970 to a wall clock's time, in microseconds.
func tokensBy(wall int64) uint64 {
	u := uint64(max(wall, 0))
	return u/1e6*tokensPerSecond + u%1e6*tokensPerSecond/1e6
}

// TokenFloor returns the number above which the fencing tokens of a new cluster begin. wall is a wall clock in microseconds, and
// configured is the value of --token-floor, or 0. A restore and a recovery use it too, since the old cluster may have issued more tokens
// than its data shows.
//
// The floor is 2^15 for each second since 1970. With a configured floor it is at least that number plus 2^15 for each second since 2026,
// so two clusters with the same setting also differ. If the clock is not set, a configured floor is required, and it must be above all
// tokens issued by the clock.
//
// So tokens rise from one cluster to the next (promise 3), unless a cluster has averaged more than 32,768 grants a second over its life.
// A command that adds members to a key counts as one grant. 2^20 a second would be safer, but tokens would have 16 digits. Lua formats
// numbers with 14, so a script would round 100 tokens to one value.
func TokenFloor(wall int64, configured uint64) (uint64, error) {
	from := tokensBy(clockFrom.UnixMicro())
	if isSet(wall) {
		byClock := tokensBy(wall)
		if configured == 0 {
			return byClock, nil
		}
		return min(max(byClock, configured+byClock-from), fsm.TokenFloorMax), nil
	}
	if configured < from {
		return 0, fmt.Errorf("this machine's clock says %s: correct it, or set --token-floor above all fencing tokens that any resource has "+
			"seen, and to at least %d", time.UnixMicro(wall).UTC().Format(time.DateTime), from)
	}
	return configured, nil
}

func (m *Manager) tokenFloor() (uint64, error) { return TokenFloor(m.Wall(), m.Config.TokenFloor) }

// initialFloor returns the token floor of a new cluster, or 0 if no initial member has one. It uses the median of the clocks that are
// set, and the highest configured floor. A member that reports no clock has a fixed floor, or none.
func initialFloor(members map[string]*answer) uint64 {
	var walls []int64
	var configured, fixed uint64
	for _, a := range members {
		if isSet(a.Wall) {
			walls, configured = append(walls, a.Wall), max(configured, a.ConfiguredFloor)
		} else {
			fixed = max(fixed, a.TokenFloor)
		}
	}
	if len(walls) == 0 {
		return fixed
	}
	slices.Sort(walls)
	floor, _ := TokenFloor(walls[len(walls)/2], configured) // fails only for a clock that is not set
	return max(floor, fixed)
}

// ClusterRecord returns the record of a new cluster, with its id and the floor of its fencing tokens, for its first entry. A
// later term gets one with a higher floor: if old copies of disks have made up the majority, more tokens were given than
// the log knows of. It returns false if no record is due.
func (m *Manager) ClusterRecord() (fsm.BootstrapRecord, bool) {
	id, exists, last := m.Self.Get(), false, uint64(0)
	m.State.View(func(s *fsm.State) { exists, last = s.Cluster().Cluster != "", s.Tokens() })
	floor := id.TokenFloor
	if exists {
		if last < ClockedTokens {
			return fsm.BootstrapRecord{}, false
		}
		floor = m.termFloor(last)
	}
	return fsm.BootstrapRecord{Cluster: id.Cluster, Seats: id.Seats, Tokens: floor}, true
}

// termFloor returns the token floor of a new leader, and logs if the configured floor raises it above the last token. It doesn't use the
// leader's own clock: a fast one would raise the tokens above those of a later restore.
func (m *Manager) termFloor(last uint64) uint64 {
	now := m.Leader.TimeReached()
	floor, _ := TokenFloor(now, m.Config.TokenFloor) // 0 without a time and a configured floor: the tokens stay where they are
	if floor > max(last, tokensBy(now)) {
		m.Log.Info("--token-floor raises the fencing tokens permanently; pass it to restore and recover too",
			"from", last, "to", floor, "token_floor", m.Config.TokenFloor)
	}
	return floor
}
