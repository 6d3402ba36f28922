package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
)

// The values of --audit-log for the standard streams.
const (
	auditStdout = "stdout"
	auditStderr = "stderr"
)

// auditLog writes the lines of the audit log to a file or a standard stream, in the background. Its methods may be called from any
// goroutine.
type auditLog struct {
	*logQueue
	path string // "" for a stream
	log  *slog.Logger

	mu   sync.Mutex
	file *os.File
}

// openAuditLog returns the log that --audit-log names, nil for none.
func openAuditLog(path string, stdout, stderr io.Writer, log *slog.Logger) (*auditLog, error) {
	if path == "" {
		return nil, nil
	}
	a := &auditLog{log: log}
	to := stderr
	if path == auditStdout {
		to = stdout
	} else if path != auditStderr {
		a.path = path
		if err := a.reopen(); err != nil {
			return nil, usageError{fmt.Errorf("--audit-log: %w", err)}
		}
		to = writerFunc(a.writeFile)
	}
	a.logQueue = newLogQueue(to, func(missing int) {
		log.Error("lines of the audit log are missing: its disk did not keep up", "lines", missing)
	})
	return a, nil
}

// reopen opens the file anew, after a tool like logrotate has renamed it.
func (a *auditLog) reopen() error {
	if a == nil || a.path == "" {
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
		a.log.Error("the audit log can't be written", "file", a.path, "error", err)
	}
	return n, err
}

// writer returns the log as a writer, nil if there is none.
func (a *auditLog) writer() io.Writer {
	if a == nil {
		return nil
	}
	return a
}

// close writes what waits, and closes the file.
func (a *auditLog) close() {
	if a == nil {
		return
	}
	a.end()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file != nil {
		a.file.Close()
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }
