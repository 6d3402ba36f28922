package testenv

import (
	"syscall"
	"time"
)

// Stopwatch starts to measure a computation, and returns the function that reads it. It reads the process's CPU time, to which a busy
// machine adds nothing, or the elapsed time if that is less, as when the garbage collector works on other cores.
func Stopwatch() (read func() time.Duration) {
	began, used := time.Now(), cpuTime()
	return func() time.Duration { return min(time.Since(began), cpuTime()-used) }
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err) // only for invalid arguments
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
