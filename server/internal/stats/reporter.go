package stats

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/admission"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/internal/notify"
	"github.com/redfence/redfence/server/replica"
)

// PurgeEvery is the shortest time between two MEMORY PURGE that do anything.
const PurgeEvery = 10 * time.Second

// Backend is the part of the replica that a Reporter reads.
type Backend interface {
	Status() replica.Status
	Stats() *replica.Stats
	Loading() bool
	Replies() *memory.Budget
	Users() *acl.Users
	MemoryByUser() []fsm.UserMemory
	Survey(ctx context.Context, question string) ([]string, error)
}

// Sources are the parts of a node that a Reporter reads.
type Sources struct {
	Version, DataDir         string
	MemoryMax                uint64
	Backend                  Backend
	Stats                    *Stats
	Admission                *admission.Table
	Notifier                 *notify.Notifier
	Connections, Subscribers func() int
	Ready                    func(context.Context) error
}

// Reporter reports the state of a node. It is safe for concurrent use.
type Reporter struct {
	mu              sync.Mutex
	memoryPeak      uint64    // of used_memory, as far as it was measured
	rateAt          time.Time // when rate was measured
	rate, rateTotal int64

	Sources
	Registry *prometheus.Registry
	started  time.Time
	purged   atomic.Int64 // unix nanoseconds of the last MEMORY PURGE that did something
}

// NewReporter returns a Reporter whose Registry has the metrics of the node and of the process.
func NewReporter(from Sources) *Reporter {
	r := &Reporter{Sources: from, Registry: prometheus.NewRegistry(), started: time.Now()}
	r.Registry.MustRegister(r, r.Stats.runTime, r.Stats.runSize,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// peak returns the most memory that was ever measured, including now.
func (r *Reporter) peak(now uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.memoryPeak = max(r.memoryPeak, now)
	return r.memoryPeak
}

// perSecond returns the rate of commands since the last measurement, given their total. It measures at most once a second.
func (r *Reporter) perSecond(total int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if passed := time.Since(r.rateAt); passed >= time.Second {
		if !r.rateAt.IsZero() {
			r.rate = max(0, int64(float64(total-r.rateTotal)/passed.Seconds()))
		}
		r.rateAt, r.rateTotal = time.Now(), total
	}
	return r.rate
}

func verbatim(s string) reply.Value { return reply.Value{Kind: reply.Verbatim, Str: s} }

// MemoryPurge returns unused memory to the system. That stops the process for a moment, and soon
// after the last time there is little to return: see PurgeEvery.
func (r *Reporter) MemoryPurge() reply.Value {
	last, now := r.purged.Load(), time.Now().UnixNano()
	if now-last >= int64(PurgeEvery) && r.purged.CompareAndSwap(last, now) {
		debug.FreeOSMemory()
	}
	return reply.OK
}

// MemoryDoctor executes MEMORY DOCTOR.
func (r *Reporter) MemoryDoctor() reply.Value {
	if r.Stats.Traffic.InputHeld.Load() > r.Stats.Traffic.InputMax()/2 {
		return verbatim("Clients have sent large commands and not finished them: CLIENT LIST shows who is idle.\n")
	}
	return verbatim("Hi, I can't find any memory issue in this node. Records are counted in INFO (used_memory_dataset).\n")
}

// memoryUsed returns the size of the heap and the resident size. It doesn't
// stop the process.
func memoryUsed() (heap, resident uint64) {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	return samples[0].Value.Uint64(), samples[1].Value.Uint64() - samples[2].Value.Uint64()
}

// MemoryStats executes MEMORY STATS.
func (r *Reporter) MemoryStats() reply.Value {
	heap, resident := memoryUsed()
	used := r.Backend.Status().Memory
	return reply.Pairs(
		reply.String("total.allocated"), reply.Integer(used), // used_memory of INFO, as in Redis
		reply.String("dataset.bytes"), reply.Integer(used),
		reply.String("clients.normal"), reply.Integer(r.Stats.Traffic.InputHeld.Load()+r.Stats.Traffic.OutputHeld.Load()),
		reply.String("allocator.allocated"), reply.Integer(int64(heap)),
		reply.String("allocator.resident"), reply.Integer(int64(resident)),
	)
}
