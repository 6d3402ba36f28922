package serve

import (
	"io"
	"log/slog"
	"os"
	"sync"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/logqueue"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

// openLog sets c.Log to a logger that writes to w in the background. The caller closes the queue.
func openLog(c *settings.Serve, w io.Writer) (q *logqueue.Queue) {
	c.Log, q = newLog(w, c.LogFormat, c.LogLevel)
	return q
}

func newLog(w io.Writer, format, levelName string) (*slog.Logger, *logqueue.Queue) {
	var level slog.Level
	_ = level.UnmarshalText([]byte(levelName)) // the flag takes only valid levels
	to := func(w io.Writer) *slog.Logger {
		options := &slog.HandlerOptions{Level: level}
		if format == "json" {
			return slog.New(slog.NewJSONHandler(w, options))
		}
		return slog.New(slog.NewTextHandler(w, options))
	}
	q := logqueue.New(w, func(missing int) {
		to(w).Warn("dropped log lines because the log output is too slow", "lines", missing)
	})
	return to(q), q
}

func logWarnings(log *slog.Logger, warnings []string) {
	for _, warning := range warnings {
		log.Warn(warning)
	}
}

// auditLog writes the lines of the audit log to a file or a standard stream, in the background. Its methods may be called from any
// goroutine.
type auditLog struct {
	*logqueue.Queue        // nil before open, and without an audit log
	path            string // "" for a stream
	log             *slog.Logger

	mu   sync.Mutex
	file *os.File
}

// open opens the log that --audit-log names, if any.
func (a *auditLog) open(path string, stdout, stderr io.Writer) error {
	if path == "" {
		return nil
	}
	to := stderr
	if path == settings.Stdout {
		to = stdout
	} else if path != settings.Stderr {
		a.path = path
		if err := a.reopen(); err != nil {
			return exit.Usagef("--audit-log: %w", err)
		}
		to = writerFunc(a.writeFile)
	}
	a.Queue = logqueue.New(to, func(missing int) {
		a.log.Error("dropped audit log lines because the disk is too slow", "lines", missing)
	})
	return nil
}

// reopen opens the file again, after a tool like logrotate has renamed it.
func (a *auditLog) reopen() error {
	if a.path == "" {
		return nil
	}
	file, err := os.OpenFile(a.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file != nil {
		a.file.Close()
	}
	a.file = file
	return nil
}

func (a *auditLog) writeFile(lines []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n, err := a.file.Write(lines)
	if err != nil {
		a.log.Error("failed to write the audit log", "file", a.path, "error", err)
	}
	return n, err
}

// close writes the pending lines, and closes the file.
func (a *auditLog) close() {
	if a.Queue == nil {
		return
	}
	a.Close()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file != nil {
		a.file.Close()
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }
