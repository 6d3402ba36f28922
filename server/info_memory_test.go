package server

import (
	"context"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/replica"
)

// TestUsedMemoryIsWhatMaxmemoryCounts checks the fields that Redis's memory alerts compare, after the data has shrunk.
func TestUsedMemoryIsWhatMaxmemoryCounts(t *testing.T) {
	f := newFake(t)
	s, err := New(f, Config{NodeID: "n1", MemoryMax: 8192})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	p := dial(t, (&testServer{Server: s}).listen(t, 0))
	f.setStatus(replica.Status{Memory: 4096})
	p.do("INFO memory")
	f.setStatus(replica.Status{Memory: 2048})
	got := p.do("INFO memory") + p.do("MEMORY STATS")
	for _, want := range []string{
		"used_memory:2048\r", "used_memory_human:2.00K", "used_memory_dataset:2048\r", "maxmemory:8192\r",
		"used_memory_peak:4096\r", "used_memory_peak_human:4.00K", "used_memory_heap:", "used_memory_heap_human:",
		"total.allocated\r\n:2048\r", "allocator.allocated",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}
