package serve

import (
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/node"
)

func TestFitMemory(t *testing.T) {
	const mb = 1 << 20
	for name, tt := range map[string]struct {
		limit, given              int64 // given is --maxmemory, -1 for none
		records, replies, buffers int64
		clients                   int
		warning                   string
	}{
		"no limit":       {0, -1, 0, 256 * mb, 0, 10_000, ""},
		"small":          {256 * mb, -1, 64 * mb, 16 * mb, 16 * mb, 2048, ""},
		"large":          {16384 * mb, -1, 4096 * mb, 256 * mb, 1024 * mb, 10_000, ""},
		"too small":      {64 * mb, -1, 16 * mb, 16 * mb, 16 * mb, 512, "too low"},
		"given":          {256 * mb, 80 * mb, 80 * mb, 16 * mb, 16 * mb, 2048, ""},
		"given too much": {256 * mb, 128 * mb, 128 * mb, 16 * mb, 16 * mb, 2048, "maxmemory=128mb fits=85mb limit=256mb"},
		"given no limit": {256 * mb, 0, 0, 16 * mb, 16 * mb, 2048, "--maxmemory doesn't fit"},
	} {
		var log strings.Builder
		c := node.DefaultConfig()
		c.Log, c.MaxMemory = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})), max(0, tt.given)
		fitMemory(&c, tt.limit, func(flag string) bool { return flag == "maxmemory" && tt.given >= 0 })
		if c.MaxMemory != tt.records || c.ReplyMemory != tt.replies || c.BufferMemory != tt.buffers || c.MaxClients != tt.clients || c.Validate() != nil {
			t.Errorf("%s: records %d, replies %d, buffers %d, %d clients, %v", name, c.MaxMemory, c.ReplyMemory, c.BufferMemory, c.MaxClients, c.Validate())
		}
		if got := log.String(); !strings.Contains(got, tt.warning) || tt.warning == "" && got != "" {
			t.Errorf("%s: the log has %q, want %q", name, got, tt.warning)
		}
	}
}

func TestLimitHeap(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	t.Setenv("GOMEMLIMIT", "off")
	limitHeap(1 << 30)
	if debug.SetMemoryLimit(-1) != math.MaxInt64 {
		t.Error("GOMEMLIMIT was overridden")
	}
	t.Setenv("GOMEMLIMIT", "")
	limitHeap(1 << 30)
	if got := debug.SetMemoryLimit(-1); got < 800<<20 || got > 950<<20 {
		t.Errorf("the limit of the heap is %d MiB", got>>20)
	}
}
