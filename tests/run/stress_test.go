//go:build linux

package run

import (
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
)

// TestSlowExitLeavesNoDaemon checks that a child in its own session stays in the job, however long its parent takes to exit by a signal.
func TestSlowExitLeavesNoDaemon(t *testing.T) {
	t.Parallel()
	slow := end{flags: lasting, status: "exit 129", cause: func(h *holder) {
		h.signal(syscall.SIGHUP)
		h.awaitWrites(5500 * time.Millisecond) // longer than any other exit counts as the effect of a signal
		h.finish("cleanup")
	}}
	h := newRig(t).newScene(t).hold(slow, "", `bash -c 'trap "probe cleanup; exit 129" HUP; setsid writer a & wait'`)
	h.pid("a")
	h.endAndCheck(slow)
}

// TestBurstOfSignals checks that TERM isn't dropped behind other signals, and that run needs no new thread for them: the job may have
// used up the limit on processes.
func TestBurstOfSignals(t *testing.T) {
	t.Parallel()
	needRoot(t)
	testenv.Program(t, "prlimit")
	e := end{flags: lasting}
	h := newRig(t).newScene(t).hold(e, asNobody, `probe job USR1 TERM`)
	job := h.pid("job")
	for _, pid := range slices.DeleteFunc(h.processes(), func(pid int) bool { return pid == job }) {
		h.newShell(asNobody + "prlimit --nproc=1 --pid " + strconv.Itoa(pid)).start().wantStatus("exit 0")
	}
	pace := time.NewTicker(5 * time.Millisecond) // the kernel merges signals that are pending together
	defer pace.Stop()
	for range 100 {
		<-pace.C
		h.signal(syscall.SIGUSR1)
	}
	h.signal(syscall.SIGTERM)
	h.until("the job gets TERM", func() bool { return strings.Contains(h.read("seen"), "job got TERM") })
	h.finish("job")
	h.wantStatus("exit 0")
	if messages := h.read("stderr"); messages != "" {
		t.Errorf("stderr: %s", messages)
	}
}
