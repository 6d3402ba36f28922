package members

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
)

// writeInterval is the pause between two writes of a node's client.
const writeInterval = 250 * time.Millisecond

// machine is a host with a disk and a node's flags. Several may have one name.
type machine struct {
	name, host    string
	cluster       []replica.Peer
	join          string
	fsync         time.Duration
	snapshotBytes int64
	disk          *storage.Memory
	retired       bool     // it was replaced or removed, and may still run
	process       *process // nil while it is down
}

func (m *machine) String() string { return m.name + "@" + strings.TrimPrefix(m.host, "10.0.0.") }
func (m *machine) addr() string   { return m.host + ":7379" }

// process is a running node and its clients.
type process struct {
	*replica.Node
	alive   context.Context // ends with the crash: what the node does afterwards has never happened
	kill    context.CancelFunc
	clients sync.WaitGroup
	writes  atomic.Int64 // acknowledged
}

// wall is a wall clock that is set. A bubble's time begins in 2000.
func wall() int64 { return time.Now().AddDate(30, 0, 0).UnixMicro() }

func (w *world) start(m *machine) {
	p, l := new(process), w.ledger
	p.alive, p.kill = context.WithCancel(context.Background())
	m.disk.Sync = func() { w.sync(m) }
	n, err := replica.Start(p.alive, replica.Config{
		NodeID: m.name, RaftListen: m.addr(), Cluster: m.cluster, Join: m.join, Held: m.disk, SnapshotBytes: m.snapshotBytes,
		Listen: w.net.Listen, Wall: wall,
		Dial: func(_ context.Context, addr string) (net.Conn, error) { return w.dial(m, addr) },
		Log: slog.New(elections{w.timeline.Logger().With("host", m.host).Handler(), func(term uint64) {
			if p.alive.Err() == nil {
				l.elected(m, term)
			}
		}}),
		OnApplied: func(res *fsm.Result, _ bool) {
			if p.alive.Err() == nil {
				l.applied(m, res.Index, res.Term)
			}
		},
		Fatal: func(err error) { w.t.Errorf("%v can't go on: %v", m, err) },
	})
	if err != nil {
		w.t.Fatalf("%v: %v", m, err)
	}
	p.Node, m.process = n, p
	p.clients.Go(func() {
		for sleep.For(writeInterval, p.alive.Done()) {
			p.write(m, l)
		}
	})
}

// dial gives up on a cut link after a second. It tries less often than simnet does, which saves much of a run's CPU time.
func (w *world) dial(from *machine, addr string) (conn net.Conn, err error) {
	for range 4 {
		conn, err = w.net.Dial(from.host, addr, 0)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		time.Sleep(time.Second / 4)
	}
	return conn, err
}

// write increments the counter, whose values show a lost or repeated entry.
func (p *process) write(m *machine, l *ledger) {
	floor := l.counter()
	answers, err := p.Do(p.alive, fsm.Client{}, []fsm.Command{{Args: []string{"incr", "counter"}}})
	if err == nil && p.alive.Err() == nil {
		l.acknowledged(m, floor, answers[0])
		p.writes.Add(1)
	}
}

// fsync is one that a machine begins, for an append to its log or for a small file.
type fsync struct {
	of      *machine
	appends bool
}

// sync is an fsync of a machine. A truncation takes no time: it holds a mutex, and a wait for that stops virtual time.
func (w *world) sync(m *machine) {
	var callers [8]uintptr
	s := fsync{of: m}
	for _, pc := range callers[:runtime.Callers(2, callers[:])] {
		name := runtime.FuncForPC(pc).Name()
		if strings.HasSuffix(name, ".DeleteRange") {
			return
		}
		s.appends = s.appends || strings.HasSuffix(name, ".StoreLogs")
	}
	select {
	case w.syncs <- s:
	default:
	}
	time.Sleep(m.fsync)
}

// crash ends a machine's process at once. Writes that wait for an fsync are lost.
func (w *world) crash(m *machine) {
	p := m.process
	if p == nil {
		return
	}
	w.net.Isolate(m.host)
	image := w.image(m)
	p.kill()
	if why := p.Status().Diverged; why != "" {
		w.t.Errorf("%v has diverged: %s", m, why)
	}
	_ = p.Close() // a crash has no use for the error of what it breaks off
	p.clients.Wait()
	w.net.Crash(m.host)
	w.net.Rejoin(m.host)
	m.process, m.disk = nil, image
}

// image returns a copy of a machine's disk, as a power failure would leave it.
func (w *world) image(m *machine) *storage.Memory {
	synctest.Wait()
	image := storage.NewMemory()
	w.must(copyDisk(image, m.disk))
	return image
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Fatal(err)
	}
}
