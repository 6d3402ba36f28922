package clients_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

var benchTime = flag.Duration("bench-waits", 0, "run TestBenchWaits, and measure each figure for about this long")

const today = "today"

// benchReleases are the versions whose workers make bench-waits builds. The first has no Java client.
var benchReleases = []string{process.ThirdRelease, process.FourthRelease, process.FifthRelease, process.SixthRelease}

const (
	grantRate = "grants/s"
	latency   = "ms to grant"
)

// A sample is the result of one round.
type sample struct {
	figure          float64
	waits, timeouts int
}

type benchRow struct {
	name, unit string
	round      func(*waitScene) sample
}

var benchRows = []benchRow{
	{"standby", grantRate, benchStandby},
	{"readers", grantRate, benchReaders},
	{"semaphore", grantRate, func(s *waitScene) sample {
		return rateSince(time.Now(), s.loops(60, "50", process.Wait, 100*time.Millisecond, time.Second))
	}},
	{"own-names", latency, benchOwnNames},
	{"later-clients", grantRate, benchLaterClients},
	{"mutex", grantRate, benchMutex},
}

// TestBenchWaits measures each client, as it is today and in benchReleases, on one of today's nodes, and prints the medians of their rounds.
func TestBenchWaits(t *testing.T) {
	if *benchTime == 0 {
		t.Skip("make bench-waits runs it")
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	fmt.Fprintf(table, "client\tdistance\trow\tunit\t%s\t%s\tratio to the best release\n", strings.Join(benchReleases, "\t"), today)
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			node := process.Start(t, 1).Nodes[0]
			for _, distance := range []time.Duration{0, 10 * time.Millisecond, 100 * time.Millisecond} {
				t.Run(distance.String(), func(t *testing.T) {
					workers := startVersions(t, client, distant(t, node.Client, distance))
					for _, row := range benchRows {
						t.Run(row.name, func(t *testing.T) {
							samples := row.measure(&waitScene{scene: scene{t: t, observer: node}, distance: distance}, workers)
							fmt.Fprintf(table, "%s\t%v\t%s\t%s\t%s\n", client, distance, row.name, row.unit, row.cells(samples))
						})
					}
				})
			}
		})
	}
}

// startVersions returns a warm worker for each version of a client.
func startVersions(t *testing.T, client, addr string) map[string]*worker {
	workers := map[string]*worker{today: startWorker(t, client, single, addr)}
	for _, version := range benchReleases {
		if client == javaClient && version == process.ThirdRelease {
			continue
		}
		command := []string{"env", "PYTHONPATH=" + filepath.Join(releasedWorkers(t, version), "client/python/src")}
		command = append(command, releasedProgram(t, program(t, client, workerArgument), client, version)...)
		workers[version] = startProgram(t, command, client, single, "", addr)
	}
	var warmUp []*hold
	for version, w := range workers {
		w.name = client + " of " + version
		warmUp = append(warmUp, (&waitScene{app: w, name: version}).loops(4, "mutex", process.Wait, 0, time.Second)...)
	}
	rateSince(time.Now(), warmUp)
	return workers
}

// measure runs a round of each version in turn, in random order, until each has used its time.
func (row benchRow) measure(s *waitScene, workers map[string]*worker) map[string][]sample {
	samples, used := map[string][]sample{}, map[string]time.Duration{}
	for round, more := 0, true; more; round++ {
		more = false
		for version, w := range workers {
			if began := time.Now(); used[version] < *benchTime {
				s.app, s.name, w.t, more = w, fmt.Sprint(row.name, s.distance, ":", version, ":", round), s.t, true
				samples[version] = append(samples[version], row.round(s))
				used[version] += time.Since(began)
			}
		}
	}
	return samples
}

func (row benchRow) cells(samples map[string][]sample) string {
	var cells []string
	own, ownText := summarize(samples[today])
	worst := math.Inf(1)
	for _, version := range benchReleases {
		if samples[version] == nil {
			cells = append(cells, "-")
			continue
		}
		figure, text := summarize(samples[version])
		ratio := own / figure
		if row.unit == latency {
			ratio = 1 / ratio
		}
		cells, worst = append(cells, text), min(worst, ratio)
	}
	return fmt.Sprintf("%s\t%s\t%.2f", strings.Join(cells, "\t"), ownText, worst)
}

