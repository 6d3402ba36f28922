package stats

import (
	"testing"
	"time"
)

// Under load each run may be slow: noting one must cost little.
func TestSlowLogIsCheap(t *testing.T) {
	l := &New().SlowLog
	args := []string{"SET", "lock", "owner", "NX", "PX", "30000"}
	for range SlowLogMax {
		l.Note(args, "127.0.0.1:1", "worker", time.Second)
	}
	if n := testing.AllocsPerRun(1000, func() { l.Note(args, "127.0.0.1:1", "worker", time.Second) }); n > float64(len(args)) {
		t.Errorf("%v allocations for an entry, want one for each argument at most", n)
	}
}
