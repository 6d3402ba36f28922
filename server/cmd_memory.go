package server

import (
	"runtime/debug"
	goruntime "runtime/metrics"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// memoryPurge returns unused memory to the system. That stops the process for a moment, and soon
// after the last time there is little to return: see PurgeEvery.
func memoryPurge(c *connection, _ []string) reply.Value {
	last, now := c.server.purged.Load(), time.Now().UnixNano()
	if now-last >= int64(PurgeEvery) && c.server.purged.CompareAndSwap(last, now) {
		debug.FreeOSMemory()
	}
	return reply.OK
}

func memoryDoctor(c *connection, _ []string) reply.Value {
	if c.server.totals.InputHeld.Load() > c.server.totals.InputMax()/2 {
		return verbatim("Clients have sent large commands and not finished them: CLIENT LIST shows who is idle.\n")
	}
	return verbatim("Hi, I can't find any memory issue in this node. Records are counted in INFO (used_memory_dataset).\n")
}

// memoryUsed returns the memory of objects and what the process has from the system. It doesn't
// stop the process.
func memoryUsed() (heap, resident uint64) {
	samples := []goruntime.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	goruntime.Read(samples)
	return samples[0].Value.Uint64(), samples[1].Value.Uint64() - samples[2].Value.Uint64()
}

func memoryStats(c *connection, _ []string) reply.Value {
	c.awaitOwnWrites()
	heap, resident := memoryUsed()
	used := c.server.backend.Status().Memory
	return reply.Pairs(
		reply.String("total.allocated"), reply.Integer(used), // used_memory of INFO, as in Redis
		reply.String("dataset.bytes"), reply.Integer(used),
		reply.String("clients.normal"), reply.Integer(c.server.totals.InputHeld.Load()+c.server.totals.OutputHeld.Load()),
		reply.String("allocator.allocated"), reply.Integer(int64(heap)),
		reply.String("allocator.resident"), reply.Integer(int64(resident)),
	)
}
