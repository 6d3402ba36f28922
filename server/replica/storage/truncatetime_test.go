package storage

import (
	"testing"
	"time"
)

// TestSlowTruncation checks that a truncation may take several slow writes, and still ends the node if it hangs.
func TestSlowTruncation(t *testing.T) {
	for takes, want := range map[time.Duration]bool{50 * time.Second: false, WriteTimeMax + time.Second: true} {
		var now time.Duration
		var w *Watchdog
		disk, ended := NewMemory(), false
		w = NewWatchdog(WatchdogConfig{
			Clock: func() time.Duration { return now }, Fatal: func(error) { ended = true },
			InjectFault: func(string) error { now += takes; w.Check(); return nil },
		})
		stores, err := disk.Open(WAL, nil, nil)
		if err == nil {
			err = stores.WithWatchdog(w, disk).Log.DeleteRange(1, 1)
		}
		if err != nil || ended != want {
			t.Errorf("after %v the node ended: %v; error %v", takes, ended, err)
		}
	}
}
