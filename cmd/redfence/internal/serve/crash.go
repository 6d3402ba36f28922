package serve

import (
	"log/slog"
	"runtime/debug"
)

// abortOnCrash makes a panic, a fatal error of the runtime, SIGABRT and SIGQUIT end the process by SIGABRT, without a core dump.
// Go's default is exit status 2, which means invalid settings here and which a supervisor doesn't restart. A core dump would
// contain the values of locks, passwords and private keys.
func abortOnCrash(log *slog.Logger) {
	if err := disableCoreDumps(); err != nil {
		log.Warn("failed to disable core dumps; a dump would contain values and secrets", "error", err)
	}
	debug.SetTraceback("crash")
}
