package serve

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/logqueue"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/tests/bubble"
)

// stuckWriter takes nothing before it is let go.
type stuckWriter struct {
	bytes.Buffer
	free chan struct{}
}

func (w *stuckWriter) Write(b []byte) (int, error) {
	<-w.free
	return w.Buffer.Write(b)
}

// TestLogWaitsForNobody: who logs goes on while the log is stuck, and its reader learns
// later that lines are missing, and where.
func TestLogWaitsForNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := &stuckWriter{free: make(chan struct{})}
		c := &settings.Serve{LogLevel: "info"}
		q := openLog(c, w)
		log := c.Log
		log.Info("first")
		synctest.Wait()
		text := strings.Repeat("x", 1000)
		const lines = 2 * logqueue.PendingMax / 1000
		for i := range lines {
			log.Info(text, "i", i)
		}
		began := time.Now()
		last := logqueue.New(&stuckWriter{free: w.free}, nil)
		_, _ = last.Write([]byte("the end"))
		last.Close()
		if time.Since(began) > time.Second {
			t.Errorf("the last words took %v", time.Since(began))
		}
		close(w.free)
		synctest.Wait()
		log.Info("last")
		q.Close()
		got := strings.Split(strings.TrimSpace(w.String()), "\n")
		written := strings.Count(w.String(), text)
		if !strings.Contains(got[0], "first") || !strings.Contains(got[len(got)-1], "last") || written == 0 || written == lines {
			t.Errorf("%d lines of %d, from %.100q to %.100q", written, lines, got[0], got[len(got)-1])
		}
		if want := fmt.Sprintf("is too slow\" lines=%d\n", lines-written); !strings.Contains(w.String(), want) {
			t.Errorf("%d lines are missing, and it doesn't say so", lines-written)
		}
	})
}

// TestAuditLogToStreams: each stream gets the lines, and a reload makes no file of its name.
func TestAuditLogToStreams(t *testing.T) {
	t.Chdir(t.TempDir())
	bubble.Test(t, testAuditLogToStreams) // in virtual time, close waits for the writer however slow the machine is
}

func testAuditLogToStreams(t *testing.T) {
	for _, name := range []string{settings.Stdout, settings.Stderr} {
		streams := map[string]*bytes.Buffer{settings.Stdout: {}, settings.Stderr: {}}
		a := &auditLog{}
		if err := a.open(name, streams[settings.Stdout], streams[settings.Stderr]); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(a, "line")
		err := a.reopen()
		a.close()
		if files, _ := os.ReadDir("."); err != nil || len(files) > 0 || streams[name].String() != "line\n" {
			t.Errorf("%s has %q, files %v, error %v", name, streams[name], files, err)
		}
	}
}
