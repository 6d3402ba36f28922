package main

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// alarm is a precise timer for one goroutine. Go's timers round up to 1 ms in an idle process; a timerfd in the netpoller doesn't.
// It panics on an error, which would falsify the measurement.
type alarm struct {
	fd   int
	file *os.File
}

func newAlarm() alarm {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		panic(err)
	}
	return alarm{fd, os.NewFile(uintptr(fd), "timerfd")}
}

func (a alarm) waitUntil(due time.Time) {
	wait := time.Until(due)
	if wait <= 0 {
		return
	}
	err := unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}, nil)
	if err == nil {
		_, err = a.file.Read(make([]byte, 8))
	}
	if err != nil {
		panic(err)
	}
}

func (a alarm) close() { a.file.Close() }
