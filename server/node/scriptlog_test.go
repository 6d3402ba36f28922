package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// TestScriptsLogLittle: however much scripts log, a node's log takes little of it, and says that.
func TestScriptsLogLittle(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := scriptLog(slog.New(slog.NewTextHandler(&out, nil)))
		for range 100_000 {
			log(3, strings.Repeat("x", 10_000))
		}
		time.Sleep(time.Second)
		log(2, "another")
		if n := strings.Count(out.String(), "\n"); n != scriptLinesMax+2 || out.Len() > 2*scriptLinesMax*scriptLineMax {
			t.Errorf("%d lines, %d bytes", n, out.Len())
		}
		if !strings.Contains(out.String(), fmt.Sprint("lines=", 100_000-scriptLinesMax)) || !strings.Contains(out.String(), "another") {
			t.Errorf("it ends with %.300s", out.String()[out.Len()-300:])
		}
	})
}
