//go:build linux

package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/internal/testenv"
)

// TestReportsAProcessThatItMayNotSignal runs as one unprivileged user a job of which a process has become another.
func TestReportsAProcessThatItMayNotSignal(t *testing.T) {
	t.Parallel()
	needRoot(t)
	testenv.Program(t, "setpriv")
	r := newRig(t)
	var fs unix.Statfs_t
	check(t, unix.Statfs(r.bin, &fs))
	if fs.Flags&unix.ST_NOSUID != 0 {
		t.Skip("NOT RUN: needs a temporary directory that allows setuid")
	}
	become := filepath.Join(publicDir(t, 0o755), "become")
	install(t, filepath.Join(r.bin, "tests"), become, "-o", "65533", "-g", "65534", "-m", "4750")
	c := newCases(t, 4)
	defer c.wait()
	for _, cause := range []string{"lease lost", "break"} {
		e := ends[slices.IndexFunc(ends, func(e end) bool { return e.name == cause })]
		for name, command := range map[string]string{
			"command": `sh -c 'writer a & exec ` + become + ` other'`,
			"child":   `sh -c '` + become + ` other & exec writer a'`,
		} {
			c.run(e.name+"/"+name, func(t *testing.T, _ func()) {
				h := r.newScene(t).hold(e, asNobody, command)
				writer := h.pid("a")
				h.pid("other")
				defer h.finish("other")
				e.cause(h)
				h.wantStatus("exit 1")
				if !strings.Contains(h.read("stderr"), "not permitted") {
					t.Error(`no message with "not permitted"`)
				}
				h.until("the writer is killed", func() bool { return !slices.Contains(h.processes(), writer) })
			})
		}
	}
}

// TestAtLeastNeedsAStartedCommand checks that only a command that ran keeps the lock.
func TestAtLeastNeedsAStartedCommand(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, c := range []struct {
		name, file, status string
		mode               os.FileMode
		held               bool
	}{
		{"failed command", "#!/bin/sh\nexit 127\n", "exit 127", 0o755, true},
		{"missing interpreter", "#!/no/such/shell\n", "exit 127", 0o755, false},
		{"not executable", "#!/bin/sh\n", "exit 126", 0o644, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := r.newScene(t)
			s.write("source", c.file)
			check(t, os.Chmod(s.path("source"), c.mode))
			s.newShell(`cp source job; exec redfence run $LOCK --at-least 10m -- ./job`).start().wantStatus(c.status)
			if held := s.held(); held != c.held {
				t.Errorf("held: %v, want %v", held, c.held)
			}
		})
	}
}
