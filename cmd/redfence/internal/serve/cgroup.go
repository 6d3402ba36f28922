package serve

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/server/node"
)

// How the memory limit of a cgroup is divided.
const (
	// The kernel charges the cgroup for the binary, sockets and unwritten files, too: outsideHeap bytes and one in outsideHeapPart.
	outsideHeap     = 24 << 20
	outsideHeapPart = 10
	// recordsPart is the part of the limit for records. They may be in memory twice while a snapshot is written or received, and garbage,
	// connections and buffers need the rest. Beyond a part of recordsPartMin that is unlikely to fit.
	recordsPart    = 4
	recordsPartMin = 3
	// bufferPart is the part for each buffer and queue. They are rarely full together.
	bufferPart = 16
	// bytesPerClient is the limit that allows one connection: an idle one takes a quarter of it.
	bytesPerClient = 128 << 10
	// limitMin is the least limit into which the smallest buffers fit.
	limitMin = 192 << 20
)

// cgroupLimit returns the memory limit of the process's cgroup in bytes, 0 if there is none.
func cgroupLimit(log *slog.Logger) int64 {
	limit, err := memlimit.FromCgroup()
	if err != nil && !errors.Is(err, memlimit.ErrNoLimit) {
		log.Debug("failed to read the cgroup memory limit", "error", err)
	}
	if err != nil || limit > math.MaxInt64/2 {
		return 0
	}
	return int64(limit)
}

// limitHeap makes the garbage collector keep the process below a limit, 0 for none. GOMEMLIMIT in the environment overrides it.
func limitHeap(limit int64) {
	if limit > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(limit/2, limit-limit/outsideHeapPart-outsideHeap))
	}
}

// fitMemory lowers the settings that are not given so that they fit into a limit, 0 for none. It warns about given ones that don't fit.
func fitMemory(c *node.Config, limit int64, given func(flag string) bool) {
	if limit == 0 {
		return
	}
	part := func(n int64) int64 { return wholeMiB(limit / n) }
	c.BufferMemory = max(node.BufferMemoryMin, part(bufferPart))
	if !given("maxmemory") {
		c.MaxMemory = part(recordsPart)
	}
	if !given("reply-memory") {
		c.ReplyMemory = min(c.ReplyMemory, c.BufferMemory)
	}
	if !given("maxclients") {
		c.MaxClients = int(min(int64(c.MaxClients), max(1, limit/bytesPerClient)))
	}
	size := func(n int64) string { return bytesize.Size(n).String() }
	c.Log.Info("detected a cgroup memory limit", "limit", size(limit), "maxmemory", size(c.MaxMemory), "reply_memory", size(c.ReplyMemory),
		"buffers", size(c.BufferMemory), "maxclients", c.MaxClients)
	if c.MaxMemory == 0 || c.MaxMemory > part(recordsPartMin) {
		c.Log.Warn("--maxmemory doesn't fit the memory limit of the cgroup: the kernel may kill the node before it answers OOM. Lower it, or raise the limit",
			"maxmemory", size(c.MaxMemory), "fits", size(part(recordsPartMin)), "limit", size(limit))
	}
	if fits := max(c.BufferMemory, part(recordsPart)); c.ReplyMemory > fits {
		c.Log.Warn("--reply-memory doesn't fit the memory limit of the cgroup: the kernel may kill the node. Lower it, or raise the limit",
			"reply_memory", size(c.ReplyMemory), "fits", size(fits), "limit", size(limit))
	}
	if limit < limitMin {
		c.Log.Warn("the memory limit of the cgroup is too low for large commands: the kernel may kill the node", "limit", size(limit), "advised", size(limitMin))
	}
}
