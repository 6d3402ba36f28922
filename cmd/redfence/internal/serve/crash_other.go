//go:build !linux

package serve

import "syscall"

// disableCoreDumps limits the size of a core dump to zero.
func disableCoreDumps() error { return syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}) }
