package fsm

import "github.com/redfence/redfence/fsm/internal/rule"

// A restored cluster must wait until the leases that were granted after its backup have expired. The backup can't have them, and may
// fall between two jobs. So the state remembers the longest lease of the recent past, as the best estimate. Any key with a TTL counts,
// since any key can be a lock.

// recentLeases has the longest lease of two consecutive periods. It never changes: noteLease replaces it.
type recentLeases struct {
	// since is the lease clock at the start of the current period. The first lease after leasePeriod begins the next one.
	since int64

	// current and previous are the longest leases of the two periods.
	current, previous notedLease

	// partialUntil is the lease clock until which an upgraded cluster may have granted a longer lease before it began to note them.
	partialUntil int64
}

// notedLease is a lease that was granted or renewed.
type notedLease struct {
	name   string // as in Lease
	length int64  // microseconds, with the lock's delay; 0 for no lease
}

// RemembersLeases reports whether Leases includes the longest recent lease. The data of older versions lacks it, and so does that of
// the first period after an upgrade.
func (s *State) RemembersLeases() bool {
	return rule.LeasesRemembered.In(s.format) && s.clock.now >= s.recentLeases.partialUntil
}

// noteLeasesOf notes the leases of a record that has just been stored. replaceHolder notes those of a shared lock's holders.
func (s *State) noteLeasesOf(d *database, r *record) {
	s.noteLease(d, r.key, r.deadline, r.options)
	if h := hashIn(r); h != nil && h.Leased() > 0 {
		s.noteLease(d, r.key, h.LastExpired(never), nil)
	}
}

// noteLease notes the lease of a key that ends at deadline, or with the session in options.
func (s *State) noteLease(d *database, key string, deadline int64, options *lockOptions) {
	length := deadline - s.clock.now
	if deadline == never {
		length = s.ttlOf(0, options) * 1000
	}
	if length <= 0 || !rule.LeasesRemembered.In(s.format) {
		return
	}
	delay := options.delayMicros()
	length = min(length, leaseMicrosMax-delay) + delay
	isNewPeriod := s.clock.now-s.recentLeases.since >= leasePeriod
	if length <= s.recentLeases.current.length && !isNewPeriod {
		return
	}
	recent := *s.recentLeases
	if isNewPeriod {
		recent.since = s.clock.now
		recent.previous = recent.current
	}
	recent.current = notedLease{describeKey(uint64(d.order), key), length}
	s.recentLeases = &recent
}

// longest returns the longest recent lease. Its length is 0 if there was none.
func (r *recentLeases) longest() notedLease {
	if r.previous.length > r.current.length {
		return r.previous
	}
	return r.current
}

func (r *recentLeases) write(sw *snapshotWriter) {
	sw.int(r.partialUntil)
	sw.int(r.since)
	for _, l := range []notedLease{r.current, r.previous} {
		sw.text(l.name)
		sw.int(l.length)
	}
}

func readRecentLeases(sr *snapshotReader) *recentLeases {
	r := &recentLeases{partialUntil: sr.int(), since: sr.int()}
	r.current = notedLease{sr.text(), sr.int()}
	r.previous = notedLease{sr.text(), sr.int()}
	return r
}