func summarize(samples []sample) (figure float64, text string) {
	var waits, timeouts int
	for _, s := range samples {
		waits, timeouts = waits+s.waits, timeouts+s.timeouts
	}
	figure = median(each(samples, func(s sample) float64 { return s.figure }))
	text = fmt.Sprintf("%.2f", figure)
	if timeouts > 0 {
		text += fmt.Sprintf(" (%d of %d time out)", timeouts, waits)
	}
	return figure, text
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

func (s *waitScene) loops(n int, kind string, wait, work, duration time.Duration) []*hold {
	return each(s.app.times(n), func(w *worker) *hold { return w.start("loop", kind, s.name, longLease, wait, work, duration) })
}

// rateSince waits for the end of the loops, and returns their grants a second.
func rateSince(began time.Time, loops []*hold) (s sample) {
	for _, h := range loops {
		var grants, timeouts int
		e := h.next()
		if _, err := fmt.Sscanf(e.text, "looped %d %d", &grants, &timeouts); err != nil {
			h.t.Fatalf("%s reports %q about a loop", h.name, e.text)
		}
		s.waits, s.timeouts = s.waits+grants+timeouts, s.timeouts+timeouts
	}
	s.figure = float64(s.waits-s.timeouts) / time.Since(began).Seconds()
	return s
}

// settle gives earlier requests the time to begin their waits. LOCK.INFO doesn't show those in local queues.
func (s *waitScene) settle() {
	rateSince(time.Now(), []*hold{s.app.start("loop", "mutex", "settle", longLease, process.Wait, 200*time.Millisecond, 0)})
}

// contend has n other clients take turns at the lock with blocking waits, behind its present waiters. The rival must hold the lock.
func (s *waitScene) contend(n int64, work time.Duration) (stop func()) {
	ctx, c, name := context.Background(), process.NewClient(s.observer.Client), s.name
	queued, _ := s.info(name)["waiting"].(int64)
	var running sync.WaitGroup
	for owner := range n {
		running.Go(func() {
			for c.Do(ctx, "LOCK.ACQUIRE", name, owner, longLease.Milliseconds(), "WAIT", process.Wait.Milliseconds()).Err() == nil {
				<-time.After(work)
				c.Do(ctx, "LOCK.RELEASE", name, owner)
			}
		})
	}
	process.Until(s.t, "the other clients wait", func() bool { return s.info(name)["waiting"].(int64) >= queued+n })
	return func() {
		c.Close()
		running.Wait()
	}
}

// benchStandby: a standby for 64 shards repeats waits of 1 s for a lock that two other clients hold for 20 ms.
func benchStandby(s *waitScene) sample {
	shards := s.distinct(64)
	defer s.served(s.behindRival(s.app, shards))
	defer s.unblock(shards...)
	s.settle()
	s.block(s.name)
	defer s.contend(2, 20*time.Millisecond)()
	s.unblock(s.name)
	return rateSince(time.Now(), s.loops(1, "mutex", time.Second, 0, 500*time.Millisecond))
}

// benchMutex: eight tasks take turns at a lock, without any work.
func benchMutex(s *waitScene) sample {
	return rateSince(time.Now(), s.loops(8, "mutex", process.Wait, 0, 300*time.Millisecond+10*s.distance))
}

// benchReaders: 40 readers wait for up to 6 s beside two writers.
func benchReaders(s *waitScene) sample {
	s.block(s.name)
	defer s.contend(2, 200*time.Millisecond)()
	s.unblock(s.name)
	return rateSince(time.Now(), s.loops(40, "read", 6*time.Second, 100*time.Millisecond, 0))
}

// benchOwnNames: the median time from sending a release to the grant, for the last 40 of 200 names. A release follows the previous
// waiter's own, or comes after 40 ms.
func benchOwnNames(s *waitScene) sample {
	names := s.distinct(200)
	holds := s.behindRival(s.app, names)
	defer s.served(holds[:160])
	defer s.unblock(names[:160]...)
	s.settle()
	released := map[*hold]time.Time{}
	for _, h := range slices.Backward(holds[160:]) {
		released[h] = time.Now()
		s.unblock(h.lock)
		process.Until(s.t, "the next release is due", func() bool { return len(h.events) > 1 || time.Since(released[h]) > 40*time.Millisecond })
	}
	return sample{figure: median(each(holds[160:], func(h *hold) float64 {
		granted := h.next()
		h.expect("ok")
		return 1000 * granted.at.Sub(released[h]).Seconds()
	}))}
}

// benchLaterClients: 20 waiters with 50 ms of work wait for up to 5 s, and eight clients come later.
func benchLaterClients(s *waitScene) sample {
	s.block(s.name)
	loops := s.loops(20, "mutex", 5*time.Second, 50*time.Millisecond, 0)
	s.settle()
	defer s.contend(8, 50*time.Millisecond)()
	s.unblock(s.name)
	return rateSince(time.Now(), loops)
}

// distant returns an address of target whose replies are delayed. A relay.Hook would add up the delays of pipelined replies.
func distant(t *testing.T, target string, delay time.Duration) string {
	if delay == 0 {
		return target
	}
	l, err := relay.Listen("127.0.0.1:0", func(client *net.TCPConn) {
		defer client.Close()
		if server, err := net.Dial("tcp", target); err == nil {
			defer server.Close()
			go copyDelayed(client, server, delay)
			_, _ = io.Copy(server, client) // until either side closes
		}
	})
	check(t, err)
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func copyDelayed(to, from net.Conn, delay time.Duration) {
	defer to.Close()
	reads := make(chan event, 1024)
	go func() {
		defer close(reads)
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			reads <- event{string(buffer[:n]), time.Now()}
		}
	}()
	for read := range reads {
		<-time.After(delay - time.Since(read.at))
		_, _ = io.WriteString(to, read.text) // the other direction notices a closed connection
	}
}
