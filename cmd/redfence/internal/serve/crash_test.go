package serve

import (
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// TestCrashAborts checks that a panic and a fatal error end the process by SIGABRT, and without a core dump though the limit allows one.
func TestCrashAborts(t *testing.T) {
	const variable = "TEST_CRASH"
	crashes := map[string]func(){
		"panic: a bug": func() { panic("a bug") },
		"fatal error":  func() { new(sync.Mutex).Unlock() },
	}
	if crash := crashes[os.Getenv(variable)]; crash != nil {
		abortOnCrash(slog.Default())
		go crash()
		select {}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for want := range crashes {
		cmd := exec.Command("sh", "-c", `ulimit -c "$(ulimit -H -c)"; exec "$0" -test.run='^TestCrashAborts$'`, self)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), variable+"="+want)
		out, err := cmd.CombinedOutput()
		if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGABRT || status.CoreDump() || !strings.Contains(string(out), want) {
			t.Errorf("%s: ended with %v: %.300s", want, err, out)
		}
	}
}
