package incident

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

func roomyDisk() Disk {
	return Disk{func() uint64 { return 1 }, func() (uint64, uint64, error) { return diskReserve, diskReserve, nil }}
}

func (w *world) save() {
	stopped := make(chan struct{})
	close(stopped)
	w.nodes[0].Save(roomyDisk(), stopped)
}

// restart replaces the first node by one that reads its files, and replays the entries after a snapshot.
func (w *world) restart(snapshot int) {
	w.nodes[0] = New(w.nodes[0].cfg)
	s := newState()
	for i, data := range w.entries {
		res, err := s.Apply(uint64(i+1), 1, data)
		if err != nil {
			w.t.Fatal(err)
		}
		if i >= snapshot {
			w.nodes[0].Applied(&res, true)
		}
	}
}

func TestRestart(t *testing.T) {
	w := newWorld(t, Config{Dir: t.TempDir()})
	w.play(takenOver + "a renew k A")
	w.save()
	w.play("1s; a unlock k A; c del k")
	check := func(when string) {
		h := w.history(lockK)
		if w.story() != "a 4s late, 3s with b; delete by c" || len(h.Incidents) != 3 || len(h.Gaps) != 0 || strings.Count(w.log.String(), "\n") != 1 {
			t.Errorf("%s: %s, %+v\n%s", when, w.story(), h, &w.log)
		}
		w.expectMetrics(map[string]float64{"lock_overruns_total": 0, "lock_acquires_total": 0})
	}
	w.restart(0)
	check("after a crash")
	w.save()
	w.restart(0)
	check("after a second replay")
	w.restart(len(w.entries))
	w.play("1s")
	check("after a snapshot")

	t.Run("in a recovered cluster", func(t *testing.T) {
		next := newWorld(t, w.nodes[0].cfg)
		next.play("a set k A; d del k")
		if next.story() != w.story()+"; delete by d" {
			t.Error(next.story())
		}
	})
}

func TestOtherNodesFillAGap(t *testing.T) {
	w, other := newWorld(t, Config{}), New(Config{})
	first := w.nodes[0]
	w.nodes = []*Recorder{first, other}
	w.play("1h; a set k A; b del k")
	w.nodes = []*Recorder{other}
	w.play("1h; a set k A; c del k")
	w.nodes = []*Recorder{first, other}
	w.play("1h; a set k A; d del k")
	if h := w.history(lockK); w.story() != "delete by b; delete by c; delete by d" || len(h.Gaps) != 0 || h.Nodes != 2 {
		t.Errorf("both nodes: %+v", h)
	}
	sel := lockK
	sel.Count = 2
	if h := w.history(sel); len(h.Incidents) != 2 || !h.More || len(h.Gaps) != 1 || !h.Gaps[0].To.Equal(epoch.Add(time.Hour)) {
		t.Errorf("COUNT 2: %+v", h)
	}
	w.nodes = w.nodes[:1]
	h := w.history(lockK)
	if len(h.Gaps) != 1 || len(h.Gaps[0].Events) != 5 || !h.Gaps[0].From.Equal(epoch.Add(time.Hour)) || !h.Gaps[0].To.Equal(epoch.Add(2*time.Hour)) {
		t.Errorf("one node: %+v", h)
	}
	sel.Since = time.Minute
	if h := w.history(sel); len(h.Incidents) != 1 || len(h.Gaps) != 0 {
		t.Errorf("the last minute: %+v", h)
	}
}

func TestDamagedFileIsAGap(t *testing.T) {
	w := newWorld(t, Config{Dir: t.TempDir()})
	w.play(takenOver + "a unlock k A; c del k")
	w.save()
	if err := os.Truncate(w.nodes[0].path(overrunJournal), 100); err != nil {
		t.Fatal(err)
	}
	w.restart(len(w.entries))
	w.play("1s")
	if h := w.history(lockK); w.story() != "delete by c" || len(h.Gaps) != 1 || !strings.Contains(w.log.String(), "checksum mismatch") {
		t.Errorf("%+v\n%s", h, &w.log)
	}
}

func TestDiskHangsOrIsFull(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w, stop, hang := newWorld(t, Config{Dir: t.TempDir()}), make(chan struct{}), make(chan struct{})
		var free atomic.Uint64
		go w.nodes[0].Save(Disk{func() uint64 { return 0 }, func() (uint64, uint64, error) { <-hang; return free.Load(), 0, nil }}, stop)
		defer close(stop)
		w.play("a set k A; b del k")
		time.Sleep(time.Minute)
		w.play("a set k A; c del k")
		if w.story() != "delete by b; delete by c" {
			t.Error(w.story())
		}
		close(hang)
		synctest.Wait()
		w.expectMetrics(map[string]float64{"history_unsaved_records": 2, "history_write_errors_total": 1})
		free.Store(diskReserve)
		time.Sleep(time.Minute)
		w.expectMetrics(map[string]float64{"history_unsaved_records": 0, "history_write_errors_total": 1})
	})
}

// TestSavedFilesOpen reads files of the first version. Package gob matches fields by name, so a renamed one would be lost.
func TestSavedFilesOpen(t *testing.T) {
	w := newWorld(t, Config{Dir: "testdata"})
	h := w.history(lockK)
	if w.story() != overlap+"; delete by c" || len(h.Gaps) != 0 {
		t.Fatalf("%+v", h)
	}
	if x := h.Incidents[1]; x.Token != 1 || x.NextToken != 2 || x.Lease != time.Second || x.Held != time.Second || x.Command != "eval" ||
		x.Grants != 1 || !x.Time.Equal(epoch.Add(4*time.Second)) || x.Holder.Addr != "host:0" || x.Holder.User != "default" {
		t.Errorf("%+v", x)
	}
}
