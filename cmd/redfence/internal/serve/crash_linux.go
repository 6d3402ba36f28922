package serve

import "golang.org/x/sys/unix"

// disableCoreDumps marks the process as not dumpable. Linux ignores RLIMIT_CORE if it pipes core dumps to a program.
func disableCoreDumps() error { return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) }
