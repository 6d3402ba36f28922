package node

import (
	"context"
	"log/slog"
	"time"
)

// scriptLinesMax is the number of script lines that are logged per second, and scriptLineMax the
// number of bytes of each.
const (
	scriptLinesMax = 100
	scriptLineMax  = 1 << 10
)

// scriptLog returns a function that logs the lines of redis.log, by Redis's levels. One script can log hundreds
// of thousands of lines, on every node and again at each start, and the log may be on the disk of the data. So
// lines above the limit are only counted. The function is not safe for concurrent use.
func scriptLog(log *slog.Logger) func(int, string) {
	levels := []slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	var began time.Time // start of the second that is counted
	lines := 0
	return func(level int, text string) {
		at := levels[max(0, min(level, len(levels)-1))]
		if !log.Enabled(context.Background(), at) {
			return
		}
		if now := time.Now(); now.Sub(began) >= time.Second {
			if lines > scriptLinesMax {
				log.Warn("dropped script log lines over the rate limit", "lines", lines-scriptLinesMax)
			}
			began, lines = now, 0
		}
		lines++
		if lines > scriptLinesMax {
			return
		}
		if len(text) > scriptLineMax {
			text = text[:scriptLineMax] + "..."
		}
		log.Log(context.Background(), at, "script", "text", text)
	}
}
